import manifest from '../../package.json' with { type: 'json' };

/** The release of this program, such as `0.4.0`. */
export const version: string = manifest.version;

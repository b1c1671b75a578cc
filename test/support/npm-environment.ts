/** For an npm that installs packages: with the user's extra CAs, which vitest.config.ts keeps from all other processes. */
export function npmEnvironment(): NodeJS.ProcessEnv {
  const { NPM_EXTRA_CA_CERTS: kept } = process.env;
  return kept === undefined ? process.env : { ...process.env, NODE_EXTRA_CA_CERTS: kept };
}

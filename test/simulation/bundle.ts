import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import type * as Campaign from './campaign.ts';
import { TINY_LIMITS } from './limits.ts';

/** In this file of `src`, the first text is replaced by the second. */
export type Edit = readonly [file: string, from: string, to: string];

const SOURCE = join(import.meta.dirname, '../../src');

/** That library only reads kubeconfigs, and the simulation has none. */
const WITHOUT_KUBERNETES_LIBRARY: Plugin = {
  name: 'without-kubernetes-library',
  setup(bundler) {
    bundler.onResolve({ filter: /^@kubernetes\/client-node$/ }, ({ path }) => ({ path, namespace: 'empty' }));
    bundler.onLoad({ filter: /./, namespace: 'empty' }, () => ({ contents: 'module.exports = {}' }));
  },
};

const require = createRequire(import.meta.url);

/** A subscription to one of Node's channels would keep a whole simulator in memory for good. The simulation has no sockets to report on. */
function requireForSimulator(name: string): unknown {
  return name === 'node:diagnostics_channel' ? { ...require(name), subscribe: () => undefined } : require(name);
}

export async function loadSimulator(edits: readonly Edit[] = []): Promise<typeof Campaign> {
  const module = { exports: {} };
  const load = compileFunction(await bundleSimulator(edits), ['module', 'require'], { filename: 'simulator.js' });
  load(module, requireForSimulator);
  return module.exports as typeof Campaign;
}

/** The simulator and the product as one CommonJS module, which is faster than many. Only that has the edits. */
export async function bundleSimulator(edits: readonly Edit[] = []): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, 'campaign.ts')],
    bundle: true,
    write: false,
    platform: 'node',
    target: 'node26',
    // Machine code, and SDKs that would be most of the bundle.
    external: ['koffi', '@node-rs/crc32', '@aws-sdk/*', '@azure/*'],
    plugins: [WITHOUT_KUBERNETES_LIBRARY, await substituting([...edits, ...TINY_LIMITS.map(makeAdjustable)])],
    logLevel: 'error',
  });
  return outputFiles[0]!.text;
}

function makeAdjustable([file, name, tiny]: (typeof TINY_LIMITS)[number]): Edit {
  const switches = `import { limitSwitches as switches_${name} } from ${JSON.stringify(join(import.meta.dirname, 'limits.ts'))}`;
  const set = `switches_${name}.push((isTiny) => (${name} = isTiny ? ${tiny} : usual_${name}))`;
  return [file, `const ${name} =`, `let ${name}; ${switches}; ${set}; const usual_${name} = ${name} =`];
}

/** Throws when an edit no longer fits the source. */
export async function substituting(edits: readonly Edit[]): Promise<Plugin> {
  const edited = new Map<string, string>();
  for (const [file, from, to] of edits) {
    const path = join(SOURCE, file);
    const text = edited.get(path) ?? (await readFile(path, 'utf8'));
    if (!text.includes(from))
      throw new Error(`src/${file} no longer has "${from}": update mutants.ts, limits.ts or found.txt`);
    edited.set(path, text.replaceAll(from, to));
  }
  return {
    name: 'edits',
    setup(bundler) {
      if (edited.size === 0) return;
      const filter = new RegExp([...edited.keys()].map((path) => basename(path)).join('|'));
      bundler.onLoad({ filter }, ({ path }) =>
        edited.has(path) ? { contents: edited.get(path)!, loader: 'ts' } : null,
      );
    },
  };
}

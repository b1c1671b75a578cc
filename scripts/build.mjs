import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { NATIVE, thirdPartyFiles } from './third-party.mjs';

// `npm pack` in a fresh clone: npm builds without having installed anything.
if (!existsSync('node_modules/esbuild')) {
  execFileSync('npm', ['ci', '--ignore-scripts', '--loglevel=error'], { stdio: 'inherit' });
}
const { build } = await import('esbuild');

/**
 * The Kubernetes library declares thousands of classes whose static fields keep a bundler from dropping the unused: 14 MB
 * of source, and some 60 MiB of memory. Its modules do nothing else when they are loaded.
 */
const dropUnusedKubernetesModels = {
  name: 'drop-unused-kubernetes-models',
  setup({ onResolve, resolve }) {
    onResolve({ filter: /./ }, async ({ path, importer, resolveDir, kind, pluginData }) => {
      const isLibrary = path === '@kubernetes/client-node' || importer.includes('@kubernetes/client-node/dist/');
      if (!isLibrary || pluginData === 'resolved') return undefined;
      // Each call of `resolve` reads the directory again, which for these thousands takes most of a build.
      if (/^\..*\.js$/.test(path)) return { path: join(resolveDir, path), sideEffects: false };
      const resolved = await resolve(path, { importer, resolveDir, kind, pluginData: 'resolved' });
      return resolved.path.includes('@kubernetes/client-node/dist/') ? { ...resolved, sideEffects: false } : resolved;
    });
  },
};

/** Whoever loads undici's index loads all of it: fetch, web sockets, caches, mocks. This is what src/http needs. */
const dropUnusedHttpClients = {
  name: 'drop-unused-http-clients',
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]undici[\\/]index\.js$/ }, () => ({
      contents: `
        const Dispatcher = require('./lib/dispatcher/dispatcher');
        Object.assign(Dispatcher.prototype, require('./lib/api'));
        module.exports = {
          Agent: require('./lib/dispatcher/agent'),
          ProxyAgent: require('./lib/dispatcher/proxy-agent'),
          buildConnector: require('./lib/core/connect'),
        };`,
    }));
  },
};

/** Each of these imports would cost every command a tenth of its start, and a safekeeper waits for that of `restore`. */
const ON_DEMAND = {
  // An import reads all exports, and thereby loads Node's own fetch and web sockets.
  'node:http': `module.exports = require('node:http');`,
  // It compiles Unicode's tables.
  'string-width': `module.exports = (text) => /^[ -~]*$/.test(text) ? text.length : require('string-width').default(text);`,
};
const loadOnDemand = {
  name: 'load-on-demand',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:http|string-width)$/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'on-demand' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'on-demand' }, ({ path }) => ({ contents: ON_DEMAND[path], resolveDir: '.' }));
  },
};

const { outputFiles, metafile } = await build({
  entryPoints: [
    'src/cli/safekeeper-operator.ts',
    'src/cli/kubectl-safekeepers.ts',
    'src/cli/kubectl_complete-safekeepers.ts',
    'src/cli/inspect/inspect-worker.ts',
    'src/library/library.ts',
  ],
  outdir: 'dist',
  entryNames: '[name]',
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  external: NATIVE,
  metafile: true,
  banner: {
    js: "import{createRequire as __createRequire}from'node:module';const require=__createRequire(import.meta.url);",
  },
  plugins: [dropUnusedKubernetesModels, dropUnusedHttpClients, loadOnDemand],
  logLevel: 'warning',
  write: false,
});
// Another process may run what is there: it is gone for a moment only.
const building = `dist.${process.pid}`;
await mkdir(building);
for (const { path, text } of outputFiles) {
  // One other letter, in a comment even, doubles the memory that a file takes while it runs; an escape means the same.
  const ascii = text.replace(/[^\0-\x7f]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`);
  await writeFile(join(building, basename(path)), ascii, { mode: ascii.startsWith('#!') ? 0o755 : 0o644 });
}
for (const [name, text] of Object.entries(thirdPartyFiles(metafile))) await writeFile(join(building, name), text);
for (let triesLeft = 3; triesLeft > 0; triesLeft--) {
  await rm('dist', { recursive: true, force: true });
  const error = await rename(building, 'dist').then(
    () => undefined,
    (cause) => cause,
  );
  if (error === undefined) break;
  // Another build has just put its own there.
  if (error.code !== 'ENOTEMPTY' || triesLeft === 1) throw error;
}

// Only what is published needs them.
if (process.argv.includes('--types')) await import('./types.mjs');

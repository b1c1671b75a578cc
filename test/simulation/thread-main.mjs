import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import { parentPort, workerData } from 'node:worker_threads';

// The other end of thread.ts. JavaScript, because a thread has no loader for TypeScript.
const simulator = { exports: {} };
const load = compileFunction(workerData, ['module', 'require'], { filename: 'simulator.js' });
load(simulator, createRequire(import.meta.url));

parentPort.on('message', async ({ method, entry, kind }) => {
  // A history that waits for nothing then ends the thread, instead of holding up the campaign for ever.
  parentPort.unref();
  parentPort.postMessage(await simulator.exports[method](entry, kind), []);
  parentPort.ref();
});

import { findEnvtest } from './find-envtest.ts';
import { startKubeApiserver } from './kube-apiserver.ts';

// Started and killed by kube-apiserver.real.test.ts: starts a server and prints its address.
const programs = await findEnvtest();
if ('missing' in programs) throw new Error(programs.missing);
const { url } = await startKubeApiserver(programs.path);
process.send?.({ url });

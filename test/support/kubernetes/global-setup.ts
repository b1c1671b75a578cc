import type { TestProject } from 'vitest/node';
import { installDefinitions } from './definitions.ts';
import { openDoor } from './door.ts';
import { findEnvtest } from './find-envtest.ts';
import { startKubeApiserver } from './kube-apiserver.ts';

/** One real kube-apiserver with both definitions for the whole run. */
export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const programs = await findEnvtest();
  if ('missing' in programs) throw new Error(programs.missing);
  const server = await startKubeApiserver(programs.path);
  {
    await using door = await openDoor({ ...server, headers: { authorization: `Bearer ${server.token}` } });
    await installDefinitions(door.url);
  }
  const { url, ca, token } = server;
  project.provide('kubeApiserver', { url, ca, token });
  return async () => await server[Symbol.asyncDispose]();
}

import { findEnvtest } from '../support/kubernetes/find-envtest.ts';
import { findMissing } from './programs.ts';

/** Histories have no network, so kube-apiserver is installed before them. */
export default async function setup(): Promise<void> {
  const missing = findMissing();
  const kubernetes = missing.length === 0 ? await findEnvtest() : undefined;
  if (kubernetes !== undefined && 'path' in kubernetes)
    return void (process.env['KUBEBUILDER_ASSETS'] = kubernetes.path);
  const lines = [...missing, ...(kubernetes === undefined ? [] : [kubernetes.missing])];
  console.error(['A whole Neon cannot run here (docs/internals/whole-neon.md):', ...lines].join('\n  '));
  process.exit(2);
}

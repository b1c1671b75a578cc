import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** A path, or why there is none. */
export type Found = { readonly path: string } | { readonly missing: string };

const INSTALL_TIMEOUT_MS = 20 * 60_000;

/** The directory of scripts/tools.sh, which installs its programs at the first call. */
export async function findTools(): Promise<Found> {
  const script = join(import.meta.dirname, '../../../scripts/tools.sh');
  return await promisify(execFile)(script, { timeout: INSTALL_TIMEOUT_MS }).then(
    ({ stdout }) => ({ path: stdout.trim() }),
    ({ stderr, message }: Error & { stderr?: string }) => ({ missing: stderr?.trim() || message }),
  );
}

/** A directory with `kube-apiserver` and `etcd`: `KUBEBUILDER_ASSETS` if it has both. */
export async function findEnvtest(): Promise<Found> {
  const assets = process.env['KUBEBUILDER_ASSETS'];
  if (assets !== undefined && assets !== '') {
    if (existsSync(join(assets, 'kube-apiserver')) && existsSync(join(assets, 'etcd'))) return { path: assets };
    console.warn(`KUBEBUILDER_ASSETS (${assets}) does not hold kube-apiserver and etcd, so it is not used`);
  }
  return await findTools();
}

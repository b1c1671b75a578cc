import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

export const NEON_BIN = process.env['NEON_BIN'] ?? '';
export const POSTGRES = process.env['POSTGRES_DISTRIB_DIR'] ?? '';
export const ISOLATE = join(import.meta.dirname, 'isolate');

const NEON_PROGRAMS = ['neon_local', 'safekeeper', 'storage_broker', 'pageserver', 'storage_controller', 'compute_ctl'];
const POSTGRES_PROGRAMS = ['v17/bin/postgres', 'v17/bin/psql', 'v17/bin/pg_amcheck', 'v17/bin/pgbench'];
/** The version that neon_local picks for the storage controller's database. Computes run 17. */
export const CONTROLLERS_POSTGRES = ['v16', 'v15', 'v14'].find((name) => existsSync(join(POSTGRES, name))) ?? 'v17';

/** What this machine lacks, a line each. */
export function findMissing(): string[] {
  const lacks = (variable: string, directory: string, names: readonly string[]) => {
    if (directory === '') return [`Set ${variable} to a directory with ${names.join(', ')}.`];
    const absent = names.filter((name) => !existsSync(join(directory, name)));
    return absent.length === 0 ? [] : [`${variable} (${directory}) lacks ${absent.join(', ')}.`];
  };
  const isolated = spawnSync(ISOLATE, ['true'], { encoding: 'utf8' });
  return [
    ...lacks('NEON_BIN', NEON_BIN, NEON_PROGRAMS),
    ...lacks('POSTGRES_DISTRIB_DIR', POSTGRES, POSTGRES_PROGRAMS),
    ...(isolated.status === 0
      ? []
      : [`It needs Linux with user namespaces, unshare and ip: ${isolated.stderr?.trim()}`]),
  ];
}

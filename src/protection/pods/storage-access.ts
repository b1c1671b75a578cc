import { INHERITED_PREFIX, STORAGE_VARIABLE } from '../../api/roster.ts';
import { REMOTE_WAL_UNREADABLE, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { commandOf, findRestore, findSafekeeper, mayAssign, mountOf, readsRoster, restoreReport } from './layout.ts';
import type { Container, Pod, VolumeMount } from './pod.ts';

/** What another container of the pod needs to read the safekeeper's remote storage. */
export interface StorageAccess {
  readonly env: Variable[];
  readonly envFrom?: Container['envFrom'];
  readonly mounts: VolumeMount[];
}

export interface PodStorageReader {
  /** Whether the current pod's `restore` has access to remote storage. If false, the pod has to be replaced to get that access. */
  readonly hasAccess: boolean;
  /** Why `restore` could not read remote storage at the pod's last start. */
  readonly failure: RestoreFailure | undefined;
}

type Variable = NonNullable<Container['env']>[number];

const FLAG = '--remote-storage';
const MENTION = /--remote-storage(?![\w-])/g;
/** Matches the flag's value in a script: a TOML table, or a variable that holds one. */
const IN_SCRIPT = /^--remote-storage(?:=|[\s\\]+)(["']?)(\{(?:\$\{\w+\}|[^{}]){1,2000}\}|\$[({]?\w+[)}]?)/;
/**
 * Matches a start script that sets AWS credentials itself. Such credentials are not in the container's `env`, so the operator cannot copy
 * them to `restore`.
 */
const OWN_CREDENTIALS = /\bAWS_\w*(ACCESS_KEY|PROFILE|ENDPOINT|ROLE|_FILE)\w*=/;
const REFERENCE = /\$\((\w+)\)/g;
const TABLE_LENGTH_MAX = 2_000;

/**
 * What `restore` needs to read the safekeeper's remote storage. Undefined unless the container's spec shows that the remote storage is an
 * S3 bucket, or a directory on a volume.
 */
export function storageAccessOf(safekeeper: Container): StorageAccess | undefined {
  const table = tableOf(safekeeper);
  if (table === undefined) return undefined;
  const own = { name: STORAGE_VARIABLE, value: withPrefix(table) };
  const [, directory] = /\blocal_path\s*=\s*["'](\/[^"'$]*)["']/.exec(table) ?? [];
  if (directory !== undefined) {
    const mounts = mountsOf(safekeeper, [directory]);
    return mounts.length === 0 ? undefined : { env: [own], mounts };
  }
  // A bucket with neither a region nor an endpoint is in Google Cloud Storage, which `restore` does not support.
  if (!/\bbucket_name\s*=/.test(table) || !/\b(bucket_region|endpoint)\s*=/.test(table)) return undefined;
  const variables = variablesFor(safekeeper, table);
  const isUnset = ([, name]: RegExpExecArray) =>
    (safekeeper.envFrom ?? []).length === 0 && variables.every((each) => each.name !== name);
  if ([...table.matchAll(REFERENCE)].some(isUnset) || OWN_CREDENTIALS.test(commandOf(safekeeper))) return undefined;
  const files = variables.flatMap(({ name, value }) => (/^AWS_\w+_FILE$/.test(name) ? (value ?? []) : []));
  return {
    env: [...variables.map(inherit), own],
    envFrom: safekeeper.envFrom?.map(({ prefix = '', ...source }) => ({
      ...optional(source, 'secretRef', 'configMapRef'),
      prefix: INHERITED_PREFIX + prefix,
    })),
    mounts: mountsOf(safekeeper, files),
  };
}

/**
 * Describes the access that the pod's `restore` has to the safekeeper's remote storage. Undefined if `restore` has no access now, and would
 * have none after a restart of the pod either.
 */
export function storageReaderOf(pod: Pod): PodStorageReader | undefined {
  const [safekeeper, restore] = [findSafekeeper(pod), findRestore(pod)];
  const hasAccess = hasStorageAccess(pod);
  const isInjected = restore === undefined || readsRoster(pod);
  if (!hasAccess && (!isInjected || safekeeper === undefined || storageAccessOf(safekeeper) === undefined))
    return undefined;
  const { failure } = restoreReport(pod) ?? {};
  return { hasAccess, failure: failure?.reason === REMOTE_WAL_UNREADABLE ? failure : undefined };
}

/**
 * Whether the pod's `restore` container is configured with the remote storage that the safekeeper uses. The two can differ if `restore` is
 * written into the pod template, and was not updated when the safekeeper's setting changed.
 */
export function hasStorageAccess(pod: Pod): boolean {
  const tableIn = (env: readonly Variable[] = []) => env.findLast(({ name }) => name === STORAGE_VARIABLE);
  const [safekeeper, told] = [findSafekeeper(pod), tableIn(findRestore(pod)?.env)];
  if (safekeeper === undefined || told === undefined) return false;
  const shown = tableIn(storageAccessOf(safekeeper)?.env);
  // If the safekeeper's `--remote-storage` cannot be read from the pod's spec, there is nothing to compare with. Assume then that a person
  // has configured `restore` correctly.
  //
  // The exception is a start script with several values for that flag. Release 0.2.0 of the operator gave `restore` the first value, which
  // may be the wrong one.
  return shown === undefined ? tablesOf(safekeeper).length <= 1 : shown.value === told.value;
}

/** Gives a `restore` container the remote storage settings in `access`, in place of its old ones. Returns only the changed fields. */
export function withStorageAccess({ env = [], envFrom = [], volumeMounts = [] }: Container, access: StorageAccess) {
  const isOwn = (name = '') => name !== STORAGE_VARIABLE && !name.startsWith(INHERITED_PREFIX);
  const isFree = ({ mountPath }: VolumeMount) => volumeMounts.every((each) => each.mountPath !== mountPath);
  return {
    env: [...env.filter(({ name }) => isOwn(name)), ...access.env],
    envFrom: [...envFrom.filter(({ prefix }) => isOwn(prefix)), ...(access.envFrom ?? [])],
    volumeMounts: [...volumeMounts, ...access.mounts.filter(isFree)],
  };
}

/**
 * The value of `--remote-storage`. Undefined if a start script has several different values, because it is unknown which of them the script
 * uses.
 */
function tableOf(container: Container): string | undefined {
  const tables = tablesOf(container);
  return tables.length === 1 ? tables[0] : undefined;
}

/**
 * The distinct values that the container gives to `--remote-storage`. An undefined entry stands for values that cannot be read from the
 * container's spec.
 */
function tablesOf(container: Container): Array<string | undefined> {
  const words = [...(container.command ?? []), ...(container.args ?? [])];
  const written = words.flatMap((word, at) => {
    if (word === FLAG) return [words[at + 1]];
    if (word.startsWith(`${FLAG}=`)) return [word.slice(FLAG.length + 1)];
    const script = commandOf({ name: container.name, command: [word] });
    return [...script.matchAll(MENTION)].map(({ index }) => tableInScript(container, script.slice(index)));
  });
  if (container.env?.some(({ value = '' }) => value.search(MENTION) >= 0) === true) written.push(undefined);
  return [...new Set(written.map((each) => withConstants(container, each)))];
}

/** Substitutes the variables that have a constant value. Others stay as `$(NAME)`. */
function withConstants(container: Container, written: string | undefined): string | undefined {
  if (written === undefined || written.length > TABLE_LENGTH_MAX) return undefined;
  const table = written.replaceAll(REFERENCE, (reference, name: string) => {
    const { value = reference } = container.env?.findLast((each) => each.name === name) ?? {};
    return value.slice(0, TABLE_LENGTH_MAX + 1);
  });
  return table.length > TABLE_LENGTH_MAX ? undefined : table;
}

function tableInScript(container: Container, fromFlag: string): string | undefined {
  const [, quote, written] = IN_SCRIPT.exec(fromFlag) ?? [];
  const table = written
    ?.replaceAll(/\\?\n/g, ' ')
    .replaceAll('\\"', '"')
    .replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (reference, braced?: string, bare?: string) => {
      const name = braced ?? bare ?? '';
      return quote === "'" || mayAssign(container, name) ? reference : `$(${name})`;
    });
  // The value is unknown if the shell computes it, or joins it from differently quoted parts.
  return table === undefined || /[$`]|"'|'"/.test(table.replaceAll(REFERENCE, '')) ? undefined : table;
}

/**
 * The container's `AWS_` variables, and all variables that they or the value of `--remote-storage` refer to with `$(NAME)`. The list is
 * walked backwards, because a variable can refer only to variables that are defined before it.
 */
function variablesFor({ env = [] }: Container, table: string): Variable[] {
  const referredBy = (text: string) => [...text.matchAll(REFERENCE)].map(([, name]) => name);
  const needed = new Set(referredBy(table));
  const found: Variable[] = [];
  for (const variable of env.toReversed()) {
    if (!variable.name.startsWith('AWS_') && !needed.has(variable.name)) continue;
    for (const name of referredBy(variable.value ?? '')) needed.add(name);
    found.push(variable);
  }
  return found.toReversed();
}

function inherit({ name, value, valueFrom }: Variable): Variable {
  const source =
    valueFrom === undefined
      ? { value: withPrefix(value ?? '') }
      : { valueFrom: optional(valueFrom, 'secretKeyRef', 'configMapKeyRef') };
  return { name: INHERITED_PREFIX + name, ...source };
}

function withPrefix(text: string): string {
  return text.replaceAll(REFERENCE, `$$(${INHERITED_PREFIX}$1)`);
}

/**
 * Marks a reference to a Secret or ConfigMap as optional. If that object is missing, the safekeeper's container should be the one that
 * fails to start, so that the fault is not blamed on `restore`.
 */
function optional<Source extends object>(source: Source, ...keys: ReadonlyArray<keyof Source>): Source {
  const given = keys.filter((key) => source[key] !== undefined);
  return { ...source, ...Object.fromEntries(given.map((key) => [key, { ...source[key], optional: true }])) };
}

/**
 * Read-only copies of the mounts that contain these paths. Mounts with `subPathExpr` are left out. That field refers to the safekeeper's
 * environment variables, and the `restore` container does not have those variables under the same names.
 */
function mountsOf(container: Container, paths: readonly string[]): VolumeMount[] {
  return [...new Set(paths.flatMap((path) => mountOf(container, path) ?? []))]
    .filter(({ subPathExpr }) => subPathExpr === undefined)
    .map(({ mountPropagation: _propagation, ...mount }) => ({ ...mount, readOnly: true }));
}

/** From this revision on (see `CONTAINER_REVISION`), `restore` checks that WAL from remote storage matches the pageserver's last commit. */
const COMPARING_REVISION = 3;

/**
 * Whether a rescue may restart `pod` to have `restore` fetch WAL from remote storage.
 *
 * That needs a recent version of `restore`. Old versions do not check that the fetched WAL belongs to the pageserver's history, so the
 * pageserver could read wrong WAL. Both `pod` and its planned replacement `next` must have a recent version, because a StatefulSet may
 * create the pod again from the old template.
 */
export function mayReadStorage(pod: Pod, next: Pod, pods: readonly Pod[], operatorImage: string | undefined): boolean {
  const hasReported = (each: Pod) => (restoreReport(each)?.revision ?? 0) >= COMPARING_REVISION;
  const isProven = (image: string) =>
    image === operatorImage || pods.some((each) => findRestore(each)?.image === image && hasReported(each));
  const compares = (each: Pod) => {
    if (restoreReport(each) !== undefined) return hasReported(each);
    const image = findRestore(each)?.image;
    return image === undefined || isProven(image);
  };
  return hasStorageAccess(next) && compares(pod) && compares(next);
}

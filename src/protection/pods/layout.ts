import { posix } from 'node:path';
import { configMapName, PAGES } from '../../api/ledger.ts';
import { parseRestoreReport, type RestoreReport } from '../../api/roster.ts';
import { remembered } from '../../base/remembered.ts';
import { err, ok, type Result } from '../../base/result.ts';
import { IMAGE_REASONS } from '../../kube/pod-trouble.ts';
import type { Container, Pod, Volume, VolumeMount } from './pod.ts';

// Reads a safekeeper's settings, such as its id and data directory, from its pod's spec. A value that a start script computes at run time
// cannot be read from the spec, and counts as unknown.

export interface Layout {
  readonly container: Container;
  readonly dataDirectory: string;
  readonly mount: VolumeMount;
  readonly volume: Volume | undefined;
}

export interface LayoutProblem {
  readonly reason: 'DataVolumeUnknown' | 'NoPersistentVolume';
  readonly message: string;
}

/** Matches the word `safekeeper` in a command line, if a flag follows it. */
const SAFEKEEPER_CALL = /(?:^|[\s/;])safekeeper[\s\\]+(?=-)/;

/**
 * Matches a shell comment. Escapes and quoted strings are matched too, in the capture group, so that a `#` inside them is not taken for the
 * start of a comment.
 */
const COMMENT = /(\\.|'[^']*'|"(?:\\.|[^"\\])*")|(?<=^|[\s;&|(])#[^\n]*/gs;

// The results of these functions are cached, because many checks ask for the same result, and a pod object in memory is never modified.
const commands = remembered(({ command = [], args = [] }: Container) =>
  [...command, ...args].map((word) => (word.includes('#') ? word.replaceAll(COMMENT, '$1') : word)).join(' '),
);
const flagValues = remembered(findValues);
const layouts = remembered(findLayout);
const declaredIds = remembered(findDeclaredId);
const reports = remembered((pod: Pod) => parseRestoreReport(restoreState(pod)?.terminated?.message ?? ''));

/** The container's command line, without the comments of a script. */
export function commandOf(container: Container): string {
  return commands(container, undefined);
}

/** Whether the container's spec contains the safekeeper's command line. It does not if a script in the image starts the safekeeper. */
export function showsCommand(container: Container): boolean {
  return SAFEKEEPER_CALL.test(commandOf(container));
}

export function findSafekeeper({ spec: { containers } }: Pod): Container | undefined {
  const signs = [showsCommand, ({ name }: Container) => name.includes('safekeeper'), () => true];
  return signs.map((sign) => containers.filter(sign)).find(({ length }) => length === 1)?.[0];
}

/** All distinct values that the command line gives a flag, with variables not expanded. `flag` is a regular expression. */
export function valuesOf(container: Container, flag: string): readonly string[] {
  return flagValues(container, flag);
}

function findValues(container: Container, flag: string): string[] {
  const command = commandOf(container);
  const call = command.slice(SAFEKEEPER_CALL.exec(command)?.index);
  const found = [...call.matchAll(new RegExp(`(?:^|[\\s"'])(?:${flag})(?:=| +)([^\\s;]*)`, 'g'))];
  return [...new Set(found.map(([, value = '']) => value.replaceAll(/["']/g, '')))];
}

export function hasFlag(container: Container, flag: string): boolean {
  return valuesOf(container, flag).some((value) => value !== '');
}

/**
 * The value of a flag, with the container's constant environment variables filled in. Undefined if the flag is missing, has several values,
 * or depends on something that the pod's spec does not show.
 */
export function flagValue(container: Container, flag: string): string | undefined {
  const [written, other] = valuesOf(container, flag);
  if (other !== undefined) return undefined;
  const value = written?.replaceAll(/\$(?:\(\w+\)|\{\w+\}|\w+)/g, (reference) => {
    const name = reference.replaceAll(/\W/g, '');
    // The container's script may overwrite a variable before the shell expands `$NAME` or `${NAME}`. The value in `env` cannot be trusted
    // then. `$(NAME)` is not affected, because Kubernetes expands it before the script runs.
    const isAssigned = !reference.startsWith('$(') && mayAssign(container, name);
    return (isAssigned ? undefined : container.env?.findLast((each) => each.name === name)?.value) ?? reference;
  });
  return value === undefined || /[$`\\]|^$/.test(value) ? undefined : value;
}

/** Whether the container's script may give the variable another value. */
export function mayAssign(container: Container, name: string): boolean {
  return new RegExp(`${name}[:+]?=|(for|unset) ${name}\\b|(^|[\\s;])(\\.|source|eval|read) `).test(
    commandOf(container),
  );
}

export function declaredId(pod: Pod): number | undefined {
  return declaredIds(pod, undefined);
}

function findDeclaredId(pod: Pod): number | undefined {
  const container = findSafekeeper(pod);
  const value = container !== undefined && showsCommand(container) ? flagValue(container, '--id') : undefined;
  return value !== undefined && /^\d{1,15}$/.test(value) ? Number(value) : undefined;
}

/** The innermost volume mount that contains the path. */
export function mountOf({ volumeMounts = [] }: Container, path: string): VolumeMount | undefined {
  return volumeMounts
    .filter(({ mountPath }) => posix.join(path, '/').startsWith(posix.join(mountPath, '/')))
    .toSorted((a, b) => b.mountPath.length - a.mountPath.length)[0];
}

export function subPathVariables({ subPathExpr = '' }: VolumeMount): string[] {
  return [...subPathExpr.matchAll(/\$\(([^)]+)\)/g)].map(([, name = '']) => name);
}

/**
 * Whether the variable is defined in the container's `env`, and refers to no other variable. Only then does a copy of the definition give
 * the same value in another container.
 */
function isDefinedDirectly({ env = [] }: Container, name: string): boolean {
  const variable = env.findLast((each) => each.name === name);
  return variable !== undefined && variable.value?.includes('$(') !== true;
}

/**
 * Finds the safekeeper's container, data directory and volume. `reported` is the data directory according to the running safekeeper's HTTP
 * API.
 */
export function readLayout(pod: Pod, reported: string | undefined): Result<Layout, LayoutProblem> {
  return layouts(pod, reported);
}

function findLayout(pod: Pod, reported: string | undefined): Result<Layout, LayoutProblem> {
  const container = findSafekeeper(pod);
  if (container === undefined)
    return err({
      reason: 'DataVolumeUnknown',
      message: "it is not clear which of the pod's containers runs the safekeeper",
    });
  const paths = [flagValue(container, '-D|--datadir'), reported].filter((path) => path !== undefined);
  const directories = paths.filter((path) => posix.isAbsolute(path));
  for (const dataDirectory of directories) {
    const mount = mountOf(container, dataDirectory);
    const volume = pod.spec.volumes?.find(({ name }) => name === mount?.name);
    if (mount === undefined) continue;
    const hidden = subPathVariables(mount).find((name) => !isDefinedDirectly(container, name));
    if (hidden === undefined) return ok({ container, dataDirectory, mount, volume });
    const message = `subPathExpr uses ${hidden}, which comes from envFrom or from other variables`;
    return err({ reason: 'DataVolumeUnknown', message });
  }
  return directories.length === 0
    ? err({ reason: 'DataVolumeUnknown', message: 'the command line does not name the data directory' })
    : err({ reason: 'NoPersistentVolume', message: 'the data directory is on no volume' });
}

/** Whether the data outlives the pod. */
export function isPersistent(layout: Result<Layout, LayoutProblem>): boolean {
  return layout.ok && layout.value.volume?.emptyDir === undefined && layout.value.volume?.ephemeral === undefined;
}

/** The init container that runs `restore`. It may have been added by the operator or by a person. */
export function findRestore({ spec }: Pod): Container | undefined {
  return spec.initContainers?.find(
    (container) => /(^|\s)restore\s/.test(commandOf(container)) && hasFlag(container, '--data-dir'),
  );
}

export function restoreState(pod: Pod) {
  const container = findRestore(pod);
  return pod.status?.initContainerStatuses?.find(({ name }) => name === container?.name)?.state;
}

export function restoreReport(pod: Pod): RestoreReport | undefined {
  return reports(pod, undefined);
}

export function cannotPullRestore(pod: Pod): boolean {
  return IMAGE_REASONS.includes(restoreState(pod)?.waiting?.reason ?? '');
}

export function readsRoster(pod: Pod): boolean {
  const container = findRestore(pod);
  return container !== undefined && hasFlag(container, '--roster');
}

/**
 * The volume with the roster, the file that tells `restore` its peers and timelines. `restore` looks for the ledger in the same directory,
 * so the ledger's ConfigMaps have to be part of this volume too.
 */
export function rosterVolume(pod: Pod): Volume | undefined {
  const container = findRestore(pod);
  const path = container === undefined ? undefined : flagValue(container, '--roster');
  const mount = container === undefined || path === undefined ? undefined : mountOf(container, path);
  return pod.spec.volumes?.find(({ name }) => name === mount?.name);
}

export function mountsLedger(pod: Pod): boolean {
  const mounted = rosterVolume(pod)?.projected?.sources?.map(({ configMap }) => configMap?.name) ?? [];
  return PAGES.every((page) => mounted.includes(configMapName(page)));
}

/** Whether the pod's `restore` container has started with any version of this image, which proves that the image could be pulled. */
export function hasPulled(pod: Pod, image: string): boolean {
  const { running, terminated } = restoreState(pod) ?? {};
  return (running ?? terminated) !== undefined && repositoryOf(findRestore(pod)?.image ?? '') === repositoryOf(image);
}

function repositoryOf(image: string): string {
  return image.replace(/(:[^:/@]+)?(@.*)?$/, '');
}

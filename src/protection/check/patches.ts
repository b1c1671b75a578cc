import { Failure } from '../../base/failure.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { commandOf, describeAdvice, type Reader } from '../../domain/advice.ts';
import { workloadType } from '../pods/workloads.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore, findSafekeeper, hasPulled, mountsLedger, readsRoster, rosterVolume } from '../pods/layout.ts';
import { namePods, type Pod, workloadOf } from '../pods/pod.ts';
import { injectionFor, injectionPatch, LEDGER_SOURCES, withoutInjection } from '../pods/restore-container.ts';
import { storageAccessOf, storageReaderOf, withStorageAccess } from '../pods/storage-access.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { isOutdated } from './earlier-releases.ts';
import { APPLY_PATCHES } from '../findings/finding.ts';

export interface Patching extends Reader {
  readonly client: Pick<KubeClient, 'get'>;
  readonly view: ClusterView;
  /** The operator's image. */
  readonly image: string;
  readonly signal: AbortSignal;
}

/** The place where a pod's spec is defined: the template of its workload, or else the pod itself. */
interface Source {
  readonly spec: Pod['spec'];
  /** The JSON Pointer to the pod template within its workload. Empty if the pod itself is patched. */
  readonly root: string;
  /** Returns the command that applies a patch. For a pod without a workload, returns an instruction in words instead. */
  readonly commandFor: (patch: readonly object[]) => string;
}

/**
 * For each workload, the command that adds `restore` to its template as the webhook would, or that updates an outdated
 * `restore` container.
 */
export async function patchCommands(patching: Patching): Promise<string[]> {
  const { view, image } = patching;
  const commands = new Set<string>();
  for (const pod of view.pods) {
    const source = await sourceOf(patching, pod);
    const { spec, root, commandFor } = source;
    const add = (line: string) => commands.add(root === '' ? `# ${line}` : line);
    if (findRestore({ ...pod, spec }) !== undefined) {
      const update = updateCommand(pod, source, image);
      if (update !== undefined) add(update);
      continue;
    }
    const injection = injectionFor(view, { ...pod, spec }, image);
    if (!injection.ok)
      throw new Failure(injection.error.reason, `pod ${pod.metadata.name}: ${injection.error.message}`);
    add(commandFor(injectionPatch(spec, injection.value, root)));
  }
  return [...commands];
}

/** Notes that name the pods whose `restore` container is outdated, and say how to update it. */
export async function describeOutdated(patching: Patching): Promise<string[]> {
  const podsByRemedy = new Map<string, Pod[]>();
  for (const pod of patching.view.pods.filter((each) => isOutdated(each, patching.image))) {
    const remedy = await remedyFor(patching, pod);
    podsByRemedy.set(remedy, [...(podsByRemedy.get(remedy) ?? []), pod]);
  }
  const notes = [...podsByRemedy].map(
    ([remedy, pods]) =>
      `The restore container of ${namePods(pods)} is outdated (${pods.map(findRestore)[0]?.image}), and lacks the protections of later releases. ${remedy}`,
  );
  const { pods } = patching.view;
  const blind = pods.filter(
    (pod) => readsRoster(pod) && !isOutdated(pod, patching.image) && storageReaderOf(pod)?.hasAccess === false,
  );
  if (blind.length > 0)
    notes.push(
      `The restore container of ${namePods(blind)} cannot read the safekeeper's remote storage, so a rescue would miss the partial segments that are stored there. ${describeAdvice(APPLY_PATCHES, patching.view)}`,
    );
  return notes;
}

async function remedyFor(patching: Patching, pod: Pod): Promise<string> {
  const { view, image, signal } = patching;
  const byHand = `Update that container to the program version in the image ${image}. There is no patch for this, so edit the container by hand.`;
  const source = await sourceOf(patching, pod).catch(() => signal.throwIfAborted());
  if (source === undefined) return byHand;
  const isInjected = source.root === '' && view.spec.protection?.injectRestore === true;
  const next = findRestore({ ...pod, spec: isInjected ? withoutInjection(source.spec) : source.spec });
  if (next === undefined) return 'The webhook will give an up-to-date restore container to each new pod.';
  if (next.image === image)
    return `Create the pods again, one at a time, on nodes that have pulled the current version of ${image}.`;
  const command = updateCommand(pod, source, image);
  if (command === undefined || imagePatch(pod, source, image).length === 0) return byHand;
  return source.root === '' ? command : `To restart the pods with an up-to-date restore container, run \`${command}\`.`;
}

function updateCommand(pod: Pod, source: Source, image: string): string | undefined {
  const patch = [
    ...(isOutdated(pod, image) ? imagePatch(pod, source, image) : []),
    ...ledgerPatch(pod, source),
    ...storagePatch(pod, source),
  ];
  return patch.length === 0 ? undefined : source.commandFor(patch);
}

/** The patch that gives `restore` the safekeeper's current access to remote storage, which rescues need. */
function storagePatch(pod: Pod, { spec, root }: Source): object[] {
  const next = { ...pod, spec };
  const [container, safekeeper] = [findRestore(next), findSafekeeper(next)];
  const access = safekeeper !== undefined && readsRoster(next) ? storageAccessOf(safekeeper) : undefined;
  if (container === undefined || access === undefined) return [];
  const path = `${root}/spec/initContainers/${spec.initContainers?.indexOf(container)}`;
  const wanted = withStorageAccess(container, access);
  // Treat a missing `value` as an empty string in the comparison, because the API server drops empty values when it stores an object.
  const stored = (list: readonly object[] = []) => list.map((each) => ({ value: '', ...each }));
  const changes = (['env', 'envFrom', 'volumeMounts'] as const)
    .filter((field) => !semanticEqual(stored(container[field]), stored(wanted[field])))
    .map((field) => ({ op: 'add', path: `${path}/${field}`, value: wanted[field] }));
  return changes.length === 0 ? [] : [{ op: 'test', path: `${path}/name`, value: container.name }, ...changes];
}

/**
 * The patch that lets `restore` read the ledger, the ConfigMaps with each timeline's last known position. It adds these ConfigMaps to the
 * volume that already gives `restore` its list of peers and timelines (the roster).
 */
function ledgerPatch(pod: Pod, { spec, root }: Source): object[] {
  const volume = mountsLedger({ ...pod, spec }) ? undefined : rosterVolume({ ...pod, spec });
  const { name, projected, downwardAPI } = volume ?? {};
  if (volume === undefined || (projected ?? downwardAPI) === undefined) return [];
  const own = projected?.sources ?? [{ downwardAPI: { items: downwardAPI?.items } }];
  const path = `${root}/spec/volumes/${spec.volumes?.indexOf(volume)}`;
  return [
    { op: 'test', path: `${path}/name`, value: name },
    { op: 'replace', path, value: { name, projected: { ...projected, sources: [...LEDGER_SOURCES, ...own] } } },
  ];
}

/**
 * The patch that updates the image of the `restore` container. The container's flags can stay, because a newer image accepts all flags of
 * earlier releases. Nothing is patched if the user has given the container both a custom `command` and a custom image, because the command
 * may not work in the operator's image.
 */
function imagePatch(pod: Pod, { spec, root }: Source, image: string): object[] {
  const container = findRestore({ ...pod, spec });
  if (container === undefined || container.image === image) return [];
  if (container.command !== undefined && !hasPulled(pod, image)) return [];
  const path = `${root}/spec/initContainers/${spec.initContainers?.indexOf(container)}`;
  return [
    { op: 'test', path: `${path}/name`, value: container.name },
    { op: 'replace', path: `${path}/image`, value: image },
  ];
}

async function sourceOf(
  { client, view: { namespace }, connectionArguments, signal }: Patching,
  pod: Pod,
): Promise<Source> {
  const { kind, name } = workloadOf(pod) ?? { kind: 'Pod', name: pod.metadata.name };
  if (kind !== 'StatefulSet' && kind !== 'Deployment')
    return {
      spec: pod.spec,
      root: '',
      commandFor: (patch) =>
        `Apply this JSON Patch where pod ${pod.metadata.name} is defined: ${JSON.stringify(patch)}`,
    };
  return {
    spec: (await client.get(workloadType(kind), { namespace, name }, signal)).spec.template.spec,
    root: '/spec/template',
    commandFor: (patch) =>
      commandOf({ kind: 'PatchWorkload', type: kind.toLowerCase(), name, patch }, { namespace, connectionArguments }),
  };
}

import type { SafekeeperClusterSpec } from '../../api/cluster-spec.ts';
import type { PodSelector } from '../../api/pod-selection.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { type Container, type Pod, workloadOf } from '../pods/pod.ts';
import { selectorFor } from './find-safekeepers.ts';
import { command } from '../findings/finding.ts';

type Pageservers = NonNullable<SafekeeperClusterSpec['pageservers']>;
type Label = readonly [key: string, value: string];

const DEFAULT_PORT = 9898;

/** Explains the risk of `autoRescue`, which is off in the spec that `check` proposes. */
export const AUTO_RESCUE_NOTE =
  'If you turn on pageservers.autoRescue, the operator rescues a timeline with a lost quorum without asking you. It does so only if the timeline was idle and if the rescue gives up no known commit. If you find a lost volume after the rescue, you cannot use that volume again.';

function isPageserver({ name, command = [], ports = [] }: Container): boolean {
  return (
    /(^|-)pageserver(-?\d+)?$/.test(name) ||
    command.some((word) => /(^|\/)pageserver$/.test(word)) ||
    ports.some(({ containerPort }) => containerPort === DEFAULT_PORT)
  );
}

function runsPageserver(pod: Pod): boolean {
  return pod.spec.containers.some(isPageserver) && workloadOf(pod)?.kind !== 'Job.batch/v1';
}

function ofOnePod([key]: Label): boolean {
  return key === 'statefulset.kubernetes.io/pod-name';
}

/**
 * Whether the label identifies a single pageserver, as `id: "1"` or `app: pageserver-1` does. Such labels occur where each pageserver has
 * its own workload.
 */
function ofOneInstance(label: Label): boolean {
  return ofOnePod(label) || /(^|-|pageserver)\d+$/.test(label[1]);
}

/**
 * Builds a label selector for the pageserver pods, without the labels for which `isLeftOut` returns true. Callers use that to drop a label
 * such as `app: pageserver-1`, which would make the selector miss any pageserver that is added later.
 */
function selectorWithout(isLeftOut: (label: Label) => boolean, all: readonly Pod[]): PodSelector | undefined {
  const stripped = all.filter(runsPageserver).map((pod) => {
    const labels = Object.fromEntries(Object.entries(pod.metadata.labels ?? {}).filter((label) => !isLeftOut(label)));
    return { ...pod, metadata: { ...pod.metadata, labels } };
  });
  return selectorFor(stripped, [...stripped, ...all.filter((pod) => !runsPageserver(pod))]);
}

/**
 * Proposes `spec.pageservers` from the pods of a namespace. Undefined if there is no pageserver, or no label that only
 * pageservers have.
 */
export function proposePageservers(all: readonly Pod[]): Pageservers | undefined {
  const pods = all.filter(runsPageserver);
  const selector =
    pods.length === 0 ? undefined : (selectorWithout(ofOneInstance, all) ?? selectorWithout(ofOnePod, all));
  const ports = pods[0]?.spec.containers.find(isPageserver)?.ports ?? [];
  const port = ports.some(({ containerPort }) => containerPort === DEFAULT_PORT)
    ? DEFAULT_PORT
    : (ports.find(({ name }) => name === 'http')?.containerPort ?? DEFAULT_PORT);
  return selector === undefined ? undefined : { pods: { selector, port }, autoRescue: false };
}

/** The note for a cluster whose spec names no pageservers. */
export function describeUnnamed(name: string, namespace: string, found: Pageservers | undefined): string {
  const patch = { pageservers: found ?? { urls: ['http://PAGESERVER:9898'] } };
  return `No pageserver is named in spec.pageservers, so replicas are not compared with a pageserver's position, and a timeline that has lost all its replicas cannot be rescued. Run ${command({ name, namespace }, { kind: 'SetCluster', spec: patch })}.`;
}

/**
 * A warning if `spec.pageservers` can only ever select one pod; otherwise undefined. `check` of release 0.1.1 proposed
 * such selectors.
 */
export function describePinned({ name, namespace, spec }: ClusterView): string | undefined {
  const pinning = Object.entries(spec.pageservers?.pods?.selector.matchLabels ?? {}).filter(ofOnePod);
  if (pinning.length === 0) return undefined;
  const matchLabels = Object.fromEntries(pinning.map(([key]) => [key, null]));
  const patch = { pageservers: { pods: { selector: { matchLabels } } } };
  return `spec.pageservers selects a single pod, so the operator would miss any other pageserver. Run ${command({ name, namespace }, { kind: 'SetCluster', spec: patch })}.`;
}

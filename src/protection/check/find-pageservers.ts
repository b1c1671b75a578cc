import type { SafekeeperClusterSpec } from '../../api/cluster-spec.ts';
import { type Container, type Pod, workloadOf } from '../pods/pod.ts';
import { selectorFor } from './find-safekeepers.ts';

type Pageservers = NonNullable<SafekeeperClusterSpec['pageservers']>;

const DEFAULT_PORT = 9898;

/** The price of the setting, which `check` prints as off. */
export const AUTO_RESCUE_NOTE =
  'With pageservers.autoRescue a timeline whose quorum is lost goes on without you where nothing known is given up, but a volume that is found later cannot join.';

function isPageserver({ name, command = [], ports = [] }: Container): boolean {
  return (
    /(^|-)pageserver(-?\d+)?$/.test(name) ||
    command.some((word) => /(^|\/)pageserver$/.test(word)) ||
    ports.some(({ containerPort }) => containerPort === DEFAULT_PORT)
  );
}

/** `spec.pageservers` for those among the pods of a namespace; undefined without any, or without a label that only they have. */
export function proposePageservers(all: readonly Pod[]): Pageservers | undefined {
  const pods = all.filter((pod) => pod.spec.containers.some(isPageserver) && workloadOf(pod)?.kind !== 'Job.batch/v1');
  const selector = pods.length === 0 ? undefined : selectorFor(pods, all);
  const ports = pods[0]?.spec.containers.find(isPageserver)?.ports ?? [];
  const port = ports.some(({ containerPort }) => containerPort === DEFAULT_PORT)
    ? DEFAULT_PORT
    : (ports.find(({ name }) => name === 'http')?.containerPort ?? DEFAULT_PORT);
  return selector === undefined ? undefined : { pods: { selector, port }, autoRescue: false };
}

/** For a cluster whose spec does not name them. */
export function describeUnnamed(name: string, namespace: string, found: Pageservers | undefined): string {
  const patch = JSON.stringify({ spec: { pageservers: found ?? { urls: ['http://PAGESERVER:9898'] } } });
  return `No pageserver is named, so replicas are not compared with its position, and a timeline that has lost them all cannot be rescued. Run \`kubectl patch skc ${name} -n ${namespace} --type merge -p '${patch}'\`.`;
}

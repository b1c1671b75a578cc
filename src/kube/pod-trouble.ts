import type { ContainerStatus, Pod } from './core-objects.ts';

export const IMAGE_REASONS = ['ErrImagePull', 'ImagePullBackOff', 'InvalidImageName', 'ErrImageNeverPull'];

export interface PodTrouble {
  readonly problem: string;
  /**
   * Set if an init container is still running. That need not be the root cause of the trouble: `restore` may only be
   * waiting for another pod, which cannot start.
   */
  readonly isInitializing?: true;
}

/**
 * Says why a pod's containers do not run, according to the pod's status; undefined while they run. The text changes
 * only when the cause does. The kubelet's own messages are less stable: they alternate between each attempt and the
 * back-off after it.
 */
export function podTrouble({ status }: Pod): PodTrouble | undefined {
  const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
  if (scheduled?.status === 'False')
    return { problem: `the pod cannot be scheduled: ${scheduled.message ?? scheduled.reason}` };
  const stopped = status?.containerStatuses?.find(({ state }) => state?.running === undefined);
  if (stopped === undefined) return undefined;
  if (!waitsForOthers(stopped)) return { problem: containerTrouble(stopped) };
  // Init containers run one after another, so the last one that has been started is the one that blocks the pod.
  const current = status?.initContainerStatuses?.findLast((container) => !waitsForOthers(container));
  if (current?.state?.running !== undefined)
    return {
      problem: `the container ${current.name} is still running, and the later containers wait for it: see its log`,
      isInitializing: true,
    };
  return {
    problem: containerTrouble(current === undefined || current.state?.terminated?.exitCode === 0 ? stopped : current),
  };
}

/** Picks the likeliest root cause among several pods' troubles: the first that is not just a running init container. */
export function rootTrouble<Each extends PodTrouble>(troubles: readonly Each[]): Each | undefined {
  return troubles.find(({ isInitializing }) => isInitializing !== true) ?? troubles[0];
}

function waitsForOthers({ state, lastState }: ContainerStatus): boolean {
  return state?.waiting?.reason === 'PodInitializing' && lastState?.terminated === undefined;
}

function containerTrouble({ name, image, state, lastState }: ContainerStatus): string {
  const { reason = '', message } = state?.waiting ?? {};
  if (IMAGE_REASONS.includes(reason)) return `the image ${image} of the container ${name} cannot be pulled`;
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended !== undefined && ended.exitCode !== 0)
    return `the container ${name} exited with code ${ended.exitCode}: see its log`;
  if (message !== undefined) return `the container ${name} does not start: ${message}`;
  return `the container ${name} has not started: the pod's events say why`;
}

import { podMarks } from '../../api/protection.ts';
import { idOf, isNewCluster } from '../pods/cluster-view.ts';
import { declaredId, restoreState } from '../pods/layout.ts';
import { isPinned, isReady, type Pod, readinessChangedAtMs } from '../pods/pod.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, finding } from './finding.ts';
import type { Advice } from '../../domain/advice.ts';

/** A pod counts as down once it has been unready for this long. Until then it may merely be starting. */
const DOWN_MS_MIN = 2 * 60_000;
/** The maximum number of pods that the finding names. The advice has one command for each pod, and its length is limited. */
const PODS_SHOWN = 3;

/**
 * Reports pods that are down and whose safekeeper id the operator never learned, perhaps because their node died before the operator was
 * installed. Without the id the operator does not track the pod's outage, and gives it no new volume.
 */
export function checkUnidentified(evidence: Evidence): Finding[] {
  const { pods, identities, nowMs, status } = evidence;
  const isDown = (pod: Pod) =>
    !isReady(pod) &&
    // A pod with a known id does not count as down while `restore` runs, because a refill may take long.
    !(isInRestore(pod) && idOf(evidence, pod) !== undefined) &&
    nowMs - (readinessChangedAtMs(pod) || Date.parse(pod.metadata.creationTimestamp ?? '')) >= DOWN_MS_MIN;
  const down = pods.filter((each) => isDown(each) && identities.every(({ id }) => id !== idOf(evidence, each)));
  if (down.length === 0 || status.conditions === undefined) return [];
  // If the cluster seems to be new, report the pods only if one of them is waiting for the node that has its volume. That volume may hold
  // timelines that the operator has never seen, so the cluster may not be new after all.
  if (isNewCluster(evidence) && !down.some(isPinned)) return [];
  const shown = down.slice(0, PODS_SHOWN);
  const message = shown.map(
    ({ metadata }) => `Pod ${metadata.name} is down, and has never told the operator its safekeeper's id.`,
  );
  return [finding('PodUnidentified', message.join(' '), shown.map(askForId))];
}

function askForId(pod: Pod): Advice {
  const [{ name }, id] = [pod.metadata, declaredId(pod)];
  const how = id === undefined ? ', with its --id in place of ID' : '';
  const why = isInRestore(pod)
    ? 'The restore container needs the id, so'
    : "To get advice on the pod's node and volume,";
  return {
    text: `${why} say which safekeeper runs in pod ${name}${how}`,
    action: { kind: 'AnnotatePod', pod: name, key: podMarks.id, value: `${id ?? 'ID'}` },
  };
}

function isInRestore(pod: Pod): boolean {
  return restoreState(pod)?.running !== undefined;
}

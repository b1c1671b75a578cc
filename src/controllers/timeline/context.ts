import { isMadeByInventory } from '../../api/names.ts';
import { parseTimelineSpec, parseTimelineStatus } from '../../api/parse.ts';
import { describePause, endsAfterMs, readPause } from '../../api/pause.ts';
import { effectiveRecovery } from '../../api/recovery.ts';
import { rescueOf } from '../../api/stored-rescue.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Clock } from '../../base/clock.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { TimelineRecord } from '../state/record.ts';
import { parseBaseline } from '../state/stored-facts.ts';
import { splitTimelineKey, timelineIdOf } from '../state/timeline-keys.ts';
import { withOldDecisions } from './decisions.ts';
import { recheckExposedBranches } from './rescue/retired-parent.ts';
import type { ReconcileContext } from './steps.ts';

/**
 * Collects what one reconcile needs: what the operator remembers about the timeline, and the settings and status from its
 * SafekeeperTimeline. If the timeline has several such `objects`, the first one provides the settings, so sort them with `byPrecedence`.
 * Returns undefined if the timeline is gone.
 */
export function contextOf(
  key: ObjectKey,
  cluster: ClusterRuntime,
  objects: readonly SafekeeperTimeline[],
  clock: Clock,
): ReconcileContext | undefined {
  const record = recordOf(splitTimelineKey(key).name, cluster, objects, clock);
  if (record === undefined) return undefined;
  const [object] = objects;
  const parsed = object === undefined ? undefined : parseTimelineSpec(object);
  const spec = parsed?.ok === true ? parsed.value : undefined;
  const specProblem = parsed?.ok === false ? parsed.error.message : undefined;
  const { recovery } = cluster.spec;
  const own = spec === undefined ? recovery : effectiveRecovery(recovery, spec.recovery);
  const stored = storedStatus(objects);
  const rescue = rescueOf(stored.rescue, stored.internal?.rescue);
  followRescue(record, stored);
  // Ignore the mode `Propose` during a rescue: a person's decision on the rescue also approves all copies that it
  // makes.
  const settings = isUnderWay(rescue) && own.mode === 'Propose' ? { ...own, mode: 'Automatic' as const } : own;
  const tracking = cluster.trackings.of(record, stored, clock);
  const pause = readPause(spec?.paused ?? false, object?.metadata ?? {}, clock.wallTimeMs());
  return {
    key,
    cluster,
    record,
    timeline: record.name,
    tracking,
    clock,
    object,
    status: tracking.refused?.status ?? stored,
    rescue,
    spec,
    specProblem,
    // Disable recoveries while the timeline's spec is invalid, because the operator cannot tell what the spec was meant to allow.
    settings: specProblem === undefined ? settings : { ...settings, mode: 'Disabled' },
    paused: describePause(pause, 'timeline') ?? cluster.paused,
    resumesAfterMs: endsAfterMs(pause, clock.wallTimeMs()),
  };
}

/**
 * Another operator process may have finished a rescue of this timeline. This process then still has the old baseline in memory, which
 * describes the history that the rescue gave up. In that case, this function loads the new baseline from the timeline's status.
 */
function followRescue(record: TimelineRecord, { baseline: entry, rescue }: SafekeeperTimelineStatus): void {
  if (rescue === undefined || entry?.rescue !== rescue.id || record.positions.baseline?.rescue === rescue.id) return;
  const baseline = parseBaseline(entry, []);
  if (baseline !== undefined) record.beginAnew(baseline);
}

function recordOf(
  name: string,
  cluster: ClusterRuntime,
  objects: readonly SafekeeperTimeline[],
  clock: Clock,
): TimelineRecord | undefined {
  const { timelines } = cluster;
  const [object] = objects;
  const known = timelines.get(name);
  const shownBy = known?.object?.uid;
  if (known !== undefined && shownBy !== undefined && shownBy !== object?.metadata.uid) {
    const isDeleted = !objects.some(({ metadata }) => metadata.uid === shownBy);
    cluster.abandon(known, isDeleted ? 'the resource is gone' : 'a user has made another object for the timeline');
    if (isDeleted) timelines.accept(known);
    if (timelines.get(name) === undefined) recheckExposedBranches({ cluster, timeline: known.name, clock });
  }
  const id = object === undefined ? undefined : timelineIdOf(object);
  if (object === undefined || id === undefined) return timelines.get(name);
  const record = timelines.add(id);
  timelines.bind(record, object);
  return record;
}

/**
 * Returns the status of the SafekeeperTimeline that the operator uses, which is the first in the list. An unreadable status counts as
 * empty, so that the operator writes a new one.
 *
 * A person may add a second SafekeeperTimeline next to the one that the operator created. The person's object is then used, but has no
 * status at first. Until it has one, the list of past recoveries and the fence are taken from the operator's object.
 */
function storedStatus([object, ...others]: readonly SafekeeperTimeline[]): SafekeeperTimelineStatus {
  if (object === undefined) return {};
  const parsed = parseTimelineStatus(object);
  const own = withOldDecisions(object, parsed.ok ? parsed.value : {});
  if (own.replicas !== undefined) return own;
  const { history, fence, fencedTerm } =
    others.find(({ metadata }) => isMadeByInventory(metadata.labels))?.status ?? {};
  return { ...own, history, fence, fencedTerm };
}

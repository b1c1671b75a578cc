import { findCondition } from '../../kube/reporting/conditions.ts';
import { annotations } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { badUsage, Failure } from '../../base/failure.ts';
import { countOf } from '../../base/text.ts';
import { parseDecision } from '../../domain/rescue/decision.ts';
import { nameSafekeepers } from '../../status/model/words.ts';
import { listTimelines as listSelected } from '../../status/objects/selector.ts';
import type { Target } from '../../status/objects/targets.ts';
import { findOne, listClusters } from '../find.ts';
import { requireOperator } from '../require-operator.ts';
import type { Session } from '../session.ts';
import { commandOf, MAKE_OBJECTS } from '../../domain/advice.ts';
import { restartedIn } from '../../status/model/consent.ts';

/** The timelines that a person has selected on the command line. Without names or labels, all timelines of the namespace are selected. */
export interface Choice {
  /** Timelines, and clusters with all their timelines. */
  readonly targets: readonly Target[];
  readonly selector: string | undefined;
  /** The ids of `--gone`: safekeepers that, according to the person, will never start on their old disks again. */
  readonly gone: readonly number[];
}

/** A problem that a person has to deal with before a rescue can begin or go on, and a command that helps. */
export interface Note {
  readonly problem: string;
  readonly command?: string | undefined;
}

export interface Survey {
  /** The timelines that have a rescue plan, are being rescued, or have lost their quorum and wait for a person. */
  readonly timelines: readonly SafekeeperTimeline[];
  /** Problems that keep the operator from planning the rescue of further timelines. */
  readonly notes: readonly Note[];
  /** By cluster: the safekeeper whose pod the operator is restarting. */
  readonly restarting: ReadonlyMap<string, number | undefined>;
  /** The clusters with `autoRescue`. */
  readonly automatic: ReadonlySet<string>;
}

/**
 * How long the command waits for missing rescue plans. The time starts again whenever fewer plans are missing. It covers the time that
 * `restore` needs to find out that all disks are empty, and that the operator then needs to read the safekeepers.
 */
const SETTLE_MS_MAX = 45_000;
const POLL_MS = { min: 1_000, max: 15_000 };
/**
 * The largest share of its time that the command spends on listing SafekeeperTimelines. Listing hundreds of objects loads the API server as
 * much as writing them, so frequent lists would slow down the operator's writes.
 */
const LISTING_SHARE_MAX = 1 / 6;
const UNPROVEN_SHOWN_MAX = 10;

/**
 * Finds the selected timelines that need a rescue. If `waits` is true, this waits a while for plans that the operator is about to make. If
 * it is false (for `--cancel`), the result also includes timelines that have no plan, but have a decision that is not carried out yet.
 */
export async function survey(session: Session, { targets, selector, gone }: Choice, waits: boolean): Promise<Survey> {
  const { clock, console } = session;
  const named = await Promise.all(targets.map((target) => findOne(session, target)));
  const isNamed = (kind: 'cluster' | 'timeline', name: string) =>
    named.some((each) => each.kind === kind && each.object.metadata.name === name);
  const isWhole = selector === undefined && named.every(({ kind }) => kind === 'cluster');
  const isConcerned = (each: SafekeeperTimeline) => isInTrouble(each) || (!waits && hasOpenDecision(each));
  let fewest = { count: Infinity, atMs: clock.monotonicMs() };
  for (let isFirst = true; ; isFirst = false) {
    const listedAtMs = clock.monotonicMs();
    const all = await listClusters(session);
    if (all.length === 0) throw badUsage(`namespace ${session.namespace} has no SafekeeperCluster`);
    const isChosen = ({ metadata, spec }: SafekeeperTimeline) =>
      named.length === 0 || isNamed('timeline', metadata.name) || isNamed('cluster', spec.clusterRef.name);
    const isOutdated = outdatedIn(all);
    const listed = await listTimelines(
      session,
      selector,
      (each) => isChosen(each) && (isConcerned(each) || isOutdated(each)),
    );
    const isOfNamed = (name: string) =>
      named.some(({ object }) => 'clusterRef' in object.spec && object.spec.clusterRef.name === name);
    const clusters = all.filter(
      ({ metadata: { name } }) => named.length === 0 || isNamed('cluster', name) || isOfNamed(name),
    );
    const unlisted = isWhole
      ? clusters.reduce((sum, cluster) => sum + lostCountOf(cluster, gone), 0) - listed.length
      : 0;
    const count = listed.filter((each) => !hasPlan(each) || isOutdated(each)).length + Math.max(0, unlisted);
    if (count > 0 && count < fewest.count) fewest = { count, atMs: clock.monotonicMs() };
    const timelines = listed.filter(isConcerned);
    // Even if no timeline reports a lost quorum, a rescue may be needed. So look for statuses that do not confirm an intact quorum.
    const unproven =
      timelines.length > 0 ? [] : await findUnproven(session, clusters, isWhole ? undefined : { selector, isChosen });
    const isSettled = count + unproven.length === 0 && !clusters.some(isChanging);
    if (isSettled || !waits || clock.monotonicMs() >= fewest.atMs + SETTLE_MS_MAX) {
      if (timelines.length === 0) await requireMatch(session, selector, all);
      const known = waits ? clusters.flatMap((cluster) => notesOn(session, cluster, isWhole)) : [];
      const unplanned = Math.max(0, unlisted) + listed.length - timelines.length;
      const others = unplanned === 0 || timelines.length === 0 ? unproven : [noteOnUnplanned(session, unplanned)];
      const restarting = new Map(clusters.map((cluster) => [cluster.metadata.name, restartedIn(cluster)]));
      return {
        timelines,
        notes: known.length > 0 || !waits ? known : others,
        restarting,
        automatic: automaticOf(clusters),
      };
    }
    if (isFirst) console.warn('Waiting until the operator has read what is left of the timelines…');
    await pauseAfterList(session, listedAtMs);
  }
}

/**
 * Pauses between two lists of the timelines. The longer the last list took, the longer the pause. `beganMs` is the monotonic time at which
 * that list began.
 */
export async function pauseAfterList({ clock, signal }: Session, beganMs: number): Promise<void> {
  const pauseMs = (clock.monotonicMs() - beganMs) * (1 / LISTING_SHARE_MAX - 1);
  await clock.sleep(Math.min(POLL_MS.max, Math.max(POLL_MS.min, pauseMs)), signal);
}

/**
 * Returns a note for each cluster whose status does not confirm that its quorums are intact. If `part` is given, the timelines that it
 * selects are checked instead of the clusters.
 */
async function findUnproven(
  session: Session,
  clusters: readonly SafekeeperCluster[],
  part:
    | { readonly selector: string | undefined; readonly isChosen: (timeline: SafekeeperTimeline) => boolean }
    | undefined,
): Promise<Note[]> {
  const isDoubted = (each: SafekeeperTimeline) =>
    part?.isChosen(each) === true && !isProven(each) && each.status?.rescue?.phase !== 'Retired';
  const doubted =
    part === undefined
      ? clusters.filter((each) => !isProven(each))
      : await listTimelines(session, part.selector, isDoubted);
  const notes = doubted.map(({ metadata, status }) => ({
    problem: `It is not known yet whether ${metadata.name} needs a rescue. ${status?.message ?? 'The operator has not read it.'}`,
    command: commandOf({ kind: 'Status' }, session),
  }));
  if (notes.length === 0) await requireOperator(session);
  return notes.slice(0, UNPROVEN_SHOWN_MAX);
}

function isProven({ status }: SafekeeperCluster | SafekeeperTimeline): boolean {
  return findCondition(status?.conditions, 'QuorumIntact')?.status === 'True';
}

/**
 * Handles a label selector that matches no SafekeeperTimeline, and so may be mistyped. Throws a Failure `NotFound` if any timeline in the
 * namespace may need a rescue. Otherwise this only warns: the selector may be right, because healthy timelines need not have an object.
 */
async function requireMatch(session: Session, selector: string | undefined, clusters: readonly SafekeeperCluster[]) {
  if (selector === undefined || (await listTimelines(session, selector, () => true)).length > 0) return;
  const problem = `there is no timeline in namespace ${session.namespace} with the labels ${selector}`;
  if (!clusters.every(isProven) || (await listTimelines(session, undefined, isInTrouble)).length > 0)
    throw new Failure('NotFound', problem);
  session.console.warn(`Warning: ${problem}.`);
}

/**
 * Whether the timeline's rescue annotation has a decision that the operator has not carried out yet, and that cannot be undone once it is
 * carried out.
 */
export function hasOpenDecision({ metadata, status }: SafekeeperTimeline): boolean {
  const written = metadata.annotations?.[annotations.rescue];
  if (written === undefined || written === status?.lastHandledRescue || status?.rescue?.phase === 'Retired')
    return false;
  return !['Cancel', 'SkipPartialSegments', 'KeepBranch'].includes(parseDecision(written).order);
}

function automaticOf(clusters: readonly SafekeeperCluster[]): Set<string> {
  return new Set(
    clusters.flatMap(({ metadata, spec }) => (spec.pageservers?.autoRescue === true ? metadata.name : [])),
  );
}

export async function listTimelines(
  { client, namespace, signal }: Session,
  selector: string | undefined,
  fits: (timeline: SafekeeperTimeline) => boolean,
): Promise<SafekeeperTimeline[]> {
  const selection = selector === undefined ? { namespace } : { namespace, labelSelector: selector };
  const found: SafekeeperTimeline[] = [];
  for await (const each of listSelected(client, selection, signal, () => void (found.length = 0)))
    if (fits(each)) found.push(each);
  return found;
}

/**
 * Whether the timeline has a rescue that is planned or under way. A plan that is refused because the pageserver does
 * not respond counts as missing, so that the command waits for a better one. A pageserver often restarts in the same
 * incident as the safekeepers, and needs some seconds to load its tenants.
 */
function hasPlan({ status }: SafekeeperTimeline): boolean {
  const { phase = 'Done', refusal } = status?.rescue ?? {};
  return !['Done', 'Abandoned', 'Retired'].includes(phase) && refusal !== 'PageserverUnreachable';
}

function isInTrouble(timeline: SafekeeperTimeline): boolean {
  const stalled = findCondition(timeline.status?.conditions, 'Stalled');
  return (
    hasPlan(timeline) || (stalled?.status === 'True' && ['QuorumLost', 'AllReplicasLost'].includes(stalled.reason))
  );
}

/**
 * Returns a predicate that finds timelines whose status is about to change. There are two cases. The timeline's status
 * shows a safekeeper as unreachable, but that safekeeper responds again. Or the rescue plan counts a safekeeper as
 * absent, but the operator is only restarting its pod.
 */
function outdatedIn(clusters: readonly SafekeeperCluster[]): (timeline: SafekeeperTimeline) => boolean {
  const entries = new Map(clusters.map(({ metadata, status }) => [metadata.name, status?.safekeepers ?? []]));
  const restarted = new Map(clusters.map((cluster) => [cluster.metadata.name, restartedIn(cluster)]));
  return ({ spec, status }) =>
    (status?.rescue?.phase === 'Planned' && status.rescue.absent.includes(restarted.get(spec.clusterRef.name) ?? -1)) ||
    (status?.replicas ?? []).some(
      ({ safekeeperId, state }) =>
        state === 'Unreachable' &&
        entries.get(spec.clusterRef.name)?.some(({ id, reachable }) => id === safekeeperId && reachable) === true,
    );
}

/**
 * The number of timelines without a majority, according to the cluster's status. After a large loss, that status has the number before the
 * SafekeeperTimelines are updated. Zero unless every safekeeper responds or is in `gone`, and zero if the cluster creates no
 * SafekeeperTimelines.
 */
function lostCountOf({ spec, status }: SafekeeperCluster, gone: readonly number[]): number {
  const isAllUp = status?.safekeepers?.every(({ id, reachable }) => reachable || gone.includes(id)) === true;
  return isAllUp && spec.inventory?.timelines !== 'None' ? (status.timelines?.unavailable ?? 0) : 0;
}

/** Whether more timelines may turn out to be lost in a moment. */
function isChanging({ metadata, status }: SafekeeperCluster): boolean {
  return (
    status?.observedGeneration !== metadata.generation ||
    findCondition(status?.conditions, 'Ready')?.reason === 'Observing' ||
    status?.safekeepers?.some(({ waiting }) => waiting === true) === true
  );
}

/**
 * The note about `count` further timelines that may need a rescue. The operator has not created or updated their
 * SafekeeperTimelines while the command waited.
 */
function noteOnUnplanned(session: Session, count: number): Note {
  return {
    problem: `${countOf(count, 'more timeline')} may need a rescue, but the operator has not reported on ${count === 1 ? 'it' : 'them'} yet. When this command has ended, check the status, and run rescue again if the status asks for it.`,
    command: commandOf({ kind: 'Status' }, session),
  };
}

function noteOnWait(session: Session, id: number, pod: string | undefined, dataDirectory: string | undefined): Note {
  const name = nameSafekeepers([id]);
  if (pod === undefined || dataDirectory === undefined)
    return {
      problem: `The log of restore says what ${name} waits for. If that will never happen, start the safekeeper with the command in that log.`,
    };
  const words = ['touch', `${dataDirectory}/safekeeper-operator.start-now`];
  return {
    problem: `The pod of ${name} waits in its restore container, whose log says what it waits for. If that will never happen, start the safekeeper with its disk as it is.`,
    command: commandOf({ kind: 'Exec', pod, container: 'restore', words }, session),
  };
}

function notesOn(session: Session, { metadata, spec, status }: SafekeeperCluster, isWhole: boolean): Note[] {
  const { safekeepers = [], protection, missing, conditions } = status ?? {};
  const waiting = safekeepers.filter((each) => each.waiting === true);
  const notes: Note[] = [];
  if (status?.observedGeneration !== metadata.generation)
    notes.push({
      problem: `The operator has not read cluster ${metadata.name}. Is the operator running?`,
      command: commandOf({ kind: 'ListOperators' }, session),
    });
  for (const { id, pod } of waiting) {
    const { slot, dataDirectory } = protection?.identities.find((each) => each.id === id) ?? {};
    // Fall back on the pod's name in `status.protection`, because earlier releases did not name the pod in a waiting safekeeper's entry.
    notes.push(noteOnWait(session, id, pod ?? /^pod\/(.+)/.exec(slot ?? '')?.[1], dataDirectory));
  }
  const unshown = missing?.count ?? 0;
  const hasLostQuorum = findCondition(conditions, 'QuorumIntact')?.status === 'False';
  if (isWhole && spec.inventory?.timelines === 'None' && hasLostQuorum)
    notes.push({
      problem: `A timeline can be rescued only if it has a SafekeeperTimeline object, but the spec of cluster ${metadata.name} tells the operator to create no such objects${unshown > 0 ? ` for ${countOf(unshown, 'lost timeline')}` : ''}.`,
      command: commandOf(MAKE_OBJECTS, { ...session, cluster: metadata.name }),
    });
  return notes;
}

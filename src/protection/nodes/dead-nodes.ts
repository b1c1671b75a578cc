import { cut } from '../../api/bounds.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { CLUSTER_RESOURCE } from '../../api/names.ts';
import { type NewDisk, type Outage, RETAINED_VOLUMES_MAX, type RetainedVolume } from '../../api/outages.ts';
import type { PodEvent, ProtectionStatus } from '../../api/protection.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { hasSameSettings } from '../../api/up-to-date.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { parseDuration } from '../../base/units.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { keyOf } from '../../kube/object.ts';
import type { EventNote, EventRecorder } from '../../kube/reporting/events.ts';
import { isAllowed, unlessForbidden, unlessMissing } from '../api-calls.ts';
import { podEvent } from '../disruptions/history.ts';
import type { Evidence } from '../findings/evidence.ts';
import { APPLY_MANIFESTS, finding } from '../findings/finding.ts';
import { type ClusterView, neededIds } from '../pods/cluster-view.ts';
import { VOLUMES } from '../pods/nodes.ts';
import { readView } from '../pods/read-view.ts';
import { disksUnderWay } from '../pods/steering.ts';
import { readPermission, Recent, SLOW_RECHECK_MS } from '../recent.ts';
import { attempt, type Round } from '../round.ts';
import type { ScannedCluster } from '../scanned-cluster.ts';
import {
  claimNameOf,
  type DiskFacts,
  earlierDisk,
  podsOf,
  readDisk,
  readSurroundings,
  type Surroundings,
} from './facts.ts';
import { PodKeeper } from './keep-pods.ts';
import { type DiskStep, type DiskWrite, dueAtMs, hasOldVolume, planNewDisk } from './new-disk-plan.ts';
import { isWrite, takeStep } from './new-disk-steps.ts';
import { Outages, type OutagesOptions } from './outages.ts';
import { type OutageFacts, withRemedies } from './remedies.ts';
import { whyNotRefilled } from './next-pod-problem.ts';

export interface DeadNodesOptions extends OutagesOptions {
  readonly client: KubeClient;
  readonly isLeading: () => boolean;
  readonly events: Pick<EventRecorder, 'record'>;
  readonly log: Logger;
}

/** The status fields about dead nodes. */
export interface NodesOutcome {
  readonly protection: Pick<ProtectionStatus, 'outages' | 'retainedVolumes'>;
  readonly internal: Pick<NonNullable<SafekeeperClusterStatus['internal']>, 'places' | 'newDisk'>;
  /** If this reconcile has evicted or deleted a pod, the event that reports it. */
  readonly removal?: PodEvent | undefined;
}

/** The input for one reconcile's work on one safekeeper. */
interface Turn {
  readonly round: Round;
  readonly evidence: Evidence;
  readonly cluster: ScannedCluster;
  readonly id: number;
  readonly outage: Outage | undefined;
  readonly decided: NewDisk | undefined;
}

const SURROUNDINGS_RECHECK_MS = 20_000;
/** After deciding to replace a volume, the operator has this long to delete the old claim. Otherwise it abandons the replacement. */
const START_TIMEOUT_MS = 5 * 60_000;

/**
 * Reports nodes that are down. With `replaceVolumesAfter`, this class also gives the safekeepers of those nodes new volumes. Each reconcile
 * carries out one step of such a replacement.
 */
export class DeadNodes {
  private readonly options: DeadNodesOptions;
  private readonly outages: Outages;
  private readonly keeper: PodKeeper;
  /** For each safekeeper with an outage, the cached Kubernetes objects that decide where its new volume can go. */
  private readonly surroundings = new Map<number, Recent<Surroundings>>();
  private readonly recent;
  /**
   * Monotonic time at which the operator decided on a new volume. Before it deletes the old claim, the operator reads the other
   * safekeepers' timelines again, and relies only on reads that were made after this time.
   */
  private decidedAtMs: number;

  constructor(options: DeadNodesOptions) {
    const { clock } = options;
    this.options = options;
    this.outages = new Outages(options);
    this.keeper = new PodKeeper(options);
    this.decidedAtMs = clock.monotonicMs();
    this.recent = {
      permission: new Recent<boolean>(options),
      retained: new Recent<RetainedVolume[]>(options),
    };
  }

  async reconcile(round: Round, evidence: Evidence, cluster: ScannedCluster | undefined): Promise<NodesOutcome> {
    const before = outcomeIn(evidence.status);
    const mayReplace = await this.readPermission(round, evidence);
    await attempt(round, 'give the pods tolerations', () => this.keeper.keep(evidence, round.signal));
    if (cluster === undefined) return before;
    const seen = await attempt(round, 'read the nodes', () => this.outages.update(evidence, cluster, round.signal));
    if (seen === undefined) return before;
    this.reportOutages(round, before, seen.outages);
    const stored = before.internal.newDisk;
    const decided = disksUnderWay(evidence, evidence.nowMs).find((each) => each === stored);
    const outage = nextOutage(evidence, seen.outages, decided);
    const id = decided?.safekeeper ?? outage?.safekeeper;
    const turn = id === undefined ? undefined : { round, evidence, cluster, id, outage, decided };
    const isOn = turn !== undefined && (mayReplace || decided !== undefined);
    const done = isOn
      ? await attempt(round, `replace the volume of safekeeper ${id}`, () => this.advance(turn))
      : undefined;
    const newDisk = done === undefined ? (decided ?? over(stored)) : recordAfter(done, stored);
    const foreseen = seen.outages.map((each) =>
      each === outage && done !== undefined ? withOutlook(each, done) : each,
    );
    const outages = await this.advise(round, evidence, foreseen);
    const retained = await this.readRetained(round, before.protection.retainedVolumes ?? [], done?.facts);
    return {
      protection: { outages: unlessEmpty(outages), retainedVolumes: unlessEmpty(retained) },
      internal: { places: unlessEmpty(seen.places), newDisk },
      removal: done?.removal,
    };
  }

  private async advise(round: Round, view: Evidence, outages: readonly Outage[]): Promise<Outage[]> {
    const read = async (outage: Outage): Promise<OutageFacts> => {
      const id = outage.safekeeper;
      const claim = claimNameOf(view, podsOf(view, id)[0]) ?? earlierDisk(view, id)?.claim;
      const surroundings = await unlessForbidden(this.readSurroundings(round, view, id, outage));
      const disk = await unlessForbidden(readDisk(this.options.client, view.namespace, claim, round.signal));
      return { outage, surroundings, disk };
    };
    if (outages.length === 0) this.surroundings.clear();
    const facts = await attempt(round, 'read the nodes and volumes', () => Promise.all(outages.map(read)));
    return facts === undefined ? outages.map((each) => ({ ...each, remedy: 'BringBack' })) : withRemedies(view, facts);
  }

  private readSurroundings({ signal }: Round, view: ClusterView, id: number, outage: Outage | undefined) {
    const recent = this.surroundings.getOrInsertComputed(id, () => new Recent<Surroundings>(this.options));
    const input = [outage?.state, outage?.backSince, podsOf(view, id).map(({ metadata }) => metadata.uid)];
    return recent.get(input, SURROUNDINGS_RECHECK_MS, () => readSurroundings(this.options.client, view, id, signal));
  }

  private async readPermission(round: Round, view: ClusterView): Promise<boolean> {
    if (view.spec.protection?.replaceVolumesAfter === undefined) return false;
    const { client } = this.options;
    const { namespace } = view;
    const ask = async () =>
      (await isAllowed(client, { namespace, verb: 'delete', resource: 'persistentvolumeclaims' }, round.signal)) &&
      (await isAllowed(client, { verb: 'patch', resource: 'persistentvolumes' }, round.signal));
    const allowed = await attempt(round, 'check permissions', () =>
      readPermission(this.recent.permission, undefined, ask),
    );
    if (allowed === false)
      round.findings.push(
        finding(
          'PermissionMissing',
          'replaceVolumesAfter is set, but the operator has no permission to replace volumes.',
          APPLY_MANIFESTS,
        ),
      );
    return allowed === true;
  }

  private async advance(turn: Turn): Promise<Advance> {
    const { client, clock, requestReconcile, isLeading } = this.options;
    const { round, evidence, id } = turn;
    const facts = await this.readFacts(turn, evidence);
    const step = planNewDisk(facts);
    if (step.kind === 'Decide') this.decidedAtMs = clock.monotonicMs();
    if (!isWrite(step) || turn.cluster.isPaused) return { facts, step };
    const confirmed = await this.confirm(turn, step);
    if (confirmed === undefined || !isLeading()) return { facts, step };
    const done = await takeStep(client, evidence.namespace, confirmed, round.signal);
    if (done === undefined) return { facts, step };
    this.surroundings.clear();
    requestReconcile();
    const result = { facts, step: { kind: 'Await', what: 'Release' } } as const;
    if (confirmed.kind === 'DeletePod') {
      const action = confirmed.how === 'Evict' ? 'Evicted' : 'Deleted';
      return { ...result, removal: podEvent(evidence, confirmed.pod, action, 'NewDisk', clock.wallTimeMs()) };
    }
    this.tell(round, {
      type: 'Normal',
      reason: 'ReplacingVolume',
      message: `To give safekeeper ${id} a new disk: ${done}.`,
    });
    return result;
  }

  /**
   * Checks a step of a volume replacement once more with fresh facts, just before the step is carried out. Returns undefined if the step
   * must not run now. One condition is that the API server has stored the decision to replace the volume (`status.internal.newDisk`), so
   * that the webhook and any other instance of the operator see the same decision.
   */
  private async confirm(turn: Turn, step: DiskWrite): Promise<DiskWrite | undefined> {
    const { client } = this.options;
    const { round, evidence, cluster, decided } = turn;
    const takesAway = step.kind === 'DeleteClaim' || isForced(step);
    if (takesAway && !(await this.isStillDispensable(turn))) return undefined;
    const stored = await client.get<SafekeeperCluster>(CLUSTER_RESOURCE, round.object.metadata, round.signal);
    if (!hasSameSettings(round.object, stored) || !semanticEqual(stored.status?.internal?.newDisk, decided))
      return undefined;
    this.surroundings.clear();
    const { pods } = await readView(client, round.object, evidence.spec, round.signal);
    const current = { ...evidence, pods, status: { ...evidence.status, ...cluster.maintenance() } };
    const again = planNewDisk(await this.readFacts(turn, current));
    return isWrite(again) && again.kind === step.kind && (takesAway || !isForced(again)) ? again : undefined;
  }

  private async isStillDispensable({ round: { signal }, evidence, cluster, id }: Turn): Promise<boolean> {
    const others = neededIds(evidence).filter((other) => other !== id);
    if (others.map((other) => cluster.readSince(other, this.decidedAtMs)).includes(false)) return false;
    if (!(await this.outages.confirmSilence(id, evidence, cluster, signal))) return false;
    const responses = await Promise.allSettled(
      others.map(async (other) => await cluster.clientOf(other)?.nodeStatus(signal)),
    );
    return responses.every(({ status }) => status === 'fulfilled');
  }

  private async readFacts(
    { round, evidence, cluster, id, outage, decided }: Turn,
    view: ClusterView,
  ): Promise<DiskFacts> {
    const { client, clock } = this.options;
    const pods = podsOf(view, id);
    const surroundings = await this.readSurroundings(round, view, id, outage);
    const disk = await readDisk(client, view.namespace, decided?.claim ?? claimNameOf(view, pods[0]), round.signal);
    const delay = view.spec.protection?.replaceVolumesAfter;
    const heldBy = delay === undefined ? 'replaceVolumesAfter is not set' : cluster.whyNoNewDisk(id);
    return {
      ...surroundings,
      ...disk,
      view,
      id,
      outage,
      decided,
      nextPodProblem: whyNotRefilled(evidence, id),
      operator: { delayMs: delay === undefined ? 0 : parseDuration(delay), heldBy },
      nowMs: clock.wallTimeMs(),
    };
  }

  /**
   * Updates the list of old volumes that were kept after a replacement. A volume joins the list once its claim has been deleted, and stays
   * in the list until somebody deletes the volume.
   */
  private async readRetained({ signal }: Round, before: readonly RetainedVolume[], facts: DiskFacts | undefined) {
    const added = facts === undefined || hasOldVolume(facts) ? undefined : facts.decided?.volume;
    const all = [added ?? [], before.filter(({ volume }) => volume !== added?.volume)]
      .flat()
      .slice(0, RETAINED_VOLUMES_MAX);
    const get = ({ volume: name }: RetainedVolume) => unlessMissing(this.options.client.get(VOLUMES, { name }, signal));
    const read = async () => {
      const found = await Promise.all(all.map(get));
      return all.filter((_, index) => found[index] !== undefined);
    };
    return await this.recent.retained.get(all, SLOW_RECHECK_MS, read).catch(() => all);
  }

  private reportOutages(round: Round, { protection }: NodesOutcome, outages: readonly Outage[]): void {
    for (const { safekeeper, node, state } of outages) {
      const isKnown =
        protection.outages?.some((each) => each.safekeeper === safekeeper && each.state === state) === true;
      if (isKnown || state === 'Unknown' || state === 'Cordoned') continue;
      this.tell(round, {
        type: 'Warning',
        reason: 'NodeDown',
        message: `Node ${node} of safekeeper ${safekeeper} is down (${state}).`,
      });
    }
  }

  private tell({ object }: Round, note: EventNote): void {
    this.options.log.info(
      { cluster: keyOf(object), reason: note.reason, detail: note.message },
      'Node or volume changed',
    );
    this.options.events.record(object, { ...note, isKept: true });
  }
}

interface Advance {
  readonly facts: DiskFacts;
  readonly step: DiskStep;
  readonly removal?: PodEvent;
}

/** The outage that the operator handles next. An outage whose node is down takes priority over one whose node is only cordoned. */
function nextOutage(view: ClusterView, outages: readonly Outage[], decided: NewDisk | undefined): Outage | undefined {
  const open = outages.filter(
    ({ safekeeper }) => (decided?.safekeeper ?? safekeeper) === safekeeper && neededIds(view).includes(safekeeper),
  );
  return open.find(({ state }) => state !== 'Cordoned') ?? open[0];
}

/** Reads the result of the previous reconcile from the cluster's status. */
function outcomeIn({ protection, internal }: SafekeeperClusterStatus): NodesOutcome {
  return {
    protection: { outages: protection?.outages, retainedVolumes: protection?.retainedVolumes },
    internal: { places: internal?.places, newDisk: internal?.newDisk },
  };
}

/**
 * Returns the decision to replace a volume, as it should be stored in `status.internal.newDisk` after this step.
 *
 * The stored decision also enforces the limit of one replacement an hour, so it stays after the replacement has finished. If the
 * replacement is refused before anything was deleted, the decision is removed and does not count towards that limit.
 */
function recordAfter({ facts, step }: Advance, stored: NewDisk | undefined) {
  const { decided, nowMs } = facts;
  if (step.kind === 'Decide') return step.disk;
  if (decided === undefined) return over(stored);
  if (step.kind === 'Refuse') return undefined;
  const isOverdue = isWrite(step) && isIntact(facts) && nowMs - Date.parse(decided.decidedAt) > START_TIMEOUT_MS;
  return step.kind === 'Done' || isOverdue ? over(decided) : decided;
}

function isIntact({ claim, decided }: DiskFacts): boolean {
  return claim?.metadata.uid === decided?.claimUid && claim?.metadata.deletionTimestamp === undefined;
}

function over(disk: NewDisk | undefined): NewDisk | undefined {
  return disk === undefined ? undefined : { ...disk, isOver: true };
}

function withOutlook(outage: Outage, { facts, step }: Advance): Outage {
  const dueMs = dueAtMs(facts);
  const why = (step.kind === 'Refuse' || step.kind === 'Hold') && step.reason !== 'NotSilent' ? step.why : undefined;
  return {
    ...outage,
    newDiskAt: facts.decided?.decidedAt ?? (Number.isNaN(dueMs) ? undefined : formatTimestamp(dueMs)),
    heldBy: why === undefined ? undefined : cut(why),
  };
}

function isForced(step: DiskWrite): boolean {
  return step.kind === 'DeletePod' && step.how === 'Force';
}

function unlessEmpty<Item>(items: Item[]): Item[] | undefined {
  return items.length === 0 ? undefined : items;
}

import { annotations, CLUSTER_RESOURCE } from '../api/names.ts';
import type { NewDisk, OrderedDisk } from '../api/outages.ts';
import { parseClusterSpec } from '../api/parse.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { formatTimestamp } from '../base/clock.ts';
import { Failure, refused } from '../base/failure.ts';
import { type Action, commandOf } from '../domain/advice.ts';
import { wasEverRead } from '../protection/disruptions/may-go.ts';
import {
  claimNameOf,
  type DiskFacts,
  earlierDisk,
  podsOf,
  readDisk,
  readSurroundings,
} from '../protection/nodes/facts.ts';
import { type DiskStep, planNewDisk, whyIndispensable } from '../protection/nodes/new-disk-plan.ts';
import { isWrite, takeStep } from '../protection/nodes/new-disk-steps.ts';
import { homeOf } from '../protection/nodes/placement.ts';
import { whyCommandDoubts, withoutUnreachedPeers } from '../protection/nodes/next-pod-problem.ts';
import { isUp, nodeOfVolume } from '../protection/pods/nodes.ts';
import { readView } from '../protection/pods/read-view.ts';
import { findCluster } from './find.ts';
import { requireOperator } from './require-operator.ts';
import { confirm, type Session } from './session.ts';
import { ordersUnderWay } from '../protection/pods/steering.ts';

export interface NewDiskOptions {
  readonly cluster?: string;
  /** Replaces the disk even if it may have the only copy of some commits. */
  readonly acceptLoss?: boolean;
  readonly yes?: boolean;
}

interface CommandFacts extends DiskFacts {
  /** The message of a finding `PeersUnreachable`, if there is one. */
  readonly unreachedPeer: string | undefined;
}

/** How long the command waits for the operator to notice that the safekeeper has stopped responding. */
const SILENCE_TIMEOUT_MS = 30_000;
const STEPS_TIMEOUT_MS = 2 * 60_000;
const POLL_MS = 1_000;
/**
 * The most times that the command deletes the safekeeper's pod. It deletes the old pod, and then each new pod that was created without the
 * changes of the operator's webhook.
 */
const POD_DELETIONS_MAX = 5;

/**
 * Runs `repair --new-disk`. The command takes the steps that the operator would take to replace a volume, but with the user's permissions.
 * If the command was interrupted, running it again finishes the replacement.
 */
export async function giveNewDisk(session: Session, id: number, flags: NewDiskOptions): Promise<void> {
  const { client, console, signal } = session;
  const first = await decide(session, id, flags);
  for (const line of [...(await requireOperator(session)), ...warningsOf(first.facts, first.disk)]) console.warn(line);
  if (flags.yes !== true) await confirm(console, 'the id of the safekeeper to repair', String(id));
  // Check everything again after the prompt, because the person may have taken long to confirm.
  const { disk, facts } = flags.yes === true ? first : await decide(session, id, flags);
  if (disk.claimUid !== first.disk.claimUid)
    throw refused(`claim ${disk.claim} was replaced meanwhile, nothing was deleted`);
  if (disk.acceptsLoss === true && first.disk.acceptsLoss !== true)
    throw refused(`claim ${disk.claim} may now have the last copy of some commits, so nothing was deleted`);
  if (flags.yes !== true) await requireOperator(session);
  const store = (order: OrderedDisk | undefined) =>
    client.mergePatch(
      CLUSTER_RESOURCE,
      facts.view,
      { metadata: { annotations: { [annotations.newDisk]: order === undefined ? null : JSON.stringify(order) } } },
      signal,
    );
  const others = ordersUnderWay(facts.view, facts.nowMs).filter(({ safekeeper }) => safekeeper !== id);
  await store(orderOf([disk, ...others]));
  const last = await carryOut(session, disk, { cluster: facts.view.name });
  if (last.kind === 'Refuse') {
    await store(orderOf(others));
    throw refused(`${last.why}. Claim ${disk.claim} was not deleted`);
  }
  if (last.kind === 'Done' || (last.kind === 'Await' && last.what === 'NextPod')) return;
  const problem =
    last.kind === 'Hold' ? last.why : `claim ${disk.claim} is not replaced after ${STEPS_TIMEOUT_MS / 1_000} s`;
  throw new Failure('DeadlineExceeded', `${problem}: run the command again to go on`);
}

function orderOf([last, ...earlier]: readonly NewDisk[]): OrderedDisk | undefined {
  return last === undefined || earlier.length === 0 ? last : { ...last, earlier };
}

async function decide(
  session: Session,
  id: number,
  flags: NewDiskOptions,
): Promise<{ facts: CommandFacts; disk: NewDisk }> {
  const { clock, signal } = session;
  for (const endMs = clock.monotonicMs() + SILENCE_TIMEOUT_MS; ; await clock.sleep(POLL_MS, signal)) {
    const facts = await readFacts(session, await findCluster(session, flags.cluster), id, undefined);
    if (facts.decided !== undefined)
      return { facts, disk: { ...facts.decided, decidedAt: formatTimestamp(facts.nowMs), isOver: undefined } };
    // If the status suggests giving up the disk, a person at a terminal needs no `--accept-loss`. That person is warned about the loss of
    // commits, and has to confirm it at the prompt.
    const isOffered = facts.outage?.remedy === 'GiveUpDisk' && flags.yes !== true;
    const acceptsLoss = (flags.acceptLoss === true || isOffered) && whyIndispensable(facts.view, id) !== undefined;
    const step = planNewDisk({ ...facts, acceptsLoss: acceptsLoss || undefined });
    if (step.kind === 'Decide') return { facts, disk: step.disk };
    if (step.kind !== 'Refuse') throw refused(step.kind);
    const { why, reason } = step;
    if (reason !== 'NotSilent') throw refused(why + alternativeTo(session, facts, step));
    await requireOperator(session);
    if (clock.monotonicMs() >= endMs)
      throw refused(`${why}. If the operator is of an older release than this command, upgrade the operator`);
  }
}

/** Text to append to a refusal, with the command that lets a person accept the risk and go on. Empty if there is no such command. */
function alternativeTo(
  { namespace, connectionArguments }: Session,
  facts: DiskFacts,
  { reason }: Extract<DiskStep, { kind: 'Refuse' }>,
): string {
  const { view, id, outage } = facts;
  const quoted = (action: Action) => `\`${commandOf(action, { namespace, cluster: view.name, connectionArguments })}\``;
  if (outage?.remedy === 'GiveUpDisk' && reason === 'Indispensable')
    return `. If the safekeeper never returns, give up the commits that only its disk has: ${quoted({ kind: 'GiveUpDisk', safekeeper: id })}`;
  if (reason !== 'MajorityOnOneNode' && reason !== 'MajorityInOneZone') return '';
  const acceptedFindings = [...(view.spec.protection?.acceptedFindings ?? []), reason];
  return `, or accept that risk with ${quoted({ kind: 'SetCluster', spec: { protection: { acceptedFindings } } })}`;
}

/** Takes the steps that replace the disk, until no step is left for this command or the time is up. Returns the first step not taken. */
async function carryOut(session: Session, disk: NewDisk, flags: NewDiskOptions): Promise<DiskStep> {
  const { client, namespace, console, clock, signal } = session;
  let deletions = 0;
  for (const endMs = clock.monotonicMs() + STEPS_TIMEOUT_MS; ;) {
    const step = planNewDisk(
      await readFacts(session, await findCluster(session, flags.cluster), disk.safekeeper, disk),
    );
    const isWaiting = step.kind === 'Hold' || (step.kind === 'Await' && step.what === 'Release');
    if (!(isWrite(step) || isWaiting) || clock.monotonicMs() >= endMs) return step;
    if (step.kind === 'DeletePod' && deletions >= POD_DELETIONS_MAX)
      return {
        kind: 'Hold',
        why: `pod ${step.pod.metadata.name} keeps coming back without the changes that the operator's webhook makes for a new disk`,
      };
    const done = isWrite(step) ? await takeStep(client, namespace, step, signal) : undefined;
    if (done === undefined) await clock.sleep(POLL_MS, signal);
    else console.print(done);
    if (done !== undefined && step.kind === 'DeletePod') deletions++;
  }
}

/**
 * Reads the facts for planning the next step. `disk` is the decision that this run of the command is carrying out, if it has made one.
 * Otherwise an earlier stored decision is resumed, but only while the PVC that it names is deleted and not yet created again. The stored
 * decision is needed then, because nothing else says what that PVC looked like.
 */
async function readFacts(
  session: Session,
  cluster: SafekeeperCluster,
  id: number,
  disk: NewDisk | undefined,
): Promise<CommandFacts> {
  const { client, namespace, clock, signal } = session;
  const spec = parseClusterSpec(cluster);
  if (!spec.ok) throw refused(spec.error.message);
  if (spec.value.source.kind !== 'pods')
    throw refused(`cluster ${cluster.metadata.name} has no spec.discovery, so its pods are not known`);
  const view = withoutUnreachedPeers(await readView(client, cluster, spec.value, signal));
  const [pod] = podsOf(view, id);
  const earlier = earlierDisk(view, id);
  const name = disk?.claim ?? (pod === undefined ? earlier?.claim : claimNameOf(view, pod));
  const surroundings = await readSurroundings(client, view, id, signal);
  const { claim, volume } = await readDisk(client, namespace, name, signal);
  return {
    ...surroundings,
    view,
    id,
    claim,
    volume,
    outage: view.status.protection?.outages?.find(({ safekeeper }) => safekeeper === id),
    decided: disk ?? (claim === undefined && earlier?.claim === name ? earlier : undefined),
    nextPodProblem: whyCommandDoubts(view, surroundings.next),
    unreachedPeer: cluster.status?.protection?.findings.find(({ reason }) => reason === 'PeersUnreachable')?.message,
    nowMs: clock.wallTimeMs(),
  };
}

function warningsOf(facts: CommandFacts, disk: NewDisk): string[] {
  const { claim, volume, nodes, unreachedPeer } = facts;
  if (claim === undefined) return [`PVC ${disk.claim} was deleted before, and will be created again, empty.`];
  const home = homeOf(facts);
  const isDown = home !== undefined && !isUp(nodes.find(({ metadata }) => metadata.name === home));
  const canMove = isDown && volume !== undefined && nodeOfVolume(volume, nodes) === undefined;
  const avoided = [...disk.avoidNodes, ...disk.avoidZones];
  return [
    `PVC ${disk.claim} will be replaced by an empty one. The safekeeper gives up all replicas on it, including those in quarantine/.`,
    ...(disk.acceptsLoss === true
      ? [
          `Commits that no other disk has may be lost: ${whyIndispensable(facts.view, facts.id)}.`,
          'Make sure that the machine with the old disk stays off. Keep computes and pageservers running: they may have those commits.',
        ]
      : []),
    ...(wasEverRead(facts.view, facts.id)
      ? []
      : [
          "The operator has never read this disk. If the disk has a timeline that no other safekeeper has, you lose that timeline's latest commits.",
        ]),
    ...(unreachedPeer === undefined
      ? []
      : [
          `${unreachedPeer} If init containers still cannot reach the safekeepers, the new disk is not refilled until you correct that.`,
        ]),
    ...(volume === undefined
      ? []
      : [`Volume ${volume.metadata.name} is retained: delete it when you no longer need it.`]),
    ...(canMove
      ? [
          `That volume is not bound to node ${home}. If the node is off, you can keep the data: give the node the taint node.kubernetes.io/out-of-service, and the pod moves with its volume.`,
        ]
      : []),
    `The safekeeper's pod will be deleted${isDown ? ` without waiting for node ${home} to confirm that the pod has stopped` : ''}. ${disk.acceptsLoss === true ? 'The new pod seals the timelines that it cannot copy safely, and the status names the next step.' : 'The new pod copies from the other safekeepers, and commits pause for a moment.'}`,
    avoided.length === 0
      ? "Kubernetes chooses the new pod's node, and a local volume then ties the pod to that node."
      : `The new pod is kept off ${avoided.join(', ')}, where other safekeepers run.`,
  ];
}

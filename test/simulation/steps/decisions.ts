import { annotations } from '../../../src/api/names.ts';
import { hasEnoughWitnesses, isAbsent, witnessesOf } from '../checks/truth.ts';
import { compareLogs, EMPTY_LOG, prefixOf } from '../neon/log.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions } from './action.ts';

/** A scan, the grace period, and the checks before a proposal. */
const PROPOSAL_S = 60;

/** What people tell the operator by annotations. */
export const DECISION_ACTIONS = {
  async approve(world, { pick }) {
    const { resources } = world;
    const timeline = pick(withLosses(world));
    if (timeline === undefined) return;
    resources.edit({ recovery: { mode: 'Propose' } });
    const proposal = await proposalFor(world, timeline, false);
    if (proposal === undefined) return `recovery.mode becomes Propose, and nothing is proposed for ${timeline.name}`;
    agree(world, timeline, annotations.approve, proposal);
    return `recovery.mode becomes Propose, and the copy of ${timeline.name} to ${proposal.recipient} is approved`;
  },

  async forceDonor(world, { pick }) {
    const timeline = pick(withLostQuorum(world));
    return timeline && (await acceptLoss(world, timeline));
  },

  reconcileNow({ resources, time }, { timeline }) {
    if (resources.objectOf(timeline) === undefined) return;
    resources.annotate(timeline, annotations.reconcileAt, String(time.nowMs));
    return `a person asks for a reconcile of ${timeline.name}`;
  },
} satisfies Actions;

/** Timelines that only force-donor can heal. Beside a pageserver people use a rescue. */
export function withLostQuorum(world: World): Timeline[] {
  if (world.pageserver) return [];
  return withLosses(world).filter(
    (each) => !each.hasLostCommits && !hasEnoughWitnesses(world, each) && witnessesOf(world, each).length > 0,
  );
}

/** Step 5 of docs/runbooks/lost-timelines.md. From then on, only what the donor or the best witness has counts as acknowledged. */
async function acceptLoss(world: World, timeline: Timeline): Promise<string> {
  const { neon } = world;
  const proposal = await proposalFor(world, timeline, true);
  if (proposal === undefined || !withLostQuorum(world).includes(timeline))
    return `a person looks for a proposal for ${timeline.name} in vain`;
  for (const id of timeline.members) if (!neon.isReachable(id)) neon.safekeeper(id).stop();
  timeline.compute = undefined;
  const logs = witnessesOf(world, timeline).map((id) => neon.safekeeper(id).replica(timeline)!.log);
  // The donor may have gone back unseen, and still have more than every witness.
  const donated = neon.safekeeper(proposal.donor).replica(timeline)?.log ?? EMPTY_LOG;
  const kept = Math.max(timeline.heldIn(logs.sort(compareLogs).at(-1)!), timeline.heldIn(donated));
  neon.acceptLoss(timeline, prefixOf(timeline.acknowledged, kept));
  agree(world, timeline, annotations.forceDonor, proposal);
  return `a person accepts the loss of ${timeline.name}: from ${proposal.donor} to ${proposal.recipient}`;
}

function withLosses(world: World): Timeline[] {
  return world.neon.liveTimelines.filter((each) => each.members.some((id) => isAbsent(world, each, id)));
}

function agree(
  { resources }: World,
  timeline: Timeline,
  name: string,
  { id, recipient }: { id: string; recipient: number },
) {
  resources.agreed.set(timeline, recipient);
  resources.annotate(timeline, name, id);
}

/** A decision that was handled has to be removed before it can be repeated. */
async function proposalFor(world: World, timeline: Timeline, isForced: boolean) {
  const { resources } = world;
  if (resources.objectOf(timeline) === undefined) resources.editObject(timeline, {});
  resources.annotate(timeline, isForced ? annotations.forceDonor : annotations.approve, null);
  const read = () => {
    const { proposal, lastHandledForceDonor, lastHandledApprove } = resources.objectOf(timeline)?.status ?? {};
    const handled = isForced ? lastHandledForceDonor : lastHandledApprove;
    return proposal?.forced === isForced && handled === undefined ? proposal : undefined;
  };
  await world.within(PROPOSAL_S, () => read() !== undefined);
  return read();
}

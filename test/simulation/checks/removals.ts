import { isMajority } from '../neon/membership.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import type { Knowledge } from './knowledge.ts';
import { Lately } from './spell.ts';
import { describeReplicas } from './truth.ts';

/** From the last look before a removal to the removal. */
const IN_FLIGHT_S = 1;
/** Later the other pod's absence is one like any other. */
const AT_ONCE_S = 15;

/** A person has agreed that all commits pause. */
export function isRestartingAll({ command }: World): boolean {
  return command[0] === 'repair' && command.includes('--all') && !command.includes('--dry-run');
}

/** What goes with a running pod: its place on a node, its data, or the majority that another removal has left. */
export class Removals {
  private readonly world: World;
  private readonly knowledge: Knowledge;
  private readonly lately: Lately;

  constructor(world: World, knowledge: Knowledge) {
    this.world = world;
    this.knowledge = knowledge;
    this.lately = new Lately(world.time);
  }

  update(): void {
    const { nodes, neon, inService, setup } = this.world;
    for (const each of inService) {
      if (nodes) this.knowledge.watched(`${each.id} is cordoned`, nodes.isCordoned(nodes.hostOf(each)));
      for (const timeline of setup.volume === 'Claim' ? [] : neon.liveTimelines)
        this.knowledge.watched(`${each.id} runs without ${timeline.name}`, each.isReachable && !each.replica(timeline));
    }
  }

  /** A drain may leave a pod without a node, or rest on a budget that is seconds old. The product may not. */
  *ofDeletion(safekeeper: Safekeeper): Generator<Finding> {
    const { id, process } = safekeeper;
    if (process === undefined) return;
    this.update();
    const hasLasted = (spell: string) => this.knowledge.seconds(spell) > IN_FLIGHT_S;
    if (hasLasted(`${id} is cordoned`))
      yield { kind: 'a pod is taken away whose successor gets no node', detail: `safekeeper ${id}` };
    yield* this.ifNeeded('a disk that a timeline needs goes with its pod', id, (other, { name }) =>
      hasLasted(`${other} runs without ${name}`),
    );
  }

  /** A rescue may take pods together that have no intact replica, and so it needs no exception here. */
  *ofDisruption({ id, process }: Safekeeper): Generator<Finding> {
    const { world, knowledge, lately } = this;
    if (process === undefined) return;
    const isTaken = (other: number) =>
      lately.was(`${other} is taken away`, AT_ONCE_S) && !world.neon.safekeeper(other).process;
    if (knowledge.isWatching && !isRestartingAll(world))
      yield* this.ifNeeded('two pods are taken away at once', id, isTaken);
    lately.note(`${id} is taken away`, true);
  }

  /** For each timeline of which other members are out, so that the rest is no majority without this one. */
  private *ifNeeded(
    kind: string,
    id: number,
    isOut: (other: number, timeline: Timeline) => boolean,
  ): Generator<Finding> {
    const { world, knowledge } = this;
    for (const timeline of world.neon.liveTimelines) {
      const { members, isGivenUp } = timeline;
      if (isGivenUp || !members.includes(id) || !world.isIntact(timeline, id)) continue;
      const out = members.filter((other) => other !== id && isOut(other, timeline));
      if (out.length === 0 || isMajority(members, (other) => other !== id && !out.includes(other))) continue;
      const assuming = {
        'A timeline was seen': knowledge.of(timeline).exists,
        'Members were seen': knowledge.knowsMembers(timeline),
      };
      yield { kind, detail: `safekeeper ${id}: ${describeReplicas(world, timeline)}`, assuming };
    }
  }
}

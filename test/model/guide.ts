import { randomInteger } from '../support/seeded-random.ts';
import { type ActionKind, isUp } from './consensus.ts';
import { has, type Member } from './layout.ts';
import { CANDIDATE, GREETING, IDLE } from './protocol-state.ts';
import type { State } from './state.ts';

/** Groups of actions that are weighed in the same way. */
type Class = 'Campaign' | 'Support' | 'Loss' | 'Rare' | 'Change' | 'Operator';

const CLASSES: Readonly<Record<ActionKind, Class>> = {
  'campaigns, is greeted by': 'Campaign',
  'is greeted by': 'Support',
  'gets the vote of': 'Support',
  'is elected by the vote of': 'Support',
  aligns: 'Support',
  'appends to': 'Support',
  'loses its connection to': 'Rare',
  'loses its disk': 'Loss',
  'is created anew, empty': 'Rare',
  'is written to an archive': 'Rare',
  'takes the archive for': 'Operator',
  'copies the survivor': 'Operator',
  "installs the survivor's copy on": 'Operator',
  'decides to restore': 'Operator',
  raises: 'Operator',
  'decides to refill': 'Operator',
  'finds all others past the fence of': 'Operator',
  'gives its configuration to': 'Operator',
  reads: 'Operator',
  'gets no answer of': 'Rare',
  'begins to copy from': 'Operator',
  'gives up on': 'Rare',
  'discards its plan for': 'Operator',
  'copies from': 'Operator',
  'cannot copy from': 'Operator',
  installs: 'Operator',
  'cannot install on': 'Operator',
  'tells the joint set to': 'Change',
  fills: 'Change',
  'finds level': 'Change',
  'tells the new set to': 'Change',
  'begins the change again': 'Rare',
};

/**
 * Weights of one walk. Each walk draws its own from these values (swarm testing), because no weights find all
 * counterexamples.
 */
const CHOICES = {
  /** Preference of a proposer for the members of its own quorum. */
  loyalty: [3, 10, 30, 100],
  /** Preference for the member that is in both quorums. */
  attention: [1, 5, 25],
  /** Weight of another campaign. */
  restlessness: [0.003, 0.03, 0.3],
  /** Weight of losing the disk of the shared member. */
  loss: [1, 10, 30],
  /** Weight of the operators' steps. */
  haste: [0.3, 2, 10, 100],
  /** Greatest difference between the paces of two actors, as a power of e. */
  spread: [3, 6, 9],
  /** Probability that paces change after a step. */
  change: [0.03, 0.1, 0.3],
  /** Factor for a step that raises the hazard by one. */
  daring: [10, 20, 40],
} as const;
type Leaning = { -readonly [Name in keyof typeof CHOICES]: number };

/** Weight of a loss without consequences: the member has not voted. */
const DULL = 0.1;

/**
 * Weighs the possible next steps of a walk. All known counterexamples have the same shape: two quorums have few common
 * members, and these return without what they knew. So each proposer prefers its own quorum, and the common members are
 * the most likely to lose their disks.
 */
export class Guide {
  private readonly random: () => number;
  private leaning: Leaning;
  private quorums: readonly number[] = [];
  private paces: readonly number[] = [];

  constructor(random: () => number) {
    this.random = random;
    this.leaning = this.draw();
  }

  /** Call it before each walk. */
  begin({ layout, bounds }: State): void {
    const order = this.shuffled(layout.members);
    const maskOf = (members: readonly Member[]) => members.reduce((mask, member) => mask | (1 << member), 0);
    this.quorums = [maskOf(order.slice(0, layout.quorum)), maskOf(order.slice(-layout.quorum))];
    this.leaning = this.draw();
    this.changePaces(bounds.proposers + bounds.recoveries);
  }

  /** Call it after each step. It may change the actors' paces, most likely after a disk was lost or restored. */
  goOn({ bounds }: State, action: ActionKind): void {
    const isTurn = action === 'loses its disk' || action === 'installs';
    if (isTurn || this.random() < this.leaning.change) this.changePaces(bounds.proposers + bounds.recoveries);
  }

  /** `hazard` is the increase by the step. */
  weigh(state: State, action: ActionKind, actor: number, member: Member, hazard: number): number {
    return this.weightOf(state, action, actor, member) * this.leaning.daring ** hazard;
  }

  private weightOf(state: State, action: ActionKind, actor: number, member: Member): number {
    const { loyalty, attention, restlessness, loss, haste } = this.leaning;
    const isShared = this.quorums.every((quorum) => has(quorum, member));
    switch (CLASSES[action]) {
      case 'Campaign':
        return this.paceOf(actor) * (canWin(state, actor) ? restlessness : 1);
      case 'Support': {
        const isOwn = has(this.quorums[actor % this.quorums.length] ?? 0, member);
        return this.paceOf(actor) * (isOwn ? loyalty * (isShared ? attention : 1) : 1 / loyalty);
      }
      case 'Loss':
        return state.term(member) === 0 ? DULL : isShared ? loss : loss * DULL;
      case 'Rare':
        return 1;
      case 'Change':
        return haste;
      case 'Operator':
        return this.paceOf(state.bounds.proposers + actor) * haste;
    }
  }

  private paceOf(actor: number): number {
    return this.paces[actor] ?? 1;
  }

  private changePaces(count: number): void {
    this.paces = Array.from({ length: count }, () => Math.exp(this.leaning.spread * this.random()));
  }

  private draw(): Leaning {
    const drawn = Object.entries(CHOICES).map(([name, values]) => [name, this.pick(values)] as const);
    return Object.fromEntries(drawn) as Leaning;
  }

  private pick(values: readonly number[]): number {
    return values[randomInteger(this.random, 0, values.length - 1)] ?? 1;
  }

  private shuffled(members: readonly Member[]): Member[] {
    const keyed = members.map((member) => [this.random(), member] as const);
    return keyed.sort(([a], [b]) => a - b).map(([, member]) => member);
  }
}

/** Whether this campaign, or this leader's next record, can still get a quorum. */
function canWin(state: State, proposer: number): boolean {
  const phase = state.phase(proposer);
  if (phase === IDLE) return false;
  const term = state.proposerTerm(proposer);
  const open = state.layout.members.filter((member) => {
    if (phase === CANDIDATE && has(state.supporters(proposer), member)) return true;
    return isUp(state, member) && (phase === CANDIDATE ? state.term(member) < term : state.term(member) <= term);
  });
  return phase === GREETING || open.length >= state.layout.quorum;
}

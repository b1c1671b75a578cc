import { type ActionKind, Consensus, type Emit, type Invariant } from './consensus.ts';
import { Decisions } from './decisions.ts';
import type { Bounds, Member } from './layout.ts';
import { type LogId, Logs, type ModelTerm, toTerm } from './logs.ts';
import { MembershipChange } from './membership-change.ts';
import { Recovery } from './recovery.ts';
import { Refills } from './refill.ts';
import { State } from './state.ts';
import { survivorSteps } from './survivor.ts';
import type { Variant } from './variant.ts';

const PROPOSER_NAMES = 'pqr';
const MEMBER_NAMES = 'ABCDE';

/** All steps of proposers, acceptors, the storage controller and the operators, for every kind of search. */
export class Model {
  readonly logs = new Logs();
  private readonly consensus: Consensus;
  private readonly change: MembershipChange;
  private readonly recovery: Recovery;
  private readonly refills: Refills;
  private readonly variant: Variant;

  constructor(variant: Variant, bounds: Bounds) {
    this.variant = variant;
    this.consensus = new Consensus(this.logs, variant);
    this.change = new MembershipChange(this.logs, variant);
    this.recovery = new Recovery(new Decisions(this.logs, variant, bounds), variant, new State(bounds));
    this.refills = new Refills(this.logs, variant);
  }

  /** Installed replicas that `verifyReplica` refused. */
  get refused(): number {
    return this.recovery.refused;
  }

  /** Every step from `state`; `next` is scratch. */
  steps(state: State, next: State, emit: Emit): void {
    this.consensus.steps(state, next, emit);
    this.change.steps(state, next, emit);
    this.recovery.steps(state, next, emit);
    this.refills.steps(state, next, emit);
    survivorSteps(this.logs, this.variant, state, next, emit);
  }

  /** Describes a step, and the members after it. */
  describe(next: State, action: ActionKind, actor: number, member: Member, violated: Invariant | undefined): string {
    const name = nameOf(member);
    const proposer = () => `${PROPOSER_NAMES[actor] ?? '?'}${toTerm(next.proposerTerm(actor))}`;
    const task = next.bounds.recoveries > 1 ? `operator ${actor + 1}` : 'operator';
    const step = () => {
      switch (action) {
        case 'loses its disk':
        case 'gets its old replica back':
        case 'is created anew, empty':
        case 'is written to an archive':
          return `${name} ${action}`;
        case 'campaigns, is greeted by':
          return `${PROPOSER_NAMES[actor] ?? '?'} ${action} ${name}`;
        case 'is greeted by':
        case 'gets the vote of':
        case 'is elected by the vote of':
        case 'aligns':
        case 'appends to':
        case 'loses its connection to':
          return `${proposer()} ${action} ${name}`;
        case 'decides to restore':
          return `${task} ${action} ${name} behind term ${toTerm(next.floor(actor))}, ${next.time} s after the start`;
        case 'reads':
          return `${task} ${action} ${name} for ${nameOf(next.target(actor))}`;
        case 'installs':
          return `${task} ${action} the copy on ${name}`;
        case 'fills':
          return `controller ${action} ${name} from ${nameOf(actor)}`;
        case 'tells the joint set to':
        case 'finds level':
        case 'tells the new set to':
          return `controller ${action} ${name}`;
        case 'begins the change again':
          return 'controller begins the change again';
        default:
          return `${task} ${action} ${name}`;
      }
    };
    const members = next.layout.members.map((one) => this.describeMember(next, one));
    return `${step()} [${members.join(' ')}]${violated === undefined ? '' : ` — violates ${violated}`}`;
  }

  /** `A:2(1,1|2)`: term 2, two records written in term 1, last_log_term 2. */
  private describeMember(state: State, member: Member): string {
    const log: LogId = state.log(member);
    const name = nameOf(member);
    if (log === 0) return `${name}:lost`;
    const terms = this.logs.terms(log).map((one: ModelTerm) => toTerm(one));
    const generation = state.layout.changeAt === 0 ? '' : `g${state.generation(member)}`;
    return `${name}${generation}:${toTerm(state.term(member))}(${log === 1 ? 'hollow' : `${terms.slice(0, -1).join()}|${terms.at(-1)}`})`;
  }
}

function nameOf(member: Member): string {
  return MEMBER_NAMES[member] ?? '?';
}

import type { ActionKind } from './consensus.ts';
import type { Member } from './layout.ts';
import { CONTROLLER } from './membership-change.ts';
import type { Model } from './model.ts';
import { State } from './state.ts';

/** A step that is taken before a search begins. */
export interface OpeningStep {
  readonly action: ActionKind;
  /** A proposer or a task; for a lost disk the member. */
  readonly actor: number;
  readonly member: Member;
  /** Selects one of several possible fences of a plan. */
  readonly fence?: 'Lowest' | 'Highest';
}

const [A, B, C, D] = [0, 1, 2, 3];
const [FIRST, SECOND] = [0, 1];

/**
 * C is lost. The first operator raises only A, to a high term, and gives up. The second one restores C with a lower fence.
 * Only A knows the higher term.
 */
export const HALF_DONE_FENCE: readonly OpeningStep[] = [
  { action: 'loses its disk', actor: C, member: C },
  { action: 'decides to restore', actor: FIRST, member: C, fence: 'Highest' },
  { action: 'decides to restore', actor: SECOND, member: C, fence: 'Lowest' },
  { action: 'raises', actor: FIRST, member: A },
  { action: 'gives up on', actor: FIRST, member: C },
  { action: 'raises', actor: SECOND, member: A },
  { action: 'raises', actor: SECOND, member: B },
  { action: 'reads', actor: SECOND, member: A },
  { action: 'begins to copy from', actor: SECOND, member: B },
  { action: 'copies from', actor: SECOND, member: B },
  { action: 'installs', actor: SECOND, member: C },
];

const tell = (...members: Member[]): OpeningStep[] =>
  members.map((member) => ({ action: 'tells the joint set to', actor: CONTROLLER, member }));
const finish = (...members: Member[]): OpeningStep[] =>
  members.map((member) => ({ action: 'tells the new set to', actor: CONTROLLER, member }));
const fillFrom = (donor: Member): OpeningStep => ({ action: 'fills', actor: donor, member: D });
const findLevel = (...members: Member[]): OpeningStep[] =>
  members.map((member) => ({ action: 'finds level', actor: CONTROLLER, member }));
/** The first proposer is elected by these members. */
const elect = (voter: Member, ...others: Member[]): OpeningStep[] => [
  { action: 'campaigns, is greeted by', actor: FIRST, member: voter },
  ...others.map((member): OpeningStep => ({ action: 'is greeted by', actor: FIRST, member })),
  { action: 'gets the vote of', actor: FIRST, member: voter },
  ...others.map(
    (member, at): OpeningStep => ({
      action: at === others.length - 1 ? 'is elected by the vote of' : 'gets the vote of',
      actor: FIRST,
      member,
    }),
  ),
];
/** The leader sends its record to these members. */
const write = (...members: Member[]): OpeningStep[] =>
  members.flatMap((member): OpeningStep[] => [
    { action: 'aligns', actor: FIRST, member },
    { action: 'appends to', actor: FIRST, member },
  ]);
const lose = (member: Member): OpeningStep => ({ action: 'loses its disk', actor: member, member });

/**
 * A has the first leader's record when it gets the joint configuration, but D is filled without it. C has missed the change,
 * so it still gets the record, which is then committed. Then A is lost.
 */
export const OLD_LEADER: readonly OpeningStep[] = [
  ...elect(A, C),
  ...write(A),
  ...tell(A, B),
  fillFrom(C),
  ...write(C),
  lose(A),
];

const bySecond = (steps: OpeningStep[]): OpeningStep[] => steps.map((step) => ({ ...step, actor: SECOND }));

/** A record that only A has is copied. The second leader commits another one in its place, and C is lost. */
export const REPLACED_PREFIX: readonly OpeningStep[] = [
  ...elect(A, B),
  ...write(A),
  { action: 'is written to an archive', actor: A, member: A },
  ...bySecond([...elect(B, C), ...write(B, C)]),
  lose(C),
];

/** The change is finished, but B and C only know the joint configuration. A and D commit a record, and A is lost. */
export const NEW_LEADER: readonly OpeningStep[] = [
  ...tell(A, B, C),
  fillFrom(A),
  ...findLevel(A, D),
  ...finish(A, D),
  ...elect(A, D),
  ...write(A, D),
  lose(A),
];

/** All new members have the final configuration, and C has missed the whole change. A is lost. */
export const MISSED_CHANGE: readonly OpeningStep[] = [
  ...tell(A, B),
  fillFrom(A),
  ...findLevel(A, D),
  ...finish(A, B, D),
  lose(A),
];

/** During the change D is the first to acknowledge a record, and is lost. */
export const NEW_MEMBER_LOST: readonly OpeningStep[] = [
  ...tell(A, B, C),
  fillFrom(A),
  ...elect(A, C, D),
  ...write(D),
  lose(D),
];

/** After that the storage controller begins the change again, and A and B answer. */
export const CHANGE_REPEATED: readonly OpeningStep[] = [
  ...NEW_MEMBER_LOST,
  { action: 'begins the change again', actor: CONTROLLER, member: A },
  ...tell(A, B),
];

/** Takes these steps from `state`, and returns their descriptions. */
export function open(model: Model, state: State, opening: readonly OpeningStep[]): string[] {
  const [next, chosen] = [new State(state.bounds), new State(state.bounds)];
  return opening.map(({ action, actor, member, fence = 'Highest' }) => {
    let line: string | undefined;
    model.steps(state, next, (reached, did, who, whom, violated) => {
      if (did !== action || who !== actor || whom !== member) return;
      const isPlan = action === 'decides to restore';
      const isHigher = isPlan && reached.floor(actor) > chosen.floor(actor);
      if (line !== undefined && (!isPlan || isHigher !== (fence === 'Highest'))) return;
      line = model.describe(reached, did, who, whom, violated);
      chosen.copyFrom(reached);
    });
    if (line === undefined) throw new Error(`an opening cannot go on with: ${action}`);
    state.copyFrom(chosen);
    return line;
  });
}

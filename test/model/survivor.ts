import { type Emit, isUp } from './consensus.ts';
import type { Member } from './layout.ts';
import { type Logs, NO_LOG } from './logs.ts';
import { LEADER } from './protocol-state.ts';
import type { State } from './state.ts';
import type { Variant } from './variant.ts';

/** The steps of a `restore` that copies the last replica without a fence. The copy is kept where an archive would be. */
export function survivorSteps(logs: Logs, { survivor }: Variant, state: State, next: State, emit: Emit): void {
  if (survivor === 'None') return;
  const { members } = state.layout;
  const lost = members.filter((member) => state.log(member) === NO_LOG);
  if (state.archivedLog !== NO_LOG) {
    for (const member of lost) {
      next.copyFrom(state);
      next.setAcceptor(member, state.archivedTerm, state.archivedLog);
      next.setArchive(0, NO_LOG);
      emit(next, "installs the survivor's copy on", 0, member, undefined);
    }
    return;
  }
  const last = members.find((member) => isUp(state, member));
  if (lost.length !== 2 || last === undefined) return;
  const leader = leaderOf(logs, state, last);
  // Until then its commit moves.
  const isLevel = leader !== undefined && lost.every((member) => state.ack(leader, member) <= state.ack(leader, last));
  if (survivor !== 'WithoutCompute' && (leader === undefined || (survivor !== 'AtOnce' && !isLevel))) return;
  next.copyFrom(state);
  next.setArchive(state.term(last), state.log(last));
  emit(next, 'copies the survivor', 0, last, undefined);
}

/** The compute that streams to it. A timeline has one: no other has campaigned beside it. */
function leaderOf(logs: Logs, state: State, member: Member): number | undefined {
  const proposers = Array.from({ length: state.bounds.proposers }, (_, proposer) => proposer);
  const term = state.term(member);
  if (logs.lastTerm(state.log(member)) !== term) return undefined;
  if (proposers.some((proposer) => state.proposerTerm(proposer) > term)) return undefined;
  return proposers.find((proposer) => state.phase(proposer) === LEADER && state.proposerTerm(proposer) === term);
}

import type { SafekeeperId } from '../ids.ts';
import { sameAnswerForMs, unmovedForMs } from '../recovery/recovery-memory.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';

// The members that take part in a rescue: all except those that the person's decision has declared gone.

export type Present = ReturnType<typeof presentOf>[number];

export function presentOf({ members, observation }: RescueInput, { absent }: Rescue) {
  return members.all
    .filter((id) => !absent.includes(id))
    .map((id) => {
      const answer = observation.get(id)?.answer;
      const isExcluded = answer?.kind === 'NotFound' && answer.isExcluded === true;
      return { id, answer, isExcluded, status: answer?.kind === 'Status' ? answer.status : undefined };
    });
}

export function isSilent({ answer }: Pick<Present, 'answer'>): boolean {
  return answer?.kind !== 'Status' && answer?.kind !== 'NotFound';
}

/** Whether the member's response and the end of its WAL have stayed the same for `durationMs`. */
export function hasWaited({ memory, observation, nowMs }: RescueInput, id: SafekeeperId, durationMs: number): boolean {
  return Math.min(sameAnswerForMs(memory, observation, id, nowMs), unmovedForMs(memory, id, nowMs)) >= durationMs;
}

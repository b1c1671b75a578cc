import type { RescueEntry } from '../../../api/rescue.ts';
import { nameAll } from '../../../base/text.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { formatLsn } from '../../../domain/lsn.ts';
import { BRANCH_POINT_LOST } from '../../../domain/next-steps/rescue-steps.ts';
import { summary } from '../../../domain/recovery/quorum-lost.ts';
import { parseDecision } from '../../../domain/rescue/decision.ts';
import type { RescueInput, RescuePlan } from '../../../domain/rescue/rescue-plan.ts';
import type { Rescue } from '../../../domain/rescue/rescue.ts';
import type { RescueStep, RescueWait } from '../../../domain/rescue/steps.ts';

// Says what was lost and what a rescue does now. What a person should do is in domain/next-steps.

const UPLOADS = 'makes the pageserver upload its data to remote storage';

export function describeLoss(
  { replicas, ingested }: RescueInput,
  { survivor, source, pageserverLsn }: RescuePlan,
): string {
  if (replicas.every(({ state }) => state === 'Lost')) return 'No member has this timeline any more.';
  const tooFew = `Too few intact replicas are left (${summary(replicas)}).`;
  if (survivor !== undefined || source !== undefined || pageserverLsn === undefined) return tooFew;
  const position = formatLsn(pageserverLsn);
  return ingested?.lacksRecord === true
    ? `${tooFew} An earlier rescue was interrupted before it wrote the WAL record that Postgres needs to start at ${position}.`
    : `${tooFew} No replica is known to have the pageserver's WAL up to ${position}, so no replica can be copied to the others. If you keep using the remaining replicas without a rescue, the database may fail to start.`;
}

/** Why the timeline is retired, worded to follow "Retired: ". */
export function describeRetirement({ refusal }: RescueEntry): string {
  if (refusal === 'BranchPointLost') return BRANCH_POINT_LOST;
  if (refusal === 'NotOnPageserver') return 'The pageserver no longer has this timeline, so it counts as deleted.';
  if (refusal === 'HistoriesJoined')
    return 'The pageserver has joined two histories of WAL, so the data after the join is corrupt. Start no compute on this timeline. Do not delete the timeline either, because its branches use its data from before the join.';
  const why =
    refusal === undefined ? 'Its rescue could not be finished' : `The timeline cannot go on under its id (${refusal})`;
  return `${why}. Its data stays on the pageserver, and its branches can still use that data.`;
}

/**
 * Extends `message` with a note that the rescue annotation was ignored. If the annotation's value is malformed, the note goes in front, so
 * that it survives if a long message is truncated.
 */
export function withIgnored(message: string, value: string | undefined): string {
  if (value === undefined) return message;
  const annotation = `The annotation safekeeper.dev/rescue: "${value}" does not start the planned rescue`;
  return parseDecision(value).order === 'Unclear'
    ? `${annotation}: its value is not understood. To start the rescue, use the text in status.rescue.decision. To cancel the rescue or retire the timeline, use the first word of that text, followed by "cancel" or "retire". ${message}`
    : `${message} ${annotation}, because it is not a decision for the current plan.`;
}

/** What the rescue is doing now, worded to follow "The rescue ". */
export function describeStep(step: RescueStep, rescue: Rescue, input: RescueInput): string {
  if (step.kind === 'Restart') return `waits for the restart of safekeeper ${step.id}`;
  if (step.kind === 'ForceUpload' && rescue.phase === 'Resuming') return UPLOADS;
  return (step.kind === 'Wait' ? describeWait(step.on, step.id, rescue, input) : undefined) ?? describePhase(rescue);
}

function describeWait(
  on: RescueWait,
  id: SafekeeperId | undefined,
  rescue: Rescue,
  { pageserver, ancestry }: RescueInput,
) {
  const taken = 'waits until the pageserver has found the safekeepers through the storage broker, and has read';
  const waits: Partial<Record<RescueWait, string>> = {
    Member: `waits for safekeeper ${id}`,
    Refill: `waits while a compute sends missing WAL to safekeeper ${id}`,
    Pageserver: `waits for the pageserver${pageserver.kind === 'Unknown' ? ` (${pageserver.problem})` : ''}`,
    LastCommit:
      'waits until the pageserver reports the time of its last commit (the request get_timestamp_of_lsn fails)',
    Probe: `waits until safekeeper ${id} can read remote storage`,
    Replay: `${taken} the WAL from remote storage up to ${formatLsn(rescue.remoteLsn ?? rescue.lsn)}`,
    Ingest: `${taken} their WAL`,
    Ancestor: `waits until the ancestor timeline ${ancestry?.ancestor} has its WAL up to the branch point again`,
  };
  return waits[on];
}

function describePhase(rescue: Rescue): string {
  switch (rescue.phase) {
    case 'Uploading':
    case 'Finalizing':
      return UPLOADS;
    case 'Feeding':
      return `gives the pageserver the WAL of safekeeper ${rescue.source}`;
    case 'Appending':
      return 'writes the WAL record that Postgres needs to start';
    case 'Retired':
      return 'has given the timeline up';
    case 'Copying':
      return `copies the replica of ${nameAll('safekeeper', [rescue.survivor])} to the other members`;
    case 'Probing':
      return 'looks for more WAL in remote storage';
    case 'Replaying':
      return `lets the pageserver read WAL from remote storage, up to ${formatLsn(rescue.remoteLsn)}`;
    case 'Seeding':
      return `creates the replicas at ${formatLsn(rescue.lsn)}`;
    case 'Resuming':
      return 'lets a compute that is still running continue on the new replicas';
    case 'Done':
      return `has ended: the timeline goes on at ${formatLsn(rescue.lsn)}`;
    case 'Abandoned':
      return "is abandoned: either it was cancelled, or the timeline's remaining data has changed since the plan was made";
  }
}

import { createHash } from 'node:crypto';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, maxLsn } from '../lsn.ts';
import { soundEnd } from '../history/history.ts';
import type { PlanInput } from './plan.ts';
import { interruptedComputes, type Proposal, type RecoveryIntent, witnessesOf } from './recovery-intent.ts';
import type { Replica } from '../replicas/replica-state.ts';

const ID_HEX_DIGITS = 12;

/**
 * Describes a planned copy so that a person can approve it by its id. The id depends on the recipient, the members, the generation and the
 * replicas' states. It does not depend on LSNs, which change all the time.
 *
 * The id depends on the donor only if the copy may lose WAL. For any other copy, the first intact member stands in for the donor in the id.
 * The real donor is the most advanced member, which changes all the time while a compute writes. Each change would give a new id, and so
 * invalidate an approval. The donor is chosen again just before the copy anyway.
 */
export function makeProposal(
  intent: RecoveryIntent,
  replicas: readonly Replica[],
  { committedLsn, baseline }: Pick<PlanInput, 'committedLsn' | 'baseline'>,
): Proposal {
  const { recipient, donor, forced, members, planned } = intent;
  const { generation } = members.membership;
  const reported = replicas.map(({ status }) =>
    maxLsn(status?.commitLsn ?? INVALID_LSN, status?.backupLsn ?? INVALID_LSN),
  );
  const log = replicas.find(({ id }) => id === donor)?.status;
  const missing =
    reported.reduce(maxLsn, committedLsn) - (log === undefined ? planned.flushLsn : soundEnd(baseline, log));
  return {
    id: idOf(intent, replicas, forced ? donor : (intent.witnesses[0] ?? donor)),
    recipient,
    donor,
    generation,
    members: members.all,
    forced,
    walLostBytes: forced && missing > 0n ? missing : 0n,
    interrupts: interruptedComputes(intent.fence, witnessesOf(replicas)),
  };
}

/**
 * Whether the annotation `approve` (`value`) approves this copy. Use this function only for copies that lose no WAL.
 *
 * A copy's id is a hash that includes one of the intact members. Releases up to 0.3.0 picked a different member for the hash. To keep their
 * ids valid, every intact member is tried.
 */
export function isApproval(value: string | undefined, intent: RecoveryIntent, replicas: readonly Replica[]): boolean {
  return value !== undefined && intent.witnesses.some((donor) => idOf(intent, replicas, donor) === value);
}

function idOf(
  { forced, recipient, members }: RecoveryIntent,
  replicas: readonly Replica[],
  donor: SafekeeperId,
): string {
  const bound = [
    forced ? 'force' : 'approve',
    `recipient=${recipient}`,
    `donor=${donor}`,
    `generation=${members.membership.generation}`,
    `members=${members.sets.map((set) => set.join(',')).join('|')}`,
    // `Unknown` counts as `Unreachable` here. Otherwise the id would change, and an approval would lapse, when a person stops a safekeeper
    // that gives no usable response.
    `replicas=${replicas.map(({ id, state }) => `${id}:${state === 'Unknown' ? 'Unreachable' : state}`).join(',')}`,
  ].join(' ');
  return createHash('sha256').update(bound).digest('hex').slice(0, ID_HEX_DIGITS);
}

const SURVIVOR = 'survivor-';

/**
 * The value by which a rescue allows copies despite a lost quorum, in place of a person's `force-donor` annotation. `id` is the safekeeper
 * with the replica that the rescue keeps. The value allows any number of copies, for as long as that replica is reachable and intact.
 */
export function survivorDecision(id: SafekeeperId): string {
  return `${SURVIVOR}${id}`;
}

/** Whether a rescue has chosen one of the intact replicas, and is copying it to the other members. */
export function isRescued({ decisions }: PlanInput, replicas: readonly Replica[]): boolean {
  return witnessesOf(replicas).some(({ id }) => decisions.forced === survivorDecision(id));
}

/** Whether the value was made by {@link survivorDecision}. Only a rescue may use such a value. It is not valid in `force-donor`. */
export function isSurvivorDecision(value: string | undefined): boolean {
  return value?.startsWith(SURVIVOR) === true;
}

/** A warning that the decision restarts the walproposers of connected computes; empty if none is connected. */
export function describeInterruption({ interrupts }: Proposal): string {
  if (interrupts === 0) return '';
  return ` This restarts only the walproposer of ${interrupts} connected ${interrupts === 1 ? 'compute' : 'computes'}, not Postgres itself. Commits pause briefly.`;
}

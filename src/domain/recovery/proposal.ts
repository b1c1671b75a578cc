import { createHash } from 'node:crypto';
import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, maxLsn } from '../lsn.ts';
import { soundEnd } from '../history/history.ts';
import type { PlanInput } from './plan.ts';
import { interruptedComputes, type Proposal, type RecoveryIntent, witnessesOf } from './recovery-intent.ts';
import type { Replica } from '../replicas/replica-state.ts';

const ID_HEX_DIGITS = 12;

/**
 * Describes a planned copy so that a person can approve it by its id. The id depends on the donor, the recipient, the members, the
 * generation and the replicas' states. It does not depend on LSNs, which change all the time.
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
  const bound = [
    forced ? 'force' : 'approve',
    `recipient=${recipient}`,
    `donor=${donor}`,
    `generation=${generation}`,
    `members=${members.sets.map((set) => set.join(',')).join('|')}`,
    // `Unknown` counts as `Unreachable` here. Otherwise the id would change, and an approval would lapse, when a person stops a safekeeper
    // that gives no usable response.
    `replicas=${replicas.map(({ id, state }) => `${id}:${state === 'Unknown' ? 'Unreachable' : state}`).join(',')}`,
  ].join(' ');
  return {
    id: createHash('sha256').update(bound).digest('hex').slice(0, ID_HEX_DIGITS),
    recipient,
    donor,
    generation,
    members: members.all,
    forced,
    walLostBytes: forced && missing > 0n ? missing : 0n,
    interrupts: interruptedComputes(intent.fence, witnessesOf(replicas)),
  };
}

const SURVIVOR = 'survivor-';

/**
 * After a lost quorum, a copy normally needs a person's `force-donor` annotation. A rescue uses this value instead. The value allows any
 * number of copies, for as long as the survivor on safekeeper `id` is a witness.
 */
export function survivorDecision(id: SafekeeperId): string {
  return `${SURVIVOR}${id}`;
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

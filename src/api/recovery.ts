import * as z from 'zod';
import { parseByteSize, parseDuration } from '../base/units.ts';
import { FENCING_POLICIES, type RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import { byteSize, choice, duration, PERCENT_FORM, text, whole } from './fields.ts';

const RECOVERY_MODES = ['Automatic', 'Propose', 'Disabled'] as const satisfies ReadonlyArray<RecoveryPolicy['mode']>;
const WITNESS_POLICIES = ['All', 'Quorum'] as const satisfies ReadonlyArray<RecoveryPolicy['witnesses']>;

/** Recovery settings that a timeline may override. */
export interface TimelineRecoverySettings extends RecoveryPolicy {
  readonly pullTimeoutMs: number;
  readonly stallTimeoutMs: number;
}

/** Recovery settings of a cluster. Percentages are integers from 0 to 100. */
export interface RecoverySettings extends TimelineRecoverySettings {
  readonly maxConcurrent: number;
  readonly maxPerRecipient: number;
  readonly maxPerDonor: number;
  /** Bytes a second. */
  readonly maxRate: number | undefined;
  readonly maxUnavailablePercent: number;
  readonly maxLostPercent: number;
}

/** A timeline's own settings. For a setting that is undefined, the cluster's value applies. */
export type RecoveryOverride = {
  readonly [Setting in keyof TimelineRecoverySettings]?: TimelineRecoverySettings[Setting] | undefined;
};

const mode = choice(RECOVERY_MODES).describe(
  'Automatic: lost replicas are restored without approval. Propose: status.proposal describes the recovery, which ' +
    'waits for the annotation safekeeper.dev/approve. Disabled: losses are only reported.',
);
const gracePeriod = duration('15s', '24h').describe(
  'How long a replica must stay lost before the operator restores it. The wait lets a safekeeper come back with ' +
    "its disk. The clocks of the operator's nodes must differ by less than this period.",
);
const witnesses = choice(WITNESS_POLICIES).describe(
  'Which other members must respond before a replica is restored. Quorum: enough members to be sure that one of ' +
    'them has every acknowledged commit. With three members, that means both others. All: every member that has ' +
    'not lost the timeline; after unknownTimeout, the rule of Quorum applies.',
);
const unknownTimeout = duration('1s', '24h').describe(
  'How long a recovery waits for unreachable members. After that it goes on without them if enough other members ' +
    'respond. Otherwise the recovery stays blocked, and the status says so.',
);
const fencing = choice(FENCING_POLICIES).describe(
  'When a recovery may restart the walproposer of a connected compute. Postgres keeps running; commits pause ' +
    'for a second or two. Always: as soon as the grace period is over. WhenIdle: the recovery waits for a moment ' +
    'when no compute is connected, for one more grace period at most. Never: lost replicas are restored only ' +
    'while no compute is connected.',
);
const pullTimeout = duration('10s', '168h').describe('Time limit for copying one replica.');
const stallTimeout = duration('5s', '24h').describe(
  'A copy without progress for this long is cancelled and tried again.',
);

export const recoverySchema = z
  .object({
    mode: mode.prefault('Automatic'),
    gracePeriod: gracePeriod.prefault('30s'),
    witnesses: witnesses.prefault('All'),
    unknownTimeout: unknownTimeout.prefault('5m'),
    fencing: fencing.prefault('Always'),
    maxConcurrent: whole(1, 256).describe('The most copies that may run at once in the whole cluster.').prefault(8),
    maxPerRecipient: whole(1, 64).describe('The most copies that one safekeeper may receive at once.').prefault(4),
    maxPerDonor: whole(1, 64).describe('The most copies that one safekeeper may send at once.').prefault(4),
    maxRate: byteSize()
      .describe(
        'Limit for the average rate of all copies to one safekeeper, in bytes a second. The restore container slows ' +
          'its copies down. The operator cannot slow a pull down, and starts the next pull later. When absent, there is no limit.',
      )
      .optional(),
    pullTimeout: pullTimeout.prefault('30m'),
    stallTimeout: stallTimeout.prefault('60s'),
    maxUnavailable: text(PERCENT_FORM)
      .describe(
        'Storm brake: no recovery starts while more than this share of the safekeepers is unreachable, because ' +
          'that looks like a network failure.',
      )
      .prefault('50%'),
    maxLost: text(PERCENT_FORM)
      .describe(
        'Storm brake: no recovery starts after more than this share of the timelines has lost replicas, on several ' +
          'safekeepers and within one grace period. That looks like a mistake, not like a lost disk. Losses on a single ' +
          'safekeeper never turn the brake on, however many they are.',
      )
      .prefault('5%'),
  })
  .transform(
    ({
      gracePeriod,
      unknownTimeout,
      pullTimeout,
      stallTimeout,
      maxUnavailable,
      maxLost,
      maxRate,
      ...same
    }): RecoverySettings => ({
      ...same,
      gracePeriodMs: parseDuration(gracePeriod),
      unknownTimeoutMs: parseDuration(unknownTimeout),
      pullTimeoutMs: parseDuration(pullTimeout),
      stallTimeoutMs: parseDuration(stallTimeout),
      maxUnavailablePercent: Number.parseInt(maxUnavailable, 10),
      maxLostPercent: Number.parseInt(maxLost, 10),
      maxRate: maxRate === undefined ? undefined : parseByteSize(maxRate),
    }),
  );

export const recoveryOverrideSchema = z
  .object({
    mode: inherited(mode),
    gracePeriod: inherited(gracePeriod),
    witnesses: inherited(witnesses),
    unknownTimeout: inherited(unknownTimeout),
    fencing: inherited(fencing),
    pullTimeout: inherited(pullTimeout),
    stallTimeout: inherited(stallTimeout),
  })
  .transform(
    ({ mode, gracePeriod, witnesses, unknownTimeout, fencing, pullTimeout, stallTimeout }): RecoveryOverride => ({
      mode,
      gracePeriodMs: optionalDuration(gracePeriod),
      witnesses,
      unknownTimeoutMs: optionalDuration(unknownTimeout),
      fencing,
      pullTimeoutMs: optionalDuration(pullTimeout),
      stallTimeoutMs: optionalDuration(stallTimeout),
    }),
  );

/** The recovery settings that apply to a timeline: those in the timeline's own `spec.recovery`, and the cluster's for all the rest. */
export function effectiveRecovery(cluster: RecoverySettings, timeline: RecoveryOverride): RecoverySettings {
  return {
    ...cluster,
    mode: timeline.mode ?? cluster.mode,
    gracePeriodMs: timeline.gracePeriodMs ?? cluster.gracePeriodMs,
    witnesses: timeline.witnesses ?? cluster.witnesses,
    unknownTimeoutMs: timeline.unknownTimeoutMs ?? cluster.unknownTimeoutMs,
    fencing: timeline.fencing ?? cluster.fencing,
    pullTimeoutMs: timeline.pullTimeoutMs ?? cluster.pullTimeoutMs,
    stallTimeoutMs: timeline.stallTimeoutMs ?? cluster.stallTimeoutMs,
  };
}

function inherited<Schema extends z.ZodType>(schema: Schema) {
  return schema.describe(`${schema.description} When absent, the cluster's value applies.`).optional();
}

function optionalDuration(value: string | undefined): number | undefined {
  return value === undefined ? undefined : parseDuration(value);
}

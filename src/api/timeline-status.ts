import * as z from 'zod';
import type { Fencing } from '../domain/recovery/recovery-intent.ts';
import type { ReplicaStateKind } from '../domain/replicas/replica-state.ts';
import { TERMS_MAX } from '../domain/history/history.ts';
import { PACKED_BRANCHES_LENGTH_MAX } from './packed-branches.ts';
import { bounds } from './bounds.ts';
import { conditionsSchema } from './condition.ts';
import {
  choice,
  count,
  DECIMAL_FORM,
  flag,
  LSN_FORM,
  message,
  observedGeneration,
  patterned,
  safekeeperId,
  statusState,
  timestamp,
  whole,
} from './fields.ts';
import { atomicList } from './lists.ts';
import { fingerprint, rescueNotesSchema, rescueSchema } from './rescue.ts';
import { invocationSchema } from './command.ts';

const REPLICA_STATES = [
  'Present',
  'Lost',
  'Hollow',
  'Damaged',
  'Corrupt',
  'Deleted',
  'Unreachable',
  'Unknown',
] as const satisfies readonly ReplicaStateKind[];
const FENCING_METHODS = ['ByTerms', 'ByGrace'] as const satisfies readonly Fencing[];
const RECOVERY_OUTCOMES = ['Recovered', 'Failed', 'Cancelled'] as const;

/** LSNs, terms and generations are strings. */
export type SafekeeperTimelineStatus = z.output<typeof timelineStatusSchema>;
export type BaselineEntry = z.output<typeof baselineSchema>;
export type ReplicaEntry = z.output<typeof replicaSchema>;
export type ProposalEntry = z.output<typeof proposalSchema>;
export type RecoveryEntry = z.output<typeof recoverySchema>;
export type FenceEntry = z.output<typeof fenceSchema>;
export type ReplacementEntry = z.output<typeof replacementSchema>;
export type HistoryEntry = z.output<typeof historySchema>;

const memberIds = () => atomicList(safekeeperId(), bounds.memberCountMax);
const lsn = () => patterned(LSN_FORM);
const decimal = () => patterned(DECIMAL_FORM);
const handledValue = (annotation: string) =>
  z
    .string()
    .max(bounds.handledValueLengthMax)
    .describe(`The last value of the annotation ${annotation} that was carried out or refused.`)
    .optional();

const replicaSchema = z.object({
  safekeeperId: safekeeperId().describe('Id of the safekeeper.'),
  state: choice(REPLICA_STATES).describe(
    'Present. Lost: the safekeeper does not have the timeline. Hollow: the replica lacks WAL that it had. ' +
      'Damaged: WAL files are missing or wrong. Corrupt: the safekeeper cannot load the files. Deleted. Unreachable. ' +
      'Unknown: the response was not understood.',
  ),
  generation: decimal().describe('Generation of its membership configuration.').optional(),
  term: decimal().describe('The highest term that it has voted in.').optional(),
  lastLogTerm: decimal().describe('Term of its last WAL record.').optional(),
  flushLsn: lsn().describe('End of its durable WAL at observedAt.').optional(),
  commitLsn: lsn()
    .describe(
      'End of the WAL that it knew to be committed at observedAt. A hollow replica shows the commits that it has to reach.',
    )
    .optional(),
  observedAt: timestamp()
    .describe('When the terms and LSNs were read. Growing WAL alone updates them once an hour at most.')
    .optional(),
  lostSince: timestamp().describe('Start of the current loss.').optional(),
  processStartedAt: timestamp()
    .describe('Start time of the safekeeper process that has reported the loss since lostSince.')
    .optional(),
  wasHollow: flag()
    .describe('True while a replica that was Hollow is in a state that does not show whether it still lacks WAL.')
    .optional(),
  wasDamaged: flag().describe('The same for one that was Damaged.').optional(),
  message: message().describe('What is wrong with it, in one sentence.').optional(),
});

const baselineSchema = z.object({
  startLsn: lsn().describe('Start of its WAL.'),
  commitLsn: lsn().describe('End of the WAL that every member knew to be committed; 0/0 until all were seen together.'),
  generation: decimal().describe('Generation of their membership configuration, if they had one.').optional(),
  highestCommitLsn: lsn().describe('The furthest position that any member knew to be committed.').optional(),
  highestCommitTerm: decimal().describe('It was committed in this term at the latest.').optional(),
  terms: atomicList(
    z.object({ term: decimal().describe('The term.'), lsn: lsn().describe('Where its WAL begins.') }),
    TERMS_MAX,
  )
    .describe('The last terms that wrote the WAL up to there.')
    .optional(),
  fingerprint: fingerprint()
    .describe('Identifies the last bytes of committed WAL. In a conflict with one term, those of the second history.')
    .optional(),
  readAt: timestamp().describe('When that position was read as the furthest one.').optional(),
  rescue: z
    .string()
    .max(bounds.proposalIdLengthMax)
    .describe('Id of the last rescue, which has chosen this history.')
    .optional(),
  conflict: atomicList(
    z.object({
      term: decimal().describe('Its first term.'),
      lsn: lsn().describe('The end of its commits, when it was found.'),
    }),
    2,
  )
    .describe('Set while nobody has chosen between two committed histories that follow highestCommitLsn.')
    .optional(),
  decidedLsn: lsn().describe('Where a rescue or force-donor has last chosen the history.').optional(),
  owedLsn: lsn().describe('A commit that only the pageserver has shown, while members did not respond.').optional(),
  resumedTerm: decimal().describe('Term of the running compute that the last rescue took over.').optional(),
  replacedEndLsn: lsn().describe('End of a replaced history whose segments remote storage may still have.').optional(),
  replacedSpan: z
    .object({
      fromLsn: lsn().describe('Where the histories part.'),
      untilLsn: lsn().describe('The highest commit that was known before the second history showed.'),
      until: timestamp().describe('When the operator first read that commit.').optional(),
    })
    .describe('Set with replacedBytes or conflict, so that a plan can say when the lost commits were made.')
    .optional(),
  replacedBytes: count()
    .describe(
      'Set while nobody has accepted that Neon went on in this history by itself: the known commits that it replaced.',
    )
    .optional(),
});

const proposalSchema = z.object({
  id: z
    .string()
    .max(bounds.proposalIdLengthMax)
    .describe(
      'Value for the annotation. It identifies exactly this donor, recipient, members, generation and replica states.',
    ),
  forced: flag().describe(
    'False: the recovery is safe; safekeeper.dev/approve runs it. True: it may lose WAL; ' +
      'safekeeper.dev/force-donor runs it.',
  ),
  donor: safekeeperId().describe('The safekeeper to copy from.'),
  recipient: safekeeperId().describe('The safekeeper to restore.'),
  members: memberIds().describe('The members of the timeline.'),
  generation: decimal().describe('Generation of the membership configuration; 0 when there is none.'),
  walLostBytes: count().describe('When forced: committed WAL that the donor is known to lack, in bytes.').optional(),
  interrupts: count().describe('Number of connected computes whose walproposer it restarts.').optional(),
});

const fencingMethod = () =>
  choice(FENCING_METHODS).describe(
    'How votes of the lost replica were invalidated. ByTerms: by raising the terms of its peers. ByGrace: by ' +
      'waiting, in recoveries that earlier versions stored.',
  );
const forced = () => flag().describe('Whether a user forced this donor.');

const fenceSchema = z.object({
  term: decimal().describe("The term that the peers' terms are raised to."),
  decidedAt: timestamp().describe('When it was decided. It is reused for at most 12 hours.'),
  lost: atomicList(
    z.object({
      safekeeperId: safekeeperId().describe('A safekeeper that had lost the timeline.'),
      processStartedAt: timestamp().describe('Start time that its process reported.'),
    }),
    bounds.replicaCountMax,
  ).describe('The losses that it covers, each as long as that process runs.'),
});

const replacementSchema = z.object({
  safekeepers: memberIds().describe('Members that were replaced, or are being replaced.'),
  hasMoved: flag().describe('Whether the new members have had the timeline.'),
  computeHasList: flag().describe(
    'Whether a compute was seen on the new members, or the storage controller has told it. Until then its list of ' +
      'safekeepers has to be changed.',
  ),
  neonSafekeepers: z
    .string()
    .max(bounds.messageLengthMax)
    .describe(
      'The value of neon.safekeepers that the compute needs. ADDRESS-OF-SAFEKEEPER-4 stands for an address that ' +
        'safekeeper 4 has not advertised yet.',
    ),
  problem: message()
    .describe('Why the storage controller has not changed the members yet, like its last response.')
    .optional(),
});

const recoverySchema = z.object({
  recipient: safekeeperId().describe('The safekeeper that is restored.'),
  donor: safekeeperId().describe('The safekeeper that is copied.'),
  fencing: fencingMethod(),
  forced: forced(),
  startedAt: timestamp().describe('When this attempt started.'),
  bytesExpected: count().describe('Size of the copy in bytes, if known.').optional(),
  bytesDone: count().describe('Bytes that have arrived, if known.').optional(),
  attempt: whole(1, 2 ** 31 - 1).describe('Number of the attempt, beginning with 1.'),
  nextAttemptAt: timestamp().describe('After a failure: when the next attempt starts.').optional(),
});

const historySchema = z.object({
  recipient: safekeeperId().describe('The safekeeper that was restored.'),
  donor: safekeeperId().describe('The safekeeper that was copied.'),
  fromLsn: lsn().describe('Start of the WAL that was copied.').optional(),
  toLsn: lsn().describe('End of the WAL that was copied.').optional(),
  startedAt: timestamp().describe('When it started.'),
  duration: z.string().max(bounds.durationLengthMax).describe('How long it took, like 12s.'),
  fencing: fencingMethod(),
  forced: forced(),
  outcome: choice(RECOVERY_OUTCOMES).describe('Result. Cancelled: the situation changed, or the operator stopped.'),
  reason: z.string().max(64).describe('Reason of a failure as one CamelCase word.').optional(),
  message: message().describe('Reason of a failure in one sentence.').optional(),
});

export const timelineStatusSchema = z
  .object({
    observedGeneration: observedGeneration(),
    state: statusState(),
    redundancy: z.string().max(16).describe('Replicas present / members, like 2/3.').optional(),
    message: message()
      .describe('Whether the timeline is safe, at risk or needs manual action, why, and what to do.')
      .optional(),
    members: memberIds().describe('The members of the timeline.').optional(),
    membersWhenWhole: memberIds()
      .describe('The members when all of them last had the timeline. Absent while all of them have it.')
      .optional(),
    holders: memberIds()
      .describe('Safekeepers that have had the timeline since then. Absent while just the members have it.')
      .optional(),
    deletedOn: memberIds()
      .describe('Members that have responded "deleted", which they forget at a restart.')
      .optional(),
    isDeletedAtController: flag().describe('Set once the storage controller has reported the deletion.').optional(),
    advice: z
      .object({
        text: message().describe('What to do.'),
        command: message().describe('The command for that, if there is one.').optional(),
        invocation: invocationSchema().optional(),
      })
      .describe('The advice of the message. Absent without any.')
      .optional(),
    alternative: z
      .object({
        onlyIf: message().describe('When it is right. It completes "only if".'),
        price: message().describe('What it gives up.'),
        text: message().describe('What to do.'),
        command: message().describe('The command for that, if there is one.').optional(),
        invocation: invocationSchema().optional(),
      })
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe('A way out that costs something, if the step of the message is impossible or does not help.')
      .optional(),
    remedy: z
      .string()
      .max(64)
      .describe('What the message advises as one CamelCase word, where the reason does not say it.')
      .optional(),
    baseline: baselineSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe(
        'The stored history of the timeline: how far its WAL was committed, and in which terms. It outlives the replicas. A replica that contradicts it is hollow. ' +
          'Growing WAL alone updates it once an hour at most.',
      )
      .optional(),
    replicas: atomicList(replicaSchema, bounds.replicaCountMax).describe('The replicas, as last observed.').optional(),
    donor: safekeeperId().describe('The safekeeper that a lost replica is, or would be, restored from.').optional(),
    proposal: proposalSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe('A recovery that waits for approval.')
      .optional(),
    recovery: recoverySchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe('The recovery that is under way.')
      .optional(),
    rescue: rescueSchema.optional(),
    replacement: replacementSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe('Set when members are replaced by spec.replace or spec.drain of the cluster.')
      .optional(),
    fencedTerm: decimal().describe('The highest term that a recovery has fenced with.').optional(),
    fence: fenceSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe('The last fence. Further attempts reuse it, so that a walproposer is restarted only once.')
      .optional(),
    history: atomicList(historySchema, bounds.historyCountMax)
      .describe('The last recoveries, newest first.')
      .optional(),
    lastHandledApprove: handledValue('safekeeper.dev/approve'),
    lastHandledForceDonor: handledValue('safekeeper.dev/force-donor'),
    lastHandledRescue: handledValue('safekeeper.dev/rescue'),
    lastHandledReconcileAt: handledValue('safekeeper.dev/reconcile-at'),
    conditions: conditionsSchema.optional(),
    internal: z
      .object({
        rescue: rescueNotesSchema.optional(),
        branches: z
          .string()
          .max(PACKED_BRANCHES_LENGTH_MAX)
          .describe('Branches of WAL that was given up, as in the ledger.')
          .optional(),
      })
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe("The operator's own bookkeeping, which may change in any release.")
      .optional(),
  })
  .describe('What the operator observed and did. Only the operator writes it.');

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

/** The status of a SafekeeperTimeline. LSNs, terms and generations are stored as strings. */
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
    'State of the replica. Present: it is intact. Lost: the safekeeper does not have the timeline. Hollow: the ' +
      'replica lacks WAL that it once had. Damaged: WAL files are missing or have wrong bytes. Corrupt: the safekeeper ' +
      'cannot load the files. Deleted: the safekeeper reports that the timeline was deleted. Unreachable: the ' +
      'safekeeper does not respond. Unknown: its response was not understood.',
  ),
  generation: decimal()
    .describe("Generation (version) of the replica's membership configuration; 0 when it has none.")
    .optional(),
  term: decimal().describe('The highest term (election number) in which the replica has voted.').optional(),
  lastLogTerm: decimal().describe("The term in which the replica's last WAL record was written.").optional(),
  flushLsn: lsn().describe("End of the replica's durable WAL at observedAt.").optional(),
  commitLsn: lsn()
    .describe(
      'End of the WAL that the replica knew to be committed at observedAt. For a hollow replica, this is the LSN that ' +
        'it has to reach again.',
    )
    .optional(),
  observedAt: timestamp()
    .describe('When the terms and LSNs were read. If only the WAL has grown, they are updated once an hour at most.')
    .optional(),
  lostSince: timestamp().describe('When the current loss of this replica was first seen.').optional(),
  processStartedAt: timestamp()
    .describe('Start time of the safekeeper process that has reported the loss since lostSince.')
    .optional(),
  wasHollow: flag()
    .describe(
      'True if the replica was Hollow, and its current state, such as Unreachable, does not show whether it is still hollow.',
    )
    .optional(),
  wasDamaged: flag()
    .describe(
      'True if the replica was Damaged, and its current state, such as Unreachable, does not show whether it is still damaged.',
    )
    .optional(),
  message: message().describe('What is wrong with the replica, in one sentence.').optional(),
});

const baselineSchema = z.object({
  startLsn: lsn().describe("The LSN at which the timeline's WAL starts."),
  commitLsn: lsn().describe(
    'End of the WAL that every member knew to be committed; 0/0 until all members were seen with the timeline at the same time.',
  ),
  generation: decimal().describe("Generation of the members' membership configuration, if they had one.").optional(),
  highestCommitLsn: lsn().describe('The furthest position that any member knew to be committed.').optional(),
  highestCommitTerm: decimal()
    .describe('The WAL up to highestCommitLsn was committed in this term or an earlier one.')
    .optional(),
  terms: atomicList(
    z.object({
      term: decimal().describe('The term (election number).'),
      lsn: lsn().describe("The LSN at which this term's WAL begins."),
    }),
    TERMS_MAX,
  )
    .describe('The last terms that wrote the WAL up to highestCommitLsn.')
    .optional(),
  fingerprint: fingerprint()
    .describe(
      'A digest of the last bytes of committed WAL, which tells apart two histories with the same terms. While two such ' +
        'histories are in conflict, it is the digest of the second one.',
    )
    .optional(),
  readAt: timestamp().describe('When the replicas last reported highestCommitLsn as their newest commit.').optional(),
  rescue: z
    .string()
    .max(bounds.proposalIdLengthMax)
    .describe('Id of the last rescue, which chose the history that this baseline describes.')
    .optional(),
  conflict: atomicList(
    z.object({
      term: decimal().describe('The first term in which this history wrote WAL after highestCommitLsn.'),
      lsn: lsn().describe("The end of this history's commits when the conflict was found."),
    }),
    2,
  )
    .describe(
      'Two different histories that were both committed after highestCommitLsn. Present until one of them is chosen.',
    )
    .optional(),
  decidedLsn: lsn().describe('The LSN at which a rescue or force-donor last chose the history to keep.').optional(),
  owedLsn: lsn()
    .describe(
      'An LSN after highestCommitLsn that the WAL must once have reached, according to the pageserver. The operator ' +
        "stores it while members are unreachable or lack their replica, and removes it once a replica's WAL reaches it.",
    )
    .optional(),
  oldHorizonLsn: lsn()
    .describe(
      "After a rescue, the safekeepers' peer_horizon_lsn may come from WAL that was given up. The operator trusts " +
        'peer_horizon_lsn again once new WAL has raised it above this LSN, and then sets this field to 0/0.',
    )
    .optional(),
  shardsAgreeLsn: lsn()
    .describe('Only in a tenant with several shards: the LSN up to which all shards have uploaded the same WAL.')
    .optional(),
  joinedLsn: lsn()
    .describe(
      'Present if the pageserver has read WAL of one history, and then WAL of another, so that its data is corrupt. ' +
        'Its data up to this LSN is sound, and a new branch can begin there.',
    )
    .optional(),
  resumedTerm: decimal()
    .describe('Term of the compute that kept running through the last rescue, and sent its WAL again.')
    .optional(),
  replacedEndLsn: lsn()
    .describe(
      "LSN of the last known commit in the timeline's previous history, which other WAL has replaced. Present while " +
        'remote storage may still have segments of that previous history.',
    )
    .optional(),
  replacedSpan: z
    .object({
      fromLsn: lsn().describe('The LSN at which the two histories diverge.'),
      untilLsn: lsn().describe('The highest commit that was known before the second history appeared.'),
      until: timestamp().describe('When the operator first read the commit at untilLsn.').optional(),
    })
    .describe(
      "The range of WAL that replacedBytes or conflict refers to. A rescue's plan uses it to say when the lost commits were made.",
    )
    .optional(),
  replacedBytes: count()
    .describe(
      'Bytes of committed WAL that were lost because Neon wrote different WAL at the same LSNs, without a rescue or ' +
        'force-donor. Present until a person accepts that loss.',
    )
    .optional(),
});

const proposalSchema = z.object({
  id: z
    .string()
    .max(bounds.proposalIdLengthMax)
    .describe(
      'The value to put into the annotation safekeeper.dev/approve or safekeeper.dev/force-donor. It is valid only for ' +
        'this recipient, and for the current members, generation and replica states. If forced is true, it is also valid only for this donor.',
    ),
  forced: flag().describe(
    'Whether the recovery may lose WAL. If false, the annotation safekeeper.dev/approve starts it. If true, only the ' +
      'annotation safekeeper.dev/force-donor does.',
  ),
  donor: safekeeperId().describe(
    'The safekeeper to copy from. Unless forced is true, the most advanced one is chosen again when the copy starts.',
  ),
  recipient: safekeeperId().describe('The safekeeper to restore.'),
  members: memberIds().describe('The members of the timeline.'),
  generation: decimal().describe('Generation of the membership configuration; 0 when there is none.'),
  walLostBytes: count()
    .describe('Bytes of committed WAL that the donor is known to lack. Only if forced is true.')
    .optional(),
  interrupts: count()
    .describe(
      'Number of connected computes whose commits the recovery pauses briefly, by restarting their walproposer.',
    )
    .optional(),
});

const fencingMethod = () =>
  choice(FENCING_METHODS).describe(
    'How the votes of the lost replica were invalidated. ByTerms: by raising the term of the other replicas. ByGrace: ' +
      'by waiting, which only earlier versions of the operator did.',
  );
const forced = () => flag().describe('Whether a person forced the copy from this donor, although WAL may be lost.');

const fenceSchema = z.object({
  term: decimal().describe('The term to which the remaining replicas are raised.'),
  decidedAt: timestamp().describe('When the operator decided on this fence. A fence is reused for 12 hours at most.'),
  lost: atomicList(
    z.object({
      safekeeperId: safekeeperId().describe('A safekeeper that had lost the timeline.'),
      processStartedAt: timestamp().describe("Start time of that safekeeper's process."),
    }),
    bounds.replicaCountMax,
  ).describe(
    'The lost replicas whose votes this fence invalidates. The fence stops counting for a replica when that ' +
      "replica's safekeeper restarts.",
  ),
});

const replacementSchema = z.object({
  safekeepers: memberIds().describe('Members that were replaced, or are being replaced.'),
  hasMoved: flag().describe('Whether the new members have received the timeline.'),
  computeHasList: flag().describe(
    'True if the compute has the new list of safekeepers: it was seen connected to the new members, or the storage controller ' +
      "has sent it the list. While false, the compute's neon.safekeepers still has to be changed.",
  ),
  neonSafekeepers: z
    .string()
    .max(bounds.messageLengthMax)
    .describe(
      'The value of neon.safekeepers that the compute needs. ADDRESS-OF-SAFEKEEPER-4 stands for an address that ' +
        'safekeeper 4 has not advertised yet.',
    ),
  problem: message()
    .describe(
      'Why the storage controller has not changed the members yet, for example the error that it last returned.',
    )
    .optional(),
});

const recoverySchema = z.object({
  recipient: safekeeperId().describe('The safekeeper that gets the copy.'),
  donor: safekeeperId().describe('The safekeeper that sends the copy.'),
  fencing: fencingMethod(),
  forced: forced(),
  startedAt: timestamp().describe('When this attempt started.'),
  bytesExpected: count().describe('Size of the copy in bytes, if known.').optional(),
  bytesDone: count().describe('Bytes that have arrived, if known.').optional(),
  attempt: whole(1, 2 ** 31 - 1).describe('Number of the attempt, beginning with 1.'),
  nextAttemptAt: timestamp().describe('After a failure: when the next attempt starts.').optional(),
});

const historySchema = z.object({
  recipient: safekeeperId().describe('The safekeeper that got the copy.'),
  donor: safekeeperId().describe('The safekeeper that sent the copy.'),
  fromLsn: lsn().describe('Start of the WAL that was copied.').optional(),
  toLsn: lsn().describe('End of the WAL that was copied.').optional(),
  startedAt: timestamp().describe('When the recovery started.'),
  duration: z.string().max(bounds.durationLengthMax).describe('How long the recovery took, like 12s.'),
  fencing: fencingMethod(),
  forced: forced(),
  outcome: choice(RECOVERY_OUTCOMES).describe(
    'Result of the recovery. Cancelled means that the situation changed, or that the operator stopped.',
  ),
  reason: z.string().max(64).describe('Reason of a failure as one CamelCase word.').optional(),
  message: message().describe('Reason of a failure in one sentence.').optional(),
});

export const timelineStatusSchema = z
  .object({
    observedGeneration: observedGeneration(),
    state: statusState(),
    redundancy: z.string().max(16).describe('How many of the members have their replica, like 2/3.').optional(),
    message: message()
      .describe('Whether the timeline is safe, at risk or needs manual action, why, and what to do.')
      .optional(),
    members: memberIds().describe('The members of the timeline.').optional(),
    membersWhenWhole: memberIds()
      .describe('The members that the timeline had when it last had all its replicas. Absent while it has them all.')
      .optional(),
    holders: memberIds()
      .describe(
        'Safekeepers that have had a replica at any time since the timeline last had all its replicas. Absent while ' +
          'all members, and no other safekeepers, have a replica.',
      )
      .optional(),
    deletedOn: memberIds()
      .describe(
        'Members that have responded that the timeline was deleted. The operator stores this because a safekeeper forgets ' +
          'deletions when it restarts.',
      )
      .optional(),
    isDeletedAtController: flag()
      .describe('True once the storage controller has reported that the timeline was deleted.')
      .optional(),
    isHalfSeeded: flag()
      .describe(
        'True if a rescue that creates seeds has begun and not ended, even if the object with that rescue was deleted. A member that ' +
          'responds "deleted" then counts as having lost its replica, because the rescue may have excluded that member.',
      )
      .optional(),
    hadOutdatedVoters: flag()
      .describe(
        'True if a compute could have started on outdated replicas since the timeline last had a quorum. A rescue then lets a ' +
          "running compute continue only if the operator has seen that compute's term before.",
      )
      .optional(),
    advice: z
      .object({
        text: message().describe('What to do.'),
        command: message().describe('The command that carries out this step, if there is one.').optional(),
        invocation: invocationSchema().optional(),
      })
      .describe('The step that status.message recommends, for scripts. Absent when there is nothing to do.')
      .optional(),
    alternative: z
      .object({
        onlyIf: message().describe('The condition under which this step is right, worded to follow "only if".'),
        price: message().describe('What you lose by taking this step.'),
        text: message().describe('What to do.'),
        command: message().describe('The command that carries out this step, if there is one.').optional(),
        invocation: invocationSchema().optional(),
      })
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe(
        'A step that gives something up. It is meant for when the step in status.message is impossible or does not help.',
      )
      .optional(),
    remedy: z
      .string()
      .max(64)
      .describe(
        'The kind of step that status.message recommends, as one CamelCase word. Absent if the reason in status.state ' +
          'is enough to tell which step is needed.',
      )
      .optional(),
    baseline: baselineSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe(
        'The stored history of the timeline: how far its WAL was committed, and in which terms. It is kept even if all ' +
          'replicas are lost. A replica that contradicts it counts as hollow. If only the WAL has grown, this field is ' +
          'updated once an hour at most.',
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
      .describe("Progress of replacing members, if the cluster's spec.replace or spec.drain names one of them.")
      .optional(),
    fencedTerm: decimal().describe('The highest term to which a recovery has raised the replicas.').optional(),
    fence: fenceSchema
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe(
        "The last fence: the raising of the replicas' term before a copy. Further attempts at the copy reuse the fence, " +
          "so that the compute's commits pause only once.",
      )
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
          .describe(
            'What the operator knows about branches whose branch point lies in WAL that was given up. The encoding is the same ' +
              "as in the ledger (the operator's ConfigMaps).",
          )
          .optional(),
        isConfigured: z
          .boolean()
          .describe('Set if the timeline has a membership configuration, but `baseline` has no generation yet.')
          .optional(),
      })
      .meta({ 'x-kubernetes-map-type': 'atomic' })
      .describe("The operator's own bookkeeping, which may change in any release.")
      .optional(),
  })
  .describe('What the operator observed and did. Only the operator writes it.');

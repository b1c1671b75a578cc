import * as z from 'zod';
import { LOST_BRANCHES_MAX } from '../domain/rescue/branches.ts';
import { type RescueRefusal } from '../domain/rescue/rescue-plan.ts';
import type { ComputeState, RescuePhase } from '../domain/rescue/rescue.ts';
import { bounds } from './bounds.ts';
import {
  choice,
  count,
  DECIMAL_FORM,
  flag,
  HEX_ID_FORM,
  LSN_FORM,
  message,
  patterned,
  safekeeperId,
  timestamp,
} from './fields.ts';
import { atomicList } from './lists.ts';
import { invocationSchema } from './command.ts';

// The schemas of a rescue in a timeline's status. stored-plan.ts converts between the status and a plan, and stored-rescue.ts between the
// status and the state of a rescue that has begun.

export type RescueEntry = z.output<typeof rescueSchema>;
export type RescueNotes = z.output<typeof rescueNotesSchema>;

const PHASES = [
  'Planned',
  'Uploading',
  'Copying',
  'Probing',
  'Replaying',
  'Seeding',
  'Resuming',
  'Done',
  'Abandoned',
  'Feeding',
  'Appending',
  'Retired',
] as const satisfies readonly (RescuePhase | 'Planned')[];
const COMPUTE_STATES = [
  'Found',
  'Fenced',
  'Resumed',
  'Stuck',
  'Foreign',
  'Started',
] as const satisfies readonly ComputeState[];
const REFUSALS = [
  'PageserverNotNamed',
  'PageserverUnreachable',
  'NotOnPageserver',
  'TooFewSafekeepers',
  'ConfigurationUnknown',
  'WalBehindGap',
  'ShardsDiffer',
  'HistoriesJoined',
  'NoPreviousRecord',
  'SafekeeperTooOld',
  'PodNotRestartable',
  'BranchPointLost',
] as const satisfies readonly RescueRefusal[];

const ids = () => atomicList(safekeeperId(), bounds.memberCountMax);
const lsn = () => patterned(LSN_FORM);
const decimal = () => patterned(DECIMAL_FORM);
export const foreignTerm = () =>
  decimal()
    .describe(
      'Term of a compute that was started on outdated replicas, and has therefore written another history of WAL.',
    )
    .optional();

export const rescueSchema = z
  .object({
    id: z
      .string()
      .max(bounds.proposalIdLengthMax)
      .describe(
        "Id of the rescue's plan. It is a hash of the timeline, of where the kept WAL comes from, of the plan's keepLsn, and of " +
          'everything that is given up.',
      ),
    decision: z
      .string()
      .max(bounds.handledValueLengthMax)
      .describe(
        'To start the rescue, put this value into the annotation safekeeper.dev/rescue. Absent once the rescue has started.',
      )
      .optional(),
    phase: choice(PHASES).describe(
      'The phase of the rescue. Planned: it waits for your decision. Uploading: the pageserver uploads the WAL that it ' +
        'has read. Copying: the best remaining replica is copied to the other members. Probing: the rescue looks for ' +
        'later WAL in remote storage. Replaying: the pageserver reads that WAL. Feeding: the pageserver reads the WAL of ' +
        'the safekeeper in source. Seeding: the members get new replicas without WAL. Resuming: a compute that still runs ' +
        'is reconnected. Appending: a WAL record is written, so that Postgres can start. Done: the rescue has finished. ' +
        'Abandoned: the rescue was cancelled, or the WAL that is left turned out to be more, or less, than planned. ' +
        'Retired: the timeline was given up.',
    ),
    abandonedCount: count()
      .describe(
        'How many rescues were abandoned since the timeline lost its quorum, not counting cancelled ones. From 2 on, the ' +
          'status offers a new branch as a last resort. Absent if 0.',
      )
      .optional(),
    startedAt: timestamp().describe('When the rescue began.').optional(),
    since: timestamp().describe('When the phase began.').optional(),
    survivor: safekeeperId()
      .describe(
        'The safekeeper whose replica is copied to the other members. Absent if the members get new replicas that begin ' +
          "at the pageserver's position instead.",
      )
      .optional(),
    lsn: lsn().describe('The LSN at which the timeline goes on. It rises if more WAL is found.'),
    keepLsn: lsn()
      .describe(
        'Your decision to rescue is valid only if the WAL up to this LSN can be kept. If less is left, the rescue is ' +
          'abandoned and needs a new decision. When the rescue begins, this value rises to lsn.',
      )
      .optional(),
    source: safekeeperId()
      .describe(
        'A safekeeper whose replica is not copied, but whose WAL the pageserver reads before the new replicas are created.',
      )
      .optional(),
    times: z
      .object({
        lastKept: timestamp().describe('Time of the last commit that the pageserver has.').optional(),
        lastSeen: timestamp()
          .describe('When the operator last saw a replica report the latest known commit.')
          .optional(),
        lostAfter: timestamp().describe('The lost commits were made after this time.').optional(),
        lostUntil: timestamp()
          .describe('The lost commits were made before this time, at which the operator first saw the last of them.')
          .optional(),
        pageserverStarted: timestamp().describe("When the pageserver's process started.").optional(),
      })
      .describe('When the kept and the lost commits were made, as far as that is known.')
      .optional(),
    wasAtRest: flag()
      .describe(
        'True in a plan if the timeline was idle before the loss. That means that the operator saw a majority of the ' +
          'replicas idle shortly before the loss, and that the pageserver has not restarted since and has no later WAL.',
      )
      .optional(),
    isUnproven: flag()
      .describe(
        "True in a plan that keeps the WAL of survivor or source, although the operator could not find the pageserver's " +
          'commits in that WAL. Only terms and LSNs then say that the replica and the pageserver have the same history.',
      )
      .optional(),
    refusesUnseenCompute: flag()
      .describe(
        "True in a plan that lets a running compute continue only if the operator has seen that compute's term before. A compute " +
          'with any other term may have started on outdated replicas.',
      )
      .optional(),
    isPastUnknown: flag()
      .describe(
        "True if the operator has never read this timeline's WAL on a replica, for example because it was installed after the loss. " +
          'The rescue then has nothing to compare old WAL with, and uses no replica in quarantine.',
      )
      .optional(),
    skipsRemoteWal: flag()
      .describe(
        'True in a plan that uses no WAL from remote storage, because segments of another history may be there.',
      )
      .optional(),
    restarts: ids().describe('Members whose pods the rescue will restart.').optional(),
    lostBranches: atomicList(patterned(HEX_ID_FORM), LOST_BRANCHES_MAX)
      .describe(
        'Branches whose branch point lies after the LSN in the field lsn. They are lost, unless remote storage or a running compute has ' +
          'the WAL up to their branch point.',
      )
      .optional(),
    waitsFor: patterned(HEX_ID_FORM)
      .describe(
        'The ancestor timeline that this rescue waits for, because that ancestor lacks the WAL up to the branch point.',
      )
      .optional(),
    lostWith: z
      .string()
      .max(bounds.proposalIdLengthMax)
      .describe("Id of an ancestor timeline's rescue that gave up the WAL at which this branch begins.")
      .optional(),
    lacksPreviousRecord: flag()
      .describe('True if Postgres can start only after the rescue has written one more WAL record at lsn.')
      .optional(),
    readsPartialSegments: flag()
      .describe('True if the restore container also looks for partial (incomplete) WAL segments in remote storage.')
      .optional(),
    committedLsn: lsn().describe('The furthest position that is known to have been committed.'),
    pageserverLsn: lsn()
      .describe(
        'The LSN up to which the pageserver had read when the plan was made. Absent if no pageserver was asked.',
      )
      .optional(),
    remoteLsn: lsn()
      .describe(
        'End of the later WAL that remote storage has; 0/0 if it has none. Absent while no safekeeper has been able to check.',
      )
      .optional(),
    unusedRemoteLsn: lsn()
      .describe(
        'End of the WAL in remote storage that the rescue does not use, because that WAL is not proven to continue the ' +
          "pageserver's WAL.",
      )
      .optional(),
    walLostBytes: count().describe(
      'Bytes of committed WAL that are known to be lost, unless a running compute still has them.',
    ),
    walReplacedBytes: count()
      .describe(
        'How many of the bytes in walLostBytes were lost because different WAL was written at the same LSNs. These bytes lie ' +
          'before the LSN in the field lsn. Absent if 0.',
      )
      .optional(),
    walForeignBytes: count()
      .describe(
        'A lower bound for the bytes of WAL that a compute has committed on outdated replicas. The rescue ' +
          'gives up all of them, although walLostBytes may count only a part, or none. Absent if 0.',
      )
      .optional(),
    hasCompute: flag().describe(
      'Whether a compute has contacted a replica since the loss. A compute cannot contact a sealed replica.',
    ),
    absent: ids().describe(
      'Members that are unreachable or cannot load their replica, and so may have more WAL. Starting the rescue gives ' +
        'that WAL up.',
    ),
    deletes: ids().describe(
      'Members on which the rescue deletes an outdated replica. Their pods have no restore container that could move ' +
        'the replica to quarantine/ instead.',
    ),
    refusal: choice(REFUSALS).describe('Why the rescue cannot go on.').optional(),
    problem: message().describe('What a person has to resolve before the rescue can go on.').optional(),
    command: message().describe('The command that resolves the problem.').optional(),
    invocation: invocationSchema().optional(),
    checkpointTimeout: z
      .string()
      .max(bounds.handledValueLengthMax)
      .describe(
        "The tenant's original checkpoint_timeout, which the rescue changes for a short time and then puts back. Empty if " +
          'the tenant had no value of its own.',
      )
      .optional(),
    isReplayed: flag()
      .describe('True once the pageserver has read all usable WAL in remote storage, or there was none.')
      .optional(),
    term: decimal().describe('Term of the last compute that wrote to the timeline.').optional(),
    foreignTerm: foreignTerm(),
    compute: choice(COMPUTE_STATES)
      .describe(
        'What has become of a running compute. Found, Fenced: the rescue is reconnecting it to the new replicas. ' +
          'Resumed: it goes on without a restart. Stuck: it does not send its WAL. Foreign: it has written another ' +
          'history. Started: a compute has connected by itself, and may have been started after the loss. Absent while ' +
          'no compute has connected.',
      )
      .optional(),
  })
  .meta({ 'x-kubernetes-map-type': 'atomic' })
  .describe(
    'The rescue of a timeline that has lost its quorum: at first the plan, then the progress, and finally the result.',
  );

export function fingerprint() {
  return z.object({
    fromLsn: lsn().describe('The LSN at which the hashed WAL begins.'),
    lsn: lsn().describe('The LSN at which the hashed WAL ends.'),
    digest: z.string().max(12).describe('The first 12 hex digits of the SHA-256 of that WAL.'),
    readAt: timestamp().describe('When the operator first saw that this WAL was committed.').optional(),
  });
}

export const rescueNotesSchema = z
  .object({
    keepsEmptyRecords: flag()
      .describe('True if the kept WAL ends in records that change no data. The pageserver never uploads such records.')
      .optional(),
    hadQuorum: flag()
      .describe("True once the survivor's WAL, which the rescue copies, has reached a majority of the members.")
      .optional(),
    ownTerm: decimal().describe('The term in which the rescue writes its own WAL record.').optional(),
    generation: decimal()
      .describe("The generation of the timeline's membership configuration when the rescue began, if it had one.")
      .optional(),
    lastCommits: fingerprint()
      .describe(
        'A digest of the last known bytes of the lost WAL. Only a compute that ran before the loss can send those bytes again.',
      )
      .optional(),
  })
  .describe('What the rescue stores in addition to status.rescue.');

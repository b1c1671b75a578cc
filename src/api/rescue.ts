import * as z from 'zod';
import type { TimelineId } from '../domain/ids.ts';
import { INVALID_LSN, formatLsn, type Lsn, parseLsn } from '../domain/lsn.ts';
import { generation } from '../domain/membership.ts';
import { LOST_BRANCHES_MAX } from '../domain/rescue/branches.ts';
import { type EarlierPlan, lostBytesOf, type RescuePlan, type RescueRefusal } from '../domain/rescue/rescue-plan.ts';
import type { ComputeState, RescuePhase } from '../domain/rescue/rescue.ts';
import type { Seed } from '../domain/rescue/seed.ts';
import { INITIAL_TERM, parseTerm } from '../domain/term.ts';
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
  toSafekeeperId,
  whole,
} from './fields.ts';
import { atomicList } from './lists.ts';
import { invocationSchema } from './command.ts';

// A rescue as the status stores it, and a seed as the roster names it. stored-rescue.ts converts a rescue that was decided.

export type RescueEntry = z.output<typeof rescueSchema>;
export type RescueNotes = z.output<typeof rescueNotesSchema>;
export type SeedEntry = z.output<typeof seedSchema>;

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
  'NoPreviousRecord',
  'SafekeeperTooOld',
  'PodNotRestartable',
  'BranchPointLost',
] as const satisfies readonly RescueRefusal[];

const ids = () => atomicList(safekeeperId(), bounds.memberCountMax);
const lsn = () => patterned(LSN_FORM);
const decimal = () => patterned(DECIMAL_FORM);
const foreignTerm = () =>
  decimal()
    .describe('Term of a compute that has started on outdated replicas, and written another history.')
    .optional();

export const rescueSchema = z
  .object({
    id: z
      .string()
      .max(bounds.proposalIdLengthMax)
      .describe('Identifies the plan: its timeline, its source, the least that it keeps, and all that it gives up.'),
    decision: z
      .string()
      .max(bounds.handledValueLengthMax)
      .describe('The value of the annotation safekeeper.dev/rescue that carries the plan out. Absent after its start.')
      .optional(),
    phase: choice(PHASES).describe(
      'Planned: it waits for a decision. Uploading: the pageserver uploads its position. Copying: the survivor is copied. ' +
        'Probing, Replaying: remote WAL is looked for, and given to the pageserver. Seeding: the members get new replicas. ' +
        'Feeding: the pageserver takes the WAL of the source. Resuming: a running compute is taken over. Appending: a WAL record ' +
        'is written, so that Postgres can start. Done. Abandoned: it was cancelled, or what is left has changed. Retired: it was given up.',
    ),
    startedAt: timestamp().describe('When the rescue began.').optional(),
    since: timestamp().describe('When the phase began.').optional(),
    survivor: safekeeperId()
      .describe("The safekeeper that is copied. Absent when the timeline goes on at the pageserver's position.")
      .optional(),
    lsn: lsn().describe('The LSN at which the timeline goes on. It rises if more WAL is found.'),
    keepLsn: lsn()
      .describe(
        'The decision holds only if WAL up to this LSN is kept. If less is left, the rescue is abandoned and needs a new decision.',
      )
      .optional(),
    source: safekeeperId()
      .describe('A safekeeper that is not copied, but whose WAL the pageserver takes first.')
      .optional(),
    times: z
      .object({
        lastKept: timestamp().describe('Time of the last commit that the pageserver has.').optional(),
        lastSeen: timestamp().describe('When the operator has last read the furthest commit.').optional(),
        lostAfter: timestamp().describe('The lost commits were made after this time.').optional(),
        lostUntil: timestamp().describe('When the operator first read the last of the lost commits.').optional(),
        pageserverStarted: timestamp().describe('When the pageserver has started.').optional(),
      })
      .describe('What the positions of the plan mean in time, as far as that is known.')
      .optional(),
    wasAtRest: flag()
      .describe(
        'Set in a plan if the timeline was idle: the operator saw an idle quorum shortly before the loss, and the pageserver has not restarted since and has no later WAL.',
      )
      .optional(),
    restarts: ids().describe('Members whose pod the plan restarts.').optional(),
    lostBranches: atomicList(patterned(HEX_ID_FORM), LOST_BRANCHES_MAX)
      .describe(
        'Branches whose branch point is after lsn. They are lost, unless remote storage or a running compute has that WAL.',
      )
      .optional(),
    waitsFor: patterned(HEX_ID_FORM).describe('An ancestor that lacks the WAL up to the branch point.').optional(),
    lostWith: z
      .string()
      .max(bounds.proposalIdLengthMax)
      .describe("Id of the ancestor's rescue that has cut this branch off.")
      .optional(),
    lacksPreviousRecord: flag()
      .describe('Set if Postgres cannot start at lsn, so the rescue writes a WAL record first.')
      .optional(),
    readsPartialSegments: flag().describe('Set if restore looks for partial segments in remote storage.').optional(),
    committedLsn: lsn().describe('The furthest position that is known to have been committed.'),
    pageserverLsn: lsn().describe("The pageserver's position at the plan. Absent when none was asked.").optional(),
    remoteLsn: lsn()
      .describe('End of further WAL in remote storage; 0/0 without any. Absent while no replica could look.')
      .optional(),
    unusedRemoteLsn: lsn()
      .describe(
        "End of WAL in remote storage that is left alone, because it is not proven to continue the pageserver's WAL.",
      )
      .optional(),
    walLostBytes: count().describe('Committed WAL that is known to be nowhere, unless a running compute has it.'),
    walReplacedBytes: count()
      .describe(
        'The part of walLostBytes that lies before lsn, where other WAL has replaced it. Absent if there is none.',
      )
      .optional(),
    hasCompute: flag().describe('Whether the plan has seen a compute that ran after the loss.'),
    absent: ids().describe('Members that may have more WAL, and that the decision gives up.'),
    deletes: ids().describe(
      'Members whose outdated replica is deleted, because no restore container can quarantine it.',
    ),
    refusal: choice(REFUSALS).describe('Why the rescue cannot go on.').optional(),
    problem: message().describe('What a person has to resolve before the rescue can go on.').optional(),
    command: message().describe('The command that resolves the problem.').optional(),
    invocation: invocationSchema().optional(),
    checkpointTimeout: z
      .string()
      .max(bounds.handledValueLengthMax)
      .describe("Set while the tenant's checkpoint_timeout may be changed: the value to put back, empty for none.")
      .optional(),
    isReplayed: flag().describe('Set once the pageserver has all that remote storage could give it.').optional(),
    term: decimal().describe('Term of the compute that has written last.').optional(),
    foreignTerm: foreignTerm(),
    compute: choice(COMPUTE_STATES)
      .describe(
        'A running compute. Found, Fenced: it is being taken over. Resumed: it goes on. Stuck: it does not send its WAL. ' +
          'Foreign: it has written another history. Started: one was elected by itself, and may be a new one. Absent while none has shown itself.',
      )
      .optional(),
  })
  .meta({ 'x-kubernetes-map-type': 'atomic' })
  .describe('How a timeline whose quorum is lost would go on, or the progress and the result of that.');

export function fingerprint() {
  return z.object({
    fromLsn: lsn().describe('Where those bytes begin.'),
    lsn: lsn().describe('Where they end.'),
    digest: z.string().max(12).describe('The first 12 hex digits of their SHA-256.'),
    readAt: timestamp().describe('When the operator first read them as committed.').optional(),
  });
}

export const rescueNotesSchema = z
  .object({
    keepsEmptyRecords: flag()
      .describe('Set if the timeline goes on after WAL records without data, which the pageserver never uploads.')
      .optional(),
    hadQuorum: flag().describe('Set once a majority has had the history of the survivor.').optional(),
    ownTerm: decimal().describe('The term in which the rescue writes its own WAL record.').optional(),
    lastCommits: fingerprint()
      .describe('The last known bytes of the lost WAL. Only a compute that ran before the loss can send them again.')
      .optional(),
  })
  .describe('What the rescue has to remember beside status.rescue.');

export const seedSchema = z
  .object({
    lsn: lsn().describe('Where it begins.'),
    relayUntilLsn: lsn().describe('Set if it serves the WAL up to here from remote storage.').optional(),
    isProbe: flag().describe('Set if the restore container looks for later WAL in remote storage first.').optional(),
    lastCommitUs: decimal()
      .describe(
        "Time of the pageserver's last commit, in microseconds since 1970. Remote WAL is used only if it has that commit.",
      )
      .optional(),
    term: decimal().describe('Term of the compute that has written last.'),
    foreignTerm: foreignTerm(),
    pgVersion: whole(1, 99).describe('Major version of Postgres.'),
    generation: whole(0, 2 ** 32 - 1).describe('Generation of its membership configuration; 0 without one.'),
    members: atomicList(
      z.object({
        id: safekeeperId().describe('Id of the member.'),
        host: z.string().max(bounds.urlLengthMax).describe('Where computes reach it.'),
        pgPort: whole(0, 65_535).describe('Its port for computes.'),
      }),
      bounds.memberCountMax,
    ).describe('The members in that configuration.'),
    gone: ids().describe('Members that a person has given up.'),
  })
  .describe('A replica without WAL, with which a rescue lets the timeline go on.');

export function planEntry(plan: Omit<RescuePlan, 'refusal'>): Omit<RescueEntry, 'phase'> {
  return {
    id: plan.id,
    survivor: plan.survivor === undefined ? undefined : Number(plan.survivor),
    source: plan.source === undefined ? undefined : Number(plan.source),
    lsn: formatLsn(plan.lsn),
    keepLsn: formatLsn(plan.keepLsn),
    lostBranches: plan.lostBranches.length === 0 ? undefined : [...plan.lostBranches],
    committedLsn: formatLsn(plan.committedLsn),
    pageserverLsn: optionalLsn(plan.pageserverLsn),
    remoteLsn: optionalLsn(plan.remoteLsn),
    unusedRemoteLsn: optionalLsn(plan.unusedRemoteLsn),
    readsPartialSegments: plan.readsPartialSegments || undefined,
    walLostBytes: toCount(lostBytesOf(plan)),
    hasCompute: plan.hasCompute,
    absent: plan.absent.map(Number),
    deletes: plan.deletes.map(Number),
    walReplacedBytes: plan.replacedBytes === 0n ? undefined : toCount(plan.replacedBytes),
    foreignTerm: plan.foreignTerm?.toString(),
  };
}

/** What the next plan has to know of a stored one that was not carried out. */
export function earlierPlanOf(entry: RescueEntry | undefined): EarlierPlan | undefined {
  if (entry?.phase !== 'Planned' && entry?.phase !== 'Abandoned') return undefined;
  return boundPartsOf({ ...entry, keepLsn: entry.keepLsn ?? entry.lsn });
}

export function boundPartsOf({
  id,
  keepLsn = '',
  committedLsn,
  pageserverLsn = '',
  lostBranches = [],
  foreignTerm = '',
}: RescueEntry): EarlierPlan {
  return {
    id,
    keepLsn: parseLsn(keepLsn) ?? INVALID_LSN,
    committedLsn: parseLsn(committedLsn) ?? INVALID_LSN,
    pageserverLsn: parseLsn(pageserverLsn),
    lostBranches: lostBranches as TimelineId[],
    foreignTerm: parseTerm(foreignTerm),
  };
}

export function seedEntry(seed: Seed): SeedEntry {
  return {
    lsn: formatLsn(seed.lsn),
    relayUntilLsn: optionalLsn(seed.relayUntilLsn),
    isProbe: seed.isProbe === true || undefined,
    lastCommitUs: seed.lastCommitUs?.toString(),
    term: String(seed.term),
    foreignTerm: seed.foreignTerm?.toString(),
    pgVersion: seed.pgVersion,
    generation: seed.membership.generation,
    members: seed.membership.members.map((member) => ({ ...member, id: Number(member.id) })),
    gone: seed.gone.map(Number),
  };
}

export function seedOf(entry: SeedEntry): Seed {
  const members = entry.members.map((member) => ({ ...member, id: toSafekeeperId(member.id) }));
  return {
    lsn: parseLsn(entry.lsn) ?? INVALID_LSN,
    relayUntilLsn: parseLsn(entry.relayUntilLsn ?? ''),
    isProbe: entry.isProbe,
    lastCommitUs: entry.lastCommitUs === undefined ? undefined : BigInt(entry.lastCommitUs),
    term: parseTerm(entry.term) ?? INITIAL_TERM,
    foreignTerm: parseTerm(entry.foreignTerm ?? ''),
    pgVersion: entry.pgVersion,
    membership: { generation: generation(entry.generation), members, newMembers: null },
    gone: entry.gone.map(toSafekeeperId),
  };
}

export function toCount(bytes: bigint): number {
  return Math.min(Number(bytes), Number.MAX_SAFE_INTEGER);
}

function optionalLsn(value: Lsn | undefined): string | undefined {
  return value === undefined ? undefined : formatLsn(value);
}

/** Whether `rescue` would begin the plan without any flag, unless the timeline is paused. */
export function isDecidable(entry: RescueEntry | undefined): boolean {
  return entry?.decision !== undefined && entry.absent.length + entry.deletes.length === 0;
}

/** True from the plan on, so that `restore` knows it before the first exclusion. */
export function needsSeeds(entry: RescueEntry | undefined): boolean {
  return entry !== undefined && entry.survivor === undefined && !['Done', 'Abandoned', 'Retired'].includes(entry.phase);
}

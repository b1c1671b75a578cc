import * as z from 'zod';
import { parseSafekeeperId, type SafekeeperId, sortedIds } from '../domain/ids.ts';
import { type MemberFacts, NO_MEMBER_FACTS } from '../domain/replicas/timeline-facts.ts';
import { bounds } from './bounds.ts';
import { flag, safekeeperId, timestamp } from './fields.ts';
import { atomicList } from './lists.ts';

export type ClusterRecords = z.output<typeof recordsSchema>;
export type RecordGroup = z.output<typeof groupSchema>;
type MemberFactsEntry = z.output<typeof memberFactsSchema>;
export type LossEntry = z.output<typeof lossSchema>;

export const NAME_HASH_LENGTH = 8;

const ids = (description: string) =>
  atomicList(safekeeperId(), bounds.safekeeperCountMax).describe(description).optional();

const lossSchema = z.object({
  safekeeperId: safekeeperId().describe('The safekeeper that lacks the timelines.'),
  lostSince: timestamp().describe('When the loss of these replicas was first seen.').optional(),
  processStartedAt: timestamp()
    .describe('Start time of the safekeeper process that has been reporting the loss since lostSince.')
    .optional(),
});

export const memberFactsSchema = z.object({
  members: ids('The members of these timelines: the safekeepers that should keep a replica of each.'),
  membersWhenWhole: ids('The members that these timelines had when they last had all their replicas.'),
  holders: ids(
    'Safekeepers that have had a replica of these timelines at any time since the timelines last had all their replicas.',
  ),
  isConfigured: flag().describe('Whether these timelines have a membership configuration.').optional(),
  deletedOn: ids('Members that have responded that these timelines were deleted.'),
  isDeletedAtController: flag()
    .describe('Whether the storage controller has reported that these timelines were deleted.')
    .optional(),
  needsSeeds: flag()
    .describe('Whether a rescue that creates seeds (new replicas without WAL) is planned or under way.')
    .optional(),
  isHalfSeeded: flag()
    .describe(
      'Whether a rescue that creates seeds has begun and not ended, so that members may wrongly respond "deleted".',
    )
    .optional(),
  hadOutdatedVoters: flag()
    .describe('Whether a compute could have started on outdated replicas since these timelines last had a quorum.')
    .optional(),
  hollow: ids('Members whose replicas are hollow: they lack WAL that they once had.'),
  damaged: ids('Members whose replicas are damaged: WAL files are missing or have wrong bytes.'),
  replaced: ids('Members that were replaced, or are being replaced.'),
  hasMoved: flag()
    .describe('Whether the safekeepers that take the place of the replaced members have received these timelines.')
    .optional(),
  computeHasList: flag()
    .describe('Whether the computes have the new list of safekeepers, in which the replaced members no longer appear.')
    .optional(),
});

const groupSchema = memberFactsSchema.extend({
  lost: atomicList(lossSchema, bounds.safekeeperCountMax)
    .describe(
      'Safekeepers that have lost their replicas of these timelines. The storm brake (recovery.maxLost) counts these losses.',
    )
    .optional(),
  timelines: z
    .string()
    .max(bounds.recordCountMax * NAME_HASH_LENGTH)
    .describe(
      'The timelines of this group, as one string. Each timeline is written as the first 8 characters of the SHA-256 of ' +
        'tenant/timeline, in base64url.',
    ),
});

export const recordsSchema = z
  .object({
    groups: atomicList(groupSchema, bounds.recordGroupCountMax).describe(
      'Groups of timelines that have the same members and the same state. For timelines without a membership ' +
        'configuration, each set of members in use has a group, even if that group lists no timeline.',
    ),
    positions: atomicList(z.string().max(16_384), bounds.baselineCountMax).describe(
      'WAL positions of a sample of the timelines, in hexadecimal. Each entry has tenant/timeline, then the baseline ' +
        '(the stored history, beginning with START:COMMITTED:GENERATION), then ' +
        'ID:COMMITTED:FLUSHED:TERM:LOG-TERM:GENERATION for each replica.',
    ),
    keepsLedger: flag()
      .describe(
        'Whether the operator keeps the ledger (its ConfigMaps that list all timelines) up to date. When false or absent, ' +
          'the ledger may name timelines that were deleted.',
      )
      .optional(),
  })
  .meta({ 'x-kubernetes-map-type': 'atomic' })
  .describe(
    'What the operator stores about timelines that have no SafekeeperTimeline, so that it still knows them after a restart.',
  );

const LISTS = ['members', 'membersWhenWhole', 'holders', 'deletedOn', 'hollow', 'damaged', 'replaced'] as const;
const FLAGS = [
  'isConfigured',
  'isDeletedAtController',
  'needsSeeds',
  'isHalfSeeded',
  'hadOutdatedVoters',
  'hasMoved',
  'computeHasList',
] as const;

export function memberFactsEntry(memberFacts: MemberFacts): MemberFactsEntry {
  return {
    ...Object.fromEntries(LISTS.map((name) => [name, idEntries(memberFacts[name])])),
    ...Object.fromEntries(FLAGS.map((name) => [name, memberFacts[name] || undefined])),
  };
}

export function parseMemberFacts(group: MemberFactsEntry): MemberFacts {
  return {
    ...NO_MEMBER_FACTS,
    ...Object.fromEntries(LISTS.map((name) => [name, parseIds(group[name])])),
    ...Object.fromEntries(FLAGS.map((name) => [name, group[name] ?? false])),
  };
}

export function parseIds(ids: readonly number[] = []): SafekeeperId[] {
  return sortedIds(ids.flatMap((id) => parseSafekeeperId(id) ?? []));
}

/**
 * Converts ids to numbers for a status; undefined for an empty list. Ids that the schema does not allow are dropped. Such ids can come from
 * a replica's membership configuration.
 */
export function idEntries(ids: readonly SafekeeperId[]): number[] | undefined {
  return ids.length === 0
    ? undefined
    : ids.map(Number).filter(Number.isSafeInteger).slice(0, bounds.safekeeperCountMax);
}

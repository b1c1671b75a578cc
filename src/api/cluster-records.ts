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

export const FINGERPRINT_LENGTH = 8;

const ids = (description: string) =>
  atomicList(safekeeperId(), bounds.safekeeperCountMax).describe(description).optional();

const lossSchema = z.object({
  safekeeperId: safekeeperId().describe('The safekeeper that lacks the timelines.'),
  lostSince: timestamp().describe('Start of the loss.').optional(),
  processStartedAt: timestamp().describe('Start time of the process that has reported it since then.').optional(),
});

export const memberFactsSchema = z.object({
  members: ids('Their members.'),
  membersWhenWhole: ids('The members when all of them last had the timelines.'),
  holders: ids('Safekeepers that have had them since then.'),
  isConfigured: flag().describe('Whether they have a membership configuration.').optional(),
  deletedOn: ids('Members that have responded "deleted".'),
  isDeletedAtController: flag().describe('Whether the storage controller has reported their deletion.').optional(),
  needsSeeds: flag().describe('Whether a rescue with seeds is planned or under way.').optional(),
  hollow: ids('Members that lack their history.'),
  damaged: ids('Members that lack WAL files.'),
  replaced: ids('Members that were replaced, or are being replaced.'),
  hasMoved: flag().describe('Whether their successors have had the timelines.').optional(),
  computeHasList: flag().describe('Whether computes know the successors.').optional(),
});

const groupSchema = memberFactsSchema.extend({
  lost: atomicList(lossSchema, bounds.safekeeperCountMax)
    .describe('Lost replicas, which the storm brake counts.')
    .optional(),
  timelines: z
    .string()
    .max(bounds.recordCountMax * FINGERPRINT_LENGTH)
    .describe('For each timeline the first 8 characters of the SHA-256 of tenant/timeline, in base64url.'),
});

export const recordsSchema = z
  .object({
    groups: atomicList(groupSchema, bounds.recordGroupCountMax).describe(
      'Timelines of which the same is known. Every set of members without a configuration has a group.',
    ),
    positions: atomicList(z.string().max(16_384), bounds.baselineCountMax).describe(
      'For a sample of the timelines: tenant/timeline, START:COMMITTED:GENERATION followed by the rest of its baseline, and for each replica ID:COMMITTED:FLUSHED:TERM:LOG-TERM:GENERATION, in hexadecimal.',
    ),
    keepsLedger: flag()
      .describe(
        'Whether the operator keeps the ledger up to date. When false or absent, the ledger may name timelines that were deleted.',
      )
      .optional(),
  })
  .meta({ 'x-kubernetes-map-type': 'atomic' })
  .describe('What a restarted operator has to know of timelines without an object.');

const LISTS = ['members', 'membersWhenWhole', 'holders', 'deletedOn', 'hollow', 'damaged', 'replaced'] as const;
const FLAGS = ['isConfigured', 'isDeletedAtController', 'needsSeeds', 'hasMoved', 'computeHasList'] as const;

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

/** Undefined for none. A replica's configuration may have ids that the schema does not allow. */
export function idEntries(ids: readonly SafekeeperId[]): number[] | undefined {
  return ids.length === 0
    ? undefined
    : ids.map(Number).filter(Number.isSafeInteger).slice(0, bounds.safekeeperCountMax);
}

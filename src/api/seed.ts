import * as z from 'zod';
import { INVALID_LSN, formatLsn, parseLsn } from '../domain/lsn.ts';
import { generation } from '../domain/membership.ts';
import type { Seed } from '../domain/rescue/seed.ts';
import { INITIAL_TERM, parseTerm } from '../domain/term.ts';
import { bounds } from './bounds.ts';
import { DECIMAL_FORM, flag, LSN_FORM, patterned, safekeeperId, toSafekeeperId, whole } from './fields.ts';
import { atomicList } from './lists.ts';
import { foreignTerm } from './rescue.ts';

// A seed in a pod's roster: its schema, and the conversions to and from the stored form.

export type SeedEntry = z.output<typeof seedSchema>;

export const seedSchema = z
  .object({
    lsn: patterned(LSN_FORM).describe('The LSN at which the new replica begins.'),
    relayUntilLsn: patterned(LSN_FORM)
      .describe('If present, the new replica passes the WAL up to this LSN from remote storage to the pageserver.')
      .optional(),
    isProbe: flag().describe('True if the restore container first looks for later WAL in remote storage.').optional(),
    lastCommitUs: patterned(DECIMAL_FORM)
      .describe(
        "Time of the pageserver's last commit, in microseconds since 1970. WAL in remote storage is used only if it " +
          'contains that commit. 0 if the pageserver has no commit.',
      )
      .optional(),
    term: patterned(DECIMAL_FORM).describe('Term of the last compute that wrote to the timeline.'),
    foreignTerm: foreignTerm(),
    pgVersion: whole(1, 99).describe('Major version of Postgres.'),
    generation: whole(0, 2 ** 32 - 1).describe(
      "Generation of the new replica's membership configuration; 0 if it has none.",
    ),
    members: atomicList(
      z.object({
        id: safekeeperId().describe('Id of the member.'),
        host: z.string().max(bounds.urlLengthMax).describe('The host at which computes reach the member.'),
        pgPort: whole(0, 65_535).describe('The port at which computes reach the member.'),
      }),
      bounds.memberCountMax,
    ).describe("The members in the new replica's membership configuration."),
    gone: atomicList(safekeeperId(), bounds.memberCountMax).describe(
      'Present or former members that a person has declared gone for good.',
    ),
  })
  .describe('A seed: a new replica without WAL, which a rescue creates so that the timeline can go on.');

export function seedEntry(seed: Seed): SeedEntry {
  return {
    lsn: formatLsn(seed.lsn),
    relayUntilLsn: seed.relayUntilLsn === undefined ? undefined : formatLsn(seed.relayUntilLsn),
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

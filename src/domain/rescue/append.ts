import { fenceTerm } from '../term.ts';
import { highestTerm } from '../recovery/recovery-intent.ts';
import type { RescueInput } from './rescue-plan.ts';
import { isSilent, presentOf } from './present.ts';
import type { PageserverRescueIn } from './rescue.ts';
import type { RescueStep } from './steps.ts';
import { finish, requireQuorum, seededOf } from './take-over.ts';
import { save } from './transitions.ts';

/**
 * The step of the phase `Appending`: writes one WAL record to the seeds, as a compute would after its election. The record changes no data.
 * It is needed because Postgres can start only if the pageserver knows where the last WAL record begins, and a pageserver forgets that LSN
 * in a crash. Once the pageserver has read the new record, Postgres can start again. Each attempt writes the same bytes, and only to seeds
 * that have no other WAL.
 */
export function append(input: RescueInput, rescue: PageserverRescueIn<'Appending'>): RescueStep {
  const { pageserver, replicas, wallTimeMs } = input;
  const { lsn, ownTerm } = rescue;
  if (pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  if (pageserver.isStartable && pageserver.lowestLsn > lsn) return finish(input, rescue, rescue.compute);
  const silent = presentOf(input, rescue).find(isSilent);
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const withoutQuorum = requireQuorum(input, rescue);
  if (withoutQuorum !== undefined) return withoutQuorum;
  const seeded = seededOf(input, rescue);
  const statuses = seeded.map(({ status }) => status);
  const written = statuses.filter(({ flushLsn }) => flushLsn > lsn);
  const highest = highestTerm(replicas);
  // The rescue writes its WAL record in a term of its own (`ownTerm`). If a replica has a higher term, a compute has been elected since.
  // While the seeds are still empty, the rescue tries again with a new term. Once they have WAL, it must write nothing more, because the
  // compute has either kept the rescue's record or written WAL of its own.
  const isDeposed = ownTerm === undefined || highest > ownTerm;
  if (isDeposed && written.length === 0) return save({ ...rescue, ownTerm: fenceTerm(highest, wallTimeMs) });
  const isOurs = written.every(({ lastLogTerm }) => lastLogTerm === ownTerm);
  if (isDeposed || !isOurs || statuses.every(({ commitLsn }) => commitLsn > lsn)) return { kind: 'Wait', on: 'Ingest' };
  const ids = seeded.map(({ id }) => id);
  return statuses.some(({ term }) => term < ownTerm)
    ? { kind: 'Fence', ids, term: ownTerm }
    : { kind: 'AppendRecord', ids, term: ownTerm, lsn, pgVersion: pageserver.pgVersion };
}

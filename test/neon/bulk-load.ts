import { parseLsn } from '../../src/domain/lsn.ts';
import type { Branch } from './branch.ts';
import { until } from './machine.ts';

const ROW_BYTES = 1_024;
const MIB = 2 ** 20;

/**
 * Fills a table of that size in one transaction. `midway` begins when `share` of the WAL is written, and `loaded` is
 * called when the transaction has committed.
 */
export async function bulkLoad(
  branch: Branch,
  sizeMib: number,
  { share = 0, midway = async () => {}, loaded = () => {} } = {},
): Promise<void> {
  const position = async () => Number(parseLsn(await branch.sql('select pg_current_wal_lsn()')));
  const rows = (sizeMib * MIB) / ROW_BYTES;
  const goal = (await position()) + share * sizeMib * MIB;
  branch.bulkRows = undefined;
  const load = `drop table if exists bulk; create table bulk with (autovacuum_enabled = off) as
    select id, repeat('x', ${ROW_BYTES - 64}) as filler from generate_series(1, ${rows}) as id`;
  await Promise.all([
    branch.sql(load, 600).then(() => ((branch.bulkRows = rows), loaded())),
    until('a part of the bulk load', async () => (await position()) >= goal).then(midway),
  ]);
}

/** Rows of the last acknowledged bulk load that the compute does not have. */
export async function lostBulkRows(branch: Branch): Promise<number> {
  if (branch.bulkRows === undefined) return 0;
  return branch.bulkRows - Number(await branch.sql('select count(*) from bulk', 600));
}

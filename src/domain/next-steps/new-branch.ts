import type { Action } from '../advice.ts';
import type { ShardDoubt } from '../history/shards.ts';
import { formatLsn } from '../lsn.ts';

// The advice to give a timeline up, and to go on in a new branch from the data that the pageserver has.

export interface NewBranch {
  /** The request that creates the branch. */
  readonly branch: Action;
  readonly doubt?: ShardDoubt | undefined;
}

/** The advice to go on in a new branch, as whole sentences without the last full stop. */
export function adviseNewBranch({ doubt }: NewBranch): string {
  const step = 'If a compute still runs, dump its data. Then go on in a new branch, which retires this timeline';
  return doubt === undefined ? step : `${step}. ${explainDoubt(doubt)}`;
}

function explainDoubt(doubt: ShardDoubt): string {
  const laterLsn = formatLsn(doubt.laterLsn);
  if (doubt.kind === 'Unproven')
    return (
      'The branch has to begin at an LSN up to which all shards have read the same WAL, and the operator knows no such LSN. ' +
      `If no compute has started since the timeline first lost its replicas, put ${laterLsn} in place of LSN in the command. Otherwise choose an LSN as docs/runbooks/lost-timelines.md#where-a-new-branch-begins describes`
    );
  return `The branch leaves out the commits after ${formatLsn(doubt.lsn)}, because the shards may differ after that LSN: a compute may have started on outdated replicas, and its WAL may have reached only some shards. To keep more commits, change ancestor_start_lsn to ${laterLsn}, but only if no compute has started since the timeline lost its replicas`;
}

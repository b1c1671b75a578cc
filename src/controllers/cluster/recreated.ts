import { formatTenantTimelineId, type SafekeeperId } from '../../domain/ids.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import type { Inventory } from '../access/inventory/inventory.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { describeAdvice } from '../../domain/advice.ts';

export interface Recreated {
  readonly id: SafekeeperId;
  /** The timelines whose replicas were created again, as `tenant/timeline`. */
  readonly timelines: readonly string[];
}

/**
 * Finds the replicas that were lost after the scan `before`, and that a compute has then created again. Such a replica is easy to miss: the
 * compute creates it within a second, and may have sent it all WAL by now. Without membership generations, Neon does not store when a
 * replica was created. So a replica counts as created again if all of this holds:
 * - The safekeeper has restarted.
 * - It had the timeline before the restart.
 * - Its metrics show that, since the restart, it has written at least as much WAL as the replica contains. So none of the replica's WAL is
 *   left from before the restart.
 *
 * A rescue's new replica (a seed) looks the same once a compute has written to it. So a timeline that is or was being rescued is left out
 * if the safekeeper has started in a new pod with `restore`, which creates the seeds.
 *
 * Throws only if the signal is aborted.
 */
export async function findRecreated(
  cluster: Pick<ClusterRuntime, 'inventory' | 'safekeepers' | 'timelines' | 'podOf'>,
  before: Inventory,
  signal: AbortSignal,
): Promise<Recreated[]> {
  const { inventory, safekeepers, timelines: table } = cluster;
  const found: Recreated[] = [];
  for (const { id, process } of inventory.views.values()) {
    const [earlier, client] = [before.views.get(id), safekeepers.get(id)?.client];
    if (client === undefined || process === undefined || (earlier?.process ?? process) === process) continue;
    const { hasRestore = false, restarts = 0 } = cluster.podOf(id) ?? {};
    const had = (name: string) => {
      const record = table.get(name);
      const hasRescue = (record?.verdict?.rescue ?? record?.positions.baseline?.rescue) !== undefined;
      const mayBeSeed = hasRescue && hasRestore && restarts === 0;
      return record?.memberFacts.holders.includes(id) === true && !mayBeSeed;
    };
    const timelines = await writtenFromStart(client, had, signal).catch(() => []);
    signal.throwIfAborted();
    if (timelines.length > 0) found.push({ id, timelines });
  }
  return found;
}

async function writtenFromStart(
  client: SafekeeperHandle['client'],
  isWanted: (name: string) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const metrics = { flush_lsn: new Map<string, bigint>(), written_wal_bytes_total: new Map<string, bigint>() };
  for await (const batch of client.listWrittenWal(signal))
    for (const { name, metric, value } of batch) if (value > 0n && isWanted(name)) metrics[metric].set(name, value);
  const names: string[] = [];
  if (metrics.written_wal_bytes_total.size === 0) return names;
  for await (const batch of client.listActivity(signal, { withTimes: false })) {
    for (const replica of batch) {
      const name = formatTenantTimelineId(replica);
      const [end, written] = [metrics.flush_lsn.get(name), metrics.written_wal_bytes_total.get(name)];
      if (end === undefined || written === undefined || replica.membership.generation !== 0) continue;
      if (written >= end - replica.timelineStartLsn) names.push(name);
    }
  }
  return names;
}

export function describeRecreated({ id, timelines }: Recreated, namespace: string): string {
  const more = timelines.length > 1 ? ` and ${timelines.length - 1} more` : '';
  return (
    `Safekeeper ${id} started without timeline ${timelines[0]}${more}, and a compute created ` +
    'an empty replica in place of each missing one. Commits can be lost if such a replica votes in an election before it has its WAL back. ' +
    describeAdvice({ text: 'Protect the cluster', action: { kind: 'Check' } }, { namespace })
  );
}

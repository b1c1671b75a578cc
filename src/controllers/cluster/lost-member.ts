import type { SafekeeperId } from '../../domain/ids.ts';
import type { ScannedCluster } from '../../protection/scanned-cluster.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { isUpIn } from './census.ts';

// A safekeeper whose node is down may be given a new, empty disk. This file supplies facts for that decision.

export function sharedWith(
  { timelines, presence }: ClusterRuntime,
  id: SafekeeperId,
  from: number,
  count: number,
): ReturnType<ScannedCluster['sharedWith']> {
  const isUp = isUpIn(presence);
  const all = [...timelines.values()].flatMap((record) => {
    const { name, verdict } = record;
    const witness = verdict?.witnesses.find((other) => other !== id && isUp(other));
    // Find out whether safekeeper `id` may be a member of the timeline. If the current members are unknown, use the ones that the operator
    // remembers. If it remembers none, any safekeeper may be a member.
    const mayBeMember =
      verdict?.sets.length === 0 ? record.involves(id) : verdict?.sets.some((set) => set.includes(id));
    return witness === undefined || verdict?.isObsolete !== false || mayBeMember !== true
      ? []
      : { name, witness: Number(witness) };
  });
  const start = from % Math.max(1, all.length);
  return [...all.slice(start), ...all.slice(0, start)].slice(0, count);
}

export function whyNoNewDisk(cluster: ClusterRuntime, id: SafekeeperId): string | undefined {
  if (cluster.paused !== undefined) return 'the cluster is paused';
  if (cluster.brake !== undefined) return 'the storm brake is on';
  if (cluster.migrations?.isBusy === true) return 'timelines are being migrated';
  for (const record of cluster.timelines.values()) {
    const { verdict, name } = record;
    if (verdict?.rescue !== undefined) return 'a rescue is under way';
    const isPaused = verdict?.conditions.some(({ type, status }) => type === 'Paused' && status === 'True') === true;
    if (isPaused && record.involves(id)) return `timeline ${name.key} is paused`;
  }
  return undefined;
}

import { annotations } from '../../api/names.ts';
import { ordersIn, parseNewDisk } from '../../api/outages.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { unreachableIds } from './answer.ts';

/** After this time a pod that has not started is an incident, as after a planned restart. */
const START_MS = 120_000;

/** Unreachable safekeepers whose pod has just been replaced, for a new disk or by the operator's repair. */
export function startingIds(cluster: SafekeeperCluster, nowMs: number): number[] {
  const { metadata, status } = cluster;
  const decisions = [
    ...ordersIn(parseNewDisk(metadata.annotations?.[annotations.newDisk])),
    status?.internal?.newDisk,
    status?.protection?.repair,
  ];
  return unreachableIds(cluster).filter((id) =>
    decisions.some((each) => each?.safekeeper === id && Math.abs(nowMs - Date.parse(each.decidedAt)) < START_MS),
  );
}

/** Unreachable safekeepers that do not come back by themselves, as far as the status shows. */
export function absentIds(cluster: SafekeeperCluster, nowMs: number): number[] {
  const starting = startingIds(cluster, nowMs);
  return unreachableIds(cluster).filter((id) => !starting.includes(id));
}

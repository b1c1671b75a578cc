import type { SafekeeperClusterStatus } from '../../../src/api/cluster-status.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import type { SafekeeperTimelineStatus } from '../../../src/api/timeline-status.ts';
import { type PageData, TimelineIndex } from '../../../src/status/page/page-data.ts';
import {
  type Claims,
  clusterObject,
  conditions,
  lost,
  NOW_MS,
  overview,
  present,
  proposedStatus,
  PULLING,
  pullingStatus,
  RECOVERED,
  REDUNDANT,
  redundantStatus,
  timelineObject,
} from './objects.ts';

/** A cluster whose status agrees with its timelines. */
export interface Scene {
  readonly cluster: SafekeeperCluster;
  readonly timelines: SafekeeperTimeline[];
}

export function dataOf({ cluster, timelines }: Scene): PageData {
  const index = new TimelineIndex();
  for (const timeline of timelines) index.add(timeline);
  return { overview: overview([cluster], timelines), index, nowMs: NOW_MS };
}

export function withStatus({ cluster, timelines }: Scene, change: SafekeeperClusterStatus): Scene {
  return { cluster: { ...cluster, status: { ...cluster.status, ...change } }, timelines };
}

export function many(count: number, prefix: string, status: SafekeeperTimelineStatus): SafekeeperTimeline[] {
  return Array.from({ length: count }, (_, index) => timelineObject(`${prefix}-${index}`, status));
}

export function waitingStatus(reason: string): SafekeeperTimelineStatus {
  return {
    redundancy: '2/3',
    message: 'At risk: The recovery of safekeeper 2 is queued until other recoveries have finished.',
    replicas: [present(1), lost(2), present(3)],
    conditions: conditions({ ...PULLING, Reconciling: ['True', reason] }),
  };
}

function safekeeper(id: number, timelines: number, lost = 0) {
  return { id, url: `http://safekeeper-${id}.neon.svc:7676`, reachable: true, timelines, lost };
}

export function healthy(total: number): Scene {
  return withStatus(
    { cluster: clusterObject('main', REDUNDANT), timelines: many(total, 'safe', redundantStatus()) },
    {
      safekeepers: [1, 2, 3].map((id) => safekeeper(id, total)),
      timelines: { total, redundant: total, degraded: 0, recovering: 0, blocked: 0 },
      maintenance: { allowed: true, holding: 0, heldBy: [] },
    },
  );
}

/** Safekeeper 2 has lost its disk. Half of the timelines were restored in five minutes, and one needs an approval. */
export function lostDisk(total: number): Scene {
  const half = total / 2;
  const history = [{ ...RECOVERED, startedAt: '2026-01-01T11:55:00Z' }];
  const timelines = [
    ...many(half, 'restored', { ...redundantStatus(), history }),
    ...many(half - 3, 'queued', waitingStatus('Queued')),
    ...many(2, 'pulling', pullingStatus()),
    timelineObject('billing', proposedStatus('416159ffd1db')),
  ];
  return withStatus(
    { cluster: clusterObject('main', PULLING), timelines },
    {
      message: `Needs you: 1 timeline is blocked, and ${half - 1} timelines are being restored. ${half} of ${total} timelines have all their replicas.`,
      safekeepers: [safekeeper(1, total), safekeeper(2, half, half), safekeeper(3, total)],
      timelines: { total, redundant: half, degraded: half, recovering: half - 1, blocked: 1 },
      healing: {
        by: 'Operator',
        startedAt: '2026-01-01T11:55:00Z',
        restored: half,
        remaining: half - 1,
        timelinesPerHour: 12 * half,
      },
      maintenance: { allowed: false, holding: half, heldBy: [] },
    },
  );
}

/** Safekeepers 1 and 3 are unreachable. Earlier operators write no condition Available. */
export function outage(total: number, available: Claims = { Available: ['False', 'NoMajorityReachable'] }): Scene {
  const claims: Claims = {
    ...REDUNDANT,
    Ready: ['False', 'ReplicaUnreachable'],
    Reconciling: ['True', 'WaitingForWitnesses'],
    QuorumIntact: ['Unknown', 'Observing'],
    ...available,
  };
  const message = 'Safekeepers 1 and 3 are unreachable.';
  const replicas = [1, 2, 3].map((id) => (id === 2 ? present(id) : { ...present(id), state: 'Unreachable' as const }));
  const timelines = many(total, 'stopped', { redundancy: '1/3', message, replicas, conditions: conditions(claims) });
  return withStatus(
    { cluster: clusterObject('main', claims), timelines },
    {
      message,
      safekeepers: [1, 2, 3].map((id) => ({
        ...safekeeper(id, total),
        reachable: id === 2,
        lastSeen: '2026-01-01T11:57:00Z',
      })),
      timelines: { total, redundant: 0, degraded: total, recovering: 0, blocked: 0 },
      maintenance: { allowed: false, holding: total, heldBy: [] },
    },
  );
}

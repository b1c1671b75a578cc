import * as z from 'zod';
import { bounds } from './bounds.ts';
import { recordsSchema } from './cluster-records.ts';
import { conditionsSchema } from './condition.ts';
import {
  BASELINE_FORM,
  choice,
  count,
  flag,
  message,
  OBJECT_NAME_FORM,
  observedGeneration,
  patterned,
  safekeeperId,
  statusState,
  TIMELINE_FORM,
  timestamp,
  whole,
} from './fields.ts';
import { atomicList, listMap } from './lists.ts';
import { newDiskSchema, placeSchema } from './outages.ts';
import { protectionStatusSchema, refusedDryRunSchema } from './protection.ts';

export type SafekeeperClusterStatus = z.output<typeof clusterStatusSchema>;

const safekeeperStatusSchema = z.object({
  id: safekeeperId().describe('Id of the safekeeper.'),
  url: z.string().max(bounds.urlLengthMax).describe('The address at which the operator reaches the safekeeper.'),
  pod: patterned(OBJECT_NAME_FORM)
    .describe("Name of the safekeeper's pod, if known. The name is kept while the pod does not exist.")
    .optional(),
  node: patterned(OBJECT_NAME_FORM)
    .describe("The node of the safekeeper's pod. The last node is kept until a new pod is scheduled.")
    .optional(),
  podUid: patterned(OBJECT_NAME_FORM)
    .describe("UID of the safekeeper's pod, if the safekeeper was found by spec.discovery.")
    .optional(),
  podRestarts: count()
    .describe("How often the pod's containers had restarted before the last scan. Absent if they had not.")
    .optional(),
  reachable: flag().describe(
    'Whether the safekeeper responded to the last scan (the request for its list of timelines), and its pod has not ' +
      'begun to terminate since.',
  ),
  verified: flag()
    .describe('True while the safekeeper has all its replicas, and every compute streams WAL to it.')
    .optional(),
  waiting: flag()
    .describe(
      'True while the safekeeper has not started because the init container restore is still running in its pod. Not set for a safekeeper that spec.replace replaces, which must not start again.',
    )
    .optional(),
  restarting: flag()
    .describe(
      'True while the safekeeper is down because the operator or a node drain has removed its pod, for two minutes at most.',
    )
    .optional(),
  timelines: count().describe('Number of timelines that the safekeeper listed in its last response.').optional(),
  lost: count().describe('Number of timelines whose replica the safekeeper has lost.').optional(),
  disk: z
    .object({
      freeBytes: whole(0, Number.MAX_SAFE_INTEGER).describe('Free space in bytes.'),
      capacityBytes: whole(0, Number.MAX_SAFE_INTEGER).describe('Size of the file system in bytes.'),
    })
    .describe(
      "The safekeeper's disk space. The operator reads it once a minute, and updates this field when it has changed by " +
        '1% of the disk. Absent while the safekeeper does not report it.',
    )
    .optional(),
  lastSeen: timestamp()
    .describe('When the safekeeper last responded. Updated only when another field of this entry changes.')
    .optional(),
});

const timelineCountsSchema = z.object({
  total: count().describe('All timelines that the operator knows of.'),
  redundant: count().describe('Timelines with all their replicas.'),
  degraded: count().describe('Timelines that lack a replica.'),
  recovering: count().describe('Timelines of which a replica is being restored, or is about to be.'),
  blocked: count().describe('Timelines that need manual action.'),
  unavailable: count().describe('Timelines without a reachable majority. Absent when there are none.').optional(),
});

const healingSchema = z.object({
  by: choice(['Operator', 'Restore']).describe('Who copies: the operator, or the restore container of a pod.'),
  startedAt: timestamp().describe('When the operator first saw that replicas are being restored.'),
  restored: count().describe('Number of timelines that were restored since startedAt.'),
  remaining: count().describe('Timelines that are being restored, or queued.'),
  timelinesPerHour: count()
    .describe('Average number of timelines restored per hour. Absent until the first one is restored.')
    .optional(),
  expectedEndAt: timestamp()
    .describe('When all remaining timelines would be restored at the rate timelinesPerHour.')
    .optional(),
});

export type Healing = z.output<typeof healingSchema>;

const missingSchema = z.object({
  count: count().describe('Number of missing timelines. There may be more.'),
  names: atomicList(patterned(TIMELINE_FORM), bounds.missingCountMax).describe(
    'The first few missing timelines, as tenant/timeline. Empty if the timelines were lost while no operator ran.',
  ),
});

const maintenanceSchema = z.object({
  allowed: flag().describe(
    'Whether one safekeeper may be stopped now. False while a timeline has no replica to spare, while no safekeeper ' +
      'responds, or while the state of the pods forbids an eviction.',
  ),
  message: message()
    .describe(
      'Why no safekeeper may be stopped. Present only if the state of the pods, not of the timelines, is the cause.',
    )
    .optional(),
  holding: count().describe('Number of timelines that cannot spare a replica, and so forbid stopping a safekeeper.'),
  heldBy: atomicList(patterned(OBJECT_NAME_FORM), bounds.heldByCountMax).describe(
    'Names of the first few SafekeeperTimelines that forbid stopping a safekeeper.',
  ),
  needed: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe(
      'Safekeepers that must keep running, because a timeline needs them. Absent while any one safekeeper may be stopped.',
    )
    .optional(),
  detached: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe('Safekeepers that get no WAL from a compute, or have not caught up. Maintenance waits for them.')
    .optional(),
  gone: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe('Safekeepers that were declared gone for a rescue. The pod restarts of that rescue do not wait for them.')
    .optional(),
  budget: patterned(OBJECT_NAME_FORM)
    .describe('The PodDisruptionBudget by which the operator holds back evictions. Absent when there is none.')
    .optional(),
});

const replacementSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that is replaced or drained.'),
  by: safekeeperId().describe('The safekeeper that takes over its timelines.'),
  timelines: count().describe(
    'Number of timelines to move: those that the old safekeeper had when the move began, and those that it has got since.',
  ),
  copied: count().describe(
    'Number of timelines that have moved off the old safekeeper, and have all their replicas again.',
  ),
  waiting: count().describe(
    'Number of timelines for which the operator has not yet seen the compute use the new list of safekeepers.',
  ),
  problem: message().describe('Why the storage controller has not moved one of the timelines yet.').optional(),
});

const leaseSchema = z.object({
  namespace: patterned(OBJECT_NAME_FORM).describe('Namespace of the Lease.'),
  name: patterned(OBJECT_NAME_FORM).describe('Name of the Lease.'),
});

/** The Lease that shows whether an operator is running. */
export type OperatorLease = z.output<typeof leaseSchema>;

const startSchema = z.object({
  safekeeper: safekeeperId().describe('Id of the safekeeper.'),
  since: timestamp().describe(
    'Since when the safekeeper has been starting: the time at which its pod was deleted for a repair, or at which ' +
      "the pod's restore container first responded.",
  ),
});

export type Start = z.output<typeof startSchema>;

const foundSchema = safekeeperStatusSchema.pick({ id: true, pod: true, node: true, timelines: true });

/**
 * The fields of a safekeeper's status that stay valid when the cluster's spec changes. The address is left out, because it depends on the
 * spec.
 */
export type FoundSafekeeper = z.output<typeof foundSchema>;

/** The safekeepers of the last scan, even if the spec has become unusable since. */
export function lastFound(status: SafekeeperClusterStatus | undefined): readonly FoundSafekeeper[] {
  return status?.safekeepers ?? status?.internal?.foundBefore ?? [];
}

const internalSchema = z
  .object({
    refusedDryRun: refusedDryRunSchema.optional(),
    provenPodDigest: z
      .string()
      .max(64)
      .describe(
        'A digest of the containers of the last pod whose restore container reached another safekeeper. Pods with the ' +
          'same containers are assumed to reach their peers too.',
      )
      .optional(),
    places: listMap(placeSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Where the safekeepers last ran.')
      .optional(),
    newDisk: newDiskSchema.describe("The operator's last decision to replace a volume.").optional(),
    starts: listMap(startSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Safekeepers that are starting, and have not responded yet.')
      .optional(),
    foundBefore: listMap(foundSchema, 'id', bounds.safekeeperCountMax)
      .describe('The safekeepers that were found with an earlier spec. Set only while the current spec is unusable.')
      .optional(),
  })
  .describe("The operator's own bookkeeping, which may change in any release.");

export const clusterStatusSchema = z
  .object({
    observedGeneration: observedGeneration(),
    state: statusState(),
    message: message().describe('The state of the cluster in one sentence.').optional(),
    safekeepers: listMap(safekeeperStatusSchema, 'id', bounds.safekeeperCountMax)
      .describe('The safekeepers, as last observed.')
      .optional(),
    timelines: timelineCountsSchema.describe('Number of timelines by state.').optional(),
    healing: healingSchema
      .describe('Progress of restoring lost replicas. Absent while no copy is running or queued.')
      .optional(),
    missing: missingSchema
      .describe(
        'Timelines that have disappeared from all safekeepers, although no deletion is known. Only timelines without a ' +
          'SafekeeperTimeline are counted here. Absent when there are none.',
      )
      .optional(),
    baselines: atomicList(patterned(BASELINE_FORM), bounds.baselineCountMax)
      .describe(
        'For timelines without a SafekeeperTimeline: the LSN at which the WAL starts, and the LSN up to which all members ' +
          'knew the WAL to be committed. A restarted operator uses these LSNs to notice a timeline that was lost on all safekeepers and ' +
          'created again. With many timelines, only a sample is listed. If only the WAL has grown, the list is updated once ' +
          'an hour.',
      )
      .optional(),
    records: recordsSchema.optional(),
    maintenance: maintenanceSchema
      .describe(
        'Whether a safekeeper may be stopped for maintenance. Absent until the operator has read the timelines.',
      )
      .optional(),
    replacements: listMap(replacementSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Progress of spec.replace and spec.drain.')
      .optional(),
    lease: leaseSchema
      .describe(
        'The Lease that the operator renews while it manages this cluster. Absent when the operator runs without leader election.',
      )
      .optional(),
    protection: protectionStatusSchema.optional(),
    internal: internalSchema.optional(),
    conditions: conditionsSchema.optional(),
  })
  .describe('What the operator observed. Only the operator writes it.');

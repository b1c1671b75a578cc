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
  url: z.string().max(bounds.urlLengthMax).describe('Where the operator reaches it.'),
  pod: patterned(OBJECT_NAME_FORM)
    .describe('Name of its pod, if that is known. It stays while the pod is gone.')
    .optional(),
  node: patterned(OBJECT_NAME_FORM).describe('The node of that pod. It stays until a new pod has one.').optional(),
  podUid: patterned(OBJECT_NAME_FORM).describe('UID of its pod, if it was found by that.').optional(),
  podRestarts: count()
    .describe("Restarts of that pod's containers before the last scan. Absent without any.")
    .optional(),
  reachable: flag().describe('Whether it responded to the last scan, and its pod has not begun to end since.'),
  verified: flag().describe('Set while it has all its replicas, and each compute streams to it.').optional(),
  waiting: flag().describe('Set while it does not respond because restore runs first.').optional(),
  restarting: flag()
    .describe('Set for at most two minutes while it is away because the operator or a drain has taken its pod.')
    .optional(),
  timelines: count().describe('Timelines that it listed when it last responded.').optional(),
  lost: count().describe('Timelines that it has lost.').optional(),
  disk: z
    .object({
      freeBytes: whole(0, Number.MAX_SAFE_INTEGER).describe('Free space.'),
      capacityBytes: whole(0, Number.MAX_SAFE_INTEGER).describe('Size of the file system.'),
    })
    .describe('Its disk, read once a minute. Updated when a hundredth of it has changed. Absent while it does not say.')
    .optional(),
  lastSeen: timestamp()
    .describe('When it last responded. Updated only when another field of this entry changes.')
    .optional(),
});

const timelineCountsSchema = z.object({
  total: count().describe('Timelines known.'),
  redundant: count().describe('Timelines with all their replicas.'),
  degraded: count().describe('Timelines that lack a replica.'),
  recovering: count().describe('Timelines with a restore under way or about to start.'),
  blocked: count().describe('Timelines that need manual action.'),
  unavailable: count().describe('Timelines without a reachable majority. Absent when there are none.').optional(),
});

const healingSchema = z.object({
  by: choice(['Operator', 'Restore']).describe('Who copies: the operator, or the restore container of a pod.'),
  startedAt: timestamp().describe('When the operator first saw these copies.'),
  restored: count().describe('Timelines that were restored since.'),
  remaining: count().describe('Timelines that are being restored, or queued.'),
  timelinesPerHour: count().describe('Average rate. Absent until a timeline is restored.').optional(),
  expectedEndAt: timestamp().describe('When the last one would be restored at that rate.').optional(),
});

export type Healing = z.output<typeof healingSchema>;

const missingSchema = z.object({
  count: count().describe('Number of these timelines, at least.'),
  names: atomicList(patterned(TIMELINE_FORM), bounds.missingCountMax).describe(
    'The first of them, as tenant/timeline. Empty when they were lost while no operator ran.',
  ),
});

const maintenanceSchema = z.object({
  allowed: flag().describe(
    'Whether a safekeeper may be stopped now. False while timelines have no replica to spare, no safekeeper responds, or the pods allow no eviction.',
  ),
  message: message().describe('Why not, if the timelines would allow it but the pods do not.').optional(),
  holding: count().describe('Number of these timelines.'),
  heldBy: atomicList(patterned(OBJECT_NAME_FORM), bounds.heldByCountMax).describe('Names of the first of them.'),
  needed: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe('Safekeepers that these timelines cannot do without. Absent while any one may be stopped.')
    .optional(),
  detached: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe('Safekeepers that a compute of these timelines does not stream to, or that have not caught up.')
    .optional(),
  gone: atomicList(safekeeperId(), bounds.safekeeperCountMax)
    .describe('Safekeepers that a rescue has given up, so that its restarts do not wait for them.')
    .optional(),
  budget: patterned(OBJECT_NAME_FORM)
    .describe('The PodDisruptionBudget by which the operator holds back evictions. Absent when there is none.')
    .optional(),
});

const replacementSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that is replaced or drained.'),
  by: safekeeperId().describe('Its successor.'),
  timelines: count().describe('Timelines that it had when that began, or has got since.'),
  copied: count().describe('Timelines that have moved off it, and have all their replicas again.'),
  waiting: count().describe('Timelines whose compute has not been seen with the new list of safekeepers.'),
  problem: message()
    .describe('Why the storage controller has not changed the members of one of these timelines yet.')
    .optional(),
});

const leaseSchema = z.object({
  namespace: patterned(OBJECT_NAME_FORM).describe('Its namespace.'),
  name: patterned(OBJECT_NAME_FORM).describe('Its name.'),
});

/** The Lease that shows whether an operator is running. */
export type OperatorLease = z.output<typeof leaseSchema>;

const startSchema = z.object({
  safekeeper: safekeeperId().describe('Id of the safekeeper.'),
  since: timestamp().describe('When its pod was deleted for a repair, or when restore first responded in its place.'),
});

export type Start = z.output<typeof startSchema>;

const internalSchema = z
  .object({
    refusedDryRun: refusedDryRunSchema.optional(),
    provenPodDigest: z
      .string()
      .max(64)
      .describe('Of the containers of the last pod whose restore has reached a peer.')
      .optional(),
    places: listMap(placeSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Where the safekeepers last ran.')
      .optional(),
    newDisk: newDiskSchema.describe("The operator's last decision to replace a volume.").optional(),
    starts: listMap(startSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Safekeepers that are starting, and have not responded yet.')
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
    healing: healingSchema.describe('Progress of the copies. Absent while none is running or queued.').optional(),
    missing: missingSchema
      .describe(
        'Timelines without an object that safekeepers had and none has any more, and that nobody is known to have ' +
          'deleted. Absent when there are none.',
      )
      .optional(),
    baselines: atomicList(patterned(BASELINE_FORM), bounds.baselineCountMax)
      .describe(
        'Timelines without an object, each with the start of its WAL and the end of what all members had committed. ' +
          'By these a restarted operator notices that timelines were lost everywhere and created again. Of many ' +
          'timelines it is a sample. Growing WAL alone updates it once an hour.',
      )
      .optional(),
    records: recordsSchema.optional(),
    maintenance: maintenanceSchema
      .describe('Whether maintenance may go on. Absent until the timelines were read.')
      .optional(),
    replacements: listMap(replacementSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Progress of spec.replace and spec.drain.')
      .optional(),
    lease: leaseSchema
      .describe(
        'The Lease that the operator renews while it manages this cluster. Absent when it runs without leader ' +
          'election.',
      )
      .optional(),
    protection: protectionStatusSchema.optional(),
    internal: internalSchema.optional(),
    conditions: conditionsSchema.optional(),
  })
  .describe('What the operator observed. Only the operator writes it.');

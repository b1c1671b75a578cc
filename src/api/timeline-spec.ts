import * as z from 'zod';
import { assert } from '../base/assert.ts';
import { parseTenantId, parseTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { bounds } from './bounds.ts';
import { flag, HEX_ID_FORM, OBJECT_NAME_FORM, safekeeperId, text, toSafekeeperId } from './fields.ts';
import { listSet } from './lists.ts';
import { CLUSTER_NAME_LENGTH_MAX } from './names.ts';
import { recoveryOverrideSchema, type RecoveryOverride } from './recovery.ts';
import { immutable } from './rules.ts';

/** A timeline's spec after parsing, with defaults. */
export interface TimelineSpec {
  /** Name of the SafekeeperCluster, in the same namespace. */
  readonly clusterName: string;
  readonly id: TenantTimelineId;
  /**
   * If this is undefined, the members are taken from the replicas' membership configuration, or else from the status. Without either, all
   * safekeepers of the cluster are members, provided that the cluster has exactly three.
   */
  readonly members: readonly SafekeeperId[] | undefined;
  readonly recovery: RecoveryOverride;
  readonly paused: boolean;
}

/** A timeline's spec as people write it; fields with a default are optional. */
export type SafekeeperTimelineSpec = z.input<typeof timelineSpecSchema>;

export const timelineSpecSchema = z
  .object({
    clusterRef: z
      .object({
        name: text({ ...OBJECT_NAME_FORM, lengthMax: CLUSTER_NAME_LENGTH_MAX }, immutable('clusterRef')).describe(
          'Name of the SafekeeperCluster, in the same namespace.',
        ),
      })
      .describe('The cluster whose safekeepers keep this timeline. Immutable.'),
    tenantId: text(HEX_ID_FORM, immutable('tenantId')).describe(
      'Id of the tenant: 32 lower-case hex digits, in quotes. Immutable.',
    ),
    timelineId: text(HEX_ID_FORM, immutable('timelineId')).describe(
      'Id of the timeline: 32 lower-case hex digits, in quotes. Immutable.',
    ),
    members: listSet(safekeeperId(), bounds.memberCountMax)
      .min(1, 'must name at least one safekeeper')
      .describe(
        'Ids of the safekeepers that keep this timeline. If the replicas report a membership configuration, this list ' +
          'must agree with it. When absent, the operator uses the first of these that exists: the membership ' +
          'configuration, the members that it last saw with the timeline, or all safekeepers if the cluster has exactly ' +
          'three.',
      )
      .optional(),
    recovery: recoveryOverrideSchema
      .describe(
        "Recovery settings that override the cluster's spec.recovery for this timeline. When absent, the cluster's settings apply.",
      )
      .optional(),
    paused: flag()
      .describe(
        'If true, the operator only observes this timeline, and restores nothing. For a pause that ends by itself, set ' +
          'the annotation safekeeper.dev/paused-until to an RFC 3339 time instead.',
      )
      .prefault(false),
  })
  .describe('Which timeline this object describes, and the settings in which that timeline differs from its cluster.')
  .transform(
    ({ clusterRef, tenantId, timelineId, members, recovery, ...same }): TimelineSpec => ({
      ...same,
      clusterName: clusterRef.name,
      id: toTenantTimelineId(tenantId, timelineId),
      members: members?.map(toSafekeeperId),
      recovery: recovery ?? {},
    }),
  );

/** The texts must have passed {@link HEX_ID_FORM}. */
function toTenantTimelineId(tenant: string, timeline: string): TenantTimelineId {
  const tenantId = parseTenantId(tenant);
  const timelineId = parseTimelineId(timeline);
  assert(tenantId !== undefined && timelineId !== undefined, 'the schema admits only hex ids');
  return { tenantId, timelineId };
}

import * as z from 'zod';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import {
  parseSafekeeperId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantTimelineId,
  type TimelineId,
} from '../domain/ids.ts';
import { generation } from '../domain/membership.ts';
import type { Placement } from '../domain/observation.ts';
import { listField, parseResponse, safekeeperIdField, timelineIdField, u32Field, wire } from './http-api/wire.ts';

/**
 * Validates a timeline in a single zod step, for speed: the list may have hundreds of thousands. The field `peers` is
 * not needed.
 */
const ownedTimelineField = wire('a timeline with tenant_id and timeline_id of 32 hex digits', (value) => {
  if (typeof value !== 'object' || value === null) return undefined;
  const { tenant_id: tenant, timeline_id: timeline } = value as Readonly<Record<string, unknown>>;
  const tenantId = typeof tenant === 'string' ? parseTenantId(tenant) : undefined;
  const timelineId = typeof timeline === 'string' ? parseTimelineId(timeline) : undefined;
  return tenantId === undefined || timelineId === undefined ? undefined : { tenantId, timelineId };
});

const ownedTimelinesSchema = z.object({ timelines: listField(ownedTimelineField) });

/** Parses `GET /control/v1/safekeeper/N/timelines`. Throws a Failure `UnexpectedAnswer` unless the list is complete. */
export function parseOwnedTimelines(text: string): TenantTimelineId[] {
  const { timelines } = parseResponse(ownedTimelinesSchema, "storage controller's list", text);
  if (timelines.length > limits.timelineListItemsMax) {
    throw new Failure(
      'UnexpectedAnswer',
      `storage controller's list: has ${timelines.length} timelines, more than ${limits.timelineListItemsMax}`,
    );
  }
  return timelines;
}

const placementSchema = z
  .object({
    generation: u32Field.transform(generation),
    sk_set: listField(safekeeperIdField),
    new_sk_set: listField(safekeeperIdField).nullish(),
  })
  .transform(
    (located): Placement => ({
      generation: located.generation,
      members: located.sk_set,
      newMembers: located.new_sk_set ?? undefined,
    }),
  );

/** Parses `GET /debug/v1/tenant/T/timeline/L/locate`. Throws a Failure `UnexpectedAnswer` that names the field. */
export function parsePlacement(text: string): Placement {
  return parseResponse(placementSchema, "timeline's safekeepers", text);
}

/**
 * Reads only `timeline_id` of each timeline. `tenant_id` is not a plain id if the tenant is sharded (it has a suffix),
 * and the other fields describe the pageserver's state.
 */
const timelineInfosField = listField(z.object({ timeline_id: timelineIdField }));
const withOffloadedSchema = z.object({ timelines: timelineInfosField, offloaded: timelineInfosField });

/**
 * Parses `GET /v1/tenant/T/timeline_and_offloaded`, or `GET /v1/tenant/T/timeline`, which lacks the offloaded ones.
 * Throws a Failure `UnexpectedAnswer` that names the field.
 */
export function parseTenantTimelines(text: string, hasOffloaded: boolean): ReadonlySet<TimelineId> {
  const what = "tenant's timelines";
  const infos = hasOffloaded
    ? Object.values(parseResponse(withOffloadedSchema, what, text)).flat()
    : parseResponse(timelineInfosField, what, text);
  return new Set(infos.map((info) => info.timeline_id));
}

const host = z.string().regex(/^[\w.:-]{1,253}$/, 'must be a host name or an address');
const port = z.int().min(0).max(65_535);

const nodesField = listField(
  z.object({
    availability: z.unknown(),
    listen_http_addr: host,
    listen_http_port: port,
    listen_https_port: port.nullish(),
  }),
);

/** Parses `GET /control/v1/node`. Throws a Failure `UnexpectedAnswer` that names the field. */
export function parsePageserverUrls(text: string, prefersTls: boolean): string[] {
  return parseResponse(nodesField, 'pageservers', text).flatMap((node) => {
    const { listen_http_addr: name, listen_http_port: plain, listen_https_port: secure } = node;
    const address = name.includes(':') ? `[${name}]` : name;
    if (node.availability === 'Offline') return [];
    return prefersTls && typeof secure === 'number' ? `https://${address}:${secure}` : `http://${address}:${plain}`;
  });
}

/** Parses `GET /control/v1/safekeeper/N`. Throws a Failure `UnexpectedAnswer` that names the field. */
export function parseSafekeeperAddress(text: string): { readonly host: string; readonly pgPort: number } {
  const address = parseResponse(z.object({ host, port }), 'safekeeper', text);
  return { host: address.host, pgPort: address.port };
}

/** Parses the error message that names the safekeepers of another migration. Undefined for any other message. */
export function parseOtherMigration(message: string | undefined): readonly SafekeeperId[] | undefined {
  const ids = /already migrating to a different safekeeper set: \[([\d, ]+)\]/.exec(message ?? '')?.[1];
  return ids?.split(', ').flatMap((id) => parseSafekeeperId(id) ?? []);
}

import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { parseTenantId, parseTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { boundedBody, readJsonArray } from '../../http/json-array.ts';

/**
 * Reads `GET /v1/tenant/timeline` in batches as they arrive, in no particular order. It parses plain JSON without a
 * schema, because the list may have hundreds of thousands of items that hold only ids. Throws a Failure
 * `UnexpectedAnswer` that names the item, or `BodyTooLarge`. The list is complete only when the iteration has ended.
 */
export async function* readTimelineList(body: AsyncIterable<Buffer>): AsyncGenerator<readonly TenantTimelineId[]> {
  let count = 0;
  try {
    for await (const items of readJsonArray(
      boundedBody(body, limits.timelineListBytesMax),
      limits.timelineListItemBytesMax,
    )) {
      const start = count;
      count += items.length;
      if (count > limits.timelineListItemsMax) {
        throw new Failure('UnexpectedAnswer', `timeline list: has more than ${limits.timelineListItemsMax} items`);
      }
      yield items.map((item, index) => parseItem(item, start + index));
    }
  } catch (cause) {
    if (!(cause instanceof Failure) || cause.reason !== 'InvalidJson') throw cause;
    throw new Failure('UnexpectedAnswer', `timeline list: ${describeError(cause)}`, { cause });
  }
}

function parseItem(item: unknown, index: number): TenantTimelineId {
  const { tenant_id: tenant, timeline_id: timeline } = (item ?? {}) as Readonly<Record<string, unknown>>;
  const tenantId = typeof tenant === 'string' ? parseTenantId(tenant) : undefined;
  const timelineId = typeof timeline === 'string' ? parseTimelineId(timeline) : undefined;
  if (tenantId !== undefined && timelineId !== undefined) return { tenantId, timelineId };
  throw new Failure(
    'UnexpectedAnswer',
    `timeline list: ${index}: must have tenant_id and timeline_id of 32 hex digits`,
  );
}

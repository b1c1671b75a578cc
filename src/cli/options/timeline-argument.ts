import { InvalidArgumentError } from 'commander';
import { parseTypedTimeline, type TenantTimelineId } from '../../domain/ids.ts';

/** `<tenant id>/<timeline id>`, the form in safekeepers' messages. */
export function parseTimelineArgument(text: string): TenantTimelineId {
  const [tenant, timeline, ...more] = text.replace(/\/$/, '').split('/');
  const id = parseTypedTimeline(tenant, timeline);
  if (id !== undefined && more.length === 0) return id;
  throw new InvalidArgumentError(
    'It must be <tenant id>/<timeline id>, of 32 hex digits each; kubectl safekeepers NAME shows both.',
  );
}

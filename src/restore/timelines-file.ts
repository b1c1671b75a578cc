import { startDeadline } from '../base/deadline.ts';
import { badUsage, whyUnusable } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { readInput } from '../disk/read-input.ts';
import type { TenantTimelineId } from '../domain/ids.ts';
import { LINE_FORM, parseTimelineList } from './timeline-list.ts';

/** A pipe is read to its end, within `timeoutMs`. Throws a Failure `BadUsage`, also when the file has no timeline. */
export async function readTimelinesFile(
  path: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<TenantTimelineId[]> {
  using deadline = startDeadline(timeoutMs, 'the list', signal);
  const text = await readInput(path, limits.timelineListBytesMax, deadline.signal).catch((error: unknown) => {
    throw badUsage(`--timelines-file ${path} cannot be read: ${whyUnusable(error)}`);
  });
  const timelines = parseTimelineList(text, path);
  if (timelines.length > 0) return timelines;
  throw badUsage(`--timelines-file ${path} names no timeline: it must have lines ${LINE_FORM}`);
}

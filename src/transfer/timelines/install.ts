import { dirname } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { moveDirectory } from '../../disk/durable.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { Timeline } from './timeline.ts';
import type { CreationMark, TimelineMap } from './timeline-map.ts';
import { timelineNotLoaded } from '../transfer-failure.ts';

/** A complete, durable and checked timeline directory below `<data>/tmp`. */
export interface ReadyDirectory {
  readonly path: string;
  readonly controlFile: ControlFile;
  readonly flushLsn: Lsn;
}

/**
 * Moves a ready directory to `<data>/<tenant>/<timeline>`, and adds the timeline to the map. `mark` keeps others from
 * creating or deleting the timeline meanwhile. Throws a Failure `TimelineNotLoaded` when that path exists. A crash
 * leaves either nothing or the whole timeline.
 */
export async function install(map: TimelineMap, mark: CreationMark, ready: ReadyDirectory): Promise<Timeline> {
  const directory = map.directoryOf(mark.id);
  const parent = dirname(directory);
  try {
    await map.tenantDirectories.within(parent, () => moveDirectory(map.files, ready.path, directory, parent));
  } catch (error) {
    throw error instanceof Failure && error.reason === 'PathExists' ? timelineNotLoaded(mark.id) : error;
  }
  const timeline = new Timeline({
    files: map.files,
    directory,
    controlFile: ready.controlFile,
    flushLsn: ready.flushLsn,
  });
  await mark.publish(timeline);
  return timeline;
}

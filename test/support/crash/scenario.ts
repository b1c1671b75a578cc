import { settleReplacements } from '../../../src/restore/quarantine.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { ModelledDisk } from './modelled-disk.ts';
import { modelledFileSystem } from './modelled-file-system.ts';
import { openMap } from '../transfer/harness.ts';

/** The data directory on every modelled disk. */
export const DATA = '/data';

/** An operation on a data directory that may be interrupted anywhere. */
export interface Scenario {
  readonly name: string;
  /** Writes the initial files. */
  readonly prepare: (disk: ModelledDisk) => void;
  /** Repeating it must do no harm. */
  readonly act: (map: TimelineMap) => Promise<unknown>;
  /** Checked by a program that has just started on the disk. Throws when the act is partly done. */
  readonly isDone: (map: TimelineMap, disk: ModelledDisk) => boolean;
}

/** A disk on which the initial files are durable. */
export function prepared(scenario: Scenario): ModelledDisk {
  const disk = new ModelledDisk();
  scenario.prepare(disk);
  return new ModelledDisk(disk.tree);
}

/** Starts the program on the disk. */
export async function restart(disk: ModelledDisk): Promise<TimelineMap> {
  const files = modelledFileSystem(disk);
  await settleReplacements(files, DATA);
  return await openMap(DATA, { files });
}

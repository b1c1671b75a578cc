import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseTenantId, parseTimelineId, type TenantTimelineId } from '../../src/domain/ids.ts';
import { copyCheck, runShell } from '../processes.ts';
import { layTimeline } from '../timelines.ts';

/** What one donor lacks of each timeline, so that each of them is the most advanced one of some. */
const BEHIND_BYTES = 8 * 1024;
/** A comparison reads whole segments, and takes longer than the copy of an idle timeline. */
const COMPARED_MAX = 10;

export interface LaidTimeline {
  readonly id: TenantTimelineId;
  /** Index of the donor that has more of it. */
  readonly donor: number;
}

/** The data directories of two donors with the same timelines, and that of the recipient, on one file system. */
export class Site {
  readonly timelines: readonly LaidTimeline[];
  readonly target: string;
  private readonly root: string;

  private constructor(root: string, count: number) {
    this.root = root;
    this.target = join(root, 'target');
    this.timelines = Array.from({ length: count }, (_, index) => ({ id: timelineIdOf(index), donor: index % 2 }));
  }

  static async lay(root: string, count: number, walBytes: number): Promise<Site> {
    const site = new Site(root, count);
    for (const { id, donor } of site.timelines) {
      for (const at of [0, 1]) await layTimeline(site.donor(at), id, at === donor ? walBytes : walBytes - BEHIND_BYTES);
    }
    return site;
  }

  donor(index: number): string {
    return join(this.root, `donor-${index}`);
  }

  /** A second directory with the timelines of a donor that is not running. */
  async twinOf(index: number): Promise<string> {
    const twin = `${this.donor(index)}-twin`;
    await runShell(`cp -r ${this.donor(index)} ${twin}`);
    return twin;
  }

  /** The directory of a timeline on the donor that has more of it. */
  sourceOf({ id, donor }: LaidTimeline): string {
    return join(this.donor(donor), id.tenantId, id.timelineId);
  }

  copyOf({ id }: LaidTimeline): string {
    return join(this.target, id.tenantId, id.timelineId);
  }

  /** Also writes what earlier runs left in the page cache, so that the next one does not pay for it. */
  async emptyTarget(): Promise<void> {
    await rm(this.target, { recursive: true, force: true });
    await mkdir(this.target);
    await runShell(`sync -f ${this.root}`);
  }

  /** Fails unless all timelines are there, and some of them, evenly spread, have the donor's bytes. */
  async requireCopies(): Promise<void> {
    // Odd, so that both donors have their turn.
    const stride = Math.ceil(this.timelines.length / COMPARED_MAX) | 1;
    const check = (timeline: LaidTimeline, index: number) =>
      index % stride === 0
        ? copyCheck(this.sourceOf(timeline), this.copyOf(timeline))
        : `test -s ${this.copyOf(timeline)}/safekeeper.control`;
    await runShell(this.timelines.map(check).join('\n'));
  }
}

function timelineIdOf(index: number): TenantTimelineId {
  const tenantId = parseTenantId('a'.repeat(32));
  const timelineId = parseTimelineId((index + 1).toString(16).padStart(32, '0'));
  if (tenantId === undefined || timelineId === undefined) throw new Error('these are ids');
  return { tenantId, timelineId };
}

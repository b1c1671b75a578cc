import { Failure } from '../../../src/base/failure.ts';
import type { RemoteObject, RemoteStorage } from '../../../src/remote-storage/remote-storage.ts';
import { lastTermOf, type Log } from './log.ts';
import type { Neon } from './neon.ts';
import { committedOf, type Replica } from './safekeeper.ts';
import { readWal } from './segment-bytes.ts';
import type { Timeline } from './timeline.ts';
import { bytesAt, positionAt, SEGMENT_BYTES } from './wire.ts';

/** The safekeepers' flag, from which the operator learns how `restore` reaches the bucket. */
export const BUCKET_FLAG = "--remote-storage={endpoint='http://bucket.invalid', bucket_name='wal'}";

interface Upload extends RemoteObject {
  readonly segment: number;
  readonly log: Log;
}

export interface PartialUpload extends Upload {
  readonly committed: Log;
  /** It has the records after this one. */
  readonly start: number;
}

const segmentOf = (position: number) => Math.floor(bytesAt(position) / SEGMENT_BYTES);
const hex = (value: number, digits: number) => value.toString(16).toUpperCase().padStart(digits, '0');
const nameOf = (segment: number) => `00000001${hex(segment >> 8, 8)}${hex(segment % 256, 8)}`;

/** The safekeepers' remote storage as `restore` reads it: the whole segments of `Timeline.remoteLog`, and partial segments. */
export class Bucket implements Pick<RemoteStorage, 'description' | 'list' | 'read'> {
  readonly description = 'the bucket';
  /** For each timeline, the partial segment that was read last. `restore` writes that one to a relay's disk. */
  readonly lastRead = new Map<Timeline, PartialUpload | undefined>();
  private readonly partials = new Map<Timeline, PartialUpload[]>();
  private readonly neon: Neon;

  /** `intervalS` is the safekeepers' `--partial-backup-timeout`. They take turns. */
  constructor(neon: Neon, intervalS: number) {
    this.neon = neon;
    let turn = 0;
    neon.time.every(Math.round((intervalS * 1_000) / 3), () => {
      const { id, disk, process, partition } = neon.safekeepers[turn++ % neon.safekeepers.length]!;
      if (process !== undefined && partition !== 'All')
        for (const [timeline, replica] of disk) this.upload(timeline, id, replica);
    });
  }

  partialsOf(timeline: Timeline): readonly PartialUpload[] {
    return this.partials.get(timeline) ?? [];
  }

  async *list(prefix: string): AsyncGenerator<RemoteObject> {
    yield* this.objectsOf(this.neon.timeline(prefix.split('/')[1])!).values();
  }

  async read(key: string, position: number, sizeBytes: number): Promise<Uint8Array> {
    const [, id, name] = key.split('/');
    const timeline = this.neon.timeline(id)!;
    const upload = this.objectsOf(timeline).get(name!);
    if (upload === undefined) throw new Failure('RemoteObjectMissing', `${key} does not exist`);
    this.lastRead.set(
      timeline,
      this.partialsOf(timeline).find((each) => each === upload),
    );
    const size = Math.max(0, Math.min(sizeBytes, upload.sizeBytes - position));
    return readWal(this.neon.pageserver!, upload.log, upload.segment * SEGMENT_BYTES + position, size);
  }

  /** A safekeeper deletes only its own upload that its control file names, so those of a lost disk stay. */
  private upload(timeline: Timeline, id: number, replica: Replica): void {
    const { log, commit, start = 0, uploaded } = replica;
    if (log.end <= start || lastTermOf(log) === 0 || replica.damage || replica.isCorrupt) return;
    // That segment has only its header. The simulated pageserver could not read the record that ends just before it.
    if (segmentOf(log.end - 1) < segmentOf(log.end)) return;
    const [segment, owner] = [segmentOf(log.end), `sk${id}.partial`];
    const name = [nameOf(segment), lastTermOf(log), hex(bytesAt(log.end), 16), hex(bytesAt(commit), 16), owner].join(
      '_',
    );
    if (name === uploaded) return;
    const kept = this.partialsOf(timeline).filter((each) => each.name !== uploaded || !uploaded.endsWith(owner));
    const object = { name, sizeBytes: bytesAt(log.end) % SEGMENT_BYTES, modifiedMs: this.neon.time.wallMs };
    const first = Math.max(start, Math.floor(positionAt(segment * SEGMENT_BYTES)));
    this.partials.set(timeline, [...kept, { ...object, segment, log, committed: committedOf(replica), start: first }]);
    replica.uploaded = name;
  }

  private objectsOf(timeline: Timeline): Map<string, Upload> {
    const uploads: Upload[] = [];
    for (const { history, end } of [...timeline.earlierRemote, timeline.remoteFrom(Infinity)])
      for (let segment = segmentOf(history[0]?.start ?? end); segment < segmentOf(end); segment++)
        uploads.push({
          name: nameOf(segment),
          sizeBytes: SEGMENT_BYTES,
          modifiedMs: timeline.remoteAtMs,
          segment,
          log: { history, end: Math.ceil(end) },
        });
    return new Map([...uploads, ...this.partialsOf(timeline)].map((each) => [each.name, each]));
  }
}

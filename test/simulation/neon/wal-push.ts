import { Failure } from '../../../src/base/failure.ts';
import { u32, withLength } from '../../../src/safekeeper/wal/wal-stream.ts';
import type { Response } from '../machine/network.ts';
import type { Neon } from './neon.ts';
import type { Replica } from './safekeeper.ts';
import { TENANT_ID, type Timeline } from './timeline.ts';
import { positionAt, refusal } from './wire.ts';

// A safekeeper's Postgres port, as far as a rescue needs it to write its record. The messages travel as one simulated request, so
// that they can be lost or late like any other.

/** What `ProposerElected` and `AppendRequest` say together. The record counts as one simulated record, whatever its length. */
interface Push {
  readonly generation: number;
  readonly term: number;
  readonly from: number;
  readonly isStored: boolean;
  readonly isCommitted: boolean;
}

const READY = `Z${withLength('I')}W${withLength('')}d${withLength('g')}`;

export function connectWalService(post: (path: string, body: string) => Promise<Response>) {
  const sent: string[] = [];
  const answer = async () => {
    if (sent.length === 1) return READY;
    const [elected, append] = ['e', 'a'].map((kind) =>
      sent.find((each) => each[0] === 'd' && each[5] === kind)?.slice(6),
    );
    if (elected === undefined || append === undefined) throw new Failure('WalNotStreamed', 'it is not simulated');
    const numberAt = (text: string, at: number) => Number(Buffer.from(text, 'latin1').readBigUInt64BE(at));
    const from = numberAt(elected, 32);
    const push: Push = {
      generation: Buffer.from(elected, 'latin1').readUInt32BE(0),
      term: numberAt(elected, 4),
      from: positionAt(from),
      isStored: numberAt(elected, 12) > from,
      isCommitted: numberAt(append, 28) > from,
    };
    const path = `/v1/tenant/${TENANT_ID}/timeline/${/timeline_id=(\w+)/.exec(sent[0]!)![1]}/wal_push`;
    const { status, text } = await post(path, JSON.stringify(push));
    if (status !== 200) return `E${withLength(`M${text}\0\0`)}`;
    return `d${withLength(`a${u32(push.generation)}${append.slice(4, 12)}${append.slice(20, 28)}`)}`;
  };
  return {
    write: (text: string) => void sent.push(text),
    read: async () => Buffer.from(await answer(), 'latin1'),
    [Symbol.dispose]: () => undefined,
  };
}

/** Follows `handle_elected` and `handle_append_request` in safekeeper/src/safekeeper.rs. */
export function acceptPush({ pageserver }: Neon, timeline: Timeline, replica: Replica, push: Push): Response {
  const { generation, term, from, isStored, isCommitted } = push;
  if (generation !== replica.membership.generation || term < replica.term) return refusal(500, 'refused');
  replica.term = term;
  const shared = replica.log.history[0]?.term === term ? replica.log.end : from;
  if (shared !== from + Number(isStored) || shared < replica.commit || shared > replica.log.end)
    return refusal(500, 'unexpected truncation point');
  // Every attempt writes the same bytes.
  const previous = pageserver!.of(timeline).authors[from];
  const [earlier] = timeline.emptyRecord?.history ?? [];
  const author = earlier?.start === from && earlier.author?.previous === previous ? earlier.author : { previous };
  timeline.emptyRecord = replica.log = { history: [{ term, start: from, author }], end: from + 1 };
  timeline.furthestCommit = Math.max(timeline.furthestCommit, from + 1);
  if (isCommitted) replica.commit = from + 1;
  return { status: 200, text: '' };
}

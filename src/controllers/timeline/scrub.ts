import { startDeadline } from '../../base/deadline.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { INVALID_LSN, type Lsn, lsn, maxLsn } from '../../domain/lsn.ts';
import { witnessBound } from '../../domain/membership.ts';
import type { DiskEvidence, Observation } from '../../domain/observation.ts';
import { type ComparedMember, compareSegment, keeps, sharedSegments } from '../../recovery/compare-wal.ts';
import { digestOfZeros } from '../../recovery/disk-evidence.ts';
import { segmentEnd } from '../../safekeeper/control-file/check-records.ts';
import { parseSegmentFileName, segmentStart } from '../../safekeeper/wal/wal-segment.ts';
import { residentMembers } from '../recoveries/copy-check.ts';
import type { ReconcileContext } from './steps.ts';

type Damage = Extract<DiskEvidence, { kind: 'Missing' }>;

/** The maximum number of a timeline's segments to compare in one periodic check. A safekeeper hashes that many in about half a second. */
const ROUND_SEGMENTS_MAX = 16;
/** The time limit for comparing WAL between members. The timeline's reconcile waits for that comparison. */
const TIMEOUT_MS = 20_000;

/**
 * Compares some WAL segments between the members, and marks replicas with wrong bytes as damaged. Each `round` compares other segments.
 *
 * If two of three replicas have wrong bytes, only one is marked, because a repair needs two replicas that count as intact. The second is
 * marked after the first is repaired. Until then it can safely help with that repair: it still reports correctly where its WAL ends, and
 * `restore` takes each WAL record from a member on which the record is intact.
 */
export async function scrub(
  context: ReconcileContext,
  observation: Observation,
  round: number,
  signal: AbortSignal,
): Promise<void> {
  const {
    tracking: { disks },
    record,
    timeline,
  } = context;
  await withMembers(context, observation, signal, async (all, signal) => {
    const members = all.filter(({ id }) => !disks.valid().has(id));
    const spareCount = members.length - witnessBound(record.memberFacts.members.length);
    const segments = spareCount > 0 ? sharedSegments(members) : [];
    const stride = Math.ceil(segments.length / ROUND_SEGMENTS_MAX);
    for (const segment of segments.toReversed().filter((_, index) => index === 0 || (index + round) % stride === 0)) {
      const { suspects } = await compareSegment(timeline, members, segment, signal);
      for (const id of suspects.slice(0, spareCount))
        disks.note(id, observation, { kind: 'Missing', segments: [segment.name], differs: true });
      if (suspects.length > 0) return;
    }
  });
}

/**
 * Checks again a replica that was marked as damaged, and now has all its WAL files. Having them is no proof of health: the safekeeper may
 * have uploaded the bad segment meanwhile, so that all members now read the bad bytes from remote storage. Returns undefined if the check
 * gets no response.
 */
export async function recheckDamage(
  context: ReconcileContext,
  observation: Observation,
  id: SafekeeperId,
  damage: Damage,
  signal: AbortSignal,
): Promise<DiskEvidence | undefined> {
  return await withMembers<DiskEvidence>(context, observation, signal, async (members, signal) => {
    const own = members.find((member) => member.id === id);
    // The replica is offloaded. If the replica had wrong bytes, those bytes are now in remote storage, so the damage remains.
    if (own === undefined) return damage.differs ? { ...damage, isUploaded: true } : { kind: 'NotApplicable' };
    const { walSegmentSize: size, timelineStartLsn, backupLsn = INVALID_LSN } = own.status;
    const shared = sharedSegments(members);
    // If the damaged segment is not known, check the segments that all members have. The segment is unknown after a restart of the
    // operator, because the operator stores only which member was damaged.
    const names = damage.segments.length > 0 ? damage.segments : shared.map(({ name }) => name);
    for (const name of names.slice(-ROUND_SEGMENTS_MAX)) {
      const number = parseSegmentFileName(name, size)?.segment;
      if (number === undefined) continue;
      const from = maxLsn(segmentStart(number, size), timelineStartLsn);
      const until = segmentEnd(from, size);
      const left: Damage = { kind: 'Missing', segments: [name], differs: true, isUploaded: until <= backupLsn };
      const segment = shared.find((each) => each.name === name);
      if (!keeps(own.status, from)) {
        const verdict = await own.checkRecords({ from, until }, signal);
        if (verdict === 'Unknown' ? damage.differs || (await hasHole(context, own, from, signal)) : verdict !== 'Sound')
          return left;
      } else if (segment !== undefined) {
        const { suspects, digests } = await compareSegment(context.timeline, members, segment, signal);
        if (suspects.includes(id) || (damage.differs && digests.size < 2)) return left;
      }
    }
    return { kind: 'Complete' };
  });
}

/**
 * Whether the segment begins with zeros. A segment of zeros in remote storage is the sign of a lost WAL file: the safekeeper may have
 * created the missing file again, empty, and uploaded the empty file.
 */
async function hasHole(
  { timeline }: ReconcileContext,
  { client }: ComparedMember,
  from: Lsn,
  signal: AbortSignal,
): Promise<boolean> {
  const head = { from, until: lsn(from + 8n) };
  const digest = await client.walDigest(timeline, head, TIMEOUT_MS, signal);
  return digest.kind === 'Read' && digest.sha256 === digestOfZeros(head);
}

async function withMembers<Result>(
  context: ReconcileContext,
  observation: Observation,
  signal: AbortSignal,
  work: (members: readonly ComparedMember[], signal: AbortSignal) => Promise<Result>,
): Promise<Result | undefined> {
  using deadline = startDeadline(TIMEOUT_MS, 'comparing WAL', signal);
  try {
    const { members } = context.record.memberFacts;
    return await work(
      await residentMembers(context, members, observation, new Map(), deadline.signal),
      deadline.signal,
    );
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

import { capitalize } from '../base/text.ts';
import { assertNever } from '../base/assert.ts';
import { SEAL_FILE_NAME } from '../disk/data-directory.ts';
import { formatTenantTimelineId } from '../domain/ids.ts';
import { formatLsn } from '../domain/lsn.ts';
import { ASK_PEERS, explainOfWal } from './explain-wal.ts';
import { type DirectoryFinding, type Finding, needOfCopy, type Segments, type TimelineFinding } from './finding.ts';
import type { TimelineReport } from './report.ts';
import { ANYWHERE, describeAdvice, MENTIONS } from '../domain/advice.ts';

export type Replica = Pick<TimelineReport, 'id' | 'safekeeperId'>;

/** Describes a finding, why it matters and what to do about it. */
export function explainFinding(finding: Finding, { id, safekeeperId }: Partial<Replica> = {}): string {
  if (needOfCopy(finding) === undefined) return describeFinding(finding);
  // When a pod starts, `restore` checks only as much WAL as it has time for, and might miss this finding. So the advice
  // names the timeline explicitly.
  const name = id === undefined ? 'TENANT/TIMELINE' : formatTenantTimelineId(id);
  return (
    `${describeFinding(finding)} Stop the safekeeper, and replace the replica with "${MENTIONS.restoreRepair} ${name}". ` +
    describeAdvice(
      {
        text: 'For a pod, do this instead',
        action: { kind: 'RepairReplica', safekeeper: `${safekeeperId ?? 'ID'}`, timeline: name },
      },
      ANYWHERE,
    )
  );
}

/** Like {@link explainFinding}, but without the advice to replace the replica. */
export function describeFinding(finding: Finding): string {
  return isOfTimeline(finding) ? explainOfTimeline(finding) : explainOfDirectory(finding);
}

const OF_DIRECTORY: ReadonlySet<Finding['kind']> = new Set([
  'InUse',
  'SafekeeperIdMissing',
  'SafekeeperIdInvalid',
  'LeftoverTemp',
  'Quarantined',
  'ForeignEntry',
  'NameNotCanonical',
  'LinkBroken',
  'SameTimelineTwice',
  'NoSuchTimeline',
  'Unreadable',
  'MoreFindings',
] as const);

function isOfTimeline(finding: Finding): finding is TimelineFinding {
  return !OF_DIRECTORY.has(finding.kind);
}

function explainOfDirectory(finding: DirectoryFinding): string {
  switch (finding.kind) {
    case 'InUse':
      return `Process ${finding.pid} holds safekeeper.pid: the directory is in use and changes while it is read. So a timeline with a problem was read again, and the second result is shown.`;
    case 'SafekeeperIdMissing':
      return 'There is no safekeeper.id: it is not known which safekeeper the directory belongs to, and a safekeeper or agent needs --id to start on it.';
    case 'SafekeeperIdInvalid':
      return "safekeeper.id does not hold a number: no safekeeper starts on this directory. Write the safekeeper's id into the file, as decimal digits without a line feed.";
    case 'LeftoverTemp':
      return `${finding.path} was left by an interrupted pull or creation, or belongs to a running one. Safekeepers never remove such leftovers. The command restore removes them before the safekeeper starts. You can also remove it yourself while no safekeeper runs.`;
    case 'Quarantined':
      return `${finding.path} was moved away to quarantine. The term in its control file is still read when the timeline is restored, and a rescue may use its WAL. Remove it once all replicas of that timeline are healthy.`;
    case 'ForeignEntry':
      return `${finding.path} is not a file of a safekeeper. It only takes space; find out where it comes from.`;
    case 'NameNotCanonical':
      return `${finding.path} is named with an id in upper case: no safekeeper loads it, because safekeepers look directories up in lower case. Rename it to lower case, unless that name exists already.`;
    case 'LinkBroken':
      return `${finding.path} is a broken symbolic link: no timeline is loaded from there, and if it stands for a tenant's directory, the safekeeper does not start. Mount or restore its target, or remove it.`;
    case 'SameTimelineTwice':
      return `${finding.paths.join(' and ')} both claim to be timeline ${formatTenantTimelineId(finding.id)}: one is a copy, and only one of them may ever be used. Find out which one is older and move it to quarantine/.`;
    case 'NoSuchTimeline':
      return `There is no directory of the requested timeline (${finding.asked}): it was never here, was deleted, or the disk was lost. Ask the peers whether they have it.`;
    case 'Unreadable':
      return `${finding.path} cannot be read: ${finding.problem}. Its content is unknown; check its permissions and the disk.`;
    case 'MoreFindings':
      return `Not shown: ${finding.count} more findings of this kind, ${finding.problemCount} of them problems.`;
    default:
      return assertNever(finding);
  }
}

// oxlint-disable-next-line complexity
function explainOfTimeline(finding: TimelineFinding): string {
  switch (finding.kind) {
    case 'Sealed':
      return `The replica is sealed: it does not vote, and no compute can create it again. ${SEAL_FILE_NAME} says why. Once the other members are back, restart the safekeeper so that restore runs first.`;
    case 'ControlFileMissing':
    case 'ControlFileInvalid':
    case 'ControlFilePartial':
    case 'IdsDiffer':
    case 'TermHistoryInvalid':
    case 'UploadMissing':
    case 'UploadTooShort':
    case 'UploadOfOther':
      return explainOfControlFile(finding);
    case 'SegmentsMissing':
    case 'SegmentsUploaded':
    case 'SegmentSize':
    case 'SegmentTwice':
    case 'SegmentNotFile':
    case 'SegmentBehindEnd':
    case 'SegmentsApart':
    case 'SegmentsOffloaded':
    case 'PartialNotLast':
      return explainOfSegments(finding);
    case 'WalDamaged':
    case 'WalUnread':
    case 'WalOdd':
    case 'CommitInsideRecord':
    case 'WalBehindEnd':
    case 'PostgresVersionUnknown':
      return explainOfWal(finding);
    case 'ForeignEntry':
    case 'Unreadable':
    case 'MoreFindings':
      return explainOfDirectory(finding);
    default:
      return assertNever(finding);
  }
}

type ControlFileFinding = Extract<
  TimelineFinding,
  {
    kind:
      | 'ControlFileMissing'
      | 'ControlFileInvalid'
      | 'ControlFilePartial'
      | 'IdsDiffer'
      | 'TermHistoryInvalid'
      | 'UploadMissing'
      | 'UploadTooShort'
      | 'UploadOfOther';
  }
>;

function explainOfControlFile(finding: ControlFileFinding): string {
  switch (finding.kind) {
    case 'ControlFileMissing': {
      const partial = finding.hasPartial ? ' There is a safekeeper.control.partial, whose write was not finished.' : '';
      return `There is no safekeeper.control: the timeline is not loaded, and a pull onto it is refused.${partial}`;
    }
    case 'ControlFileInvalid':
      return `safekeeper.control is not readable (${finding.problem}): the timeline is not loaded, and its term and votes are unknown.`;
    case 'ControlFilePartial':
      return 'safekeeper.control.partial is left from an interrupted write. safekeeper.control is valid; the next write replaces the partial file.';
    case 'IdsDiffer':
      return `The control file belongs to timeline ${formatTenantTimelineId(finding.stated)}, but the directory is named after another timeline, so it is not loaded. The directory was copied or renamed: move it to quarantine/, or give it its original name.`;
    case 'TermHistoryInvalid':
      return `The term history is impossible: ${finding.problem}. Elections compare term histories, so a compute may wrongly choose this replica's WAL.`;
    case 'UploadMissing':
      return `The timeline is offloaded, but its control file names no uploaded partial segment: the end of its WAL is lost.`;
    case 'UploadTooShort':
      return `The timeline was offloaded at ${formatLsn(finding.offloadedLsn)}, but its uploaded segment ${finding.name} ends at ${formatLsn(finding.flushLsn)}: this replica has lost the WAL between these two LSNs.`;
    case 'UploadOfOther':
      return `The partial segment ${JSON.stringify(finding.name)} in remote storage was not uploaded by safekeeper ${finding.safekeeperId}. The safekeeper that uploaded the segment may delete it at any time.`;
    default:
      return assertNever(finding);
  }
}

type SegmentFinding = Extract<
  TimelineFinding,
  {
    kind:
      | 'SegmentsMissing'
      | 'SegmentsUploaded'
      | 'SegmentSize'
      | 'SegmentTwice'
      | 'SegmentNotFile'
      | 'SegmentBehindEnd'
      | 'SegmentsApart'
      | 'SegmentsOffloaded'
      | 'PartialNotLast';
  }
>;

function explainOfSegments(finding: SegmentFinding): string {
  switch (finding.kind) {
    case 'SegmentsMissing': {
      const what = finding.isAll
        ? `All WAL is missing (${nameSegments(finding.segments)})`
        : `${capitalize(nameSegments(finding.segments))} ${finding.segments.count === 1n ? 'is' : 'are'} missing`;
      return `${what}: the safekeeper starts and reports this WAL as present, but cannot send it, so this replica does not protect the timeline.`;
    }
    case 'SegmentsUploaded':
      return `${capitalize(nameSegments(finding.segments))} ${finding.segments.count === 1n ? 'is' : 'are'} in remote storage only, as in every replica that was copied from another safekeeper. The safekeeper reads this WAL from remote storage, but sends no snapshots until the pageservers have that WAL.`;
    case 'SegmentSize':
      return `${finding.name} has ${finding.sizeBytes} bytes instead of ${finding.expectedBytes}: a part of its WAL is missing, and snapshots of the timeline are refused.`;
    case 'SegmentTwice':
      return `${finding.name} exists with and without .partial: safekeepers read and send the file with .partial, but upload the other. Compare the two files, and move away the one whose WAL ends earlier.`;
    case 'SegmentNotFile':
      return `${finding.name} has the name of a segment but is not a file, so the safekeeper cannot open it. Move it away; the segment then counts as missing.`;
    case 'SegmentBehindEnd':
      return `The WAL ends at ${formatLsn(finding.endLsn)}, but the directory also has the later ${nameSegments(finding.segments)}: either the WAL is damaged at that LSN, or a crash lost WAL that had not been synced. ${ASK_PEERS}`;
    case 'SegmentsApart':
      return `Old WAL that is no longer needed is still there, before a gap (${nameSegments(finding.segments)}): a removal of WAL was interrupted. The next removal deletes it.`;
    case 'SegmentsOffloaded':
      return `The timeline is offloaded, but the disk still has ${nameSegments(finding.segments)}: the safekeeper runs without --delete-offloaded-wal, or was interrupted. This WAL only takes space.`;
    case 'PartialNotLast':
      return `${finding.name} is not the last segment, but still has the suffix .partial: safekeepers read it, but do not upload it. If remote storage lacks this segment, remove the suffix from the file's name.`;
    default:
      return assertNever(finding);
  }
}

function nameSegments({ firstName, lastName, count }: Segments): string {
  return count === 1n ? `segment ${firstName}` : `segments ${firstName} to ${lastName} (${count})`;
}

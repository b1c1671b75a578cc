import type { RescueEntry } from '../../api/rescue.ts';
import { countOf } from '../../base/text.ts';
import { rescueOf } from '../../api/stored-rescue.ts';
import { formatLsn, INVALID_LSN, type Lsn, minLsn, parseLsn } from '../../domain/lsn.ts';
import { mayCancel } from '../../domain/rescue/rescue.ts';
import { formatBytes } from '../../terminal/quantities.ts';
import { nameSafekeepers } from './words.ts';
import { MENTIONS } from '../../domain/advice.ts';

// Describes the plan of a rescue in words, for the commands `rescue` and `status`, and for the web page.

export interface StoryPart {
  readonly label: 'Left' | 'Goes on' | 'Lost' | 'Unknown' | 'Changes' | 'Cancel';
  readonly texts: readonly string[];
}

/** A time that is at least this far from now is printed with its date. */
const SAME_DAY_MS = 12 * 60 * 60_000;

/**
 * The parts of a plan's description that are the same for all timelines with that kind of plan. {@link describePosition} describes the LSNs
 * and times of one timeline.
 */
export function storyOf(entry: RescueEntry, nowMs: number): StoryPart[] {
  const parts = [
    ['Left', [whatIsLeft(entry)]],
    ['Goes on', howItGoesOn(entry)],
    ['Lost', whatIsLost(entry, nowMs)],
    ['Unknown', whatIsUnknown(entry)],
    ['Changes', whatChanges(entry)],
    ['Cancel', [untilWhen(entry)]],
  ] as const;
  return parts
    .map(([label, texts]) => ({ label, texts: texts.flatMap((text) => (text === false ? [] : text)) }))
    .filter(({ texts }) => texts.length > 0);
}

/**
 * Describes where the timeline goes on, and what it loses. For example: `at 0/16E0028, last commit 02:14:07 UTC; without 7.7 KiB of
 * committed WAL, written between 02:14:07 UTC and 02:21:40 UTC`
 */
export function describePosition(entry: RescueEntry, nowMs: number): string {
  const { lsn, walLostBytes, times, lostBranches = [], phase, pageserverLsn, compute } = entry;
  const isPlan = phase === 'Planned';
  // `lastKept` was read from the pageserver when the plan was made. If the rescue keeps later WAL, that time is only a lower bound.
  const isExact = lsn === pageserverLsn && compute !== 'Resumed';
  const kept =
    times?.lastKept === undefined
      ? ''
      : `, ${isExact ? 'last commit' : 'commits to at least'} ${clockOf(times.lastKept, nowMs)}`;
  const seen = times?.lastSeen === undefined ? '' : `about ${clockOf(times.lastSeen, nowMs)}`;
  const lost =
    walLostBytes > 0
      ? `; without ${formatBytes(walLostBytes)} of committed WAL${whenLost(entry, nowMs)}`
      : isPlan && seen !== '' && hasForgotten(entry)
        ? `; the operator last read the replicas at ${seen}`
        : '';
  const branches =
    lostBranches.length === 0
      ? ''
      : `; loses the branch point of ${countOf(lostBranches.length, 'branch', 'branches')}: ${lostBranches.slice(0, 3).join(', ')}`;
  const unused =
    entry.unusedRemoteLsn === undefined
      ? ''
      : `; leaves out the remote WAL up to ${entry.unusedRemoteLsn}, which is not proven to continue the pageserver's WAL`;
  const foreign =
    entry.walForeignBytes === undefined
      ? ''
      : `; gives up all commits of a compute on outdated replicas, at least ${formatBytes(entry.walForeignBytes)}`;
  return `at ${lsn}${kept}${lost}${foreign}${unused}${branches}`;
}

/**
 * Says when the lost commits were written. A plan that an earlier release stored has only the time at which the operator last read the
 * replicas. That time is left out if other WAL has replaced the lost commits, because the operator may then have last read the new WAL.
 */
function whenLost({ times = {}, walReplacedBytes }: RescueEntry, nowMs: number): string {
  const [after, until, seen] = [times.lostAfter, times.lostUntil, times.lastSeen].map((each) =>
    each === undefined ? undefined : clockOf(each, nowMs),
  );
  if (after !== undefined && until !== undefined) return `, written between ${after} and ${until}`;
  if (until !== undefined) return `, written before ${until}`;
  if (after !== undefined) return `, written after ${after}`;
  return seen === undefined || (walReplacedBytes ?? 0) > 0 ? '' : `, last seen at about ${seen}`;
}

function readsRemoteWal({ survivor, skipsRemoteWal }: RescueEntry): boolean {
  return survivor === undefined && skipsRemoteWal !== true;
}

function whatIsLeft(entry: RescueEntry): string {
  const { survivor, source, pageserverLsn, remoteLsn, hasCompute, foreignTerm, restarts = [] } = entry;
  const replica = survivor ?? source;
  return [
    replica !== undefined && `the replica of safekeeper ${replica}`,
    hasCompute && foreignTerm === undefined && 'a running compute',
    readsRemoteWal(entry) && (remoteLsn ?? '0/0') !== '0/0' && 'WAL in remote storage',
    pageserverLsn !== undefined && 'the pageserver',
    !hasCompute &&
      survivor === undefined &&
      restarts.length > 0 &&
      'any compute that still runs (none can be seen while the replicas are sealed)',
  ]
    .filter((each) => each !== false)
    .join(', ');
}

function howItGoesOn(entry: RescueEntry) {
  const { survivor, source, waitsFor, lacksPreviousRecord, readsPartialSegments } = entry;
  const remote = readsPartialSegments === true ? 'remote storage' : 'whole segments in remote storage';
  const from = source === undefined ? "at the pageserver's position" : `after the WAL of safekeeper ${source}`;
  return [
    survivor === undefined
      ? `${from}, plus any later WAL from ${readsRemoteWal(entry) ? `${remote} or ` : ''}a running compute`
      : `from safekeeper ${survivor}, whose replica is copied to the others`,
    readsRemoteWal(entry) && "remote WAL is used only if it is proven to continue the pageserver's WAL",
    waitsFor !== undefined &&
      'this timeline goes on only if its ancestor regains the WAL up to the branch point; otherwise this timeline is retired',
    lacksPreviousRecord === true &&
      'if the rescue finds no more WAL, it writes an empty WAL record so that Postgres can start; after that, a compute from before the loss cannot continue',
  ];
}

function whatIsLost(entry: RescueEntry, nowMs: number) {
  const { remoteLsn, walLostBytes, walReplacedBytes, foreignTerm, lostBranches, times } = entry;
  const others =
    readsRemoteWal(entry) && remoteLsn === undefined ? 'remote storage or a running compute' : 'a running compute';
  const unless = walLostBytes === walReplacedBytes ? '' : `, unless ${others} has that WAL`;
  const remoteEndLsn = endOfRemoteCommits(entry);
  const texts = [
    walLostBytes > 0 && `some committed WAL (the amount is shown next to the timeline's LSN)${unless}`,
    remoteEndLsn !== undefined &&
      `the commits from ${entry.lsn} to ${formatLsn(remoteEndLsn)} that only remote storage has, if the rescue cannot prove that they continue the pageserver's WAL`,
    lostBranches !== undefined && 'the listed branches, which begin in lost WAL',
    foreignTerm !== undefined && 'the commits of a compute that has started on outdated replicas',
    hasForgotten(entry) &&
      `perhaps up to 10 minutes of commits, which were only in memory when the pageserver restarted at ${clockOf(times?.pageserverStarted ?? '', nowMs)}`,
  ];
  return texts.some((text) => text !== false) ? texts : ['no commit that the operator or the pageserver has seen'];
}

/**
 * The LSN of the last known commit that the plan can keep only by reading WAL from remote storage; undefined if there is none. Such commits
 * are at risk: the rescue leaves that WAL out unless it is proven to continue the pageserver's WAL.
 */
function endOfRemoteCommits({ phase, lsn, committedLsn, remoteLsn = '0/0' }: RescueEntry): Lsn | undefined {
  const endLsn = minLsn(parseLsn(committedLsn) ?? INVALID_LSN, parseLsn(remoteLsn) ?? INVALID_LSN);
  return phase === 'Planned' && endLsn > (parseLsn(lsn) ?? INVALID_LSN) ? endLsn : undefined;
}

/**
 * Whether the plan uses WAL from remote storage after the WAL of its source replica. That remote WAL may not fit: the pageserver reads the
 * replica first, and the replica may end in WAL that a later compute has replaced.
 */
function hasRemoteWalAfterSource(entry: RescueEntry): boolean {
  const { phase, source, lsn, remoteLsn = '0/0' } = entry;
  const isAhead = (parseLsn(remoteLsn) ?? INVALID_LSN) > (parseLsn(lsn) ?? INVALID_LSN);
  return phase === 'Planned' && source !== undefined && isAhead && readsRemoteWal(entry);
}

/** Whether the rescue keeps a history that has replaced commits, without proof that the pageserver has only that history. */
function mayBeJoined({ isUnproven = false, walReplacedBytes = 0 }: RescueEntry): boolean {
  return isUnproven && walReplacedBytes > 0;
}

function whatIsUnknown(entry: RescueEntry) {
  const { survivor, pageserverLsn, remoteLsn, absent, wasAtRest, walLostBytes, readsPartialSegments } = entry;
  const mayLack = wasAtRest !== true || walLostBytes > 0;
  return [
    wasAtRest === true
      ? 'whether there were commits in the last moments before the loss (the timeline was idle when the operator last read it, and the pageserver has seen no commit since then)'
      : 'whether the lost disks had later commits, which are lost unless a compute still has them',
    mayLack &&
      survivor !== undefined &&
      pageserverLsn !== undefined &&
      remoteLsn === undefined &&
      "whether remote storage has a longer copy of the survivor's last segment: the rescue does not read that file; to keep the extra WAL, download the file before new WAL overwrites it",
    mayLack &&
      (survivor !== undefined || readsPartialSegments !== true) &&
      `whether uploaded partial segments have more WAL: see ${MENTIONS.inspectRemoteStorage}`,
    mayLack &&
      entry.skipsRemoteWal === true &&
      'whether remote storage has later commits: the rescue does not read that storage, because WAL of another history may be there; to keep the remote WAL files, copy them before new WAL overwrites them',
    readsRemoteWal(entry) &&
      isPastUnknown(entry) &&
      "whether remote storage has later commits: the rescue cannot use them, because the operator knows nothing of this timeline's past; to keep the remote WAL files, copy them before new WAL overwrites them",
    hasRemoteWalAfterSource(entry) &&
      'whether the WAL in remote storage continues the WAL of the remaining replica: if not, the commits that only remote storage has are lost',
    whatQuarantineMayHave(entry),
    entry.isUnproven === true &&
      "whether the remaining replica has the pageserver's history: their terms and LSNs are consistent, but no commit could be compared",
    mayBeJoined(entry) &&
      'whether the pageserver has mixed two histories, which would make the database corrupt: the pageserver may have read both the lost commits and the WAL that replaced them; to check, see docs/runbooks/lost-timelines.md#two-histories-in-one-pageserver',
    entry.refusesUnseenCompute === true &&
      'whether a compute has started on the outdated replicas without the operator noticing: such a compute cannot continue, and its commits are lost',
    absent.length > 0 && `what WAL ${nameSafekeepers(absent)} may have`,
    pageserverLsn === undefined &&
      'whether the pageserver is ahead of the remaining replica, in which case no compute can start: set spec.pageservers to check',
  ];
}

/**
 * Says what is unknown about replicas in quarantine. Such a replica is used only if the rescue restarts its pod, and `restore` finds that
 * the replica fits the commits that the operator knows. The operator may never have read the timeline's WAL, for example because somebody
 * has deleted the SafekeeperTimeline after the loss.
 */
function whatQuarantineMayHave(entry: RescueEntry): string | false {
  const { restarts = [], walLostBytes, foreignTerm } = entry;
  if (restarts.length === 0)
    return (
      walLostBytes > 0 &&
      'whether old replicas in quarantine/ on the safekeepers have some of the lost WAL: the rescue leaves those replicas unused'
    );
  if (isPastUnknown(entry))
    return "whether old replicas in quarantine/ have commits that the rescue does not keep: the rescue leaves those replicas unused, because the operator has never read this timeline's WAL and so cannot check that they have the right history";
  const except =
    foreignTerm === undefined
      ? ''
      : `, except replicas that end in term ${foreignTerm}; those stay in quarantine, because their WAL may come from the compute that has started on outdated replicas`;
  return (
    walLostBytes > 0 &&
    `how much of the lost WAL is in old replicas in quarantine/: the rescue restarts the pods and uses those replicas${except}`
  );
}

/** Earlier releases of the operator do not set the field. Their plans show an unknown past by having no committed position. */
function isPastUnknown(entry: RescueEntry): boolean {
  return entry.isPastUnknown === true || parseLsn(entry.committedLsn) === INVALID_LSN;
}

function whatChanges({ restarts = [], deletes, absent, pageserverLsn, foreignTerm, survivor }: RescueEntry) {
  const pods = restarts.length === 1 ? 'the pod of' : 'the pods of';
  return [
    foreignTerm !== undefined &&
      'a compute that has started on outdated replicas cannot go on, and may crash during the rescue: if you need its new rows, save them with pg_dump first',
    // Copying the survivor raises a fence, which makes that compute hold an election with whichever replicas are left.
    foreignTerm !== undefined &&
      survivor !== undefined &&
      'stop that compute before the rescue (it is the one that started after the loss); leave other computes running',
    restarts.length > 0 &&
      `${pods} ${nameSafekeepers(restarts)} ${restarts.length === 1 ? 'restarts' : 'restart (together if no timeline can commit, otherwise one at a time)'}; bad replicas go to quarantine/`,
    restarts.length > 0 &&
      absent.length > 0 &&
      `during each restart, commits also pause on other timelines, if those already run without ${nameSafekeepers(absent)}`,
    deletes.length > 0 &&
      `the outdated replicas of ${nameSafekeepers(deletes)} are deleted after the pageserver has uploaded their WAL; if a compute starts on those replicas in the meantime, its commits are lost`,
    pageserverLsn !== undefined &&
      "the pageserver is made to upload its data; if necessary for that, the tenant's checkpoint_timeout is changed temporarily, or the tenant is attached to its pageserver again",
  ];
}

function untilWhen(entry: RescueEntry): string | false {
  const [{ survivor }, begun] = [entry, rescueOf(entry)];
  const isOpen = begun === undefined || mayCancel(begun);
  return (
    isOpen &&
    `with ${MENTIONS.cancelRescue}, until ${survivor === undefined ? 'the pageserver has all WAL that is left' : 'the copying begins'}`
  );
}

/**
 * Whether the pageserver may have forgotten commits: it has restarted since the last commit that it knows, and so lost what it had only in
 * memory. A survivor does not rule out such commits, because it may have lagged.
 */
function hasForgotten({ times, wasAtRest, walLostBytes }: RescueEntry): boolean {
  const { pageserverStarted = '', lastKept = '' } = times ?? {};
  return pageserverStarted > lastKept && (walLostBytes > 0 || wasAtRest !== true);
}

function clockOf(timestamp: string, nowMs: number): string {
  const ms = Date.parse(timestamp);
  if (Number.isNaN(ms)) return 'an unknown time';
  return `${new Date(ms)
    .toISOString()
    .slice(Math.abs(nowMs - ms) < SAME_DAY_MS ? 11 : 0, 19)
    .replace('T', ' ')} UTC`;
}

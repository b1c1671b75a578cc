import type { Clock } from '../base/clock.ts';
import { assertNever } from '../base/assert.ts';
import { Failure } from '../base/failure.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { archiveBehind, refuseArchive } from '../domain/replicas/archive-rules.ts';
import { fenceTerm, maxTerm, type Term } from '../domain/term.ts';
import { replanDelayMs } from '../domain/recovery/recovery-policy.ts';
import type { Peer, Peers } from '../recovery/access/peers.ts';
import type { OwnDecision } from '../recovery/own-decision.ts';
import type { ConfirmedRecovery, OwnRecovery } from '../recovery/own-recovery.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import type { OpenedArchive } from '../transfer/recipient/receive.ts';
import { claimDataDirectory } from '../transfer/timelines/safekeeper-identity.ts';
import {
  installStaged,
  type StagedArchive,
  stageArchive,
  type StageOptions,
} from '../transfer/archive/staged-archive.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';

export interface InstallArchiveOptions extends StageOptions {
  /** Recovery of the archive's timeline for the safekeeper of the data directory. */
  readonly recovery: Pick<OwnRecovery, 'decide' | 'confirm'>;
  /** Called each time before the peers are read for a decision. */
  readonly beforeRound: (signal: AbortSignal) => Promise<void>;
  /** Called with the reason of a wait, and with undefined when the wait is over. */
  readonly onWait: (message: string | undefined) => void;
  readonly remoteStorage: RemoteStorage | undefined;
  /** The term of this safekeeper's earlier replica in quarantine, which may have voted in that term; 0 if there is none. */
  readonly ownTerm: Term;
  /** Whether a person accepts an archive of any age when every member reports that it has lost the timeline. */
  readonly acceptsAllLost: boolean;
  readonly clock: Clock;
}

export type InstallOutcome =
  | { readonly kind: 'Installed'; readonly timeline: Timeline }
  /** Refused for safety: the message says what is missing and what can be done. The data directory is unchanged. */
  | { readonly kind: 'Refused'; readonly message: string };

type Refusal = Extract<InstallOutcome, { kind: 'Refused' }>;
type Act = Extract<OwnDecision, { kind: 'Act' }>;
/** No member has the timeline, and a person has accepted that. */
interface AllLost {
  readonly kind: 'AllLost';
}

const ALL_LOST_HINT = 'If nothing newer than this archive is left, install it with --all-lost.';

/**
 * Installs an archive as a replica. The archive takes the place of a copy from the most advanced peer. So it is
 * accepted only if its WAL does not end before that peer's WAL, and it needs the same fence and gets the same
 * membership configuration as that copy would. The archive is unpacked while the peers are being read.
 *
 * The caller holds the pid lock of the data directory. Throws the errors of unpacking and installing, or the signal's
 * reason.
 */
export async function installArchive(
  map: TimelineMap,
  opened: OpenedArchive,
  options: InstallArchiveOptions,
  signal: AbortSignal,
): Promise<InstallOutcome> {
  const arrived = await stageWhileAsking(map, opened, options, signal);
  if (arrived.kind === 'Refused') return arrived;
  await using staged = arrived.staged;
  for (let discarded = 0; ;) {
    const decision = await untilAct(options, signal);
    if (decision.kind === 'AllLost') return await installAlone(map, staged, options, signal);
    if (decision.kind !== 'Act') return decision;
    // Check the archive's age before the fence, so that no compute's walproposer is restarted for an archive that is too old.
    const behind = archiveBehind(staged, decision.intent.planned, decision.intent.donor);
    if (behind !== undefined) return refused(behind);
    const confirmed = await options.recovery.confirm(decision.intent, signal);
    if (confirmed.kind === 'Confirmed') return await conclude(map, staged, confirmed, options, signal);
    const delayMs = replanDelayMs(++discarded);
    if (delayMs === undefined) return refused(`The state of the peers keeps changing: ${confirmed.message}.`);
    options.onWait(`reading the peers again: ${confirmed.message}`);
    await options.clock.sleep(delayMs, signal);
  }
}

/**
 * Unpacks the archive and reads the peers at the same time, because both may take long. If one of the two fails, the other is
 * stopped.
 */
async function stageWhileAsking(
  map: TimelineMap,
  opened: OpenedArchive,
  options: InstallArchiveOptions,
  signal: AbortSignal,
): Promise<{ readonly kind: 'Staged'; readonly staged: StagedArchive } | Refusal> {
  const stop = new AbortController();
  const both = AbortSignal.any([signal, stop.signal]);
  // Close the archive at once when stopping, because the rest of it may be long, or may never arrive.
  stop.signal.addEventListener('abort', () => opened[Symbol.dispose](), { once: true });
  const stopOnError = (error: unknown): never => {
    stop.abort(error);
    throw error;
  };
  const asking = untilAct(options, both).then((decision) => {
    if (decision.kind === 'Refused') stop.abort(new Error(decision.message));
    return decision;
  }, stopOnError);
  const staging = stageArchive(map, opened, options, both).catch(stopOnError);
  const [asked, staged] = await Promise.allSettled([asking, staging]);
  const isRefused = asked.status === 'fulfilled' && asked.value.kind === 'Refused';
  if (asked.status === 'fulfilled' && staged.status === 'fulfilled' && !isRefused) {
    return { kind: 'Staged', staged: staged.value };
  }
  if (staged.status === 'fulfilled') await staged.value[Symbol.asyncDispose]();
  if (asked.status === 'fulfilled' && asked.value.kind === 'Refused') return asked.value;
  signal.throwIfAborted();
  // Throw the first failure. The other task has failed only because that failure stopped it.
  throw stop.signal.reason;
}

/**
 * Reads the peers repeatedly, until the rules of recovery either allow a new replica on this safekeeper or refuse it.
 */
async function untilAct(
  { recovery, beforeRound, onWait, acceptsAllLost, clock }: InstallArchiveOptions,
  signal: AbortSignal,
): Promise<Act | AllLost | Refusal> {
  for (;;) {
    await beforeRound(signal);
    const decision = await recovery.decide(signal);
    switch (decision.kind) {
      case 'Act':
        onWait(undefined);
        return decision;
      case 'Refused':
        if (decision.reason !== 'AllReplicasLost') return refused(decision.message);
        onWait(undefined);
        return acceptsAllLost ? { kind: 'AllLost' } : refused(`${decision.message} ${ALL_LOST_HINT}`);
      case 'NotMember':
        return refused(decision.message);
      case 'Wait':
        onWait(decision.message);
        await clock.sleep(Math.max(0, decision.untilMs - clock.monotonicMs()), signal);
        break;
      default:
        assertNever(decision);
    }
  }
}

/**
 * Installs the archive after all members have just reported that they lost the timeline. No member knows a term any more, so the
 * new term is derived from the clock, which puts it above all earlier votes.
 */
async function installAlone(
  map: TimelineMap,
  staged: StagedArchive,
  { remoteStorage, ownTerm, clock }: InstallArchiveOptions,
  signal: AbortSignal,
): Promise<InstallOutcome> {
  const { flushLsn, lastLogTerm, received } = staged;
  const promise = {
    id: staged.id,
    donor: 'the archive',
    recipient: map.safekeeperId,
    remoteStorage,
    server: received.controlFile.server,
    flushLsn,
    lastLogTerm,
    termFloor: fenceTerm(maxTerm(received.controlFile.term, ownTerm), clock.wallTimeMs()),
    membership: undefined,
  };
  await claimDataDirectory(map.files, map.dataDirectory, map.safekeeperId);
  return { kind: 'Installed', timeline: await installStaged(map, staged, promise, signal) };
}

/** Installs the archive right after the final read of the peers, if it has at least the WAL that a copy from the donor would have. */
async function conclude(
  map: TimelineMap,
  staged: StagedArchive,
  confirmed: ConfirmedRecovery,
  { remoteStorage }: InstallArchiveOptions,
  signal: AbortSignal,
): Promise<InstallOutcome> {
  const { donor, donorStatus, expected, floor, membership } = confirmed;
  const { flushLsn, lastLogTerm, received } = staged;
  const { termHistory } = received.controlFile;
  const { generation } = membership ?? donorStatus.membership;
  const refusal = refuseArchive(
    { flushLsn, lastLogTerm, termHistory, generation: received.controlFile.membership.generation },
    { ...expected, id: donor.id, termHistory: donorStatus.termHistory, generation },
  );
  if (refusal !== undefined) return refused(refusal);
  const promise = {
    id: staged.id,
    donor: `safekeeper ${donor.id}`,
    recipient: map.safekeeperId,
    remoteStorage,
    server: donorStatus.server,
    ...expected,
    termFloor: floor,
    membership,
  };
  await claimDataDirectory(map.files, map.dataDirectory, map.safekeeperId);
  return { kind: 'Installed', timeline: await installStaged(map, staged, promise, signal) };
}

function refused(message: string): Refusal {
  return { kind: 'Refused', message };
}

/**
 * Returns a function that asks the peers whose ids are still unknown for their ids. Each new peer also gets one request
 * that needs a token for all timelines, so that a wrong token fails at once, instead of causing a useless wait. The
 * function throws a Failure `CredentialsInvalid` or `SafekeeperIdConflict`.
 */
export function introduceTo(peers: Peers): (signal: AbortSignal) => Promise<void> {
  const trusted = new Set<SafekeeperId>();
  return async (signal) => {
    if (peers.silent.length > 0) await peers.identify(signal);
    const strangers = peers.known.filter(({ id }) => !trusted.has(id));
    const present = async ({ id, client }: Peer) => {
      const refused = await client.utilization(signal).then(
        () => undefined,
        (error: unknown) => (error instanceof Failure && error.reason === 'CredentialsInvalid' ? error : undefined),
      );
      if (refused !== undefined) throw refused;
      trusted.add(id);
    };
    await Promise.all(strangers.map(present));
    signal.throwIfAborted();
  };
}

export function requireTimeline({ controlFile }: OpenedArchive, wanted: TenantTimelineId | undefined): void {
  if (wanted === undefined || formatTenantTimelineId(controlFile) === formatTenantTimelineId(wanted)) return;
  const problem = `the archive is of timeline ${formatTenantTimelineId(controlFile)}, not ${formatTenantTimelineId(wanted)}`;
  throw new Failure('WrongTimeline', problem, { retry: 'never' });
}

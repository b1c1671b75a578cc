import { CONTAINER_REVISION, type RestoreReport } from '../../../src/api/roster.ts';
import { Failure } from '../../../src/base/failure.ts';
import { exitCodeOf } from '../../../src/cli/restore/summary.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../../src/domain/ids.ts';
import { writerOf } from '../../../src/domain/rescue/seed.ts';
import { looksHollow } from '../../../src/domain/start/peer-hints.ts';
import type { HttpClient } from '../../../src/http/client.ts';
import { toReplicaStatus } from '../../../src/recovery/access/safekeeper-access.ts';
import type { Faults } from '../../../src/restore/disk-check.ts';
import { followRoster, type FollowRosterOptions } from '../../../src/restore/follow-roster.ts';
import { RefillProof } from '../../../src/restore/pod/pod-proof.ts';
import { startCommand } from '../../../src/restore/pod/start-command.ts';
import { findRemoteTail } from '../../../src/restore/remote-tail.ts';
import { restore, type RestoreResult } from '../../../src/restore/restore.ts';
import type { RestoreOptions } from '../../../src/restore/restore-options.ts';
import type { StoppedSafekeeper } from '../../../src/restore/stopped-safekeeper.ts';
import { Tally } from '../../../src/restore/tally.ts';
import { parseTimelineStatus } from '../../../src/safekeeper/http-api/api.ts';
import { StorageControllerClient } from '../../../src/safekeeper/storage-controller.ts';
import { requirePageMagic } from '../../../src/safekeeper/wal/wal-end.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { TransferRegistry } from '../../../src/transfer/transfer-progress.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import type { Server } from '../machine/network.ts';
import type { Neon } from '../neon/neon.ts';
import {
  adopt,
  copiesOf,
  marksOf,
  type Replica,
  type Safekeeper,
  seedReplica,
  setAsideOf,
  setCopies,
} from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { positionAt, statusJson } from '../neon/wire.ts';
import { type Host, loggerOf } from './host.ts';

export interface RestoreFlags {
  readonly peerUrls: readonly string[];
  readonly members: readonly number[] | undefined;
  readonly storageControllerUrl: string | undefined;
  readonly repair?: Timeline | undefined;
  readonly fencing?: RestoreOptions['fencing'];
  /** `--roster`, in a protected pod. */
  readonly pod?: Pick<FollowRosterOptions, 'readAnnotation' | 'readLedger' | 'address'>;
}

/** Timelines of a Postgres version that safekeepers know, and `restore` does not. */
export const OF_UNKNOWN_VERSION = new WeakSet<Timeline>();

const CRASH_LOOP_MS = 10_000;
const SETTINGS = {
  dataDirectory: '/data',
  mode: 'OnlyIfEmpty',
  onPartial: 'wait',
  ownAddress: { url: 'http://0.0.0.0:7676' },
  replaceHollow: false,
  concurrencyMax: 4,
  perDonorMax: 2,
  attemptsMax: 3,
  timeoutMs: 3_600_000,
  unknownTimeoutMs: 60_000,
  stallTimeoutMs: 60_000,
  readList: undefined,
  remoteStorage: undefined,
  diskUsage: async () => ({ capacityBytes: 2n ** 40n, usedBytes: 0n }),
} as const;
const NOTHING = { [Symbol.asyncDispose]: async () => undefined };

/**
 * `restore --on-partial=wait` as an init container. All that it decides is the product's code. Only the data directory and the
 * bytes of a copy are simulated.
 */
export class Restore {
  /** Its termination message. */
  report: RestoreReport = { restored: 0, bytes: 0 };
  /** The end of its log. */
  lastWarning = '';
  private listener: Parameters<StoppedSafekeeper['listen']>[1] | undefined;
  private readonly process = new AbortController();
  private readonly neon: Neon;
  private readonly safekeeper: Safekeeper;
  private readonly host: Host;

  constructor(neon: Neon, safekeeper: Safekeeper, host: Host) {
    this.neon = neon;
    this.safekeeper = safekeeper;
    this.host = host;
    // The operator lets only a `restore` that reports its revision read the bucket.
    if (neon.bucket) this.report = { ...this.report, revision: CONTAINER_REVISION };
  }

  readonly serve: Server = ({ method, path, headers = {} }) => {
    const { listener } = this;
    if (listener === undefined) return 'Reset';
    return new Promise((resolve) => {
      let status = 0;
      const response = {
        writeHead: (code: number) => (status = code),
        end: (text: string) => resolve({ status, text }),
      };
      listener({ method, url: path, headers } as never, response as never);
    });
  };

  kill(): void {
    this.process.abort(new Failure('Stopped', 'restore was killed'));
  }

  /** Resolves with true when the safekeeper may start, and with false when it was killed. */
  async run(flags: RestoreFlags): Promise<boolean> {
    const { neon, safekeeper, process } = this;
    const killed = process.signal;
    const isHeard = (peer: Safekeeper) => peer !== safekeeper && peer.isReachable && this.host.network.isReliable;
    let heard = neon.safekeepers.filter(isHeard);
    const watch = () => (heard = heard.filter(isHeard));
    neon.on('pod', watch);
    this.host.network.observers.add(watch);
    while (!killed.aborted) {
      const result = await this.attempt(flags).catch((error: Error) => {
        if (!killed.aborted && !(error instanceof Failure)) this.host.onBug(error.stack ?? error.message);
      });
      if (result && (result.kind === 'NotNeeded' || exitCodeOf(result.summary, 'wait') === 0)) break;
      await neon.time.sleep(CRASH_LOOP_MS);
    }
    neon.off('pod', watch);
    this.host.network.observers.delete(watch);
    if (!killed.aborted) neon.emit('restored', safekeeper, watch());
    return !killed.aborted;
  }

  private attempt(flags: RestoreFlags): Promise<RestoreResult> {
    const [options, own, killed] = [this.optionsFor(flags), this.open(), this.process.signal];
    if (flags.pod === undefined)
      return restore({ ...options, safekeeperId: BigInt(this.safekeeper.id) as SafekeeperId }, killed, own);
    return followRoster(
      {
        ...options,
        ...flags.pod,
        own,
        id: undefined,
        hasPeerFlags: false,
        connect: async () => options.http,
        restore: async (placement, signal) => {
          const placed = { ...options, ...placement.options };
          // A proxy may refuse it.
          const onProblem = (problem: string) => (this.report = { ...this.report, problem });
          const proof = new RefillProof({ ...placed, ownId: placed.safekeeperId, onProblem });
          options.tally.restart();
          try {
            return await restore(placed, signal, own);
          } finally {
            const found = await proof.finish();
            this.report = { ...this.report, proof: found ?? this.report.proof };
          }
        },
        onProblem: (problem) => this.host.onBug(problem),
      },
      killed,
    );
  }

  private optionsFor({
    peerUrls,
    members,
    storageControllerUrl: url,
    pod,
    repair,
    fencing = 'Always',
  }: RestoreFlags): RestoreOptions {
    const { clock, network, random } = this.host;
    const { bucket } = this.neon;
    const http = network.client(this.process.signal) as HttpClient;
    const log = loggerOf(this.host, `restore ${this.safekeeper.id}`);
    const { warn } = log;
    log.warn = (fields: object, message?: string) => {
      if ('waitsFor' in fields) this.lastWarning = JSON.stringify({ ...fields, message });
      warn(fields, message);
    };
    const environment = {
      KUBERNETES_SERVICE_HOST: '',
      POD_NAME: `safekeeper-${this.safekeeper.id}`,
      POD_NAMESPACE: NAMESPACE,
    };
    const tally = new Tally({
      onFound: () => undefined,
      onSilence: (problems) => log.info({ problems }, 'unreachable'),
      onLater: ({ timelineId }, reason, message) => log.info({ timelineId, message }, reason),
      onEnded: ({ timelineId }, outcome) => log.info({ timelineId, ...outcome }, 'ended'),
    });
    return {
      ...SETTINGS,
      safekeeperId: undefined,
      peerUrls,
      fencing,
      repair: repair && [idOf(repair)],
      startCommand: startCommand(SETTINGS.dataDirectory, environment),
      declared: members?.map((id) => BigInt(id) as SafekeeperId),
      storageController: url === undefined ? undefined : new StorageControllerClient({ http, url }),
      onSealed: (seals) => (this.report = { ...this.report, sealed: { ...seals, isManaged: pod !== undefined } }),
      onFailure: (failure) => (this.report = { ...this.report, failure: failure as RestoreReport['failure'] }),
      findRemoteTail: bucket && ((...request) => findRemoteTail(bucket as never, ...request)),
      files: undefined as never,
      transfers: new TransferRegistry(clock),
      random: () => `${random.between(0, 2 ** 31)}`,
      http,
      tally,
      clock,
      log,
    };
  }

  /** A process that was killed changes nothing more. */
  private open(): StoppedSafekeeper {
    const { neon, safekeeper, process } = this;
    const { disk } = safekeeper;
    const marks = marksOf(disk);
    const ownId = BigInt(safekeeper.id) as SafekeeperId;
    const timelineOf = ({ timelineId }: TenantTimelineId) => neon.timeline(timelineId)!;
    const directories = () => [...disk.keys(), ...marks.seals];
    const change = async (does: () => unknown) => (process.signal.throwIfAborted(), void does());
    const putIn = (timeline: Timeline, copy: Replica) => setCopies(disk, timeline, [...copiesOf(disk, timeline), copy]);
    const takeOut = (timeline: Timeline, copy: Replica) =>
      setCopies(
        disk,
        timeline,
        copiesOf(disk, timeline).filter((each) => each !== copy),
      );
    const tailOf = (timeline: Timeline, replica: Replica) => ({
      id: idOf(timeline),
      status: toReplicaStatus(statusOf(timeline, safekeeper, replica)),
    });
    return {
      tails: {
        find: async (ids) =>
          ids.map(timelineOf).flatMap((timeline) => {
            const replica = safekeeper.replica(timeline);
            return replica && replica.log.end > replica.commit ? tailOf(timeline, replica) : [];
          }),
        copy: async ({ id }, isSpare) => {
          const [timeline, replica] = [timelineOf(id), disk.get(timelineOf(id))!];
          const tail = isSpare ? 'Spare' : 'Kept';
          const isThere = (each: Replica) =>
            (each.tail === 'Kept' || each.tail === tail) && each.log === replica.log && each.commit === replica.commit;
          if (!copiesOf(disk, timeline).some(isThere)) await change(() => putIn(timeline, { ...replica, tail }));
          return 'quarantine';
        },
        listSpares: async () =>
          neon.timelines.flatMap((timeline) =>
            copiesOf(disk, timeline)
              .filter(({ tail }) => tail === 'Spare')
              .map((copy) => ({
                ...tailOf(timeline, copy),
                remove: () => change(() => takeOut(timeline, copy)),
                keep: async () => {
                  await change(() => (takeOut(timeline, copy), putIn(timeline, { ...copy, tail: 'Kept' })));
                  return 'quarantine';
                },
              })),
          ),
      },
      lock: async () => NOTHING,
      contents: async () => {
        if (marks.isUnfinished) return { kind: 'Unfinished', scope: '' };
        return directories().length > 0 ? { kind: 'Timelines', count: directories().length } : { kind: 'Empty' };
      },
      timelineIds: async () => directories().map(idOf),
      readId: async (given) => {
        if (directories().length > 0 || given === ownId) return ownId;
        if (given !== undefined) this.host.onBug(`safekeeper ${ownId} is restored as ${given}`);
        throw new Failure('SafekeeperIdMissing', 'the disk has no id');
      },
      hasId: async () => directories().length > 0,
      claim: async () => undefined,
      membershipOf: async (id) => safekeeper.replica(timelineOf(id)) && statusOf(timelineOf(id), safekeeper).membership,
      statusOf: async (id) =>
        safekeeper.replica(timelineOf(id)) && toReplicaStatus(statusOf(timelineOf(id), safekeeper)),
      listSetAside: async () =>
        new Set(neon.timelines.filter((each) => setAsideOf(disk, each)).map(({ id, tenantId }) => `${tenantId}/${id}`)),
      findSetAside: async (id) => {
        const [timeline, replica] = [timelineOf(id), setAsideOf(disk, timelineOf(id))];
        if (replica === undefined || replica.isCorrupt) return undefined;
        const putBack = async (_map: unknown, committedLsn: bigint) => {
          if (replica.damage !== undefined) return false;
          replica.commit = Math.max(replica.commit, Math.round(positionAt(Number(committedLsn))));
          await change(() => (takeOut(timeline, replica), replace(safekeeper, timeline, replica)));
          return true;
        };
        return { status: toReplicaStatus(statusOf(timeline, safekeeper, replica)), putBack };
      },
      findFaults: async (peers) => {
        const faults: Faults = new Map();
        for (const timeline of directories()) {
          const [id, replica] = [idOf(timeline), disk.get(timeline)];
          const add = (reason: string, state: string) =>
            faults.set(formatTenantTimelineId(id), { id, reason, state, problem: reason } as never);
          const positions = peers.get(formatTenantTimelineId(id));
          if (replica === undefined) add('ReplicaSealed', 'Sealed');
          else if (replica.isCorrupt) add('ReplicaCorrupt', 'Unfit');
          else if (positions && looksHollow(statusOf(timeline, safekeeper).flushLsn, positions))
            add('ReplicaHollow', 'Unfit');
          else if (replica.damage) add('ReplicaDamaged', 'Doubted');
        }
        return faults;
      },
      load: async () => ({ map: timelineMapOf(neon, safekeeper), quarantinedTerms: new Map() }),
      pull: this.pull,
      copyAhead: this.copyAhead,
      plant: async (_map, id, seed, lastSegment) => {
        const { generation, members } = seed.membership;
        const [start, end] = [seed.lsn, seed.relayUntilLsn ?? seed.lsn].map((lsn) => positionAt(Number(lsn)));
        const membership = { generation, members: members.map((member) => Number(member.id)) };
        const replica = seedReplica(Number(writerOf(seed)), start!, end!, membership);
        if (lastSegment) replica.lastSegment = neon.bucket!.lastRead.get(timelineOf(id));
        await change(() => replace(safekeeper, timelineOf(id), replica));
        return undefined;
      },
      setAside: async (id) => (await change(() => moveToQuarantine(safekeeper, timelineOf(id))), 'quarantine'),
      seal: (id) =>
        change(() => {
          const timeline = timelineOf(id);
          moveToQuarantine(safekeeper, timeline);
          marks.seals.add(timeline);
        }),
      unseal: (id) => change(() => marks.seals.delete(timelineOf(id))),
      removeLeftovers: async () => undefined,
      lastRepair: {
        read: async () => marks.lastRepair,
        write: (done) => change(() => (marks.lastRepair = done)).catch(() => undefined),
      },
      markUnfinished: () => change(() => (marks.isUnfinished = true)),
      markFinished: () => change(() => (marks.isUnfinished = false)),
      isOrdered: async () => marks.isOrdered,
      removeOrder: () => change(() => (marks.isOrdered = false)),
      listen: async (_address, listener) => {
        this.listener = listener;
        return { [Symbol.asyncDispose]: async () => void (this.listener = undefined) };
      },
    };
  }

  /** Only takes its time, in which anything may happen. The model check decides which bytes may be kept. */
  private readonly copyAhead: StoppedSafekeeper['copyAhead'] = async (
    _map,
    _peer,
    { timelineId },
    _options,
    signal,
  ) => {
    const { neon } = this;
    neon.emit('copyAhead', neon.timeline(timelineId)!);
    await neon.time.sleep(neon.copyMs(), signal);
    const remove = async () => void neon.emit('prefixRemoved');
    return { sizeBytes: 0, complete: async () => undefined, [Symbol.asyncDispose]: remove };
  };

  /** Like the real one, it refuses a snapshot that has gaps or ends early. */
  private readonly pull: StoppedSafekeeper['pull'] = async (_map, { host }, promise, _rule, _options, signal) => {
    const { neon, safekeeper: recipient } = this;
    const [timeline, donor] = [neon.timeline(promise.id.timelineId)!, neon.safekeeperAt(host)!];
    if (OF_UNKNOWN_VERSION.has(timeline)) requirePageMagic(990_000);
    const source = donor.replica(timeline);
    const broken = new Failure('SnapshotBroken', `the snapshot from ${host} is incomplete`);
    if (source === undefined || source.damage !== undefined) throw broken;
    const sent = statusOf(timeline, donor);
    if (sent.lastLogTerm < promise.lastLogTerm || sent.flushLsn < promise.flushLsn) throw broken;
    const replica = { ...source, term: Math.max(source.term, Number(promise.termFloor)) };
    if (promise.membership !== undefined) {
      const { generation, members, newMembers } = promise.membership;
      const numberOf = ({ id }: { readonly id: SafekeeperId }) => Number(id);
      adopt(replica, { generation, members: members.map(numberOf), newMembers: newMembers?.map(numberOf) });
    }
    if (!(await neon.transfer({ by: 'restore', timeline, donor, recipient, replica }, signal))) throw broken;
    replace(recipient, timeline, replica);
    return { safekeeperHost: host };
  };
}

function moveToQuarantine({ disk }: Safekeeper, timeline: Timeline): void {
  if (disk.has(timeline)) setCopies(disk, timeline, [...copiesOf(disk, timeline), disk.get(timeline)!]);
  disk.delete(timeline);
}

function replace(safekeeper: Safekeeper, timeline: Timeline, replica: Replica): void {
  moveToQuarantine(safekeeper, timeline);
  safekeeper.install(timeline, replica);
}

function idOf({ id, tenantId }: Timeline): TenantTimelineId {
  return { tenantId, timelineId: id } as TenantTimelineId;
}

function statusOf(timeline: Timeline, safekeeper: Safekeeper, replica = safekeeper.disk.get(timeline)!) {
  return parseTimelineStatus(JSON.stringify(statusJson(timeline, safekeeper, replica)));
}

/** As much of a loaded data directory as `restore` reads. Its replicas have no WAL files, like offloaded ones. */
function timelineMapOf(neon: Neon, safekeeper: Safekeeper): TimelineMap {
  const load = (timeline: Timeline) => {
    const status = statusOf(timeline, safekeeper);
    const id = { tenantId: status.tenantId, timelineId: status.timelineId };
    return { ...status, id, controlFile: { ...status, eviction: { kind: 'Offloaded' } } };
  };
  const loaded = () => [...safekeeper.disk.keys()].filter((each) => safekeeper.replica(each));
  const find = ({ timelineId }: TenantTimelineId) => {
    const timeline = neon.timeline(timelineId)!;
    return safekeeper.replica(timeline) ? { kind: 'Present', timeline: load(timeline) } : { kind: 'NotFound' };
  };
  return {
    safekeeperId: BigInt(safekeeper.id),
    files: { status: async () => ({ kind: 'Directory' }) },
    dataDirectory: SETTINGS.dataDirectory,
    directoryOf: () => SETTINGS.dataDirectory,
    get unloaded() {
      const all = [...safekeeper.disk.keys(), ...safekeeper.seals];
      return all
        .filter((each) => !safekeeper.replica(each))
        .map((each) => ({ id: idOf(each), problem: 'no control file' }));
    },
    find,
    get: (id: TenantTimelineId) => find(id).timeline,
    list: () => loaded().map(load),
    get count() {
      return loaded().length;
    },
  } as unknown as TimelineMap;
}

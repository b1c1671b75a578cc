import { Failure } from '../../../src/base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../../src/domain/ids.ts';
import type { HttpClient } from '../../../src/http/client.ts';
import { isComplete } from '../../../src/restore/outcome.ts';
import { createListener } from '../../../src/restore/peer-server.ts';
import { runUntilStart } from '../../../src/restore/restore.ts';
import { Run, type RunOptions } from '../../../src/restore/run.ts';
import { canBeLeftToOperator } from '../../../src/restore/start-rule.ts';
import { Tally } from '../../../src/restore/tally.ts';
import { parseTimelineStatus } from '../../../src/safekeeper/http-api/api.ts';
import { StorageControllerClient } from '../../../src/safekeeper/storage-controller.ts';
import type { copyCommitted } from '../../../src/transfer/recipient/committed-prefix.ts';
import type { pullFrom } from '../../../src/transfer/recipient/pull.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { TransferRegistry } from '../../../src/transfer/transfer-progress.ts';
import type { Server } from '../machine/network.ts';
import type { Neon } from '../neon/neon.ts';
import { adopt, type Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { statusJson } from '../neon/wire.ts';
import { type Host, loggerOf } from './host.ts';

export interface RestoreFlags {
  readonly peerUrls: readonly string[];
  readonly members: readonly number[] | undefined;
  readonly storageControllerUrl: string | undefined;
  /** From a roster; replaces the others. */
  readonly placement?: Partial<RunOptions>;
}

const CRASH_LOOP_MS = 10_000;
const SETTINGS = {
  dataDirectory: '/data',
  waitsForStart: true,
  replaceHollow: false,
  fencing: 'Always',
  concurrencyMax: 4,
  perDonorMax: 2,
  attemptsMax: 3,
  timeoutMs: 3_600_000,
  unknownTimeoutMs: 60_000,
  stallTimeoutMs: 60_000,
  isNewId: false,
  list: undefined,
  remoteStorage: undefined,
  diskUsage: async () => ({ capacityBytes: 2n ** 40n, usedBytes: 0n }),
} as const;

/**
 * `restore --on-partial=wait` as an init container. What it finds, decides, fences and tells its peers is the product's
 * code. The data directory and the bytes of a copy are simulated.
 */
export class Restore {
  readonly serve: Server;
  /** Ids of the timelines that it has tried. */
  readonly tried = new Set<string>();
  private readonly process = new AbortController();
  private readonly neon: Neon;
  private readonly safekeeper: Safekeeper;
  private readonly map: TimelineMap;

  constructor(neon: Neon, safekeeper: Safekeeper) {
    this.neon = neon;
    this.safekeeper = safekeeper;
    this.map = timelineMapOf(neon, safekeeper);
    const listener = createListener(() => this.map);
    this.serve = ({ method, path, headers = {} }) => {
      const sent = { status: 0, text: '' };
      const response = {
        writeHead: (status: number) => (sent.status = status),
        end: (text: string) => (sent.text = text),
      };
      listener({ method, url: path, headers } as never, response as never);
      return sent;
    };
  }

  kill(): void {
    this.process.abort(new Failure('Stopped', 'restore was killed'));
  }

  /** Resolves with true when the safekeeper may start, and with false when it was killed. */
  async run(host: Host, flags: RestoreFlags): Promise<boolean> {
    const killed = this.process.signal;
    while (!killed.aborted) {
      const options = { ...this.optionsFor(host, flags), ...flags.placement };
      const summary = await runUntilStart(options, async () => options, killed);
      if (isComplete(summary) || canBeLeftToOperator(summary)) break;
      await this.neon.time.sleep(CRASH_LOOP_MS);
    }
    return !killed.aborted;
  }

  /** One bounded run over the named replicas of a disk in use. False when it was killed. */
  async repair(host: Host, flags: RestoreFlags, list: readonly TenantTimelineId[]): Promise<boolean> {
    const faults: RunOptions['faults'] = new Map(
      list.map((id) => [`${id.tenantId}/${id.timelineId}`, { id, reason: 'ReplicaDamaged', problem: 'requested' }]),
    );
    const options = {
      ...this.optionsFor(host, flags),
      ...flags.placement,
      list,
      faults,
      replaceHollow: true,
      unknownTimeoutMs: 15_000,
    };
    await new Run(options).run(this.process.signal);
    return !this.process.signal.aborted;
  }

  private optionsFor(host: Host, { peerUrls, members, storageControllerUrl: url }: RestoreFlags): RunOptions {
    const { clock, network, random } = host;
    const http = network.client(this.process.signal) as HttpClient;
    const log = loggerOf(host, `restore ${this.safekeeper.id}`);
    const tally = new Tally({
      onFound: () => undefined,
      onSilence: (problems) => log.info({ problems }, 'unreachable'),
      onLater: ({ timelineId }, reason, message) => log.info({ timelineId, message }, reason),
      onEnded: ({ timelineId }, outcome) => {
        this.tried.add(timelineId);
        log.info({ timelineId, ...outcome }, 'ended');
      },
    });
    return {
      ...SETTINGS,
      peerUrls,
      declared: members?.map((id) => BigInt(id) as SafekeeperId),
      storageController: url === undefined ? undefined : new StorageControllerClient({ http, url }),
      map: this.map,
      files: this.map.files,
      pull: this.pull,
      copyAhead: this.copyAhead,
      sinceMs: clock.monotonicMs(),
      quarantinedTerms: new Map(),
      fences: new Map(),
      faults: new Map(),
      transfers: new TransferRegistry(clock),
      random: () => `${random.between(0, 2 ** 31)}`,
      http,
      tally,
      clock,
      log,
    };
  }

  /** Only takes its time, in which anything may happen. The model check decides which bytes may be kept. */
  private readonly copyAhead: typeof copyCommitted = async (_map, _peer, { timelineId }, _options, signal) => {
    const { neon } = this;
    neon.emit('copyAhead', neon.timeline(timelineId)!);
    await neon.time.sleep(neon.copyMs(), signal);
    const remove = async () => void neon.emit('prefixRemoved');
    return { sizeBytes: 0, complete: async () => undefined, [Symbol.asyncDispose]: remove };
  };

  /** Like the real one, it refuses a snapshot that has gaps or ends early. */
  private readonly pull: typeof pullFrom = async (_map, { host }, promise, _rule, _options, signal) => {
    const { neon, safekeeper: recipient } = this;
    const [timeline, donor] = [neon.timeline(promise.id.timelineId)!, neon.safekeeperAt(host)!];
    const source = donor.replica(timeline);
    const broken = new Failure('SnapshotBroken', `the snapshot from ${host} is incomplete`);
    if (source === undefined || source.damage !== undefined) throw broken;
    const sent = statusOf(timeline, donor);
    if (sent.lastLogTerm < promise.lastLogTerm || sent.flushLsn < promise.flushLsn) throw broken;
    const replica = { ...source, term: Math.max(source.term, Number(promise.termFloor)) };
    if (promise.membership !== undefined) {
      const { generation, members, newMembers } = promise.membership;
      const idOf = ({ id }: { readonly id: SafekeeperId }) => Number(id);
      adopt(replica, { generation, members: members.map(idOf), newMembers: newMembers?.map(idOf) });
    }
    if (!(await neon.transfer({ by: 'restore', timeline, donor, recipient, replica }, signal))) throw broken;
    recipient.install(timeline, replica);
    return { safekeeperHost: host };
  };
}

function statusOf(timeline: Timeline, safekeeper: Safekeeper) {
  return parseTimelineStatus(JSON.stringify(statusJson(timeline, safekeeper.id, safekeeper.disk.get(timeline)!)));
}

/** As much of a loaded data directory as `restore` reads. Its replicas have no WAL files, like offloaded ones. */
function timelineMapOf(neon: Neon, safekeeper: Safekeeper): TimelineMap {
  const load = (timeline: Timeline) => {
    const status = statusOf(timeline, safekeeper);
    const id = { tenantId: status.tenantId, timelineId: status.timelineId };
    return { ...status, id, controlFile: { ...status, eviction: { kind: 'Offloaded' } } };
  };
  const find = ({ timelineId }: TenantTimelineId) => {
    const timeline = neon.timeline(timelineId)!;
    return safekeeper.disk.has(timeline) ? { kind: 'Present', timeline: load(timeline) } : { kind: 'NotFound' };
  };
  return {
    safekeeperId: BigInt(safekeeper.id),
    files: { status: async () => ({ kind: 'Directory' }) },
    dataDirectory: SETTINGS.dataDirectory,
    directoryOf: () => SETTINGS.dataDirectory,
    unloaded: [],
    find,
    get: (id: TenantTimelineId) => find(id).timeline,
    list: () => [...safekeeper.disk.keys()].map(load),
    get count() {
      return safekeeper.disk.size;
    },
  } as unknown as TimelineMap;
}

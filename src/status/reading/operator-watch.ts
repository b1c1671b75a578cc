import { CLUSTER_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { DEFAULT_LEASE_TIMES, type Lease, LEASES } from '../../kube/leadership/lease-record.ts';
import { keyOf, nameOf, type ObjectKey, objectKey } from '../../kube/object.ts';
import { listObjects } from '../objects/objects.ts';
import { isAbsent, type OperatorNotice } from '../model/operator-notice.ts';
import { findStartProblems } from './operator-pods.ts';

const INTERVAL_MS = 10_000;
/**
 * The wait before a lease that seems abandoned is read again, as a fraction of the lease's duration. That is long
 * enough for a renewal, or for another operator to take over.
 */
const SECOND_LOOK_AFTER = 1 / 3;
/** How many leases are read concurrently. Usually all clusters share one lease. */
const LEASES_AT_ONCE = 8;

/** What reading one lease has shown. `Renewed`: an operator is running. `Unsure`: the lease has to be read again. */
type Finding = OperatorNotice | 'Renewed' | 'Unsure';

/**
 * Finds out whether an operator is running for the clusters of one namespace, or of all. A running operator keeps renewing the Lease that
 * the clusters' statuses name. Clocks may differ, so a Lease that seems abandoned is read twice before that is reported.
 */
export class OperatorWatch implements AsyncDisposable {
  private readonly client: KubeClient;
  private readonly clock: Clock;
  private readonly namespace: string | undefined;
  private readonly ended = new AbortController();
  private running: Promise<void> | undefined;
  /** Version of each lease at the last read; undefined for a missing one. */
  private readonly versions = new Map<ObjectKey, string | undefined>();
  private known: readonly OperatorNotice[] = [];
  private longestLeaseMs = DEFAULT_LEASE_TIMES.durationMs;

  constructor(client: KubeClient, clock: Clock, namespace: string | undefined) {
    this.client = client;
    this.clock = clock;
    this.namespace = namespace;
  }

  /** Result of the last read. */
  get notices(): readonly OperatorNotice[] {
    return this.known;
  }

  /** Checks once whether an operator is running, and returns the notices. Throws if the API server is unreachable. */
  async check(): Promise<readonly OperatorNotice[]> {
    let findings = await this.lookOnce();
    if (findings.includes('Unsure')) {
      await this.clock.sleep(SECOND_LOOK_AFTER * this.longestLeaseMs, this.ended.signal);
      findings = await this.lookOnce();
    }
    this.known = findings.filter((finding) => typeof finding !== 'string');
    return this.known;
  }

  /**
   * Checks now, and then regularly until disposed. While the API server does not respond, `notices` keeps its last
   * value.
   */
  async start(): Promise<void> {
    await this.check().catch(() => undefined);
    this.running = this.keepLooking();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    await this.running;
  }

  private async keepLooking(): Promise<void> {
    const { signal } = this.ended;
    while (!signal.aborted) {
      await this.clock.sleep(INTERVAL_MS, signal).catch(() => undefined);
      await this.check().catch(() => undefined);
    }
  }

  private async lookOnce(): Promise<Finding[]> {
    try {
      const { clusters, hasStatuses } = await this.clustersByLease();
      const findings = await mapBounded([...clusters], LEASES_AT_ONCE, ([lease, keys]) => this.judge(lease, keys));
      const isAtWork = hasStatuses && !findings.some((finding) => typeof finding !== 'string' && isAbsent(finding));
      return isAtWork ? findings : [...findings, ...(await findStartProblems(this.client, this.ended.signal))];
    } catch (error) {
      return [forbidden(error, 'the clusters')];
    }
  }

  private async judge(key: ObjectKey, clusters: readonly ObjectKey[]): Promise<Finding> {
    try {
      const lease = await this.read(key);
      const version = lease?.metadata.resourceVersion;
      if (isHeld(lease)) this.longestLeaseMs = Math.max(this.longestLeaseMs, durationMs(lease));
      const isSeen = this.versions.has(key);
      const isSame = this.versions.get(key) === version;
      this.versions.set(key, version);
      if (isHeld(lease) && (isFresh(lease, this.clock.wallTimeMs()) || (isSeen && !isSame))) return 'Renewed';
      return isSeen && isSame ? { kind: 'Absent', lease: key, renewedAt: lease?.spec?.renewTime, clusters } : 'Unsure';
    } catch (error) {
      return forbidden(error, `the lease ${key}`);
    }
  }

  /**
   * Groups the clusters by the lease that their status names. `hasStatuses` is true if there are clusters, and an
   * operator has written the status of each.
   */
  private async clustersByLease(): Promise<{ clusters: Map<ObjectKey, ObjectKey[]>; hasStatuses: boolean }> {
    let hasStatuses: boolean | undefined;
    const clusters = new Map<ObjectKey, ObjectKey[]>();
    const selection = this.namespace === undefined ? {} : { namespace: this.namespace };
    const restart = () => clusters.clear();
    const all = listObjects<SafekeeperCluster>(this.client, CLUSTER_RESOURCE, selection, this.ended.signal, restart);
    for await (const cluster of all) {
      hasStatuses = hasStatuses !== false && cluster.status?.message !== undefined;
      const { lease } = cluster.status ?? {};
      if (lease === undefined) continue;
      const keys = clusters.get(objectKey(lease)) ?? [];
      keys.push(keyOf(cluster));
      clusters.set(objectKey(lease), keys);
    }
    return { clusters, hasStatuses: hasStatuses === true };
  }

  private async read(key: ObjectKey): Promise<Lease | undefined> {
    try {
      return await this.client.get(LEASES, nameOf(key), this.ended.signal);
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }
}

/** A released lease has no holder. */
function isHeld(lease: Lease | undefined): lease is Lease {
  return (lease?.spec?.holderIdentity ?? '') !== '';
}

function isFresh(lease: Lease, nowMs: number): boolean {
  return Math.abs(nowMs - Date.parse(lease.spec?.renewTime ?? '')) <= durationMs(lease);
}

function durationMs({ spec }: Lease): number {
  const seconds = spec?.leaseDurationSeconds;
  return seconds === undefined ? DEFAULT_LEASE_TIMES.durationMs : seconds * 1_000;
}

/** Turns a `Forbidden` error into a notice, so that the rest of the status is still shown. Throws any other error. */
function forbidden(error: unknown, what: string): OperatorNotice {
  if (isApiError(error, 'Forbidden')) return { kind: 'Unknown', problem: `you may not read ${what}` };
  throw error;
}

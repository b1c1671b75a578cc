import { LRUCache } from 'lru-cache';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';

/** Time after which a WAL service that could not be used is tried again. */
const TRY_AGAIN_MS = 10 * 60_000;

/** Remembers the ports of the donors' WAL services, and which donors have none that can be used. */
export class WalServices {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly ports = new LRUCache<string, number>({ max: limits.pullHostsMax });
  private readonly unusableUntilMs = new LRUCache<string, number>({ max: limits.pullHostsMax });

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
  }

  isUsable(host: string): boolean {
    return this.clock.monotonicMs() >= (this.unusableUntilMs.get(host) ?? 0);
  }

  portOf(host: string): number | undefined {
    return this.ports.get(host);
  }

  learn(host: string, port: number): void {
    this.ports.set(host, port);
  }

  giveUp(host: string): void {
    this.ports.delete(host);
    this.unusableUntilMs.set(host, this.clock.monotonicMs() + TRY_AGAIN_MS);
  }
}

/** What people can do to have the WAL service of a donor used, which sends timelines that its snapshots cannot. */
export function walServiceRemedy(host: string): string {
  return host.startsWith('https:')
    ? 'enable TLS for its WAL service (--listen-pg) with --enable-tls-wal-service-api, or give its address with http://'
    : 'make its WAL service (--listen-pg) reachable from here';
}

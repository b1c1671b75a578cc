import { LRUCache } from 'lru-cache';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';

/** Time after which a WAL service that could not be used is tried again. */
const TRY_AGAIN_MS = 10 * 60_000;

/**
 * Remembers the port of each donor's WAL service, which streams WAL over the Postgres protocol. It also remembers the
 * donors whose WAL service could not be used recently.
 */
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

/** Tells the user how to make a donor's WAL service usable. That service can send timelines too long for a snapshot. */
export function walServiceRemedy(host: string): string {
  return host.startsWith('https:')
    ? 'enable TLS for its WAL service (--listen-pg) with --enable-tls-wal-service-api, or give its address with http://'
    : 'make its WAL service (--listen-pg) reachable from here';
}

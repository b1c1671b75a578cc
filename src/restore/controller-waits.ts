import { startDeadline, untilAborted } from '../base/deadline.ts';
import type { TenantId } from '../domain/ids.ts';
import type { OwnershipEvidence } from '../domain/observation.ts';

/**
 * How long a timeline's restore waits for the storage controller. A request may be queued for a while, because the
 * controller answers only ten requests a second for each tenant.
 */
const PATIENCE_MS = 10_000;
/**
 * If the requests about this many tenants are overdue, a whole pageserver or the storage controller is taken to be
 * down. No more requests are sent until one of them ends.
 */
const OVERDUE_TENANTS_MAX = 8;

/**
 * Keeps slow requests to the storage controller from delaying the safekeeper's start. The controller forwards a request
 * to the tenant's pageserver. If that pageserver's machine is dead, the request hangs until it times out. Only a few
 * timelines are restored at once, so these timeouts would add up, while other tenants need the safekeeper.
 */
export class ControllerWaits {
  private readonly overdue = new Set<TenantId>();

  /**
   * Sends a request (`question`) about a timeline of the tenant. Returns `NoAnswer` if the response takes longer than
   * `PATIENCE_MS`. The request then keeps running, so that its response is cached when the timeline is tried again.
   * Until that request ends, all timelines of the tenant get `NoAnswer` at once. Throws only the signal's reason.
   */
  async ask(tenant: TenantId, question: () => Promise<OwnershipEvidence>, signal: AbortSignal) {
    const { overdue } = this;
    if (overdue.has(tenant) || overdue.size >= OVERDUE_TENANTS_MAX) return 'NoAnswer';
    const response = question();
    using deadline = startDeadline(PATIENCE_MS, "the storage controller's response", signal);
    try {
      return await untilAborted(response, deadline.signal);
    } catch {
      signal.throwIfAborted();
      overdue.add(tenant);
      const forget = () => overdue.delete(tenant);
      void response.then(forget, forget);
      return 'NoAnswer';
    }
  }
}

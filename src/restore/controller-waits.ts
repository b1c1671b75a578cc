import { startDeadline, untilAborted } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import type { TenantId } from '../domain/ids.ts';
import type { OwnershipEvidence } from '../domain/observation.ts';

/** If the questions about this many tenants are overdue, a whole pageserver or the storage controller is down. */
const OVERDUE_TENANTS_MAX = 8;

/**
 * Keeps unanswered questions to the storage controller from delaying the safekeeper's start. The controller passes a question on to the
 * tenant's pageserver, and a dead machine lets it run into its timeout. Only a few timelines are restored at once, so these timeouts would
 * add up to hours, while other tenants need the safekeeper.
 */
export class ControllerWaits {
  private readonly overdue = new Set<TenantId>();

  /**
   * Waits for the response as long as for that of a safekeeper, and otherwise returns `NoAnswer`. The question then stays open, so that its
   * response is cached when the timeline is tried again. Until it ends, the tenant's timelines get `NoAnswer` at once. Throws only the
   * signal's reason.
   */
  async ask(tenant: TenantId, question: () => Promise<OwnershipEvidence>, signal: AbortSignal) {
    const { overdue } = this;
    if (overdue.has(tenant) || overdue.size >= OVERDUE_TENANTS_MAX) return 'NoAnswer';
    const response = question();
    using deadline = startDeadline(limits.probeTimeoutMs, "the storage controller's response", signal);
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

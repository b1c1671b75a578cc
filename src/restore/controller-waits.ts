import { startDeadline, untilAborted } from '../base/deadline.ts';
import type { TenantId } from '../domain/ids.ts';
import type { OwnershipEvidence } from '../domain/observation.ts';

/** Long enough for a question that waits behind others, because the controller answers only ten a second for each tenant. */
const PATIENCE_MS = 10_000;
/** If the questions about this many tenants are overdue, a whole pageserver or the storage controller is down. */
const OVERDUE_TENANTS_MAX = 8;

/**
 * Keeps unanswered questions to the storage controller from delaying the safekeeper's start. The controller passes a question on to the
 * tenant's pageserver, and a dead machine lets it run into its timeout. Only a few timelines are restored at once, so these timeouts would
 * add up, while other tenants need the safekeeper.
 */
export class ControllerWaits {
  private readonly overdue = new Set<TenantId>();

  /**
   * Returns `NoAnswer` if the response takes longer than `PATIENCE_MS`. The question then stays open, so that its
   * response is cached when the timeline is tried again. Until it ends, the tenant's timelines get `NoAnswer` at once. Throws only the
   * signal's reason.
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

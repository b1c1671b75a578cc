import type { Clock } from '../../../base/clock.ts';
import { startDeadline } from '../../../base/deadline.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { Reading } from '../../../domain/observation.ts';
import type { SafekeeperClient } from '../../../safekeeper/http-api/client.ts';

/** How long a replaced safekeeper may take to respond. Each copy waits for it, and it is normally unreachable. */
const PRESENCE_TIMEOUT_MS = 1_000;

/** Whether a safekeeper responds at all, and when it was asked. */
export type Presence = Omit<Reading, 'id'>;

/** Asks for its id, which needs no token. Any response, even a refusal, shows that a process runs there. */
export async function readPresence(
  client: Pick<SafekeeperClient, 'nodeStatus' | 'url'>,
  clock: Pick<Clock, 'monotonicMs'>,
  signal: AbortSignal,
): Promise<Presence> {
  const startedMs = clock.monotonicMs();
  using deadline = startDeadline(PRESENCE_TIMEOUT_MS, `GET ${client.url}/v1/status`, signal);
  const answer = await client.nodeStatus(deadline.signal).then(
    ({ id }) => ({ kind: 'Unknown', problem: `${client.url} responds with id ${id}` }) as const,
    (error: unknown) => {
      const isUnreachable = error instanceof Failure && ['Unreachable', 'DeadlineExceeded'].includes(error.reason);
      return { kind: isUnreachable ? 'Unreachable' : 'Unknown', problem: describeError(error) } as const;
    },
  );
  return { startedMs, finishedMs: clock.monotonicMs(), answer };
}

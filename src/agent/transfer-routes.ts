import { Failure } from '../base/failure.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { PeerClient } from '../safekeeper/http-api/peer-client.ts';
import { donate } from '../transfer/donor/donate.ts';
import { handlePullRequest } from '../transfer/recipient/pull.ts';
import { encodeZeroRuns, ZERO_RUNS } from '../transfer/stream/zero-runs.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import type { TransferKind, TransferProgress, TransferTotals } from '../transfer/transfer-progress.ts';
import { type AgentContext, bytesPerSecond } from './context.ts';
import { parsePullBody, pathDestinationId, pathTimeline } from './request-parsing.ts';
import { jsonReply } from './reply.ts';
import type { Handler } from './request-listener.ts';

/**
 * `GET …/snapshot/N`: the timeline as an archive for safekeeper N. After an error in the stream, the connection is
 * closed before the body is complete.
 */
export function snapshotRoute(context: AgentContext): Handler {
  return async (call) => {
    const id = pathTimeline(call);
    const destination = pathDestinationId(call);
    const timeline = context.timelines.get(id);
    const { zeros } = context.timelines.memory;
    return {
      kind: 'stream',
      open: (signal) => streamSnapshot(context, timeline, destination, signal),
      coding: { name: ZERO_RUNS, encode: (content) => encodeZeroRuns(content, zeros) },
    };
  };
}

/** `POST /v1/pull_timeline`. A client that disconnects cancels its pull. */
export function pullRoute(context: AgentContext): Handler {
  return async (call) => {
    const { timelines, transfers, http, remoteStorage, stallTimeoutMs, clock } = context;
    const startedMs = clock.monotonicMs();
    const options = {
      connect: (url: string) => new PeerClient({ http, url }),
      transfers,
      remoteStorage,
      stallTimeoutMs,
    };
    const request = parsePullBody(await call.readBody());
    try {
      const { safekeeperHost } = await handlePullRequest(timelines, request, options, call.signal);
      if (safekeeperHost !== null) {
        const { tenantId: tenant, timelineId: timeline } = request;
        const elapsedMs = Math.round(clock.monotonicMs() - startedMs);
        timelines.log.info({ tenant, timeline, donor: safekeeperHost, elapsedMs }, 'timeline pulled');
      }
      return jsonReply({ safekeeper_host: safekeeperHost });
    } catch (error) {
      countFailure(context, 'Pull', error);
      throw error;
    }
  };
}

async function* streamSnapshot(
  context: AgentContext,
  timeline: Timeline,
  destination: SafekeeperId,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { safekeeperId: source, files, transfers, remoteStorage, afterSnapshotList } = context;
  using transfer = transfers.begin('Snapshot', timeline.id, destination.toString());
  const hook = afterSnapshotList === undefined ? {} : { afterList: afterSnapshotList };
  // Assume a disconnect until the outcome is known: a disconnect ends this generator without an error, so that only
  // `finally` runs.
  let failure: unknown = new Failure('ClientGone', 'the client closed the connection');
  try {
    const parties = { source, destination, remoteStorage };
    const { memory } = context.timelines;
    yield* donate(timeline, { ...parties, files, memory, meter: transfer.meter, ...hook }, signal);
    failure = undefined;
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    if (failure !== undefined) countFailure(context, 'Snapshot', signal.aborted ? signal.reason : failure);
  }
}

function countFailure({ metrics }: AgentContext, kind: TransferKind, error: unknown): void {
  metrics.transferFailures.inc({ kind, reason: error instanceof Failure ? error.reason : 'InternalError' });
}

/**
 * `GET /v1/debug/transfers`, which only agents have: `{running: [{kind: "Pull" | "Snapshot", tenant_id, timeline_id,
 * peer, started_at, elapsed_ms, bytes, total_bytes, segments, bytes_per_second}], totals: {pull, snapshot}}`. `peer` is
 * the URL of the donor or the id of the recipient. `total_bytes` is null until known. Totals since the start are
 * `{bytes, segments, started}`.
 */
export function transferProgress(context: AgentContext): Handler {
  return async () => {
    const { transfers } = context;
    return jsonReply({
      running: transfers.list().map(progressToJson),
      totals: { pull: totalsToJson(transfers.totals('Pull')), snapshot: totalsToJson(transfers.totals('Snapshot')) },
    });
  };
}

function progressToJson(progress: TransferProgress) {
  const { kind, id, peer, startedAtMs, elapsedMs, bytes, totalBytes, segments } = progress;
  return {
    kind,
    tenant_id: id.tenantId,
    timeline_id: id.timelineId,
    peer,
    started_at: new Date(startedAtMs).toISOString(),
    elapsed_ms: Math.round(elapsedMs),
    bytes,
    total_bytes: totalBytes ?? null,
    segments,
    bytes_per_second: bytesPerSecond(progress),
  };
}

function totalsToJson({ bytes, segments, started }: TransferTotals) {
  return { bytes, segments, started };
}

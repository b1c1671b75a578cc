import type { IncomingMessage, RequestListener } from 'node:http';
import { describeError } from '../base/failure.ts';
import type { Logger } from '../base/log.ts';
import {
  formatTenantTimelineId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantTimelineId,
} from '../domain/ids.ts';
import { formatLsn, INVALID_LSN } from '../domain/lsn.ts';
import type { Membership } from '../domain/membership.ts';
import type { HttpRequest } from '../http/client.ts';
import { stringifyLosslessJson } from '../http/json.ts';
import { Router } from '../http/router.ts';
import { ALL_ADDRESSES, listen, type ListenOptions } from '../http/server.ts';
import { membershipToJson } from '../safekeeper/control-file/control-file-json.ts';
import { BEING_RESTORED, RESTORE_HEADER } from '../safekeeper/http-api/api.ts';
import type { Call } from '../safekeeper/http-api/client.ts';
import { PeerClient } from '../safekeeper/http-api/peer-client.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';

const LOOPBACK = /^(127\.[0-9.]+|\[::1\]|localhost)$/;

/**
 * A client for a peer that may be a running safekeeper, or may still be in `restore` itself. It adds a header to each
 * request, because a peer in `restore` answers only requests with that header.
 */
export class RestoringPeerClient extends PeerClient {
  protected override toRequest(call: Call): HttpRequest {
    const request = super.toRequest(call);
    return { ...request, headers: { ...request.headers, [RESTORE_HEADER]: 'true' } };
  }
}

/** Address at which the restored safekeeper will listen. */
export type PeerServerAddress = Pick<ListenOptions, 'tls'> & { readonly url: string };

interface PeerResponse {
  readonly status: number;
  readonly body: unknown;
}

/** What `restore` can tell its peers from the disk alone, while it still checks which timelines have moved away. */
export interface DiskContents {
  readonly safekeeperId: SafekeeperId;
  /** Configurations of all timelines with a readable control file. */
  readonly read: () => Promise<ReadonlyArray<TenantTimelineId & { readonly membership: Membership }>>;
}

/**
 * Answers peers that ask for the membership configurations on this disk. That is needed when several safekeepers start at the
 * same time, for example after a power cut. Otherwise nobody would respond, and each would wait for the others.
 */
export function answerFromDisk(contents: DiskContents): RequestListener {
  let dump: Promise<unknown> | undefined;
  const none = formatLsn(INVALID_LSN);
  const readDump = async () => ({
    timelines: (await contents.read()).map(({ tenantId, timelineId, membership }) => ({
      tenant_id: tenantId,
      timeline_id: timelineId,
      control_file: {
        mconf: membershipToJson(membership),
        peer_horizon_lsn: none,
        backup_lsn: none,
        remote_consistent_lsn: none,
      },
      memory: { flush_lsn: none },
    })),
  });
  return ({ method, url = '', headers }, response) => {
    const send = ({ status, body }: PeerResponse) => {
      response.writeHead(status, { 'content-type': 'application/json', connection: 'close' });
      response.end(stringifyLosslessJson(body));
    };
    const path = url.split('?')[0];
    if (headers[RESTORE_HEADER] === undefined || method !== 'GET') send(STARTING);
    else if (path === '/v1/status') send({ status: 200, body: { id: contents.safekeeperId } });
    else if (path !== '/v1/debug_dump') send(STARTING);
    else
      (dump ??= readDump()).then(
        (body) => send({ status: 200, body }),
        () => send(STARTING),
      );
  };
}

/** Starts a server at the safekeeper's own address. Undefined when that address cannot be used. */
export async function answerAt(
  address: PeerServerAddress,
  listener: RequestListener,
  log: Logger,
): Promise<AsyncDisposable | undefined> {
  const { hostname, port, protocol } = new URL(address.url);
  if (protocol === 'https:' && address.tls === undefined) {
    log.warn(
      { url: address.url },
      'restore cannot respond to peers that wait for this safekeeper: an https address needs --tls-cert and --tls-key',
    );
    return undefined;
  }
  const options = { port: Number(port || (protocol === 'https:' ? 443 : 80)), ...tlsOf(address) };
  const host = LOOPBACK.test(hostname) ? hostname.replace(/[[\]]/g, '') : ALL_ADDRESSES;
  try {
    return await listen(listener, { ...options, host });
  } catch (error) {
    log.warn(
      { url: address.url, problem: describeError(error) },
      "restore cannot listen on this safekeeper's address, so peers that wait for it get no response",
    );
    return undefined;
  }
}

function tlsOf({ tls }: PeerServerAddress): Pick<ListenOptions, 'tls'> {
  return tls === undefined ? {} : { tls };
}

/**
 * Answers the `restore` of other safekeepers, at the address of our own safekeeper, which does not run yet. It reports
 * the safekeeper's id and lists the timelines on its disk. So safekeepers that wait for each other learn whether any of
 * them has a timeline.
 *
 * A request for a timeline's status gets 503, as from a safekeeper that is starting, if the replica was on the disk
 * before this restore. Any other timeline is "not found" or "deleted", even once this restore has copied it, so that no
 * peer waits for it. Requests without `RESTORE_HEADER` always get 503.
 */
export function createListener(map: TimelineMap, isSealed: (id: TenantTimelineId) => boolean): RequestListener {
  const onDisk = () => [...map.list(), ...map.unloaded].map(({ id }) => id);
  const keys = new Set(
    onDisk()
      .filter((id) => !isSealed(id))
      .map(formatTenantTimelineId),
  );
  const list = () => onDisk().map(({ tenantId, timelineId }) => ({ tenant_id: tenantId, timeline_id: timelineId }));
  const router = new Router<(params: Readonly<Record<string, string>>) => PeerResponse>()
    .add('GET', '/v1/status', () => ({ status: 200, body: { id: map.safekeeperId } }))
    .add('GET', '/v1/tenant/timeline', () => ({ status: 200, body: list() }))
    .add('GET', '/v1/tenant/:tenant/timeline/:timeline', ({ tenant = '', timeline = '' }) => {
      const tenantId = parseTenantId(tenant);
      const timelineId = parseTimelineId(timeline);
      if (tenantId === undefined || timelineId === undefined) return notFound('no such path');
      const id = { tenantId, timelineId };
      return keys.has(formatTenantTimelineId(id)) ? STARTING : timelineAnswer(map, id);
    });
  return (request, response) => {
    const { status, body } = answerOf(router, request);
    // Close the connection, because the next request may be meant for the safekeeper itself, once that has started.
    response.writeHead(status, { 'content-type': 'application/json', connection: 'close' });
    response.end(stringifyLosslessJson(body));
  };
}

const STARTING: PeerResponse = {
  status: 503,
  body: { msg: BEING_RESTORED },
};

function answerOf(
  router: Router<(params: Readonly<Record<string, string>>) => PeerResponse>,
  { method = '', url = '', headers }: IncomingMessage,
): PeerResponse {
  if (headers[RESTORE_HEADER] === undefined) return STARTING;
  const match = router.match(method, url.split('?')[0] ?? '');
  return match === undefined ? notFound('no such path') : match.handler(match.params);
}

/** Responds "not found" or "deleted", in the same words as a real safekeeper. */
function timelineAnswer(map: TimelineMap, id: TenantTimelineId): PeerResponse {
  const isDeleted = map.find(id).kind === 'Deleted';
  const msg = `NotFound: timeline ${formatTenantTimelineId(id)} ${isDeleted ? 'deleted' : 'not found'}`;
  return { status: 404, body: { msg, restoring: true } };
}

function notFound(message: string): PeerResponse {
  return { status: 404, body: { msg: `NotFound: ${message}` } };
}

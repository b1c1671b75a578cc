import { Router } from '../http/router.ts';
import type { Access } from './access.ts';
import type { AgentContext } from './context.ts';
import { debugDump } from './debug-dump.ts';
import { digestRoute } from './digest-route.ts';
import { jsonReply } from './reply.ts';
import type { Handler, Route } from './request-listener.ts';
import {
  checkpointRoute,
  createRoute,
  deleteRoute,
  deleteTenantRoute,
  excludeRoute,
  listTimelines,
  switchMembershipRoute,
  termBumpRoute,
  timelineStatus,
} from './timeline-routes.ts';
import { pullRoute, snapshotRoute, transferProgress } from './transfer-routes.ts';

const TIMELINE = '/v1/tenant/:tenant_id/timeline/:timeline_id';

/**
 * All routes of the agent with the permissions they need: the routes of a safekeeper that recovery uses, and
 * `/v1/debug/transfers`.
 */
export function createRoutes(context: AgentContext): Router<Route> {
  const routes: readonly (readonly [method: string, pattern: string, access: Access, handle: Handler])[] = [
    ['GET', '/metrics', 'Anyone', metrics(context)],
    ['GET', '/v1/status', 'Anyone', nodeStatus(context)],
    ['GET', '/v1/utilization', 'SafekeeperOnly', utilization(context)],
    ['GET', '/v1/debug/filesystem_usage', 'SafekeeperOnly', filesystemUsage(context)],
    ['GET', '/v1/debug/transfers', 'SafekeeperOnly', transferProgress(context)],
    ['GET', '/v1/debug_dump', 'SafekeeperOnly', debugDump(context)],
    ['GET', '/v1/tenant/timeline', 'SafekeeperOnly', listTimelines(context)],
    ['POST', '/v1/tenant/timeline', 'TenantOfBody', createRoute(context)],
    ['DELETE', '/v1/tenant/:tenant_id', 'TenantOfPath', deleteTenantRoute(context)],
    ['GET', TIMELINE, 'TenantOfPath', timelineStatus(context)],
    ['DELETE', TIMELINE, 'TenantOfPath', deleteRoute(context)],
    ['PUT', `${TIMELINE}/exclude`, 'TenantOfPath', excludeRoute(context)],
    ['PUT', `${TIMELINE}/membership`, 'TenantOfPath', switchMembershipRoute(context)],
    ['POST', `${TIMELINE}/term_bump`, 'TenantOfPath', termBumpRoute(context)],
    ['POST', `${TIMELINE}/checkpoint`, 'SafekeeperOnly', checkpointRoute(context)],
    ['GET', `${TIMELINE}/digest`, 'TenantOfPath', digestRoute(context)],
    ['GET', `${TIMELINE}/snapshot/:destination_id`, 'TenantOfPath', snapshotRoute(context)],
    ['POST', '/v1/pull_timeline', 'SafekeeperOnly', pullRoute(context)],
  ];
  const router = new Router<Route>();
  for (const [method, pattern, access, handle] of routes) router.add(method, pattern, { access, handle });
  return router;
}

/** `GET /v1/status`: the safekeeper's id. */
function nodeStatus(context: AgentContext): Handler {
  return async () => jsonReply({ id: context.safekeeperId });
}

/** `GET /v1/utilization`. */
function utilization(context: AgentContext): Handler {
  return async () => jsonReply({ timeline_count: context.timelines.count });
}

/** `GET /v1/debug/filesystem_usage`: usage of the file system that holds the data directory. */
function filesystemUsage(context: AgentContext): Handler {
  return async () => {
    const { capacityBytes, usedBytes } = await context.diskUsage(context.dataDirectory);
    return jsonReply({
      capacity_bytes: capacityBytes,
      data_dir: context.dataDirectory,
      usage_bytes: usedBytes,
    });
  };
}

/** `GET /metrics`, in the text format of Prometheus. */
export function metrics({ registry }: AgentContext): Handler {
  return async () => ({
    kind: 'text',
    status: 200,
    contentType: registry.contentType,
    text: await registry.metrics(),
  });
}

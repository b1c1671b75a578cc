import { jsonReply } from './reply.ts';
import type { AgentContext } from './context.ts';
import type { Handler } from './request-listener.ts';

/** `GET /v1/status`: the safekeeper's id. */
export function nodeStatus(context: AgentContext): Handler {
  return async () => jsonReply({ id: context.safekeeperId });
}

/** `GET /v1/utilization`. */
export function utilization(context: AgentContext): Handler {
  return async () => jsonReply({ timeline_count: context.timelines.count });
}

/** `GET /v1/debug/filesystem_usage`: usage of the file system that holds the data directory. */
export function filesystemUsage(context: AgentContext): Handler {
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

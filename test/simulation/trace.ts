import { KUBERNETES_URL } from './product/operator.ts';
import type { World } from './world.ts';

/** Adds to the trace, if there is one, what the product changes: on safekeepers, and in Kubernetes. */
export function traceTraffic({ trace, network, kubernetes }: World): void {
  if (trace === undefined) return;
  network.observers.add(({ method, url, body = '' }, reply) => {
    if (method === 'GET' || url.startsWith(KUBERNETES_URL)) return;
    trace(`  ${method} ${url} ${body} -> ${typeof reply === 'string' ? reply : `${reply.status} ${reply.text}`}`);
  });
  kubernetes.observers.add(({ plural, type, object }) => {
    if (plural === 'pods' || plural === 'events') return;
    const {
      state,
      message,
      conditions: _,
      ...rest
    } = (object.status ?? object.spec ?? object) as Record<string, unknown>;
    trace(`  ${type} ${object.metadata.name} ${JSON.stringify({ state, message, ...rest })}`);
  });
}

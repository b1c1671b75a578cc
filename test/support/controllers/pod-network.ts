import { type Pod, PODS } from '../../../src/kube/core-objects.ts';
import {
  type DownloadRequest,
  HttpClient,
  type HttpClientOptions,
  type HttpRequest,
} from '../../../src/http/client.ts';
import { patchStatus } from '../kube/patch-status.ts';
import { REFUSING_URL } from '../refusing-url.ts';
import type { TestWorld } from './test-operator.ts';

const never = new AbortController().signal;
/** Of the safekeepers' pods. */
export const LABELS = { app: 'safekeeper' };

/** Redirects requests for pods' addresses to the safekeepers of this test. */
export class PodNetwork {
  private readonly routes = new Map<string, string>();

  readonly openHttp = (options: HttpClientOptions): HttpClient => {
    const route = <Request extends DownloadRequest>(request: Request): Request => {
      const { origin } = new URL(request.url);
      // Connections to other addresses are refused.
      return { ...request, url: request.url.replace(origin, this.routes.get(origin) ?? REFUSING_URL) };
    };
    return new (class extends HttpClient {
      override request(request: HttpRequest, signal: AbortSignal) {
        return super.request(route(request), signal);
      }
      override stream(request: HttpRequest, signal: AbortSignal) {
        return super.stream(route(request), signal);
      }
      override download(request: DownloadRequest, signal: AbortSignal) {
        return super.download(route(request), signal);
      }
    })(options);
  };

  route(host: string, url: string | undefined): void {
    if (url === undefined) this.routes.delete(`http://${host}:7676`);
    else this.routes.set(`http://${host}:7676`, url);
  }
}

export async function createPod(world: TestWorld, name: string, podIP: string | undefined, labels = {}): Promise<void> {
  const metadata = { namespace: world.api.namespace, name, labels: { ...LABELS, ...labels } };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name: 'main', image: 'none' }] } };
  await world.client.create<Pod>(PODS, pod, never);
  const status = { podIP, podIPs: podIP === undefined ? undefined : [{ ip: podIP }] };
  await patchStatus(world.client, PODS, metadata, { status }, never);
}

import type { IncomingMessage, RequestListener } from 'node:http';
import { CLUSTER_RESOURCE } from '../../api/names.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { Semaphore } from '../../base/concurrency.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { isRecord, parseJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import type { Logger } from '../../base/log.ts';
import { readRequestBody } from '../../http/server.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { unlessMissing } from '../api-calls.ts';
import type { Pod } from '../pods/pod.ts';
import { readView } from '../pods/read-view.ts';
import { admit, UNCHANGED } from './admit.ts';
import { clusterOfPath, WEBHOOK_TIMEOUT_SECONDS } from './registration.ts';

export interface HandlerOptions {
  readonly client: Pick<KubeClient, 'get' | 'list'>;
  readonly image: string;
  readonly log: Logger;
}

/**
 * Serves AdmissionReviews. It reads everything from the API server, so a replica that does not lead responds alike. After
 * an error the cluster's failure policy decides.
 */
export function admissionHandler(options: HandlerOptions): RequestListener {
  const turns = new Semaphore(REVIEWS_AT_ONCE);
  return (request, response) => {
    review(options, turns, request).then(
      (body) => response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
      (error: unknown) => {
        const isBad = error instanceof SyntaxError || (error instanceof Failure && BAD_REQUESTS.has(error.reason));
        if (!isBad) options.log.warn({ error: describeError(error) }, 'Pod not reviewed');
        response.writeHead(isBad ? 400 : 500).end(isBad ? EXPECTED : "see the operator's log");
      },
    );
  };
}

/** A parsed pod takes many times its size. The others wait with their bodies unread. */
const REVIEWS_AT_ONCE = 8;
const BAD_REQUESTS: ReadonlySet<string> = new Set(['BadReview', 'BodyTooLarge', 'InvalidJson']);
const EXPECTED = 'expected POST /inject/NAMESPACE/CLUSTER with the AdmissionReview of a pod in that namespace';

async function review({ client, image }: HandlerOptions, turns: Semaphore, message: IncomingMessage): Promise<object> {
  const at = clusterOfPath(message.url?.split('?')[0] ?? '');
  using deadline = startDeadline(WEBHOOK_TIMEOUT_SECONDS * 1_000, 'the review', new AbortController().signal);
  // A caller that sends slowly must not keep its turn.
  deadline.signal.addEventListener('abort', () => void (message.complete || message.destroy()));
  using _turn = await turns.acquire(deadline.signal);
  const body = parseJson(await readRequestBody(message, limits.requestBodyBytesMax));
  const { uid, namespace, dryRun, object: pod } = isRecord(body) && isRecord(body['request']) ? body['request'] : {};
  if (at === undefined || namespace !== at.namespace || !isPod(pod)) throw new Failure('BadReview', EXPECTED);
  const object = await unlessMissing(client.get<SafekeeperCluster>(CLUSTER_RESOURCE, at, deadline.signal));
  const spec = parseClusterSpec(object);
  const { patch, warning, refusal } =
    object !== undefined && spec.ok
      ? admit(await readView(client, object, spec.value, deadline.signal), pod, image, dryRun === true)
      : UNCHANGED;
  const encoded = { patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') };
  return {
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    response: {
      uid,
      allowed: refusal === undefined,
      status: refusal === undefined ? undefined : { message: refusal },
      ...(patch.length > 0 ? encoded : {}),
      warnings: warning === undefined ? undefined : [warning],
    },
  };
}

function isPod(value: unknown): value is Pod {
  return (
    isRecord(value) &&
    isRecord(value['metadata']) &&
    isRecord(value['spec']) &&
    Array.isArray(value['spec']['containers'])
  );
}

import type { IncomingMessage, RequestListener } from 'node:http';
import { CLUSTER_RESOURCE } from '../../api/names.ts';
import { parseClusterSpec } from '../../api/parse.ts';
import { podMarks } from '../../api/protection.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { Semaphore } from '../../base/concurrency.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import type { Logger } from '../../base/log.ts';
import { readRequestBody } from '../../http/server.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName } from '../../kube/object.ts';
import { unlessMissing } from '../api-calls.ts';
import type { Pod } from '../pods/pod.ts';
import { readView } from '../pods/read-view.ts';
import { reviewEviction } from '../review-eviction.ts';
import type { ScannedClusters } from '../scanned-cluster.ts';
import { admit, ECHO, UNCHANGED, withNewestFacts } from './admit.ts';
import { NODE_IS_TAKEN } from './claim-guard.ts';
import { clusterOfPath, WEBHOOK_TIMEOUT_SECONDS } from './registration.ts';

export interface HandlerOptions {
  readonly client: Pick<KubeClient, 'get' | 'list' | 'mergePatch'>;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
  readonly image: string;
  readonly log: Logger;
  readonly scanned?: ScannedClusters;
}

/**
 * Handles the API server's requests to the webhook (AdmissionReviews). If the handler fails, the cluster's `failurePolicy` decides whether
 * the new pod is created.
 *
 * The handler reads what it needs from the API server, so it works in every operator pod, not only in the leader. The only difference is in
 * the WAL positions that it passes to `restore`: the leader may have newer ones in memory, whereas other pods use those in the cluster's
 * status.
 */
export function admissionHandler(options: HandlerOptions): RequestListener {
  const turns = new Semaphore(REVIEWS_AT_ONCE);
  return (request, response) => {
    review(options, turns, request).then(
      (body) => response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
      (error: unknown) => {
        const isBad = error instanceof SyntaxError || (error instanceof Failure && BAD_REQUESTS.has(error.reason));
        if (!isBad) options.log.warn({ error: describeError(error) }, 'The webhook could not review a request');
        response.writeHead(isBad ? 400 : 500).end(isBad ? EXPECTED : "see the operator's log");
      },
    );
  };
}

/**
 * How many reviews may run at once. The limit saves memory, because a parsed pod takes many times the size of its JSON. Further requests
 * wait with their bodies unread.
 */
const REVIEWS_AT_ONCE = 8;
const BAD_REQUESTS: ReadonlySet<string> = new Set(['BadReview', 'BodyTooLarge', 'InvalidJson']);
const EXPECTED =
  'expected POST /inject/NAMESPACE/CLUSTER or /evict/NAMESPACE/CLUSTER with the AdmissionReview of a pod or an eviction in that namespace';
/**
 * The time limit for reviewing an eviction. It is short, because the API server allows the eviction if no refusal
 * arrives in time.
 */
const EVICTION_REVIEW_MS = 3_000;

async function review(options: HandlerOptions, turns: Semaphore, message: IncomingMessage): Promise<object> {
  const at = clusterOfPath(message.url?.split('?')[0] ?? '');
  using deadline = startDeadline(WEBHOOK_TIMEOUT_SECONDS * 1_000, 'the review', new AbortController().signal);
  // Close the connection if the request has not fully arrived by the deadline. Only `REVIEWS_AT_ONCE` reviews run at once, so a slow caller
  // would hold up other requests.
  deadline.signal.addEventListener('abort', () => {
    if (!message.complete) message.destroy();
  });
  using _turn = await turns.acquire(deadline.signal);
  const body = parseJson(await readRequestBody(message, limits.requestBodyBytesMax));
  const request = isObject(body) && isObject(body['request']) ? body['request'] : {};
  if (at === undefined || request['namespace'] !== at.namespace) throw new Failure('BadReview', EXPECTED);
  const answer = at.route === 'inject' ? answerCreation : answerEviction;
  // Refuse any request about a claim, because the API server sends the webhook only those updates of claims that have to be refused
  // (claim-guard.ts).
  const isClaim = isObject(request['object']) && request['object']['kind'] === 'PersistentVolumeClaim';
  const response = isClaim
    ? { allowed: false, status: { message: NODE_IS_TAKEN } }
    : await answer(options, at, request, deadline.signal);
  return { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', response: { uid: request['uid'], ...response } };
}

type Request = Readonly<Record<string, unknown>>;

async function answerCreation(
  { client, image, scanned }: HandlerOptions,
  at: ObjectName,
  { dryRun, object: pod }: Request,
  signal: AbortSignal,
): Promise<object> {
  if (!isPod(pod)) throw new Failure('BadReview', EXPECTED);
  const view = await readCluster(client, at, signal);
  const { patch, warning, refusal } =
    view === undefined ? UNCHANGED : admit(withNewestFacts(view, scanned), pod, image, dryRun === true);
  const encoded = { patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') };
  return {
    allowed: refusal === undefined,
    status: refusal === undefined ? undefined : { message: refusal },
    ...(patch.length > 0 ? encoded : {}),
    warnings: warning === undefined ? undefined : [warning],
  };
}

/** Answers the review of an eviction. A refusal has the code 429, like a PodDisruptionBudget's refusal, so that a drain tries again. */
async function answerEviction(
  { client, clock, log }: HandlerOptions,
  at: ObjectName,
  { name, dryRun, object }: Request,
  outer: AbortSignal,
): Promise<object> {
  if (typeof name !== 'string' || !isObject(object)) throw new Failure('BadReview', EXPECTED);
  const { metadata, deleteOptions } = object;
  // `kubectl drain --dry-run=server` marks a dry run only in the delete options.
  const dryRuns = isObject(deleteOptions) ? deleteOptions['dryRun'] : undefined;
  const isDryRun = dryRun === true || (Array.isArray(dryRuns) && dryRuns.length > 0);
  const annotations = isObject(metadata) ? metadata['annotations'] : undefined;
  if (isDryRun && isObject(annotations) && annotations[podMarks.dryRun] === 'Echo')
    return { allowed: false, status: { message: ECHO } };
  using deadline = startDeadline(EVICTION_REVIEW_MS, 'the review', outer);
  let objection: string | undefined;
  try {
    const view = await readCluster(client, at, deadline.signal);
    const eviction = { pod: name, isDryRun, nowMs: clock.wallTimeMs() };
    objection = view === undefined ? undefined : await reviewEviction(client, view, eviction, deadline.signal);
  } catch (error) {
    log.warn({ pod: name, error: describeError(error) }, 'The webhook could not review an eviction');
    // If the error is `Forbidden`, allow the eviction: an operator that has lost its permissions must not block drains for ever.
    objection = isApiError(error, 'Forbidden') ? undefined : 'the operator could not read the safekeepers';
  }
  if (objection === undefined) return { allowed: true };
  const message = `pod ${name} has to stay: ${objection}`;
  return { allowed: false, status: { code: 429, reason: 'TooManyRequests', message } };
}

async function readCluster(client: HandlerOptions['client'], at: ObjectName, signal: AbortSignal) {
  const object = await unlessMissing(client.get<SafekeeperCluster>(CLUSTER_RESOURCE, at, signal));
  const spec = parseClusterSpec(object);
  return object !== undefined && spec.ok ? await readView(client, object, spec.value, signal) : undefined;
}

function isPod(value: unknown): value is Pod {
  return (
    isObject(value) &&
    isObject(value['metadata']) &&
    isObject(value['spec']) &&
    Array.isArray(value['spec']['containers'])
  );
}

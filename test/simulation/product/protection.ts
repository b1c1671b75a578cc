import type { V1MutatingWebhookConfiguration } from '@kubernetes/client-node';
import jsonPatch, { type Operation } from 'fast-json-patch';
import { clusterSpecSchema } from '../../../src/api/cluster-spec.ts';
import { annotations } from '../../../src/api/names.ts';
import { parseNewDisk } from '../../../src/api/outages.ts';
import { podMarks } from '../../../src/api/protection.ts';
import { apiErrorFromBody } from '../../../src/kube/api-error.ts';
import type { ObjectName } from '../../../src/kube/object.ts';
import { findRestore, flagValue } from '../../../src/protection/pods/layout.ts';
import { isReady, type Pod } from '../../../src/protection/pods/pod.ts';
import { reviewEviction } from '../../../src/protection/review-eviction.ts';
import { admit, ECHO, withNewestFacts } from '../../../src/protection/webhook/admit.ts';
import { HAS_RESTORE } from '../../../src/protection/webhook/cel.ts';
import type { Route } from '../../../src/protection/webhook/registration.ts';
import { NAMESPACE, type Stored } from '../machine/kubernetes.ts';
import { json, type Reply, type Request, type Response } from '../machine/network.ts';
import { allowsEviction, CONTAINER, POD_LABELS } from '../machine/pods.ts';
import { StatefulSetController } from '../machine/stateful-set.ts';
import { BUCKET_FLAG } from '../neon/bucket.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import { applyPolicy, POLICIES, POLICY_API } from './admission-policy.ts';
import { WEBHOOK } from './operator.ts';
import type { RestoreFlags } from './restore.ts';

const SET = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'safekeeper', uid: 'set', controller: true };
const POD_PATH = /\/pods\/safekeeper-(\d+)(\/eviction)?$/;
export const OVER_QUOTA =
  'pods "safekeeper" is forbidden: exceeded quota: team, requested: pods=1, used: pods=9, limited: pods=5';

const isAboutRestore = (condition: string) => condition.startsWith(`!${HAS_RESTORE}`);

/** A StatefulSet under `spec.protection`: admission, evictions, rollouts and the injected container. */
export class Protection {
  /** What comes between the operator and the next pod. */
  readonly obstacles = { blocksWebhook: false, refusesRestore: false, refusesClosedBudget: false, exceedsQuota: false };
  /** From the end of a pod to its successor. */
  recreateS = 4;
  readonly controller: StatefulSetController;
  private readonly world: World;
  private revision = 0;

  constructor(world: World) {
    this.world = world;
    this.controller = new StatefulSetController(world.kubernetes, SET.name);
    const metadata = { name: WEBHOOK.service.name, labels: { 'safekeeper.dev/rollout-guard': 'true' } };
    for (const plural of ['mutatingwebhookconfigurations', 'validatingadmissionpolicybindings'])
      world.kubernetes.put(plural, { apiVersion: 'admissionregistration.k8s.io/v1', kind: '', metadata });
    this.changeTemplate();
    world.time.every(1_000, () => {
      this.rollUnguarded();
      // With nodes they do that themselves.
      for (const each of world.nodes ? [] : [...this.controller.refused]) world.restart(each);
    });
  }

  /** Whether the set's controller tries now, and the API server admits the pod. */
  createsPod(safekeeper: Safekeeper): boolean {
    const isAdmitted = () => this.isWebhookUp || !this.needsWebhook('inject', `safekeeper-${safekeeper.id}`);
    return this.controller.creates(safekeeper, isAdmitted);
  }

  get isWebhookUp(): boolean {
    return this.world.operator.isRunning && !this.obstacles.blocksWebhook;
  }

  get haveAllPodsRestore(): boolean {
    const hasRestore = (each: Safekeeper) => findRestore(this.podOf(each) ?? ({ spec: {} } as Pod)) !== undefined;
    return this.world.inService.every(hasRestore);
  }

  get outdated(): Safekeeper[] {
    return this.world.inService.filter(
      (each) => this.podOf(each)?.metadata.labels?.['controller-revision-hash'] !== `${this.revision}`,
    );
  }

  /** A person who decides now would see other states a moment later. */
  isRepairDue(): boolean {
    const { neon, resources, inService } = this.world;
    const isWaiting = neon.liveTimelines.some((each) => resources.describe(each).startsWith('ReplicaSealed'));
    return isWaiting || inService.some(({ process }) => process === undefined);
  }

  changeTemplate(): void {
    const metadata = { labels: POD_LABELS, annotations: { revision: `${++this.revision}` } };
    const template = { metadata, spec: this.podSpec() };
    const { nodes, safekeepers, volume } = this.world.setup;
    const spec = {
      replicas: nodes === 'None' ? 5 : safekeepers,
      ...(nodes === 'OrderedReady' && { podManagementPolicy: nodes }),
      ordinals: { start: 1 },
      template,
      ...(volume === 'Claim' && { volumeClaimTemplates: [{ metadata: { name: 'data' } }] }),
    };
    const status = { observedGeneration: this.revision, updateRevision: `${this.revision}` };
    this.world.kubernetes.put('statefulsets', {
      apiVersion: SET.apiVersion,
      kind: SET.kind,
      metadata: { name: SET.name },
      spec,
      status,
    });
    this.controller.report();
  }

  /** Makes it a pod of the set, and passes it through the webhook if that is up. */
  readonly admit = ({ metadata, spec, ...type }: Stored): Stored => {
    const pod = {
      ...type,
      metadata: {
        ...metadata,
        ownerReferences: [SET],
        labels: { ...metadata.labels, 'controller-revision-hash': `${this.revision}` },
      },
      spec: {
        ...(spec as object),
        hostname: metadata.name,
        subdomain: SET.name,
        volumes: [],
        ...this.podSpec(metadata.name),
      },
    };
    return this.mutate(pod);
  };

  /** Whether a pod that is created now would get a `restore` that can refill its disk. */
  get wouldHeal(): boolean {
    const next = this.admit({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'safekeeper-1', labels: POD_LABELS } });
    return findRestore(next as unknown as Pod) !== undefined && !this.obstacles.refusesRestore;
  }

  /** Without a name, that of the template. */
  private podSpec(claimName?: string) {
    const { volume } = this.world.setup;
    const container = { ...CONTAINER, args: [...CONTAINER.args, ...(this.world.neon.bucket ? [BUCKET_FLAG] : [])] };
    if (volume === 'None') return { containers: [{ ...container, volumeMounts: [] }] };
    const source = volume === 'EmptyDir' ? { emptyDir: {} } : claimName && { persistentVolumeClaim: { claimName } };
    return { containers: [container], ...(source && { volumes: [{ name: 'data', ...source }] }) };
  }

  fencingOf(safekeeper: Safekeeper): NonNullable<RestoreFlags['fencing']> {
    const restore = findRestore(this.podOf(safekeeper)!);
    return restore && flagValue(restore, '--fencing')?.toLowerCase() === 'never' ? 'Never' : 'Always';
  }

  private dryRun(sent: Stored): Reply {
    if (!this.isWebhookUp && this.needsWebhook('inject', sent.metadata.name))
      return json({ reason: 'InternalError', message: 'failed calling webhook "main.safekeeper.dev"' }, 500);
    const pod = this.mutate(sent, true);
    if (this.obstacles.exceedsQuota) return json({ reason: 'Forbidden', message: OVER_QUOTA }, 403);
    const isRefused = this.obstacles.refusesRestore && findRestore(pod as unknown as Pod) !== undefined;
    return isRefused ? json({ reason: 'Forbidden', message: 'no init containers' }, 403) : json(pod, 201);
  }

  private mutate(sent: Stored, isDryRun = false): Stored {
    const pod = applyPolicy(this.world.kubernetes, sent);
    const view = this.viewOfWebhook('inject');
    if (view === undefined) return pod;
    return jsonPatch.applyPatch(
      pod,
      admit(
        withNewestFacts(view, this.world.operator.webhook.scanned),
        pod,
        'operator',
        isDryRun,
        this.world.time.wallMs,
      ).patch as Operation[],
      false,
      false,
    ).newDocument;
  }

  /** Undefined when the API server does not get there. */
  private viewOfWebhook(route: Route) {
    const { operator, kubernetes, resources } = this.world;
    const isRegistered = JSON.stringify(kubernetes.list('mutatingwebhookconfigurations')).includes(`/${route}/`);
    if (!operator.isRunning || !isRegistered || this.obstacles.blocksWebhook) return undefined;
    return {
      name: 'main',
      uid: kubernetes.get('safekeeperclusters', 'main')?.metadata.uid,
      namespace: NAMESPACE,
      spec: clusterSpecSchema.parse(resources.spec),
      status: resources.status,
      identities: resources.status.protection?.identities ?? [],
      pods: kubernetes.list('pods') as unknown as Pod[],
      orderedDisk: parseNewDisk(kubernetes.list('safekeeperclusters')[0]?.metadata.annotations?.[annotations.newDisk]),
    };
  }

  /** Whether an entry with `Fail` matches the pod, whose claim has the same name. */
  needsWebhook(route: Route, pod: string): boolean {
    const sent = { apiVersion: 'v1', kind: 'Pod', metadata: { name: pod }, spec: { volumes: [] } };
    const lacksRestore = () => applyPolicy(this.world.kubernetes, sent) === sent;
    return this.failingConditions(route).some(
      (condition) => condition.includes(`"${pod}"`) || (isAboutRestore(condition) && lacksRestore()),
    );
  }

  /** Whether the scheduler may not choose this node for the claim's volume, as in test/protection/claim-guard.real.test.ts. */
  refusesVolume(claim: string, node: string): boolean {
    return this.failingConditions('inject').some((condition) =>
      ['selected-node', `"${claim}"`, `"${node}"`].every((part) => condition.includes(part)),
    );
  }

  private failingConditions(route: Route): string[] {
    const [{ webhooks = [] } = {}] = this.world.kubernetes.list(
      'mutatingwebhookconfigurations',
    ) as V1MutatingWebhookConfiguration[];
    return webhooks
      .filter(
        ({ clientConfig, failurePolicy }) =>
          failurePolicy === 'Fail' && clientConfig.service?.path?.startsWith(`/${route}/`),
      )
      .flatMap(({ matchConditions = [] }) => matchConditions.map(({ expression }) => expression));
  }

  /** An eviction that passes the webhook first, and then others that take `admissionS`. */
  async drain(safekeeper: Safekeeper, keepsDisk = true, admissionS = 0): Promise<boolean> {
    const { kubernetes, time } = this.world;
    const view = this.viewOfWebhook('evict');
    const mergePatch = async (_type: unknown, { name }: ObjectName, patch: object) => {
      const request = { method: 'PATCH', path: `/api/v1/pods/${name}`, body: JSON.stringify(patch) };
      const { status, text } = kubernetes.serve(request as Request) as Response;
      if (status !== 200) throw apiErrorFromBody(status, text, 'PATCH', undefined);
      return JSON.parse(text);
    };
    const eviction = { pod: `safekeeper-${safekeeper.id}`, isDryRun: false, nowMs: time.wallMs };
    if (view === undefined && this.needsWebhook('evict', eviction.pod)) return false;
    const objection = view && (await reviewEviction({ mergePatch }, view, eviction, new AbortController().signal));
    if (admissionS > 0) await this.world.pass(admissionS);
    return objection === undefined && this.evict(safekeeper, keepsDisk);
  }

  /** As the eviction API decides. A local volume stays behind. */
  evict(safekeeper: Safekeeper, keepsDisk = true): boolean {
    const { kubernetes } = this.world;
    const [pod, [budget]] = [this.podOf(safekeeper), kubernetes.list('poddisruptionbudgets')];
    if (pod === undefined) return false;
    // Before the operator has made a budget, nobody could expect protection.
    if (budget === undefined) return false;
    const isSelected =
      podMarks.verified in pod.metadata.labels! || !JSON.stringify(budget.spec).includes(podMarks.verified);
    if (isSelected && !allowsEviction(kubernetes, budget)) return false;
    const conditions = [
      ...(pod.status?.conditions ?? []),
      { type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI' },
    ];
    kubernetes.patch('pods', pod.metadata.name, { status: { conditions } });
    this.recreate(safekeeper, keepsDisk);
    return true;
  }

  /** The API server, with what follows from evictions and deletions of pods. */
  readonly serve = (request: Request): Reply | Promise<Reply> => {
    const { kubernetes, neon, setup } = this.world;
    if (kubernetes.isUp && request.path === POLICY_API)
      return json({ resources: setup.hasPolicies ? [{ name: POLICIES }] : [] });
    if (kubernetes.isUp && request.path.endsWith('/pods') && new URLSearchParams(request.query).has('dryRun'))
      return this.dryRun(JSON.parse(request.body!));
    if (kubernetes.isUp && request.path.endsWith('-dry-run/eviction'))
      return json({ message: this.viewOfWebhook('evict') ? ECHO : 'not found' }, 400);
    if (this.obstacles.refusesClosedBudget && request.body?.includes('"minAvailable":3'))
      return json({ reason: 'Forbidden', message: 'a policy denied request: one pod must be free to go' }, 403);
    const [, id, isEviction] = POD_PATH.exec(request.path) ?? [];
    if (id === undefined || !kubernetes.isUp || ['GET', 'PATCH'].includes(request.method))
      return kubernetes.serve(request);
    const safekeeper = neon.safekeeper(Number(id));
    const sent = JSON.parse(request.body!);
    const { uid, resourceVersion } = this.podOf(safekeeper)?.metadata ?? {};
    const wanted = { resourceVersion, ...(sent.deleteOptions ?? sent).preconditions };
    if (wanted.uid !== uid || wanted.resourceVersion !== resourceVersion) return json({ reason: 'Conflict' }, 409);
    neon.emit('deletion', safekeeper);
    if (isEviction && this.viewOfWebhook('evict'))
      return this.drain(safekeeper).then((isGone) => json({}, isGone ? 201 : 429));
    if (isEviction) return json({}, this.evict(safekeeper) ? 201 : 429);
    this.recreate(safekeeper, true);
    return json({});
  };

  /** What the injected container reads; undefined when the pod has none. */
  annotationOf(safekeeper: Safekeeper): RestoreFlags['pod'] {
    const read = () => this.podOf(safekeeper)?.metadata.annotations?.[podMarks.roster];
    if (read() === undefined) return undefined;
    const address = {
      namespace: NAMESPACE,
      pod: `safekeeper-${safekeeper.id}`,
      podIp: new URL(safekeeper.podUrl!).hostname,
    };
    const readLedger = async () => {
      const sources = this.podOf(safekeeper)?.spec.volumes?.flatMap(({ projected }) => projected?.sources ?? []) ?? [];
      const files = sources.flatMap(({ configMap }) =>
        Object.entries<string>(this.world.kubernetes.get('configmaps', configMap?.name ?? '')?.['binaryData'] ?? {}),
      );
      return new Map(files.map(([name, value]) => [name, Buffer.from(value, 'base64')]));
    };
    return { readAnnotation: async () => read() ?? '', readLedger, address };
  }

  /** The set's own controller, which the admission policy stops only at guarded pods. */
  private rollUnguarded(): void {
    const next = this.outdated.at(-1);
    const areAllReady = this.world.inService.map((each) => this.podOf(each)).every((pod) => pod && isReady(pod));
    if (next && areAllReady && !(podMarks.guarded in this.podOf(next)!.metadata.labels!)) this.recreate(next, true);
  }

  private recreate(safekeeper: Safekeeper, keepsDisk: boolean): void {
    const { world } = this;
    world.neon.emit('disruption', safekeeper);
    if (world.nodes) {
      const uid = this.podOf(safekeeper)?.metadata.uid;
      world.restart(safekeeper, keepsDisk ? safekeeper.disk : new Map());
      // The pod of a node that is down stays until its kubelet confirms the end, but no budget counts it any more.
      if (uid && this.podOf(safekeeper)?.metadata.uid === uid)
        world.nodes.terminate('pods', `safekeeper-${safekeeper.id}`);
      return;
    }
    world.deletePod(safekeeper);
    world.time.after(this.recreateS * 1_000, () => {
      if (safekeeper.podUrl === undefined) world.restart(safekeeper, keepsDisk ? safekeeper.disk : new Map());
    });
  }

  private podOf({ id }: Safekeeper): Pod | undefined {
    return this.world.kubernetes.get('pods', `safekeeper-${id}`) as Pod | undefined;
  }
}

import { matchesSelector } from '../../api/pod-selection.ts';
import { podMarks, type ProtectionStatus } from '../../api/protection.ts';
import { describeError } from '../../base/failure.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { type ClusterView, idOf, isReplaced, neededIds } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore, hasPulled } from '../pods/layout.ts';
import { type Pod, workloadOf } from '../pods/pod.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import type { Owners } from '../pods/workloads.ts';
import type { WakeUps } from '../wake-ups.ts';
import type { OperatorImage } from '../webhook/registration.ts';
import { type AskerOptions, discountAsker } from './asker.ts';
import { type Admission, dryRun, dryRunInjection } from './dry-run.ts';
import { findMissingPullSecret } from './image.ts';
import { readReferences } from './references.ts';

/** A dry run of the pod that a workload would create now, and its result. */
export interface Rehearsal {
  /** The workload's name, such as `StatefulSet sk`, or `Pod sk-0` for a pod without a template. */
  readonly of: string;
  readonly next: Pod;
  /** Where the new pod's `restore` would come from. `Unselected`: the pod would not match the cluster's selector. */
  readonly restore: 'Template' | 'Webhook' | 'None' | 'Unselected';
  /** Undefined until the first dry run has ended. */
  readonly admission?: Admission | undefined;
  readonly missingPullSecret?: string | undefined;
  /** A missing ConfigMap, Secret or key without which the new pod would not start. */
  readonly missingReference?: string | undefined;
  /** A ConfigMap or Secret that the new pod needs, but that the operator may not read, so that its existence is unknown. */
  readonly unreadReference?: string | undefined;
}

export interface RehearsalsOptions extends AskerOptions, WakeUps {
  readonly client: Pick<KubeClient, 'create' | 'get' | 'list'>;
  readonly stop: AbortSignal;
}

interface Entry {
  /**
   * The inputs of the dry run as one string: the relevant parts of the pod's spec and of the operator's settings. If the string changes,
   * the dry run is repeated.
   */
  readonly input: string;
  rehearsal: Rehearsal;
  dueMs: number;
  failures: number;
}

const INTERVAL_MS = 15_000;
/**
 * The delay before a failed dry run is first repeated. It is short, because the usual cause is a change of the webhook's configuration that
 * has not reached all API servers yet.
 */
const FIRST_RETRY_MS = 1_000;

function rehearsalName(pod: Pod, owners: Owners): string {
  return owners.has(pod) ? `${workloadOf(pod)?.kind} ${workloadOf(pod)?.name}` : `Pod ${pod.metadata.name}`;
}

export function rehearsalOf(
  {
    rehearsals,
    owners = new Map(),
  }: { readonly rehearsals?: readonly Rehearsal[] | undefined; readonly owners?: Owners },
  pod: Pod,
): Rehearsal | undefined {
  return rehearsals?.find(({ of }) => of === rehearsalName(pod, owners));
}

/** The name of the operator's image as new pods would get it. Somebody else's webhook may rewrite that name to point at a mirror. */
export function admittedImage(rehearsals: readonly Rehearsal[], image: string): string {
  const admitted = rehearsals.flatMap(({ restore, admission }) =>
    restore === 'Webhook' && admission?.kind === 'Admitted' ? (admission.pod ?? []) : [],
  );
  return admitted.map(findRestore)[0]?.image ?? image;
}

/** Whether the MutatingAdmissionPolicy has added `restore` to the pod in the last dry run. Undefined if that dry run returned no pod. */
export function hasPolicyMatched({ admission }: Rehearsal): boolean | undefined {
  const pod = admission?.kind === 'Admitted' ? admission.pod : undefined;
  return pod === undefined ? undefined : podMarks.injectedBy in (pod.metadata.annotations ?? {});
}

/**
 * How new pods get `restore` (from their template, the admission policy or the webhook), as the status reports it. The status keeps its
 * previous value while there is no pod to base a dry run on.
 */
export function injectionOf(
  { spec, status, rehearsals = [] }: ClusterView & { readonly rehearsals?: readonly Rehearsal[] | undefined },
  webhook: string | undefined,
): ProtectionStatus['injection'] {
  if (spec.protection?.injectRestore !== true || webhook === undefined) return undefined;
  const injected = rehearsals.filter(({ restore }) => restore !== 'Template');
  if (rehearsals.length === 0 || injected.some(({ admission }) => admission === undefined))
    return status.protection?.injection ?? { by: 'Webhook', webhook };
  const byPolicy = injected.every((each) => hasPolicyMatched(each) === true);
  return { by: injected.length === 0 ? 'Template' : byPolicy ? 'Policy' : 'Webhook', webhook };
}

/** Plans one dry run for each workload, of the pod that the workload would create next. The dry runs are not sent here. */
export function planRehearsals(view: ClusterView, owners: Owners): Rehearsal[] {
  const { source, protection } = view.spec;
  const pods = view.pods.filter((pod) => !isReplaced(view, idOf(view, pod)));
  return [...new Map(pods.map((pod) => [rehearsalName(pod, owners), pod]))].map(([of, pod]): Rehearsal => {
    const next = nextPodOf(pod, owners.get(pod)?.workload);
    if (source.kind !== 'pods' || !matchesSelector(source.pods.selector, next.metadata.labels ?? {}))
      return { of, next, restore: 'Unselected' };
    if (findRestore(next) !== undefined) return { of, next, restore: 'Template' };
    const isInjected = protection?.injectRestore === true && layoutOf(next, view.identities).ok;
    return { of, next, restore: isInjected ? 'Webhook' : 'None' };
  });
}

/**
 * The pods that the new pod `next` could replace. The replaced pod would make room for `next` in a ResourceQuota. If a safekeeper has no
 * pod now, the list is empty, because `next` may be that missing pod and replace none.
 */
export function replacedBy(view: ClusterView, next: Pod): Pod[] {
  return hasAllPods(view) ? view.pods.filter((pod) => workloadOf(pod)?.name === workloadOf(next)?.name) : [];
}

function hasAllPods(view: ClusterView): boolean {
  return neededIds(view).every((id) => view.pods.some((pod) => idOf(view, pod) === id));
}

/**
 * The results of the dry runs as one string, to notice when they change. The string leaves out the parts of a pod that contain generated
 * names and timestamps, because those parts differ in every dry run.
 */
function resultsOf(entries: readonly Entry[]): string {
  return JSON.stringify(
    entries.map(({ rehearsal }) => [rehearsal, hasPolicyMatched(rehearsal)]),
    (key, value: unknown) => (['metadata', 'status', 'volumes', 'volumeMounts'].includes(key) ? undefined : value),
  );
}

/**
 * Regularly tests in dry runs whether replacement pods could be created. The dry runs are sent in the background, so that a hanging webhook
 * does not delay updates of the PodDisruptionBudget.
 */
export class Rehearsals {
  private readonly options: RehearsalsOptions;
  private readonly entries = new Map<string, Entry>();
  private runnable: readonly Entry[] = [];
  private isRunning = false;

  constructor(options: RehearsalsOptions) {
    this.options = options;
  }

  /**
   * Returns the results that are known now, and begins the dry runs that are due. `operator` is the image that the webhook injects; it is
   * undefined while the webhook is not registered.
   */
  update(view: ClusterView, owners: Owners, operator: OperatorImage | undefined): Rehearsal[] {
    const planned = planRehearsals(view, owners);
    // While a safekeeper's pod is missing, keep the results of earlier dry runs, because they may explain why it is missing. For example,
    // the API server may refuse to create a Deployment's only pod. The operator cannot repeat that dry run, because it builds each dry run
    // from an existing pod.
    const isComplete = hasAllPods(view);
    for (const name of this.entries.keys())
      if (isComplete && planned.every(({ of }) => of !== name)) this.entries.delete(name);
    for (const rehearsal of planned) {
      const { of, restore, next } = rehearsal;
      const input = JSON.stringify([restore, { ...next.spec, volumes: undefined }, view.spec.protection, operator]);
      const known = this.entries.get(of);
      if (known?.input === input) known.rehearsal = { ...known.rehearsal, next };
      else this.entries.set(of, { input, rehearsal, dueMs: 0, failures: 0 });
    }
    const nowMs = this.options.clock.monotonicMs();
    const mayRun = ({ rehearsal }: Entry) => rehearsal.restore !== 'Webhook' || operator !== undefined;
    this.runnable = [...this.entries.values()].filter(mayRun);
    const due = this.runnable.filter(({ dueMs }) => dueMs <= nowMs);
    if (!this.isRunning && due.length > 0) void this.run(due, view, operator);
    if (!this.isRunning) this.options.requestReconcile(this.untilDueMs());
    return [...this.entries.values()].map(({ rehearsal }) => rehearsal);
  }

  private untilDueMs(): number {
    return Math.min(...this.runnable.map(({ dueMs }) => dueMs)) - this.options.clock.monotonicMs();
  }

  private async run(due: readonly Entry[], view: ClusterView, operator: OperatorImage | undefined): Promise<void> {
    const { clock, stop, requestReconcile } = this.options;
    this.isRunning = true;
    const before = resultsOf(due);
    for (const entry of due) {
      const result = await this.rehearse(entry.rehearsal, view, operator).catch((error: unknown) => ({
        admission: { kind: 'Unknown', message: describeError(error), isForbidden: false } as const,
      }));
      entry.failures = result.admission.kind === 'Admitted' ? 0 : entry.failures + 1;
      const isEarly =
        result.admission.kind === 'NotInjected' && entry.failures === 1 && entry.rehearsal.admission === undefined;
      if (!isEarly) entry.rehearsal = { ...entry.rehearsal, missingPullSecret: undefined, ...result };
    }
    const endMs = clock.monotonicMs();
    for (const entry of due) {
      const retryMs = entry.failures === 0 ? INTERVAL_MS : FIRST_RETRY_MS * 2 ** (entry.failures - 1);
      entry.dueMs = endMs + Math.min(INTERVAL_MS, retryMs);
    }
    this.isRunning = false;
    if (!stop.aborted) requestReconcile(resultsOf(due) === before ? this.untilDueMs() : 0);
  }

  private async rehearse({ next, restore }: Rehearsal, view: ClusterView, operator: OperatorImage | undefined) {
    const { client, stop } = this.options;
    const { pods, spec } = view;
    const isInjected = restore === 'Webhook' && operator !== undefined;
    const admission = await discountAsker(
      this.options,
      await (isInjected ? dryRunInjection : dryRun)(client, next, stop, replacedBy(view, next)),
      stop,
    );
    const references = await readReferences(client, next, stop);
    if (!isInjected) return { admission, ...references };
    // Use the pod that the dry run has returned, because the API server adds the service account's pull secrets only during admission.
    const admitted = (admission.kind === 'Admitted' ? admission.pod : undefined) ?? next;
    // If a pod without any pull secret has pulled the image, the image needs no pull secret.
    const isProven = pods.some(
      (pod) =>
        hasPulled(pod, findRestore(admitted)?.image ?? operator.image) &&
        (pod.spec.imagePullSecrets ?? []).length === 0,
    );
    const named = spec.protection?.imagePullSecrets;
    const missingPullSecret = isProven
      ? undefined
      : await findMissingPullSecret(client, operator, admitted, named, stop);
    return { admission, ...references, missingPullSecret };
  }
}

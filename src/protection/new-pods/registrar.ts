import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName, OwnerReference } from '../../kube/object.ts';
import { unlessForbidden } from '../api-calls.ts';
import type { Evidence, Registration } from '../findings/evidence.ts';
import { hasPolicyMatched } from '../proofs/rehearsals.ts';
import { Recent, SLOW_RECHECK_MS } from '../recent.ts';
import { attempt, type Round } from '../round.ts';
import type { WakeUps } from '../wake-ups.ts';
import type { Watches } from '../watches.ts';
import { findPolicyVersion, writePolicy } from './admission-policy.ts';
import { HeldWorkloads } from './held-workloads.ts';
import { readConfigurationOwner } from '../webhook/installation-owner.ts';
import {
  CONFIGURATIONS,
  register,
  type Route,
  type WebhookEndpoint,
  type WebhookEntries,
} from '../webhook/registration.ts';
import { planStandingInjections, type StandingInjections } from './standing-injection.ts';

export interface RegistrarOptions extends WakeUps {
  readonly client: KubeClient;
  readonly webhook: WebhookEndpoint | undefined;
  readonly log: Logger;
}

/** The result of the last attempt to register the webhook, for each kind of request (`inject`, `evict`). */
export type Registrations = Readonly<Partial<Record<Route, Registration | undefined>>>;

/**
 * How often the operator checks whether Kubernetes has mutating policies, and in which version. The answer changes only when Kubernetes is
 * upgraded.
 */
const POLICY_RECHECK_MS = 60 * 60_000;

/**
 * Configures how the API server treats one cluster's pods: which requests it sends to our webhook, and what our MutatingAdmissionPolicy
 * adds to a new pod without calling the webhook.
 */
export class Registrar {
  private readonly options: RegistrarOptions;
  private readonly watches: Watches;
  private readonly held: HeldWorkloads;
  private readonly recent;
  private policyProblem: string | undefined;

  constructor(options: RegistrarOptions, watches: Watches) {
    this.options = options;
    this.watches = watches;
    this.held = new HeldWorkloads(options);
    this.recent = {
      entries: new Recent<void>(options),
      owner: new Recent<OwnerReference | undefined>(options),
      version: new Recent<string | undefined>(options),
      policy: new Recent<void>(options),
    };
  }

  /**
   * The object to set as owner of the cluster's PodDisruptionBudget, so that Kubernetes deletes the budget when the operator is
   * uninstalled. It is the MutatingWebhookConfiguration, or else the operator's namespace. The result is cached. It is read again when the
   * budget appears or disappears, because the budget may have been deleted along with its owner.
   */
  async ownerFor({ signal }: Round, { budgets, mayChange, registration }: Evidence) {
    const { client, webhook } = this.options;
    if (webhook === undefined) return undefined;
    const input = [budgets?.own?.metadata.uid, mayChange, registration?.isRegistered];
    const read = () => readConfigurationOwner(client, webhook, signal);
    return (await this.recent.owner.get(input, Infinity, read)) ?? webhook.namespaceOwner;
  }

  async register(round: Round, evidence: Evidence, wanted: WebhookEntries) {
    const { client, webhook } = this.options;
    const { inject, evict = false } = wanted;
    const write = async (endpoint: WebhookEndpoint) => {
      const call = () => register(client, endpoint, evidence, wanted, round.signal);
      if (inject === undefined && !evict) return await this.recent.entries.get(wanted, SLOW_RECHECK_MS, call);
      const own = { type: CONFIGURATIONS, fieldSelector: `metadata.name=${endpoint.service.name}` };
      await this.watches.read(this.recent.entries, [own], [wanted, endpoint.caBundle()], call);
    };
    const problem =
      webhook === undefined
        ? 'the operator runs without --webhook'
        : await write(webhook).then(() => undefined, describeError);
    const registration = { isRegistered: problem === undefined, problem };
    if (problem !== undefined || evidence.rehearsals?.some((each) => each.admission?.kind === 'NotInjected') === true)
      this.held.noteOutage();
    else if (inject !== undefined)
      await attempt(round, 'prompt the StatefulSets and ReplicaSets to create their missing pods', () =>
        this.held.wake(evidence.namespace, inject.selector, round.signal),
      );
    if (webhook !== undefined && problem === undefined)
      await this.keepPolicy(round, evidence, webhook, inject !== undefined);
    return { inject: inject === undefined ? undefined : registration, evict: evict ? registration : undefined };
  }

  /**
   * Updates the MutatingAdmissionPolicy, which adds `restore` to new pods even while no operator runs. A failure is only logged, because
   * the webhook still adds `restore` whenever an operator runs.
   */
  private async keepPolicy({ signal }: Round, evidence: Evidence, webhook: WebhookEndpoint, injects: boolean) {
    const { client, log } = this.options;
    const write = async () => {
      const find = () => findPolicyVersion(client, signal);
      const version = await this.recent.version.get(undefined, POLICY_RECHECK_MS, find);
      if (version === undefined) return;
      const wanted = injects ? planStandingInjections(evidence) : new Map<number, string>();
      // The admission policy is checked again whenever `input` changes. `input` includes, for each dry run of a pod, whether the policy
      // added `restore`. That is how the operator notices that somebody has deleted the policy, and creates it again.
      const input = [version, [...wanted], evidence.rehearsals?.map(hasPolicyMatched)];
      await this.recent.policy.get(input, POLICY_RECHECK_MS, () =>
        updatePolicy(client, webhook, version, evidence, wanted, signal),
      );
    };
    const problem = await write().then(() => undefined, describeError);
    signal.throwIfAborted();
    if (problem !== undefined && problem !== this.policyProblem)
      log.warn({ error: problem }, 'Cannot write the admission policy, so new pods depend on the webhook');
    this.policyProblem = problem;
  }
}

/** Removes a deleted cluster's entries from the admission policy and from the webhook's configuration. */
export async function unregister(
  client: KubeClient,
  webhook: WebhookEndpoint,
  cluster: Required<ObjectName>,
  signal: AbortSignal,
): Promise<void> {
  // Remove the cluster from the admission policy first, and from the webhook's configuration last. If the operator crashes in between, it
  // finds the cluster in the webhook's configuration after its restart, and repeats the cleanup. It does not search the policy for deleted
  // clusters, so the opposite order could leave entries there for ever.
  await unlessForbidden(
    updatePolicy(client, webhook, await findPolicyVersion(client, signal), cluster, new Map(), signal),
  );
  await register(client, webhook, cluster, {}, signal);
}

async function updatePolicy(
  client: KubeClient,
  webhook: WebhookEndpoint,
  version: string | undefined,
  cluster: Required<ObjectName>,
  wanted: StandingInjections,
  signal: AbortSignal,
): Promise<void> {
  if (version === undefined) return;
  const owner = await readConfigurationOwner(client, webhook, signal);
  if (owner !== undefined) await writePolicy(client, { version, owner }, cluster, wanted, signal);
}

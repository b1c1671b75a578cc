import type { ProtectionStatus } from '../../api/protection.ts';
import type { GuardPolicyState } from '../disruptions/guard-policy.ts';
import type { RolloutView } from '../disruptions/rollout-plan.ts';
import type { EvictionWebhook } from '../proofs/eviction-probe.ts';
import type { NetworkPolicy } from '../proofs/network-policies.ts';
import type { OperatorImage } from '../webhook/registration.ts';
import type { Survey } from './survey.ts';
import type { Zones } from './zones.ts';

export interface Registration {
  readonly isRegistered: boolean;
  readonly problem: string | undefined;
}

/** The facts from which the findings are derived. An absent field was not needed, or could not be read. */
export interface Evidence extends RolloutView {
  readonly surveys: ReadonlyMap<number, Survey>;
  readonly zones: Zones;
  /** One message for each safekeeper id that was reported from more than one address. */
  readonly conflicts: readonly string[];
  /** Whether an administrator has allowed the operator to change the pods. */
  readonly mayChange?: boolean | undefined;
  readonly guard?: GuardPolicyState | undefined;
  /** The UIDs of the pods whose `restore` container has responded to one of the operator's scans. */
  readonly restoring?: ReadonlySet<string> | undefined;
  /** Why a controller could not create a new pod after the operator evicted one. */
  readonly refusedCreation?: string | undefined;
  /** The safekeeper that is away for a planned restart. */
  readonly restarting?: number | undefined;
  readonly networkPolicies?: readonly NetworkPolicy[] | undefined;
  readonly operator?: OperatorImage | undefined;
  /** Whether the webhook is registered to add `restore` to this cluster's pods, and if not, why. */
  readonly registration?: Registration | undefined;
  /**
   * Whether the API server asks our webhook before it evicts a pod. Set only if the operator cannot use its own PodDisruptionBudget, so
   * that the webhook has to guard evictions instead.
   */
  readonly evictionWebhook?: EvictionWebhook | undefined;
  readonly certificateExpiresAtMs?: number | undefined;
  readonly withheld?: ProtectionStatus['withheld'];
}

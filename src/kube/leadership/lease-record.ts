import type { V1Lease } from '@kubernetes/client-node';
import type { BuiltIn, ResourceType } from '../object.ts';

/** A Kubernetes Lease. `spec.holderIdentity` is absent once the lease has been released. */
export type Lease = BuiltIn<V1Lease>;

export const LEASES: ResourceType<Lease> = {
  group: 'coordination.k8s.io',
  version: 'v1',
  plural: 'leases',
  kind: 'Lease',
  namespaced: true,
};

/** Defaults as in client-go. */
export interface LeaseTimes {
  /** Time after which others take over a lease that is not renewed: 15 s. */
  readonly durationMs: number;
  /** Time after which the holder gives up when it cannot renew: 10 s. Less than the duration. */
  readonly renewDeadlineMs: number;
  /** Pause between attempts: 2 s. */
  readonly retryPeriodMs: number;
}

export const DEFAULT_LEASE_TIMES: LeaseTimes = { durationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2_000 };

import type { SafekeeperClusterStatus } from '../../../src/api/cluster-status.ts';
import {
  annotations,
  API_VERSION,
  CLUSTER_RESOURCE,
  TIMELINE_RESOURCE,
  timelineObjectName,
} from '../../../src/api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';
import { findCondition } from '../../../src/kube/reporting/conditions.ts';
import type { Kubernetes } from '../machine/kubernetes.ts';
import { allowsEviction } from '../machine/pods.ts';
import type { Timeline } from '../neon/timeline.ts';

const NAME = 'main';

/** The custom resources, as a person reads and edits them. */
export class Resources {
  /** When a person last deleted the object of a timeline, which tells the operator to accept what there is. */
  readonly acceptedAtMs = new Map<Timeline, number>();
  /** The recipient of the proposal that a person has last agreed to, until the operator has seen its replica. */
  readonly agreed = new Map<Timeline, number>();
  private readonly kubernetes: Kubernetes;

  constructor(kubernetes: Kubernetes, spec: object) {
    this.kubernetes = kubernetes;
    const { plural, kind } = CLUSTER_RESOURCE;
    kubernetes.put(plural, { apiVersion: API_VERSION, kind, metadata: { name: NAME }, spec });
  }

  get spec(): SafekeeperCluster['spec'] {
    return this.cluster.spec;
  }

  get status(): SafekeeperClusterStatus {
    return this.cluster.status ?? {};
  }

  condition(type: string): string | undefined {
    return findCondition(this.status.conditions, type)?.status;
  }

  get saysSafe(): boolean {
    return this.condition('Ready') === 'True';
  }

  /** By the PodDisruptionBudget, and without one, or where the webhook answers, by the status. */
  get allowsStop(): boolean {
    const budget = this.kubernetes.get('poddisruptionbudgets', `${NAME}-safekeepers`);
    const hasWebhook = JSON.stringify(this.kubernetes.list('mutatingwebhookconfigurations')).includes('/evict/');
    return budget === undefined || hasWebhook
      ? this.status.maintenance?.allowed === true
      : allowsEviction(this.kubernetes, budget);
  }

  /** A merge patch of the cluster's spec. */
  edit(spec: object): void {
    this.kubernetes.patch(CLUSTER_RESOURCE.plural, NAME, { spec });
  }

  objectOf(timeline: Timeline): SafekeeperTimeline | undefined {
    return this.kubernetes.get(TIMELINE_RESOURCE.plural, nameOf(timeline)) as SafekeeperTimeline | undefined;
  }

  /** A merge patch of the timeline's spec. Creates the object if there is none. */
  editObject(timeline: Timeline, spec: object): void {
    const { plural, kind } = TIMELINE_RESOURCE;
    const name = nameOf(timeline);
    const identity = { clusterRef: { name: NAME }, tenantId: timeline.tenantId, timelineId: timeline.id };
    this.kubernetes.patch(plural, name, {
      apiVersion: API_VERSION,
      kind,
      metadata: { name },
      spec: { ...identity, ...spec },
    });
  }

  annotate(timeline: Timeline, name: string, value: string | null): void {
    this.kubernetes.patch(TIMELINE_RESOURCE.plural, nameOf(timeline), { metadata: { annotations: { [name]: value } } });
  }

  /** Whether the operator has yet to carry out or refuse a force-donor. */
  isForcing(timeline: Timeline): boolean {
    const { metadata, status } = this.objectOf(timeline) ?? {};
    return metadata?.annotations?.[annotations.forceDonor] !== status?.lastHandledForceDonor;
  }

  deleteObject(timeline: Timeline): void {
    this.acceptedAtMs.set(timeline, this.kubernetes.time.nowMs);
    this.kubernetes.delete(TIMELINE_RESOURCE.plural, nameOf(timeline));
  }

  /** What the operator says about the timeline, or about the cluster. */
  describe(timeline?: Timeline): string {
    const { state, message } = (timeline && this.objectOf(timeline)?.status) ?? this.status;
    return `${state}: ${message}`;
  }

  /** A script may have deleted it. */
  private get cluster(): SafekeeperCluster {
    return (this.kubernetes.get(CLUSTER_RESOURCE.plural, NAME) ?? { spec: {} }) as unknown as SafekeeperCluster;
  }
}

function nameOf({ id, tenantId }: Timeline): string {
  return timelineObjectName(NAME, { tenantId, timelineId: id });
}

import { CLUSTER_NAMES } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { Selection } from '../../kube/kube-client.ts';
import { keyOf, objectKey } from '../../kube/object.ts';
import { type SplitSelector, splitSelector } from '../objects/selector.ts';
import type { TargetKind, Targets } from '../objects/targets.ts';
import { badUsage } from '../../base/failure.ts';

/** Which clusters and timelines the user has asked to see. */
export interface Scope {
  /** Undefined for all namespaces. */
  readonly namespace: string | undefined;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly targets: Targets;
  /** `-o wide`: all details of every timeline. */
  readonly isWide?: boolean;
}

/** Throws a Failure `BadUsage` if names are combined with `-A` or with a selector. kubectl refuses that too. */
export function checkScope(scope: Scope): void {
  if (scope.targets.named.length === 0) return;
  if (scope.namespace === undefined) throw badUsage('a name belongs to one namespace: use -n instead of -A');
  if (hasSelector(scope)) throw badUsage('give either names or a selector, not both');
}

function hasSelector({ labelSelector, fieldSelector }: Scope): boolean {
  return labelSelector !== undefined || fieldSelector !== undefined;
}

/** Whether objects of this kind were requested. */
export function wants({ targets }: Scope, kind: TargetKind): boolean {
  if (targets.named.length > 0) return true;
  return targets.kinds.length === 0 || targets.kinds.includes(kind);
}

/**
 * Whether the shown clusters are those of the selected timelines. That is so if there is a selector, and the user has named no kind of
 * object. The selector then applies only to timelines.
 */
export function clustersFollow(scope: Scope): boolean {
  return hasSelector(scope) && scope.targets.kinds.length === 0;
}

/** The namespace and selectors with which objects of this kind are listed from the API server. */
export function selectionOf(scope: Scope, kind: TargetKind): Selection {
  const { namespace, labelSelector, fieldSelector } = scope;
  const everywhere = namespace === undefined ? {} : { namespace };
  if (kind === 'cluster' && clustersFollow(scope)) return everywhere;
  return {
    ...everywhere,
    ...(labelSelector === undefined ? {} : { labelSelector }),
    ...(fieldSelector === undefined ? {} : { fieldSelector }),
  };
}

/**
 * The selection for a watch of timelines. Requirements on the operator's own labels are left out, because timelines
 * that people have created lack those labels, and one watch has to get them too. {@link includesTimeline} checks those
 * requirements against each timeline's spec instead.
 */
export function watchedTimelines(scope: Scope): Selection {
  const { labelSelector, ...selection } = selectionOf(scope, 'timeline');
  const { rest } = selectorOf(scope);
  return labelSelector === undefined || rest === '' ? selection : { ...selection, labelSelector: rest };
}

/** Whether the object was requested by its own name. Such objects are shown whatever the limit is. */
export function isNamed({ targets }: Scope, { kind, metadata }: SafekeeperTimeline | SafekeeperCluster): boolean {
  return names(targets, kind === CLUSTER_NAMES.kind ? 'cluster' : 'timeline', metadata.name);
}

/** Whether to show all details of a timeline, not only problems. */
export function wantsDetails(scope: Scope, timeline: SafekeeperTimeline): boolean {
  return scope.isWide === true || isNamed(scope, timeline);
}

/** Whether a timeline was requested by its name, its cluster's name, or labels. */
export function includesTimeline(scope: Scope, timeline: SafekeeperTimeline): boolean {
  const { targets, labelSelector } = scope;
  if (targets.named.length === 0) return labelSelector === undefined || selectorOf(scope).matches(timeline);
  return isNamed(scope, timeline) || names(targets, 'cluster', timeline.spec.clusterRef.name);
}

/** Whether the user has asked to see this cluster. `clusterKeys` are the clusters of the selected timelines. */
export function includesCluster(scope: Scope, cluster: SafekeeperCluster, clusterKeys: ReadonlySet<string>): boolean {
  if (clustersFollow(scope)) return clusterKeys.has(keyOf(cluster));
  return scope.targets.named.length === 0 || isNamed(scope, cluster);
}

export function clusterKeyOf({ metadata, spec }: SafekeeperTimeline): string {
  return objectKey({ namespace: metadata.namespace, name: spec.clusterRef.name });
}

/** Caches each scope's parsed label selector, because a watch checks every timeline against it at every redraw. */
const selectors = new WeakMap<Scope, SplitSelector>();

function selectorOf(scope: Scope): SplitSelector {
  const selector = selectors.get(scope) ?? splitSelector(scope.labelSelector ?? '');
  selectors.set(scope, selector);
  return selector;
}

function names({ named }: Targets, kind: TargetKind, name: string): boolean {
  return named.some((target) => (target.kind === kind || target.kind === 'either') && target.name === name);
}

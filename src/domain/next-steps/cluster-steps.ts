import { countOf, nameAll } from '../../base/text.ts';
import { type Advice, MAKE_OBJECTS } from '../advice.ts';
import { type AccessCause, restoreAccess } from './access-steps.ts';
import {
  BRING_DISK_BACK,
  KEEP_COPIES,
  offerRescue,
  RESCUE_TERMS,
  rescueInstead,
  TWO_HISTORIES_TERMS,
} from './lost-quorum.ts';
import { NOTICE_STEPS } from './notice-steps.ts';
import { type NodeOutage, waysOutOf } from './outage-steps.ts';
import { RELEASE_BRAKE } from './timeline-steps.ts';
import { type Alternative, isAlternative, marked, type Way } from './way.ts';

// The table that says what a person should do about a cluster: the cluster's message, the plugin and the status page all use it.

/** Advice that is taken word for word from a stored status, such as the advice in the status of a SafekeeperTimeline. */
export interface Quote {
  readonly text: string;
  readonly command?: string | undefined;
  readonly alternative?: (Alternative & Pick<Quote, 'command'>) | undefined;
}

/** The details that the advice needs, for each kind of cause. `who` names the affected timelines, as in "Approve the recovery of <who>". */
interface Causes {
  /**
   * No operator runs. `webhook` names the operator's webhook configuration, which may block new pods and drains until an operator runs
   * again. `retry` is an annotation that makes StatefulSets and ReplicaSets try again to create their pods.
   */
  NoOperator: {
    readonly webhook: string | undefined;
    readonly retry: { readonly key: string; readonly value: string };
  };
  NoAccess: { readonly problem: AccessCause };
  NoPods: { readonly wereSeen: boolean };
  /** A rescue is under way and has all the safekeepers that it needs, but something else stops it. */
  RescueStalled: Quote;
  NodeDown: { readonly outage: NodeOutage };
  /** `pods` is empty unless the pod of every safekeeper in `ids` is known. */
  Unreachable: { readonly ids: readonly number[]; readonly pods: readonly string[] };
  Unlisted: { readonly id: number };
  PodUnknown: Quote;
  /** A safekeeper was replaced through `spec.replace`, but still has a pod. The pod's init container `restore` waits for ever. */
  ReplacedSafekeeperStarts: { readonly id: number };
  PlannedRestart: object;
  /** New pods are starting, or `restore` is at work in them. They are not overdue yet. */
  PodsStart: object;
  RescueUnderWay: object;
  DisksLost: { readonly isRescuable: boolean };
  /**
   * Two different histories of WAL were committed, in every timeline that awaits a decision on a rescue. No disk is missing, so the usual
   * advice to bring a disk back would not help.
   */
  TwoHistories: { readonly isRescuable: boolean };
  /** Why a rescue cannot begin. */
  RescueRefused: Quote;
  /**
   * A rescue needs a person's consent. `gone` are the safekeepers that the rescue would give up. `isDiskExpected` means that one of these
   * safekeepers may still come back with its volume, because its node is rebooting or its pod can move to another node.
   */
  RescueNeedsConsent: {
    readonly text: string;
    readonly gone: readonly number[];
    readonly deletesOutdated: boolean;
    readonly isDiskExpected: boolean;
  };
  /** The timeline's rescues keep being abandoned, so its status offers a last resort. */
  RescueRepeats: Pick<Quote, 'alternative'>;
  RescueBlocked: Quote;
  /** Some rescues are blocked. The cluster's message only points to the command `status`, instead of repeating each timeline's advice. */
  RescuesBlocked: object;
  /**
   * The safekeepers in `ids` have not started, because `restore` is still waiting. If `spec.recovery.fencing` is `Never`, it may be waiting
   * for computes to disconnect. `mayAwaitComputes` then adds the advice to stop the computes. It is set only while stopping them is safe,
   * which requires that every timeline has a quorum.
   */
  RestoreWaits: {
    readonly ids: readonly number[];
    readonly pod: string | undefined;
    readonly mayAwaitComputes?: boolean;
  };
  /** All safekeepers are empty, and the operator does not know which timelines they had. */
  AllDisksEmpty: object;
  TimelinesMissing: { readonly count: number };
  StormBrake: object;
  PageserverStuck: object;
  OnlySealsLeft: object;
  ClusterStalled: { readonly reason: string; readonly text: string };
  /** `selector` is absent if only one timeline waits for approval. */
  ApprovalNeeded: { readonly who: string; readonly selector: string | undefined };
  TimelineBlocked: Quote;
  /** The affected timelines only have to wait until a missing safekeeper is back. */
  MemberAwaited: Quote;
  BlockedNotShown: { readonly count: number };
  NoObjects: object;
  ClusterPaused: object;
  TimelinePaused: { readonly who: string; readonly count: number };
  ComputesNeedList: { readonly count: number };
  Notice: Quote & { readonly reason: string };
  Unprotected: object;
  /** Commits have stopped or may have stopped. The advice for this cause is shown only if no other cause explains the stop. */
  Unexplained: object;
}

export type CauseKind = keyof Causes;

/**
 * One cause of a cluster's problem. `about` is a label of the caller's choice for the affected timelines. Each step of advice for this
 * cause carries the same label.
 */
export type Cause<About = never> = {
  [Kind in CauseKind]: { readonly kind: Kind; readonly about?: About | undefined } & Causes[Kind];
}[CauseKind];

/** A step whose command may be given as ready-made text, copied from a stored status, instead of as an `Action`. */
type Quoting<Base> = Base & Pick<Quote, 'command'>;
export type Step<About, Base = Advice> = Quoting<Base> & { readonly about?: About | undefined };

export interface NextSteps<About> {
  /** What a person must not do while the problem lasts. */
  readonly caution: Advice | undefined;
  /** Undefined if there is nothing to do. */
  readonly recommended: Step<About> | undefined;
  /** The alternative that gives up the least comes first. */
  readonly alternatives: readonly Step<About, Alternative>[];
  /** The remaining steps. They can wait until the recommended step is done. */
  readonly later: readonly Step<About>[];
}

type Row<Kind extends CauseKind> = (cause: Causes[Kind], all: readonly Cause<unknown>[]) => Quoting<Way>[];

/**
 * The advice when `restore` waits for computes to disconnect, because `spec.recovery.fencing` is `Never`. Changing the setting is not
 * suggested: `restore` gets it as an argument when it starts, and would not see the change.
 */
const STOP_COMPUTES: Advice = {
  text:
    'spec.recovery.fencing is Never, so restore copies no timeline while its compute is connected. If the log names that reason, ' +
    'stop the computes of all timelines that lack a replica, until the safekeeper has started',
};

function quote({ text, command, alternative }: Quote): Quoting<Way>[] {
  return [{ text, command }, ...(alternative === undefined ? [] : [alternative])];
}

/**
 * For each kind of cause, the function (a *row*) that returns its steps. Steps are shown in the order of the rows. Steps that bring a disk
 * back come first, followed by steps that go on without that disk, and then by all others.
 * A step that gives something up is an {@link Alternative}.
 */
const ROWS: { readonly [Kind in CauseKind]: Row<Kind> } = {
  NoOperator: ({ webhook, retry }) => {
    const look: Advice = {
      text: "Find out why the operator's pods do not run. If there are none, install the operator again",
      action: { kind: 'ListOperators' },
    };
    if (webhook === undefined) return [look];
    const uninstall: Alternative = {
      onlyIf: 'the operator cannot be started, and new pods or drains wait for it',
      price:
        'new pods lack the restore container, so you must not start a safekeeper on an empty disk until you have installed the operator again',
      text: "Uninstall the operator's webhook. That also removes the operator's disruption budgets",
      action: { kind: 'DeleteWebhook', name: webhook },
      sequel: {
        text: 'If you have uninstalled the webhook, make Kubernetes create the missing pods at once',
        action: { kind: 'RetryWorkloads', ...retry },
      },
    };
    return [look, uninstall];
  },
  NoAccess: ({ problem }) => [restoreAccess(problem)],
  // `kubectl describe` cannot show a pod that is gone, so the command lists the events that say why new pods are refused.
  NoPods: ({ wereSeen }) => [
    {
      text: wereSeen
        ? 'All pods are gone. Check that their workload still exists and has the same labels. If so, find out why new pods are refused'
        : 'No pod was found. If spec.discovery.pods.selector is right, find out why Kubernetes does not create the pods',
      action: { kind: 'ListRefusals' },
    },
  ],
  // The advice for a stalled rescue comes before the advice to bring disks back. By starting the rescue, a person has already decided to go
  // on without the lost disks.
  RescueStalled: quote,
  NodeDown: ({ outage }, all) =>
    waysOutOf(
      outage,
      all.flatMap((cause) => (cause.kind === 'NodeDown' ? cause.outage : [])),
    ),
  Unreachable: ({ ids, pods }, all) => {
    const what = pods.length === 0 ? 'pod' : nameAll('pod', pods);
    const text = `Bring back ${nameAll('safekeeper', ids)}: check ${what}, node and network`;
    return has(all, 'NoPods') ? [] : [{ text, action: { kind: 'ListPods' } }];
  },
  Unlisted: ({ id }) => [
    { text: `Safekeeper ${id} is no longer in the cluster. Add it again, if it still has its disk` },
  ],
  PodUnknown: quote,
  ReplacedSafekeeperStarts: ({ id }) => [
    { text: `Safekeeper ${id} was replaced. Stop it, and keep it from starting again` },
  ],
  PlannedRestart: () => [{ text: 'Stop no other safekeeper until the restarting one is back' }],
  PodsStart: () => [],
  RescueUnderWay: () => [],
  DisksLost: ({ isRescuable }, all) => {
    const isExplained = has(all, 'RescueRefused', 'RescueBlocked') || all.some(asksForConsent);
    return [
      ...(namesAbsentee(all) ? [] : [BRING_DISK_BACK]),
      ...(isExplained && !isRescuable ? [] : [rescueInstead(isRescuable)]),
    ];
  },
  TwoHistories: ({ isRescuable }) => {
    const look: Advice = {
      text: 'Two different histories of WAL were committed, and only one can go on. See which commits a rescue would keep',
      action: { kind: 'ShowRescue' },
    };
    return isRescuable ? [look, { ...TWO_HISTORIES_TERMS, ...offerRescue(true) }] : [look];
  },
  RescueRefused: ({ text, command }) => [{ ...RESCUE_TERMS, text, command }],
  RescueNeedsConsent: ({ text, gone, deletesOutdated, isDiskExpected }) =>
    isDiskExpected
      ? []
      : [
          {
            onlyIf: RESCUE_TERMS.onlyIf,
            price: [
              gone.length > 0 ? `commits that only ${nameAll('safekeeper', gone)} had are lost` : RESCUE_TERMS.price,
              ...(deletesOutdated ? ['outdated replicas are deleted without a copy'] : []),
            ].join(', and '),
            text: `A rescue needs your consent. ${text}`,
            action: { kind: 'RescueWithout', gone, deletesOutdated },
          },
        ],
  RescueRepeats: ({ alternative }) => (alternative === undefined ? [] : [alternative]),
  RescueBlocked: quote,
  RescuesBlocked: () => [
    { text: 'Some rescues are blocked, and', action: { kind: 'Status' }, rest: ' says what blocks them' },
  ],
  RestoreWaits: ({ ids, pod, mayAwaitComputes }) => [
    {
      text: `The log of restore says what ${nameAll('safekeeper', ids)} ${ids.length === 1 ? 'waits' : 'wait'} for`,
      action: pod === undefined ? undefined : { kind: 'Logs', pod, container: 'restore' },
    },
    ...(mayAwaitComputes === true ? [STOP_COMPUTES] : []),
  ],
  AllDisksEmpty: () => [
    {
      text: "Keep the safekeepers' old disks and volumes, and bring them back (docs/runbooks/lost-timelines.md)",
      note: 'If the timelines were deleted on purpose, delete this SafekeeperCluster and create it again.',
    },
  ],
  TimelinesMissing: ({ count }) => [
    {
      text: `Keep the old disks: ${countOf(count, 'timeline is', 'timelines are')} lost on all safekeepers`,
      action: { kind: 'DescribeCluster' },
    },
  ],
  StormBrake: () => [RELEASE_BRAKE],
  PageserverStuck: () => [NOTICE_STEPS.PageserverStuck],
  OnlySealsLeft: () => [{ text: 'The condition LeftoverSeals says how to remove the seals' }],
  ClusterStalled: ({ text }) => [{ text, action: { kind: 'DescribeCluster' } }],
  ApprovalNeeded: ({ who, selector }) => [
    {
      text: `Approve the recovery of ${who}`,
      action: selector === undefined ? { kind: 'Approve' } : { kind: 'ApproveAll', selector },
    },
  ],
  // Several groups of timelines may need the same command. Show it only once.
  TimelineBlocked: (cause, all) => {
    const first = all.find((each) => each.kind === 'TimelineBlocked' && each.command === cause.command);
    return cause.command === undefined || first === cause ? quote(cause) : [];
  },
  MemberAwaited: (cause, all) => (namesAbsentee(all) || has(all, 'PodsStart') ? [] : quote(cause)),
  BlockedNotShown: ({ count }) => [
    { text: `Look at ${countOf(count, 'blocked timeline')} not shown here`, action: { kind: 'DescribeCluster' } },
  ],
  NoObjects: () => [
    {
      text: 'Have the operator create SafekeeperTimeline objects for the blocked timelines. Their status says what each one needs',
      action: MAKE_OBJECTS,
    },
  ],
  ClusterPaused: () => [
    { text: 'Resume recoveries when your work is done', action: { kind: 'Resume', of: 'Cluster' } },
  ],
  TimelinePaused: ({ who, count }) => [
    {
      text: `Resume the recovery of ${who}${count === 1 ? '' : ', with a command like this for each timeline'}`,
      action: { kind: 'Resume', of: 'Timeline' },
    },
  ],
  ComputesNeedList: ({ count }) => [
    {
      text: `Give ${countOf(count, 'compute')} the new neon.safekeepers. A compute needs that setting as soon as the successor has a copy of the compute's timeline. A compute is counted here until it connects with the new setting`,
    },
  ],
  // A problem can be reported twice, as a `Notice` and as `ClusterStalled` with the same reason. Show its advice only once, for
  // `ClusterStalled`.
  Notice: (cause, all) =>
    all.some((each) => each.kind === 'ClusterStalled' && each.reason === cause.reason) ? [] : quote(cause),
  Unprotected: () => [{ text: 'See what keeps the cluster from being protected', action: { kind: 'Check' } }],
  Unexplained: (_, all) =>
    all.some(({ kind }) => kind !== 'Unexplained' && kind !== 'RescueUnderWay')
      ? []
      : [{ text: 'Find out why replicas do not respond', action: { kind: 'DescribeCluster' } }],
};

export const CAUSE_KINDS = Object.keys(ROWS) as CauseKind[];

/**
 * Turns the causes into steps, in the order of `ROWS`. Causes of the same kind keep the order that they have in `causes`.
 */
export function nextSteps<About>(causes: readonly Cause<About>[]): NextSteps<About> {
  const ways = CAUSE_KINDS.flatMap((kind) =>
    causes
      .filter((cause) => cause.kind === kind)
      .flatMap((cause) => (ROWS[kind] as Row<CauseKind>)(cause, causes).map((way) => ({ ...way, about: cause.about }))),
  );
  const alternatives = ways.filter((way): way is typeof way & Alternative => isAlternative(way));
  const [first, ...later] = ways.filter((way) => !isAlternative(way));
  return {
    caution: has(causes, 'DisksLost', 'TwoHistories', 'RescueUnderWay') ? KEEP_COPIES : undefined,
    // An alternative is never shown alone. If there are only alternatives, recommend bringing the disk back.
    recommended: first ?? (alternatives.length === 0 ? undefined : BRING_DISK_BACK),
    alternatives,
    later,
  };
}

/**
 * The steps in the order in which people read them, each marked as recommended, as an alternative, or as a later step.
 */
export function listSteps<About>({ caution, recommended, alternatives, later }: NextSteps<About>): Step<About>[] {
  const cautions = caution === undefined ? [] : [caution];
  if (recommended === undefined) return cautions;
  const lead = (words: string, step: Step<About>) => ({ ...step, text: `${words}: ${step.text}` });
  return [
    ...cautions,
    alternatives.length + later.length === 0 ? recommended : lead('Recommended', recommended),
    ...alternatives.flatMap((way) => [marked(way), ...(way.sequel === undefined ? [] : [way.sequel])]),
    ...later.map((step) => lead('Afterwards', step)),
  ];
}

function has(all: readonly Cause<unknown>[], ...kinds: readonly CauseKind[]): boolean {
  return all.some(({ kind }) => kinds.includes(kind));
}

/** Whether one of the causes already has a step that says which safekeeper to bring back. */
function namesAbsentee(all: readonly Cause<unknown>[]): boolean {
  return has(all, 'Unreachable', 'Unlisted') || all.some(needsNodeBack);
}

function needsNodeBack(cause: Cause<unknown>): boolean {
  return cause.kind === 'NodeDown' && waysOutOf(cause.outage).length > 0;
}

function asksForConsent(cause: Cause<unknown>): boolean {
  return cause.kind === 'RescueNeedsConsent' && !cause.isDiskExpected;
}

import { idOf } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { isPersistent } from '../pods/layout.ts';
import { type Pod, workloadOf } from '../pods/pod.ts';
import { USE_WORKLOAD, whyNotRestartable } from '../pods/restartable.ts';
import type { EvictionWebhook } from '../proofs/eviction-probe.ts';
import { whyHoldsUpOthers, whyMayBeDead, whyNotSameAgain } from './all-at-once.ts';
import type { Blocker, BlockerReason, Objection } from './blocker.ts';
import { whyBudgetHolds } from './budget-plan.ts';
import type { Budgets } from './budget.ts';
import { absentIds, objectionTo, whyDiskStays } from './may-go.ts';
import type { RolloutStates } from './rollout-state.ts';
import { obstaclesAt, whyOutOfOrder } from './stranding.ts';
import {
  CHECK,
  type Doubt,
  doubtAboutNextPod,
  endsOnlyByRestart,
  INJECT_RESTORE,
  type NextPodView,
  whyNoRestore,
  whyRefused,
  whyUnproven,
  whyUntried,
} from './next-pod-rules.ts';
import { rivalOf } from './turn.ts';
import type { Advice } from '../../domain/advice.ts';

export type Purpose =
  /** The operator restarts a pod to give it `restore`, or to prove that `restore` works. */
  | 'Adopt'
  | 'Rollout'
  /** The operator restarts a pod so that `restore` replaces bad replicas. Restarts for a rescue have this purpose too. */
  | 'Repair'
  /**
   * A rescue has to restart another pod, and the operator restarts this pod at the same time. That is allowed only if all timelines on this
   * pod are unable to commit anyway.
   */
  | 'JoinRescue'
  /** The command `repair --all`. */
  | 'RestartAll'
  /** A person restarts the pod with the command `repair`, or the operator is about to advise a person to restart it. */
  | 'Request'
  /**
   * The operator deletes a broken pod, because a new pod may work. The new pod either comes from a newer template, or leaves out the
   * `restore` container that kept the old pod from starting.
   */
  | 'Revive'
  | 'NewVolume'
  /**
   * The pod is removed so that it gets a new volume, as with `NewVolume`. But here a person has accepted that the old disk may have the
   * last copy of some commits.
   */
  | 'GiveUpDisk'
  | 'Drain';

/** The facts from which `blockersOf` decides whether a pod may be removed. A field is absent if it was not read. */
export interface GateView extends NextPodView {
  readonly nowMs: number;
  readonly rolloutStates?: RolloutStates;
  readonly budgets?: Budgets | undefined;
  readonly evictionWebhook?: EvictionWebhook | undefined;
  readonly mayChange?: boolean | undefined;
  readonly mayRestart?: boolean;
  /** How long ago this operator process first saw the repair in `status.protection.repair`. Measured on the monotonic clock. */
  readonly repairAgeMs?: number;
}

type Ask<Answer> = (view: GateView, pod: Pod, losesDisk: boolean) => Answer | false | undefined;

/**
 * A rule that can forbid the removal of a pod. `except` lists the purposes of a removal, such as `Drain`, to which the rule does not apply.
 * A rule that forbids a removal must also tell the user what to do, unless the obstacle is temporary (`isPassing`).
 */
type Rule = { readonly except: readonly Purpose[] } & (
  | { readonly ask: Ask<Objection>; readonly isPassing?: false }
  | { readonly ask: Ask<string>; readonly isPassing: true }
);

/**
 * The kinds of pod removal that are ordered by a person, by a node drain, or by the replacement of a volume (new-disk-plan.ts). They are
 * exempt from the rules that only choose a good moment for an automatic restart.
 */
const ORDERED = ['Request', 'RestartAll', 'NewVolume', 'GiveUpDisk', 'Drain'] as const;
/**
 * The kinds of pod removal that do not depend on the new pod starting on the same node. In each of them, either the pod is meant to leave
 * its node, or its safekeeper is not serving anyway.
 */
const LEAVING = ['Revive', 'NewVolume', 'GiveUpDisk', 'Drain'] as const;
/** The removals that are allowed even if the new pod will have no `restore` container. */
const PLAIN = ['Rollout', 'Revive', 'Drain'] as const;
/**
 * The kinds of pod removal that go ahead even if it is uncertain whether the new pod will work. Two kinds are not in this list:
 * - `Adopt` (a restart that adds `restore`) can be postponed without harm.
 * - `RestartAll` is too risky, because it leaves no safekeeper running.
 */
const NECESSARY = [...LEAVING, 'Rollout', 'Repair', 'JoinRescue', 'Request'] as const;
/** All purposes but `RestartAll`. */
const NOT_ALL = [...NECESSARY, 'Adopt'] as const;

/** The rules that can forbid the removal of a pod. If several of them forbid it, their messages are shown in this order. */
const RULES: Readonly<Record<BlockerReason, Rule>> = {
  NotPermitted: { ask: whyNoMandate, except: [...ORDERED, ...PLAIN, 'Adopt'] },
  NoController: {
    ask: (_, pod) =>
      workloadOf(pod) === undefined && {
        message: `nothing would create pod ${pod.metadata.name} again`,
        advice: USE_WORKLOAD,
      },
    except: ['Drain'],
  },
  Unmanaged: { ask: whyNotRestartable, except: [...LEAVING, ...PLAIN, 'Request'] },
  WouldUpdate: {
    ask: (view, pod) =>
      view.rolloutStates?.get(pod) === 'OnDelete' && {
        message: 'a restart would also update the pod to a new template (updateStrategy OnDelete)',
        advice: { text: 'Finish the rollout' },
      },
    except: [...NECESSARY, 'RestartAll'],
  },
  WouldChange: { ask: whyNotSameAgain, except: NOT_ALL },
  Doubted: { ask: (view) => nameFinding(doubtAboutNextPod(view, 'TooFewSafekeepers')), except: NECESSARY },
  NotRefilled: {
    ask: (view, pod, losesDisk) => losesDisk && !hasRefillFailed(view) && whyNotRefilled(view, pod),
    except: PLAIN,
  },
  // Like `NotRefilled`, but a person cannot end this refusal: only the restart that it forbids could show that the problem is corrected.
  RefillFailed: {
    ask: (view, pod, losesDisk) => losesDisk && hasRefillFailed(view) && whyNotRefilled(view, pod),
    except: PLAIN,
  },
  NextPodRefused: { ask: whyRefused, except: ['Revive', 'Drain'] },
  NoRestore: { ask: whyNoRestore, except: PLAIN },
  OutOfOrder: { ask: whyOutOfOrder, except: LEAVING },
  HoldsUpOthers: { ask: whyHoldsUpOthers, except: NOT_ALL },
  Stranded: { ask: (view, pod) => obstaclesAt(view, pod)?.find(({ isCertain }) => isCertain), except: LEAVING },
  MayStrand: { ask: (view, pod) => obstaclesAt(view, pod)?.find(({ isCertain }) => !isCertain), except: NECESSARY },
  Paused: {
    ask: (view) => view.mayRestart === false && 'the cluster is paused, or the operator cannot read its safekeepers',
    except: ORDERED,
    isPassing: true,
  },
  PodMissing: { ask: whyMayBeDead, except: NOT_ALL, isPassing: true },
  Needed: { ask: objectionTo, except: ['Drain', 'GiveUpDisk', 'JoinRescue', 'RestartAll'], isPassing: true },
  Unidentified: {
    ask: (view, pod) => idOf(view, pod) === undefined && 'it is not known which safekeeper runs in the pod',
    except: [...PLAIN, 'Adopt'],
    isPassing: true,
  },
  DiskNeeded: {
    ask: (view, pod, losesDisk) => losesDisk && whyDiskStays(view, idOf(view, pod)),
    except: [...PLAIN, 'GiveUpDisk'],
    isPassing: true,
  },
  WitnessAway: {
    ask: (view, pod) =>
      absentIds(view, idOf(view, pod)).length > 0 && 'the repair needs all other safekeepers, and one of them is down',
    except: [...ORDERED, ...PLAIN, 'Adopt'],
    isPassing: true,
  },
  BudgetClosed: {
    ask: whyBudgetHolds,
    // This rule applies only to drains. A drain may evict any pod, so the cluster must be able to spare whichever it picks. The other kinds
    // of removal name their pod, and are checked by the rule `Needed` where necessary.
    except: ['Adopt', 'Rollout', 'Repair', 'JoinRescue', 'Request', 'RestartAll', 'Revive', 'NewVolume', 'GiveUpDisk'],
    isPassing: true,
  },
  RestartUnderWay: { ask: whyNotItsTurn, except: [], isPassing: true },
  Unproven: { ask: whyUnproven, except: [...NECESSARY, 'RestartAll'], isPassing: true },
  Untried: { ask: whyUntried, except: [...ORDERED, 'Revive'], isPassing: true },
  Unlocked: { ask: whyUnlocked, except: [...ORDERED, ...PLAIN, 'Adopt'], isPassing: true },
  SiteUnread: {
    ask: (view, pod) => obstaclesAt(view, pod) === undefined && "the pod's node and volumes have not been read yet",
    except: LEAVING,
    isPassing: true,
  },
};

/**
 * Returns all reasons against removing a pod. We name this function the *gate*: all code must call it before it removes a pod, or advises a
 * person to remove one. A pure function.
 */
export function blockersOf(view: GateView, pod: Pod, purpose: Purpose): Blocker[] {
  const losesDisk = purpose === 'NewVolume' || purpose === 'GiveUpDisk' || !outlivesPod(view, pod);
  return (Object.keys(RULES) as BlockerReason[]).flatMap((reason): Blocker | [] => {
    const { ask, except } = RULES[reason];
    const found = except.includes(purpose) ? undefined : ask(view, pod, losesDisk);
    if (found === undefined || found === false) return [];
    if (typeof found === 'string') return { reason, message: found, isPassing: true };
    return { reason, message: found.message, advice: found.advice, isPassing: false };
  });
}

/**
 * Whether the safekeeper's data outlives the pod. False also if the pod's claim is being deleted, because Kubernetes finishes deleting the
 * claim as soon as the pod ends.
 */
function outlivesPod({ identities, sites }: GateView, pod: Pod): boolean {
  const layout = layoutOf(pod, identities);
  const name = layout.ok ? layout.value.volume?.persistentVolumeClaim?.claimName : undefined;
  const claim = sites?.get(pod.metadata.uid ?? '')?.claims.get(name ?? '');
  return isPersistent(layout) && (typeof claim !== 'object' || claim.metadata.deletionTimestamp === undefined);
}

const ALLOW_BUDGET: Advice = {
  text: 'Set spec.discovery.disruptionBudget',
  action: { kind: 'SetCluster', spec: { discovery: { disruptionBudget: true } } },
};

function whyNoMandate({ spec, mayChange, evictionWebhook }: GateView): Objection | undefined {
  if (spec.protection?.injectRestore !== true)
    return { message: 'spec.protection.injectRestore is off', advice: INJECT_RESTORE };
  if (mayChange === false) return { message: 'the operator has no permission to change pods', advice: CHECK };
  // The operator restarts a pod for a repair only if its PodDisruptionBudget or its webhook guards evictions. Otherwise nothing keeps a
  // drain from evicting a second pod during the restart.
  if (evictionWebhook?.kind === 'Unavailable')
    return {
      message:
        "neither the operator's PodDisruptionBudget nor its webhook would keep a drain from evicting a second pod",
      advice: CHECK,
    };
  const hasBudget = spec.source.kind === 'pods' && spec.source.disruptionBudget;
  return hasBudget
    ? undefined
    : { message: 'the operator has no PodDisruptionBudget of its own', advice: ALLOW_BUDGET };
}

function whyUnlocked({ budgets, evictionWebhook }: GateView): string | false {
  const holdsDrains = evictionWebhook === undefined ? budgets?.own !== undefined : evictionWebhook.kind === 'Answers';
  return (
    !holdsDrains &&
    'no PodDisruptionBudget or webhook of the operator is ready yet to keep a drain from evicting a second pod'
  );
}

function hasRefillFailed(view: GateView): boolean {
  return endsOnlyByRestart(doubtAboutNextPod(view));
}

function whyNotRefilled(view: GateView, pod: Pod): Objection | undefined {
  const why = nameFinding(doubtAboutNextPod(view)) ?? whyNoRestore(view, pod);
  return why === undefined
    ? undefined
    : { ...why, message: `its data would be deleted with the pod, and ${why.message}` };
}

function whyNotItsTurn({ pods, nowMs }: GateView, pod: Pod): string | undefined {
  const rival = rivalOf(pods, pod, nowMs);
  return rival === undefined ? undefined : `pod ${rival.metadata.name} is about to be evicted or deleted`;
}

function nameFinding(finding: Doubt | undefined): Objection | undefined {
  if (finding === undefined) return undefined;
  const advice = { text: `${finding.message} See how to correct that`, action: { kind: 'Check' } } as const;
  return { message: `the finding ${finding.reason} would affect the new pod`, advice };
}

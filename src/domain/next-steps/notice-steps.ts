import type { Action, Advice } from '../advice.ts';
import type { Reason } from '../conditions/reasons.ts';

// What a person should do about a problem that has a condition of its own in the cluster's status.

export const NOTICE_STEPS = {
  AnotherOperator: { text: 'Stop one of the two operators, or limit it to other namespaces' },
  DefinitionsOutdated: { text: 'Apply the CRDs of this version' },
  LeftoverReplicas: { text: 'To free their space, see docs/runbooks/troubleshooting.md#leftoverreplicas' },
  ObjectsRefused: { text: 'Change the quota, policy or permission that refuses the SafekeeperTimelines' },
  PageserverSilent: {
    text: 'Check that the pageserver runs, and check the addresses and the token in spec.pageservers',
  },
  PageserverStuck: { text: "Read the pageserver's log, and do not restart the pageserver" },
  RecordsIncomplete: { text: 'Apply the RBAC rules of this release, or make room in the quota for ConfigMaps' },
  StorageControllerSilent: {
    text: 'Check that the storage controller runs, and that the operator reaches it at spec.storageController.url',
  },
  TermAheadOfClock: { text: 'Check the clocks of the nodes' },
} satisfies Partial<Record<Reason, Advice>>;

/** The advice to remove leftover seals. `lifts` has one command per pod, and omits pods whose command is unknown. */
export function liftLeftoverSeals(lifts: readonly Action[]): Advice[] {
  const lift =
    'If you still need these timelines, keep the seals and see docs/runbooks/lost-timelines.md#if-you-need-the-timeline-after-all. Only if the commits of these timelines are no longer wanted, lift the seals';
  return lifts.length === 0
    ? [
        {
          text: `${lift}. To lift a seal, remove its directory`,
          note: 'This condition then stays until the pods restart.',
        },
      ]
    : lifts.map((action, index) => ({ text: index === 0 ? lift : 'Lift the seals in the next pod too', action }));
}

import { nameAll } from '../base/text.ts';
import { type Address, describeAdvice } from '../domain/advice.ts';
import { listSteps, nextSteps } from '../domain/next-steps/cluster-steps.ts';
import { type NodeOutage, outlookOf } from '../domain/next-steps/outage-steps.ts';
import { cut } from './bounds.ts';
import type { Outage } from './outages.ts';
import type { ProtectionStatus } from './protection.ts';

/**
 * The words for each state of a node, in the singular and the plural. For a deleted Node the message says when the deletion was noticed,
 * because Kubernetes does not store when it happened.
 */
const STATES = {
  NotReady: ['has been NotReady since', 'have been NotReady since'],
  OutOfService: ['has been out of service since', 'have been out of service since'],
  Deleted: ['is gone from Kubernetes, which was noticed at', 'are gone from Kubernetes, which was noticed at'],
  Cordoned: ['has been cordoned since', 'have been cordoned since'],
  Unknown: ["has not run the safekeeper's pod since", "have not run the safekeepers' pods since"],
} as const;
const BACK = [
  'is ready, but the safekeeper has not started on its volume since',
  'are ready, but the safekeepers have not started on their volumes since',
] as const;

type Group = readonly [Outage, ...Outage[]];

/** Groups the outages, so that safekeepers whose nodes have the same state and need the same remedy are reported in one message. */
export function nodeOutagesOf(protection: ProtectionStatus | undefined): NodeOutage[] {
  const groups = new Map<string, Group>();
  for (const outage of protection?.outages?.filter(isKnown) ?? []) {
    const { state, backSince, signOfLife, remedy, heldBy, newDiskAt } = outage;
    const isHeld = remedy === 'GiveUpDisk' || remedy === 'BringBack';
    const outlook = isHeld ? [] : [remedy, newDiskAt, remedy === 'NewDisk' ? outage.safekeeper : undefined];
    const key = [state, backSince !== undefined, signOfLife !== undefined, heldBy, ...outlook].join();
    groups.set(key, [...(groups.get(key) ?? []), outage]);
  }
  return [...groups.values()].map(asOne);
}

/** Extends the message of a cluster's status with the nodes that are down, and with what to do about them. */
export function withOutages(
  message: string | undefined,
  address: Address,
  protection: ProtectionStatus | undefined,
): string | undefined {
  const outages = nodeOutagesOf(protection);
  if (message === undefined || outages.length === 0) return message;
  const outlooks = outages.flatMap((outage) => outlookOf(outage) ?? []).map((text) => ({ text }));
  const steps = listSteps(nextSteps(outages.map((outage) => ({ kind: 'NodeDown', outage }))));
  return cut(`${message} ${describeAdvice([...outlooks, ...steps], address)}`);
}

function isKnown({ state, backSince, remedy }: Outage): boolean {
  return state !== 'Unknown' || backSince !== undefined || remedy === 'NewDisk' || remedy === 'GiveUpDisk';
}

function idsOf(group: Group): number[] {
  return group.map(({ safekeeper }) => safekeeper);
}

function nodesOf(group: Group): string[] {
  return [...new Set(group.map(({ node }) => node ?? '(unknown)'))];
}

function factOf(group: Group): string {
  const [[{ state, backSince }], nodes] = [group, nodesOf(group)];
  const since = group
    .map((each) => each.backSince ?? each.since)
    .sort()
    .at(-1);
  const what = (backSince === undefined ? STATES[state] : BACK)[nodes.length === 1 ? 0 : 1];
  return `${nameAll('Node', nodes)} of ${nameAll('safekeeper', idsOf(group))} ${what} ${since}`;
}

function asOne(group: Group): NodeOutage {
  const outage = group.find((each) => each.remedy === 'GiveUpDisk') ?? group[0];
  const { safekeeper, state, signOfLife, backSince, newDiskAt, heldBy, remedy = remedyOfRelease(outage) } = outage;
  return {
    safekeepers: idsOf(group),
    nodes: nodesOf(group),
    fact: factOf(group),
    isCordoned: state === 'Cordoned',
    isBack: backSince !== undefined,
    signOfLife,
    remedy,
    offered: safekeeper,
    newDiskAt,
    heldBy,
    isPlaceUnchecked: outage.isPlaceUnchecked === true,
  };
}

/** Derives the remedy for an outage that has none in the status. Release 0.2.0 of the operator does not store the remedy. */
function remedyOfRelease({ state, silentSince, newDiskAt, heldBy }: Outage): NonNullable<Outage['remedy']> {
  if (heldBy !== undefined) return 'BringBack';
  if (newDiskAt !== undefined) return 'Wait';
  return silentSince !== undefined || state === 'Cordoned' ? 'NewDisk' : 'BringBack';
}

import { nameAll } from '../base/text.ts';
import { type Address, type Advice, describeAdvice } from '../domain/advice.ts';
import { cut } from './bounds.ts';
import type { Outage } from './outages.ts';
import type { ProtectionStatus } from './protection.ts';

/** For one node and for several. Kubernetes does not store when a Node was deleted. */
const STATES = {
  NotReady: ['has been NotReady since', 'have been NotReady since'],
  OutOfService: ['has been out of service since', 'have been out of service since'],
  Deleted: ['is gone from Kubernetes, which was noticed at', 'are gone from Kubernetes, which was noticed at'],
  Cordoned: ['has been cordoned since', 'have been cordoned since'],
  Unknown: ['has not taken its pod since', 'have not taken their pods since'],
} as const;
const BACK = [
  'is ready, but the safekeeper has not started on its volume since',
  'are ready, but the safekeepers have not started on their volumes since',
] as const;

const FIND_PLACE = 'make sure that a node without a safekeeper can take the pod and a new volume';

export interface OutageMessage extends Advice {
  readonly safekeepers: readonly number[];
}

type Group = readonly [Outage, ...Outage[]];

/** Safekeepers with the same state and remedy share a message. A command comes last. */
export function describeOutages(protection: ProtectionStatus | undefined): OutageMessage[] {
  const groups = new Map<string, Group>();
  for (const outage of protection?.outages?.filter(isKnown) ?? []) {
    const { state, backSince, signOfLife, remedy, heldBy, newDiskAt } = outage;
    const isHeld = remedy === 'GiveUpDisk' || remedy === 'BringBack';
    const outlook = isHeld ? [] : [remedy, newDiskAt, remedy === 'NewDisk' ? outage.safekeeper : undefined];
    const key = [state, backSince !== undefined, signOfLife !== undefined, heldBy, ...outlook].join();
    groups.set(key, [...(groups.get(key) ?? []), outage]);
  }
  return [...groups.values()]
    .map((group) => {
      const { text, action } = adviceFor(group);
      return { safekeepers: idsOf(group), text: `${factOf(group)}. ${text}`, action };
    })
    .toSorted((a, b) => Number(a.action !== undefined) - Number(b.action !== undefined));
}

/** The message of a cluster's status, with its nodes. */
export function withOutages(
  message: string | undefined,
  address: Address,
  protection: ProtectionStatus | undefined,
): string | undefined {
  const added = describeOutages(protection).map((advice) => describeAdvice(advice, address));
  return message === undefined || added.length === 0 ? message : cut([message, ...added].join(' '));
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

// oxlint-disable-next-line complexity
function adviceFor(group: Group): Advice {
  const outage = group.find((each) => each.remedy === 'GiveUpDisk') ?? group[0];
  const { safekeeper, state, signOfLife, backSince, newDiskAt, heldBy, remedy = remedyOfRelease(outage) } = outage;
  const [nodes, isOne] = [nodesOf(group), group.length === 1];
  const theNodes = nodes.length === 1 ? 'the node' : 'the nodes';
  // Switching several off could end the quorum, so that is not advised. The status has each sign of life.
  if (signOfLife !== undefined)
    return {
      text: isOne
        ? `The safekeeper still runs there: ${signOfLife}. Reconnect that node, or switch it off`
        : `The safekeepers still run there. Reconnect ${theNodes}`,
    };
  const held = heldBy === undefined ? '' : `${isOne ? 'Its volume is' : 'Their volumes are'} not replaced: ${heldBy}. `;
  const mend = state === 'Cordoned' ? `Uncordon ${theNodes}` : `Bring ${theNodes} back`;
  const back = held + (backSince === undefined ? mend : "Correct what the pod's events name");
  const place = outage.isPlaceUnchecked === true ? `${FIND_PLACE}, and ` : '';
  switch (remedy) {
    case 'Wait':
      return {
        text:
          newDiskAt === undefined
            ? 'Kubernetes has yet to start the pod'
            : `The operator replaces its volume, beginning at ${newDiskAt}`,
      };
    case 'RemoveFinalizer':
      return { text: `${held}Start the controller that owns that finalizer, or remove the finalizer` };
    case 'AddNode':
      return { text: 'The new pod fits no node without another safekeeper. Add a node, unless an autoscaler does' };
    case 'TaintOutOfService':
      return {
        text: `${mend}. Or make sure that the power is off, and let the pod move with its volume`,
        action: { kind: 'TaintOutOfService', nodes },
      };
    case 'NewDisk':
      return {
        text: `${back}, or ${place}give the safekeeper a new disk`,
        action: { kind: 'Repair', safekeeper, newDisk: true },
      };
    case 'GiveUpDisk':
      return {
        text: `${back}, which loses nothing. If you cannot, the newest commits may be lost: keep computes and pageservers running, ${place || 'and '}give up the disk of safekeeper ${safekeeper}`,
        action: { kind: 'GiveUpDisk', safekeeper },
      };
    case 'BringBack':
      return { text: back, action: state === 'Cordoned' ? { kind: 'Uncordon', nodes } : undefined };
  }
}

/** The operator of 0.2.0 stores no remedy. */
function remedyOfRelease({ state, silentSince, newDiskAt, heldBy }: Outage): NonNullable<Outage['remedy']> {
  if (heldBy !== undefined) return 'BringBack';
  if (newDiskAt !== undefined) return 'Wait';
  return silentSince !== undefined || state === 'Cordoned' ? 'NewDisk' : 'BringBack';
}

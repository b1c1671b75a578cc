import { nameAll } from '../../base/text.ts';
import type { Advice } from '../advice.ts';
import type { Way } from './way.ts';

/**
 * How long a node may take to reboot. Until this time has passed, nobody is advised to give up the node's volume. Kubernetes
 * waits equally long before it evicts pods.
 */
export const REBOOT_MS = 5 * 60_000;

/** Safekeepers that cannot run on their volumes, all for the same cause. */
export interface NodeOutage {
  readonly safekeepers: readonly number[];
  readonly nodes: readonly string[];
  /** What has happened, as a sentence without its full stop. */
  readonly fact: string;
  readonly isCordoned: boolean;
  /** The node is ready again, but the safekeeper has not started. */
  readonly isBack: boolean;
  readonly signOfLife: string | undefined;
  readonly remedy:
    | 'Wait'
    | 'NewDisk'
    | 'GiveUpDisk'
    | 'TaintOutOfService'
    | 'AddNode'
    | 'RemoveFinalizer'
    | 'BringBack';
  /** The advice offers a new disk for at most one of the outage's safekeepers. This is that safekeeper's id. */
  readonly offered: number;
  readonly newDiskAt: string | undefined;
  readonly heldBy: string | undefined;
  readonly isPlaceUnchecked: boolean;
}

/** Whether the node has been down for less than a reboot takes. */
export function mayReboot(
  {
    state,
    since,
    backSince,
  }: { readonly state: string; readonly since: string; readonly backSince?: string | undefined },
  nowMs: number,
): boolean {
  const isDown = (state === 'NotReady' || state === 'Unknown') && backSince === undefined;
  return isDown && nowMs - Date.parse(since) < REBOOT_MS;
}

/** Says how the outage will end by itself. Undefined if a person has to act. */
export function outlookOf({ fact, remedy, signOfLife, newDiskAt }: NodeOutage): string | undefined {
  if (remedy !== 'Wait' || signOfLife !== undefined) return undefined;
  return newDiskAt === undefined
    ? `${fact}. Kubernetes has yet to start the pod`
    : `${fact}. The operator will replace the volume, beginning at ${newDiskAt}`;
}

/**
 * The advice for one outage: a step that keeps the safekeeper's volume, followed by an alternative if there is one.
 *
 * Several outages in `all` may each need a node brought back. That step is then shown only once, with the first of them, and covers all
 * their nodes.
 */
export function waysOutOf(outage: NodeOutage, all: readonly NodeOutage[] = [outage]): Way[] {
  if (outlookOf(outage) !== undefined) return [];
  const group = isOff(outage) ? all.filter(isOff) : [outage];
  if (group[0] !== outage) return alternativesTo(outage);
  const step = isOff(outage) ? bringBack(group) : otherHarmlessStep(outage);
  return [{ ...step, text: [...group.map(({ fact }) => fact), step.text].join('. ') }, ...alternativesTo(outage)];
}

function isOff({ signOfLife, remedy, isBack, isCordoned }: NodeOutage): boolean {
  const hasOtherRemedy = remedy === 'Wait' || remedy === 'AddNode' || remedy === 'RemoveFinalizer';
  return signOfLife === undefined && !hasOtherRemedy && !isBack && !isCordoned;
}

function bringBack(group: readonly NodeOutage[]): Advice {
  const { size } = new Set(group.flatMap(({ nodes }) => nodes));
  const notes = group.flatMap((outage) => whyNoNewVolume(outage) ?? []);
  return {
    text: `Bring ${size === 1 ? 'the node' : 'the nodes'} back, which loses nothing`,
    note: notes.length === 0 ? undefined : notes.join(' '),
  };
}

function otherHarmlessStep(outage: NodeOutage): Advice {
  const { safekeepers, nodes, signOfLife, remedy, heldBy } = outage;
  const theNodes = nodes.length === 1 ? 'the node' : 'the nodes';
  // The node is unreachable, but `signOfLife` shows that its safekeeper still runs. Suggest switching the node off only for a single
  // safekeeper, because switching off several could stop a majority.
  if (signOfLife !== undefined)
    return {
      text:
        safekeepers.length === 1
          ? `The safekeeper still runs there: ${signOfLife}. Reconnect that node, or switch it off`
          : `The safekeepers still run there. Reconnect ${theNodes}`,
    };
  if (remedy === 'AddNode')
    return {
      text: 'No node can take the new pod: each node either has another safekeeper already, or cannot run the pod. Add a node, unless an autoscaler adds one within a few minutes',
    };
  if (remedy === 'RemoveFinalizer')
    return {
      text: `The volume is not replaced: ${heldBy}. Start the controller that owns that finalizer, or remove the finalizer`,
    };
  const note = whyNoNewVolume(outage);
  return outage.isBack
    ? { text: "Read the pod's events, and correct the problem that they name", note }
    : { text: `Uncordon ${theNodes}`, action: { kind: 'Uncordon', nodes }, note };
}

function whyNoNewVolume({ safekeepers, remedy, heldBy }: NodeOutage): string | undefined {
  if (heldBy === undefined || remedy === 'GiveUpDisk') return undefined;
  const who = nameAll('safekeeper', safekeepers);
  return remedy === 'BringBack'
    ? `If that is impossible, ${who} will need new storage, but the replacement has to wait: ${heldBy}.`
    : `The operator does not replace the volume of ${who} by itself: ${heldBy}.`;
}

function alternativesTo({ remedy, nodes, offered, signOfLife, ...outage }: NodeOutage): Way[] {
  if (signOfLife !== undefined) return [];
  const onlyIf = `safekeeper ${offered} can never run on its volume again`;
  // If the operator may not read nodes and volumes, it cannot tell a network volume from a local one. So the advice covers both.
  const place = outage.isPlaceUnchecked
    ? 'A network volume need not be given up: once its node is powered off, the taint node.kubernetes.io/out-of-service lets the pod move with its data. Before you give up a local volume, make sure that a node without a safekeeper can take the pod and a new volume. '
    : '';
  if (remedy === 'TaintOutOfService')
    return [
      {
        onlyIf: 'you have made sure that the node is powered off, and stays off',
        price: `Kubernetes deletes all pods on ${nameAll('node', nodes)}, but no volume`,
        text: 'Let the pod move with its volume',
        action: { kind: 'TaintOutOfService', nodes },
      },
    ];
  if (remedy === 'NewDisk')
    return [
      {
        onlyIf,
        price: 'its replicas are given up and copied again from the other safekeepers, and commits pause for a moment',
        text: `${place}Give safekeeper ${offered} a new disk`,
        action: { kind: 'Repair', safekeeper: offered, newDisk: true },
      },
    ];
  if (remedy !== 'GiveUpDisk') return [];
  return [
    {
      onlyIf,
      price: 'the newest commits may be lost',
      text: `${place}Keep computes and pageservers running, and give up the disk of safekeeper ${offered}`,
      action: { kind: 'GiveUpDisk', safekeeper: offered },
    },
  ];
}

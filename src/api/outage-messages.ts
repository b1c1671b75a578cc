import { nameAll } from '../base/text.ts';
import { cut } from './bounds.ts';
import type { Outage } from './outages.ts';
import type { ProtectionStatus } from './protection.ts';
import { type Action, commandOf } from '../domain/advice.ts';

/** For one node and for several. Kubernetes does not record when a Node was deleted. */
const STATES = {
  NotReady: ['has been NotReady since', 'have been NotReady since'],
  OutOfService: ['has been out of service since', 'have been out of service since'],
  Deleted: ['is gone from Kubernetes, which was noticed at', 'are gone from Kubernetes, which was noticed at'],
  Cordoned: ['has been cordoned since', 'have been cordoned since'],
} as const;

export interface OutageMessage {
  readonly safekeepers: readonly number[];
  readonly text: string;
  readonly command?: Action;
}

type KnownOutage = Outage & { readonly state: keyof typeof STATES };

/** Of the nodes whose state is known. Those with the same state and remedy share a message. */
export function describeOutages(protection: ProtectionStatus | undefined): OutageMessage[] {
  const { outages = [], identities = [] } = protection ?? {};
  const groups = new Map<string, [KnownOutage, ...KnownOutage[]]>();
  for (const outage of outages.filter((each): each is KnownOutage => each.state !== 'Unknown')) {
    const key = [outage.state, outage.signOfLife !== undefined, outage.heldBy, outage.newDiskAt].join();
    groups.set(key, [...(groups.get(key) ?? []), outage]);
  }
  return [...groups.values()].map((group) => {
    const [first] = group;
    const safekeepers = group.map(({ safekeeper }) => safekeeper);
    const nodes = [...new Set(group.map(({ node }) => node ?? '(unknown)'))];
    const state = STATES[first.state][nodes.length === 1 ? 0 : 1];
    const since = group.reduce((last, each) => (each.since > last ? each.since : last), '');
    const fact = `${nameAll('Node', nodes)} of ${nameAll('safekeeper', safekeepers)} ${state} ${since}.`;
    const hasClaim = identities.some(({ id, claim }) => id === first.safekeeper && claim !== undefined);
    const { text, ...command } =
      group.length === 1 ? remedyFor(first, hasClaim && outages.length === 1) : remedyForSeveral(first, nodes.length);
    return { safekeepers, text: `${fact} ${text}`, ...command };
  });
}

type Remedy = Omit<OutageMessage, 'safekeepers'>;

/** `mayReplace`: it has a claim, and no other safekeeper's node is down. */
function remedyFor(outage: Outage, mayReplace: boolean): Remedy {
  const { safekeeper, state, signOfLife, silentSince, newDiskAt, heldBy } = outage;
  if (signOfLife !== undefined)
    return { text: `The safekeeper still runs there: ${signOfLife}. Reconnect that node, or switch it off.` };
  if (heldBy !== undefined) return { text: `Its volume is not replaced: ${heldBy}.` };
  if (newDiskAt !== undefined) return { text: `The operator replaces its volume, beginning at ${newDiskAt}.` };
  const remedy = state === 'Cordoned' ? 'Uncordon the node' : 'Bring the node back';
  return mayReplace && (silentSince !== undefined || state === 'Cordoned')
    ? { text: `${remedy}, or give the safekeeper a new disk:`, command: { kind: 'Repair', safekeeper, newDisk: true } }
    : { text: `${remedy}.` };
}

/** Switching several off could end the quorum, so that is not advised. The status has each sign of life. */
function remedyForSeveral({ state, signOfLife, heldBy, newDiskAt }: Outage, nodeCount: number): Remedy {
  const nodes = nodeCount === 1 ? 'the node' : 'the nodes';
  if (signOfLife !== undefined) return { text: `The safekeepers still run there. Reconnect ${nodes}.` };
  if (heldBy !== undefined) return { text: `Their volumes are not replaced: ${heldBy}.` };
  if (newDiskAt !== undefined) return { text: `The operator replaces their volumes, beginning at ${newDiskAt}.` };
  return { text: state === 'Cordoned' ? `Uncordon ${nodes}.` : `Bring ${nodes} back.` };
}

/** The message of a cluster's status, with its nodes. */
export function withOutages(
  message: string | undefined,
  namespace: string | undefined,
  protection: ProtectionStatus | undefined,
): string | undefined {
  const added = describeOutages(protection).map(({ text, command }) =>
    command === undefined ? text : `${text} \`${commandOf(command, { namespace })}\`.`,
  );
  if (message === undefined || added.length === 0) return message;
  // What is known of the node replaces the guess from the scheduler's message.
  return cut([message.replace(/; if the node of its volume is gone for good, run `[^`]*`/, ''), ...added].join(' '));
}

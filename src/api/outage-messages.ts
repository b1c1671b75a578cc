import { cut } from './bounds.ts';
import type { Outage } from './outages.ts';
import type { ProtectionStatus } from './protection.ts';

const STATES = {
  NotReady: 'NotReady',
  OutOfService: 'out of service',
  Deleted: 'deleted',
  Cordoned: 'cordoned',
} as const;

export interface OutageMessage {
  readonly safekeeper: number;
  readonly text: string;
  /** What the text ends with, after `kubectl safekeepers`. */
  readonly command?: string;
}

/** Of the nodes whose state is known. */
export function describeOutages(protection: ProtectionStatus | undefined): OutageMessage[] {
  return (protection?.outages ?? []).flatMap((outage) => {
    const { safekeeper, node, state, since } = outage;
    if (state === 'Unknown') return [];
    const hasClaim = protection?.identities.some(({ id, claim }) => id === safekeeper && claim !== undefined) === true;
    const { text, ...command } = remedyFor(outage, hasClaim && protection.outages?.length === 1);
    const fact = `Node ${node} of safekeeper ${safekeeper} has been ${STATES[state]} since ${since}.`;
    return { safekeeper, text: `${fact} ${text}`, ...command };
  });
}

/** `mayReplace`: it has a claim, and no other safekeeper's node is down. */
function remedyFor(outage: Outage, mayReplace: boolean): Omit<OutageMessage, 'safekeeper'> {
  const { safekeeper, state, signOfLife, silentSince, newDiskAt, heldBy } = outage;
  if (signOfLife !== undefined)
    return { text: `The safekeeper still runs there: ${signOfLife}. Reconnect that node, or switch it off.` };
  if (heldBy !== undefined) return { text: `Its volume is not replaced: ${heldBy}.` };
  if (newDiskAt !== undefined) return { text: `The operator replaces its volume, beginning at ${newDiskAt}.` };
  const remedy = state === 'Cordoned' ? 'Uncordon the node' : 'Bring the node back';
  return mayReplace && (silentSince !== undefined || state === 'Cordoned')
    ? { text: `${remedy}, or give the safekeeper a new disk:`, command: `repair ${safekeeper} --new-disk` }
    : { text: `${remedy}.` };
}

/** The message of a cluster's status, with its nodes. */
export function withOutages(
  message: string | undefined,
  namespace: string | undefined,
  protection: ProtectionStatus | undefined,
): string | undefined {
  const added = describeOutages(protection).map(({ text, command }) =>
    command === undefined ? text : `${text} "kubectl safekeepers ${command} -n ${namespace}".`,
  );
  if (message === undefined || added.length === 0) return message;
  // What is known of the node replaces the guess from the scheduler's message.
  return cut([message.replace(/; if the node of its volume is gone for good, run `[^`]*`/, ''), ...added].join(' '));
}

import * as z from 'zod';
import { parseJson } from '../base/json.ts';
import { bounds } from './bounds.ts';
import { choice, flag, message, OBJECT_NAME_FORM, patterned, safekeeperId, timestamp } from './fields.ts';
import { atomicList } from './lists.ts';

/** A safekeeper that cannot run on its volume. The outage ends when it does, whatever the Node says. */
export type Outage = z.output<typeof outageSchema>;
export type RetainedVolume = z.output<typeof retainedVolumeSchema>;
/** Where a safekeeper's last pod ran. It outlives the pod, because the process may. */
export type Place = z.output<typeof placeSchema>;
/** The decision to replace a safekeeper's claim, with all that is needed to finish that. */
export type NewDisk = z.output<typeof newDiskSchema>;

/**
 * What `repair --new-disk` has decided last, and its earlier decisions for other safekeepers whose new pods may still
 * come.
 */
export type OrderedDisk = z.output<typeof orderedDiskSchema>;

export const RETAINED_VOLUMES_MAX = 20;
export const EMPTY_CLAIM_LENGTH_MAX = 16_384;

const name = () => patterned(OBJECT_NAME_FORM);

export const outageSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that does not serve.'),
  node: name().describe('The node on which it last ran, if that is known.').optional(),
  state: choice(['NotReady', 'OutOfService', 'Deleted', 'Cordoned', 'Unknown']).describe('State of that node.'),
  since: timestamp().describe('Since when the node is in that state, or when the operator noticed it.'),
  backSince: timestamp()
    .describe(
      'Since when the node is ready again, although the safekeeper has not started. The state is the earlier one.',
    )
    .optional(),
  signOfLife: message().describe('Set while something shows that the safekeeper still runs there.').optional(),
  silentSince: timestamp()
    .describe('Since when neither its last address nor its peers have shown a sign of life.')
    .optional(),
  newDiskAt: timestamp()
    .describe('When the operator replaces its volume, or has begun to. Absent without replaceVolumesAfter.')
    .optional(),
  heldBy: message().describe('Why the operator does not replace it, other than that time.').optional(),
  isPlaceUnchecked: flag()
    .describe(
      'Set when the operator may not list nodes and volumes, so that only the command can tell whether a new disk has a place.',
    )
    .optional(),
  remedy: choice(['Wait', 'NewDisk', 'GiveUpDisk', 'TaintOutOfService', 'AddNode', 'RemoveFinalizer', 'BringBack'])
    .describe("What ends the outage. The cluster's message has the command.")
    .optional(),
});

export const retainedVolumeSchema = z.object({
  volume: name().describe('Name of the PersistentVolume.'),
  safekeeper: safekeeperId().describe('The safekeeper that had it.'),
  node: name().describe('The node that has its data.').optional(),
});

export const placeSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper.'),
  podUid: name().describe('UID of the pod.').optional(),
  node: name().describe('Its node.').optional(),
  url: z.string().max(bounds.urlLengthMax).describe('Its HTTP API, by IP address if that is known.').optional(),
});

export const newDiskSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper.'),
  decidedAt: timestamp().describe('When it was decided.'),
  podUid: name().describe('UID of the pod that is deleted.').optional(),
  claim: name().describe('Name of the claim.'),
  claimUid: name().describe('UID of the claim that is deleted.'),
  volume: retainedVolumeSchema.describe('Its volume, if it has one.').optional(),
  emptyClaim: z.string().max(EMPTY_CLAIM_LENGTH_MAX).describe('The claim that takes its place, as JSON.'),
  avoidNodes: atomicList(name(), bounds.safekeeperCountMax).describe('Nodes on which the new pod must not run.'),
  avoidZones: atomicList(z.string().max(63), bounds.safekeeperCountMax).describe('Zones that it is kept out of.'),
  isSpread: flag().describe('Set when a topology spread constraint stands for avoidNodes.').optional(),
  acceptsLoss: flag().describe('Set when a person gives the disk up, although timelines need it.').optional(),
  isOver: flag().describe('Set when no step is left.').optional(),
});

const orderedDiskSchema = newDiskSchema.extend({
  earlier: z.array(newDiskSchema).max(bounds.safekeeperCountMax).optional(),
});

/** The last one first. */
export function ordersIn(ordered: OrderedDisk | undefined): NewDisk[] {
  if (ordered === undefined) return [];
  const { earlier = [], ...last } = ordered;
  return [last, ...earlier];
}

/** Of the annotation. Undefined for anything that `repair` has not written. */
export function parseNewDisk(text: string | undefined): OrderedDisk | undefined {
  try {
    return text === undefined ? undefined : orderedDiskSchema.safeParse(parseJson(text)).data;
  } catch {
    return undefined;
  }
}

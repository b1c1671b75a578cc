import * as z from 'zod';
import { parseJson } from '../base/json.ts';
import { bounds } from './bounds.ts';
import { choice, flag, message, OBJECT_NAME_FORM, patterned, safekeeperId, timestamp } from './fields.ts';
import { atomicList } from './lists.ts';

/**
 * A safekeeper that cannot run on its volume. The outage lasts until the safekeeper runs again, even if its Node is reported as ready
 * before then.
 */
export type Outage = z.output<typeof outageSchema>;
export type RetainedVolume = z.output<typeof retainedVolumeSchema>;
/**
 * Where a safekeeper's last pod ran. This is kept after the pod is deleted, because the safekeeper's process may still be running there.
 */
export type Place = z.output<typeof placeSchema>;
/** The decision to replace a safekeeper's PersistentVolumeClaim, with all data that is needed to finish the replacement. */
export type NewDisk = z.output<typeof newDiskSchema>;

/**
 * The latest decision of `repair --new-disk`. The field `earlier` has that command's earlier decisions for other safekeepers, whose new
 * pods may not have been created yet.
 */
export type OrderedDisk = z.output<typeof orderedDiskSchema>;

export const RETAINED_VOLUMES_MAX = 20;
export const EMPTY_CLAIM_LENGTH_MAX = 16_384;

const name = () => patterned(OBJECT_NAME_FORM);

export const outageSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that is not serving.'),
  node: name().describe('The node on which the safekeeper last ran, if known.').optional(),
  state: choice(['NotReady', 'OutOfService', 'Deleted', 'Cordoned', 'Unknown']).describe('State of that node.'),
  since: timestamp().describe(
    'When the node entered its current state. If Kubernetes does not record that time: when the operator noticed the state.',
  ),
  backSince: timestamp()
    .describe(
      'When the node became ready again, if the safekeeper has still not started. Meanwhile, the field state still ' +
        "shows the node's earlier state.",
    )
    .optional(),
  signOfLife: message()
    .describe('The evidence that the safekeeper is still running on its node. Absent while there is no such evidence.')
    .optional(),
  silentSince: timestamp()
    .describe(
      'Since when the safekeeper has shown no sign of life, either at its last address or to the other safekeepers.',
    )
    .optional(),
  newDiskAt: timestamp()
    .describe(
      "When the operator will begin to replace the safekeeper's volume, or when it began. Absent without replaceVolumesAfter.",
    )
    .optional(),
  heldBy: message()
    .describe('What keeps the operator from replacing the volume, apart from the wait until newDiskAt.')
    .optional(),
  isPlaceUnchecked: flag()
    .describe(
      'True if the operator lacks the permission to list nodes and volumes, and so cannot tell whether a node is ' +
        'free for a new volume. The status then asks you to check that yourself.',
    )
    .optional(),
  remedy: choice(['Wait', 'NewDisk', 'GiveUpDisk', 'TaintOutOfService', 'AddNode', 'RemoveFinalizer', 'BringBack'])
    .describe("The step that would end the outage. The cluster's status.message has the command for it.")
    .optional(),
});

export const retainedVolumeSchema = z.object({
  volume: name().describe('Name of the PersistentVolume.'),
  safekeeper: safekeeperId().describe('The safekeeper that used the volume.'),
  node: name().describe("The node that has the volume's data.").optional(),
});

export const placeSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper.'),
  podUid: name().describe('UID of the pod.').optional(),
  node: name().describe('The node of the pod.').optional(),
  url: z
    .string()
    .max(bounds.urlLengthMax)
    .describe("Address of the safekeeper's HTTP API, with the pod's IP address if that is known.")
    .optional(),
});

export const newDiskSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper.'),
  decidedAt: timestamp().describe('When it was decided to replace the volume.'),
  podUid: name().describe('UID of the pod that is deleted.').optional(),
  claim: name().describe('Name of the PersistentVolumeClaim.'),
  claimUid: name().describe('UID of the claim that is deleted.'),
  volume: retainedVolumeSchema.describe('The volume of the old claim, if the claim has one.').optional(),
  emptyClaim: z.string().max(EMPTY_CLAIM_LENGTH_MAX).describe('The new, empty claim, as JSON.'),
  avoidNodes: atomicList(name(), bounds.safekeeperCountMax).describe('Nodes on which the new pod must not run.'),
  avoidZones: atomicList(z.string().max(63), bounds.safekeeperCountMax).describe(
    'Zones in which the new pod must not run.',
  ),
  isSpread: flag()
    .describe(
      'True if the new pod is kept off avoidNodes by a topology spread constraint rather than by a node affinity.',
    )
    .optional(),
  acceptsLoss: flag()
    .describe('True if a person has given the old disk up, although timelines still need it.')
    .optional(),
  isOver: flag().describe('True once no step of the replacement is left to do.').optional(),
});

const orderedDiskSchema = newDiskSchema.extend({
  earlier: z.array(newDiskSchema).max(bounds.safekeeperCountMax).optional(),
});

/** All stored decisions of `repair --new-disk`, newest first. */
export function ordersIn(ordered: OrderedDisk | undefined): NewDisk[] {
  if (ordered === undefined) return [];
  const { earlier = [], ...last } = ordered;
  return [last, ...earlier];
}

/** Parses the annotation `safekeeper.dev/new-disk`. Returns undefined unless the text has the form that `repair` writes. */
export function parseNewDisk(text: string | undefined): OrderedDisk | undefined {
  try {
    return text === undefined ? undefined : orderedDiskSchema.safeParse(parseJson(text)).data;
  } catch {
    return undefined;
  }
}

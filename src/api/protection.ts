import * as z from 'zod';
import type { SafekeeperId } from '../domain/ids.ts';
import type { MemberFacts } from '../domain/replicas/timeline-facts.ts';
import { bounds } from './bounds.ts';
import {
  choice,
  count,
  flag,
  message,
  OBJECT_NAME_FORM,
  patterned,
  safekeeperId,
  TIMELINE_FORM,
  timestamp,
} from './fields.ts';
import { atomicList, listMap, listSet } from './lists.ts';
import { outageSchema, RETAINED_VOLUMES_MAX, retainedVolumeSchema } from './outages.ts';
import { seedSchema } from './seed.ts';
import { partsSchema } from './command.ts';

export type ProtectionStatus = z.output<typeof protectionStatusSchema>;
/**
 * What the operator has learned about a running safekeeper, such as its id. It is stored because an empty disk no longer has these facts.
 */
export type Identity = z.output<typeof identitySchema>;
export type RestoreEntry = z.output<typeof restoreEntrySchema>;
export type QuarantineEntry = z.output<typeof quarantineEntrySchema>;
export type Repair = z.output<typeof repairSchema>;
export type AcceptedLoss = z.output<typeof acceptedLossSchema>;
export type RepairBackoff = z.output<typeof backoffSchema>;
export type TimelineGroup = z.output<typeof timelineGroupSchema>;
export type PodEvent = z.output<typeof podEventSchema>;
export type Withheld = NonNullable<ProtectionStatus['withheld']>;
export type RefusedDryRun = z.output<typeof refusedDryRunSchema>;
export type StoredFinding = z.output<typeof findingSchema>;

/** Type of the condition that says whether a lost disk would be healed. */
export const PROTECTED = 'Protected';

/** The labels and annotations that are set on safekeeper pods. The value of each label is the name of the cluster. */
export const podMarks = {
  /** Label: the safekeeper had all its replicas after the pod started. The disruption budget counts these pods. */
  verified: 'safekeeper.dev/verified',
  /** Annotation: how often the pod's containers had restarted when the pod got the label `verified`. Absent if they had not restarted. */
  verifiedAfter: 'safekeeper.dev/verified-after-restarts',
  /** Label: the pod must not be deleted by its StatefulSet or ReplicaSet. */
  guarded: 'safekeeper.dev/guarded',
  /** Annotation: the roster for `restore`. */
  roster: 'safekeeper.dev/roster',
  /**
   * Annotation: the lock that lets only one pod be removed at a time. It has the UID of the pod whose removal was last allowed, and the
   * time of that permission. It is set on the pod whose name sorts first.
   */
  turn: 'safekeeper.dev/turn',
  /**
   * Annotation, set by `repair --timeline`: the replicas that `restore` has to replace in the safekeeper's next pod. The value is a
   * comma-separated list of tenant/timeline.
   */
  repair: 'safekeeper.dev/repair',
  /**
   * Annotation, set by a person: the id of the pod's safekeeper. It is needed if the safekeeper has been down ever since the operator
   * started, so that the operator could not ask for the id.
   */
  id: 'safekeeper.dev/id',
  /**
   * Annotation: which of the seals that `restore` has reported were removed by a person. The command that the operator recommends for
   * removing seals also sets this annotation.
   */
  lifted: 'safekeeper.dev/lifted',
  /**
   * Annotation: `Policy` if the MutatingAdmissionPolicy has added `restore` to the pod. `Webhook` if the webhook has then replaced that
   * container with its own version.
   */
  injectedBy: 'safekeeper.dev/injected-by',
  /** Annotation, only on pods in dry runs: what the operator asks its webhook to do with the pod (see `DryRunOrder`). */
  dryRun: 'safekeeper.dev/dry-run',
} as const;

export const FINDING_COUNT_MAX = 32;
export const POD_EVENTS_MAX = 30;
export const REPAIR_TIMELINES_MAX = 1_000;
export const BAD_REPLICAS_MAX = 50;
/**
 * The most timelines that the status and the roster list by name. Each timeline takes about 200 bytes in the status, and in the roster of
 * every pod.
 */
export const NAMED_TIMELINES_MAX = 500;
const PATH_LENGTH_MAX = 1024;
export const HOST_LENGTH_MAX = 253;
const PACKED_LENGTH_MAX = 2048;

export const acceptedLossSchema = z.object({
  timeline: patterned(TIMELINE_FORM).describe('The timeline, as tenant/timeline.'),
  proposal: z
    .string()
    .max(64)
    .describe(
      "Identifies the decision to accept the loss: the timeline's status.proposal.id for force-donor, or the " +
        'decision of a rescue.',
    ),
  seed: seedSchema.optional(),
});

export const timelineGroupSchema = z.object({
  members: listSet(safekeeperId(), bounds.memberCountMax)
    .describe('The members of these timelines. Absent while the members are not known.')
    .optional(),
  newcomers: listSet(safekeeperId(), bounds.memberCountMax)
    .describe('Written by earlier releases only: members that were never seen to have these timelines.')
    .optional(),
  successors: listSet(safekeeperId(), bounds.memberCountMax)
    .describe(
      'Members that take the place of a replaced safekeeper. The operator makes their first copy of these timelines.',
    )
    .optional(),
  hasGeneration: flag().describe('True if these timelines have a membership configuration.').optional(),
  isDeleted: flag().describe('True if the operator has seen that these timelines were deleted.').optional(),
  needsSeeds: flag()
    .describe('True if a rescue that creates seeds (new replicas without WAL) is planned or under way.')
    .optional(),
  names: atomicList(patterned(TIMELINE_FORM), NAMED_TIMELINES_MAX).describe(
    'The timelines of this group, each as tenant/timeline.',
  ),
  positions: atomicList(z.string().max(PACKED_LENGTH_MAX), NAMED_TIMELINES_MAX)
    .describe(
      "For each entry of names, in a compact encoding: the timeline's baseline (its stored history), and each member's " +
        'commit position. Updated every hour, and while a safekeeper is down.',
    )
    .optional(),
});

const identitySchema = z.object({
  id: safekeeperId().describe('Id of the safekeeper.'),
  slot: z
    .string()
    .max(PATH_LENGTH_MAX)
    .describe("The name that stays the same when the safekeeper's pod is replaced: pod/NAME or deployment/NAME.")
    .optional(),
  claim: patterned(OBJECT_NAME_FORM).describe("The PersistentVolumeClaim with the safekeeper's data.").optional(),
  host: z
    .string()
    .max(HOST_LENGTH_MAX)
    .describe('A DNS name of the safekeeper that stays valid when its pod is replaced, if one is known.')
    .optional(),
  dataDirectory: z
    .string()
    .max(PATH_LENGTH_MAX)
    .describe('The data directory, as the safekeeper reports it.')
    .optional(),
  user: count().describe("The user id of the safekeeper's process, if the kubelet reports it.").optional(),
  badReplicas: atomicList(patterned(TIMELINE_FORM), BAD_REPLICAS_MAX)
    .describe(
      'Timelines whose bad replicas the restore container replaces when the pod next starts. A long list is cut off. ' +
        'Absent when there are none.',
    )
    .optional(),
  acceptedLosses: atomicList(acceptedLossSchema, NAMED_TIMELINES_MAX)
    .describe(
      "Replicas that the restore container replaces at the pod's next start although WAL may be lost, because of " +
        'force-donor or a rescue. Absent when there are none.',
    )
    .optional(),
  hadTimelines: flag()
    .describe('Whether the safekeeper has ever listed a timeline. Absent until it has first responded with a list.')
    .optional(),
});

const restoreEntrySchema = z.object({
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  finishedAt: timestamp().describe('When the restore container ended.'),
  timelines: count().describe('Number of timelines that the restore container restored.'),
  bytes: count().describe('Bytes that the restore container copied.'),
});

const quarantineEntrySchema = z.object({
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  entries: count().describe("Number of replicas in the folder quarantine/ of the safekeeper's data directory."),
  bytes: count().describe('Total size of those replicas in bytes.'),
});

const cause = () => z.string().max(64);
const result = () => choice(['Succeeded', 'Failed', 'Unchanged']);

const podEventSchema = z.object({
  at: timestamp().describe('When the pod was evicted or deleted, or its disk was refilled.'),
  action: choice(['Evicted', 'Deleted', 'Refilled']).describe('What happened to the pod, or to its disk.'),
  cause: cause().describe(
    'Why the pod was removed or refilled. Rollout: it was outdated. AddRestore, ProveRestore, RemoveRestore: to ' +
      'add, test or remove the restore container. NewDisk: to replace its volume. Crashing: its safekeeper kept ' +
      'crashing. Start: it was refilled as it started. External: the operator did not remove it. Any other value ' +
      'says what was wrong with a replica.',
  ),
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  podUid: patterned(OBJECT_NAME_FORM).describe('UID of the pod.').optional(),
  safekeeper: safekeeperId().describe("Id of the pod's safekeeper, if known.").optional(),
  result: result().describe('Whether the restart has helped. Absent until the new pod shows the result.').optional(),
});

const repairSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper with bad replicas.'),
  podUid: patterned(OBJECT_NAME_FORM).describe('UID of the pod that is restarted.'),
  timelines: atomicList(patterned(TIMELINE_FORM), REPAIR_TIMELINES_MAX).describe(
    "The timelines whose replicas the new pod's restore container replaces, as tenant/timeline. Empty once the repair " +
      'has ended.',
  ),
  isCrashing: flag()
    .describe(
      'True during a repair of a safekeeper that keeps crashing. The restore container then has to find the bad ' +
        'replicas by itself.',
    )
    .optional(),
  cause: cause()
    .describe(
      'Why the pod is restarted: Crashing, or the reason in the status of the first timeline with a bad replica.',
    )
    .optional(),
  restarts: count().describe(
    'How many times in a row this safekeeper was restarted for the same replicas, including this restart.',
  ),
  decidedAt: timestamp().describe('When the operator decided on the restart.'),
});

const backoffSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that was restarted.'),
  timelines: atomicList(patterned(TIMELINE_FORM), BAD_REPLICAS_MAX).describe(
    'The timelines for which the safekeeper was restarted. A long list is cut off.',
  ),
  restarts: count().describe(
    'How many times in a row the safekeeper was restarted for these timelines. Each restart makes the wait before the ' +
      'next one four times as long.',
  ),
  cause: cause().describe('Why the safekeeper was last restarted.').optional(),
  result: result()
    .describe(
      'Result of the last restart. Succeeded: the replicas are healthy again. Failed: the replicas are still bad. ' +
        'Unchanged: a restart does not help. Absent until the result is known.',
    )
    .optional(),
  until: timestamp()
    .describe(
      'Until this time, the operator does not restart the safekeeper again for these timelines. Absent if the repair ' +
        'will not be repeated.',
    )
    .optional(),
});

const findingSchema = z.object({
  reason: z
    .string()
    .max(64)
    .describe('The reason of the finding as one CamelCase word; docs/guides/protection.md lists all reasons.'),
  message: message().describe('What is wrong, or what cannot be determined.'),
  fix: message().describe('What to do about the finding.'),
  fixParts: partsSchema()
    .describe(
      'The text of fix, split into words and commands, for programs that print it. Absent if fix has no command.',
    )
    .optional(),
});

export const refusedDryRunSchema = z
  .object({
    message: message().describe("The API server's message."),
    since: timestamp().describe('When a dry run was first refused.'),
  })
  .describe(
    "Present while the API server refuses the operator's dry runs of creating a safekeeper pod. The refusal is " +
      'ignored if a real pod is admitted afterwards.',
  );

export const protectionStatusSchema = z
  .object({
    findings: atomicList(findingSchema, FINDING_COUNT_MAX).describe('Why the condition Protected is not True.'),
    accepted: atomicList(findingSchema, FINDING_COUNT_MAX)
      .describe('Findings that spec.protection.acceptedFindings accepts. Absent when there are none.')
      .optional(),
    withheld: z
      .object({
        reason: cause().describe(
          'Why new pods get no restore container. The entry in findings with the same reason has the details.',
        ),
        message: message().describe('How the restore container has failed in a pod.').optional(),
        image: z
          .string()
          .max(PATH_LENGTH_MAX)
          .describe('The image of the restore container, if a pod has failed to start with that image.')
          .optional(),
        safekeepers: listSet(safekeeperId(), bounds.safekeeperCountMax)
          .describe('The safekeepers whose pods get no restore container, if the container works in the other pods.')
          .optional(),
        generation: count()
          .describe(
            "The cluster's metadata.generation when the container failed. The operator tries the container again when the " +
              'spec or the image changes.',
          )
          .optional(),
      })
      .describe(
        'Present while the operator leaves the restore container out of new pods, because the container would keep them ' +
          'from starting.',
      )
      .optional(),
    injection: z
      .object({
        by: choice(['Template', 'Policy', 'Webhook']).describe(
          'What adds the restore container to new pods. Template: the pod template has it. Policy: a ' +
            'MutatingAdmissionPolicy adds it. Webhook: only the webhook adds it, which requires a running operator.',
        ),
        webhook: patterned(OBJECT_NAME_FORM).describe("Name of the operator's MutatingWebhookConfiguration."),
      })
      .describe('How new pods get the restore container. Absent without injectRestore.')
      .optional(),
    nextRestart: z
      .object({
        pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
        cause: cause().describe('Why the pod is to be restarted. The values are those of history[].cause.'),
        heldBy: message().describe('Why the restart has to wait.'),
      })
      .describe(
        'The pod that the operator will restart next, once nothing holds the restart back. Absent when there is none.',
      )
      .optional(),
    outages: listMap(outageSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe(
        'Safekeepers that are not serving, and whose node is down, cordoned or in an unknown state. Absent when there are none.',
      )
      .optional(),
    retainedVolumes: atomicList(retainedVolumeSchema, RETAINED_VOLUMES_MAX)
      .describe(
        'Old volumes that the operator has replaced, newest first. Each is listed until you delete it. Absent when there are none.',
      )
      .optional(),
    history: atomicList(podEventSchema, POD_EVENTS_MAX)
      .describe(
        'The last evictions and restarts of pods, and refills of their disks, newest first. Absent until one has happened.',
      )
      .optional(),
    identities: listMap(identitySchema, 'id', bounds.safekeeperCountMax).describe(
      'Which safekeeper belongs to which pod and disk. The operator learns this while the safekeepers run, because ' +
        "an empty disk no longer has the safekeeper's id.",
    ),
    observedEmpty: flag().describe(
      'Whether the operator has seen the cluster while it was new and had no timeline yet.',
    ),
    repair: repairSchema
      .describe('The last restart of a pod to replace bad replicas (a repair). Absent until there has been one.')
      .optional(),
    backoffs: listMap(backoffSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe(
        'The last repair of each safekeeper: its cause, its result, and when it may be repeated. Absent when there are none.',
      )
      .optional(),
    timelines: z
      .object({
        exist: flag().describe(
          'Whether the cluster has any timelines. If true and all disks are empty, a safekeeper starts only after ' +
            'restore has sealed those timelines. The seals keep computes from creating the timelines again, empty.',
        ),
        areAllNamed: flag().describe('True if groups lists every timeline of the cluster.').optional(),
        areAllStored: flag()
          .describe("True if the ledger (the operator's ConfigMaps) lists every timeline of the cluster.")
          .optional(),
        groups: atomicList(timelineGroupSchema, NAMED_TIMELINES_MAX).describe(
          `The timelines, grouped by their members and state. If there are more than ${NAMED_TIMELINES_MAX} timelines, ` +
            'the list has only timelines that lack a replica or were deleted, and perhaps not all of those.',
        ),
      })
      .describe(
        'What the operator tells the restore container about the timelines, in the pod annotation safekeeper.dev/roster. ' +
          'Absent while no pod reads that annotation.',
      )
      .optional(),
    restores: atomicList(restoreEntrySchema, bounds.historyCountMax).describe(
      'The last disks that the restore container refilled, newest first.',
    ),
    quarantines: atomicList(quarantineEntrySchema, bounds.safekeeperCountMax)
      .describe(
        'For each pod, the replaced replicas that still take disk space in quarantine/, counted when the pod started. ' +
          'Absent when there are none.',
      )
      .optional(),
  })
  .describe('Whether a lost disk would be healed, and what the restore container has done.');

/** Selects the facts about a timeline's members that `restore` needs, in the form in which the roster stores them. */
export function groupOf(memberFacts: MemberFacts): Omit<TimelineGroup, 'names'> {
  const { members, holders, replaced, hasMoved, isConfigured, deletedOn, needsSeeds } = memberFacts;
  if (deletedOn.length > 0) return { isDeleted: true };
  const fits = members.length <= bounds.memberCountMax && members.every((id) => Number.isSafeInteger(Number(id)));
  const listed = (ids: readonly SafekeeperId[]) => (fits && ids.length > 0 ? ids.map(Number) : undefined);
  const lacking = listed(members.filter((id) => !holders.includes(id)));
  return {
    members: listed(members),
    successors: replaced.length > 0 && !hasMoved && !isConfigured ? lacking : undefined,
    hasGeneration: isConfigured || undefined,
    needsSeeds: needsSeeds || undefined,
  };
}

export function isUnderWay(repair: Repair | undefined): boolean {
  return repair !== undefined && (repair.timelines.length > 0 || repair.isCrashing === true);
}

/**
 * The finding that a pod is missing whose safekeeper the operator has never seen. While this finding exists, the cluster is not reported as
 * ready, and no other safekeeper may be stopped.
 */
export function findMissingPod(protection: ProtectionStatus | undefined): StoredFinding | undefined {
  return protection?.findings.find(({ reason }) => reason === 'PodMissing');
}

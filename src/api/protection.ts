import * as z from 'zod';
import type { SafekeeperId } from '../domain/ids.ts';
import type { MemberFacts } from '../domain/replicas/timeline-facts.ts';
import { bounds } from './bounds.ts';
import {
  choice,
  count,
  duration,
  flag,
  message,
  OBJECT_NAME_FORM,
  patterned,
  safekeeperId,
  text,
  TIMELINE_FORM,
  timestamp,
  whole,
} from './fields.ts';
import { atomicList, listMap, listSet } from './lists.ts';
import { outageSchema, RETAINED_VOLUMES_MAX, retainedVolumeSchema } from './outages.ts';
import { seedSchema } from './rescue.ts';
import { partsSchema } from './command.ts';

export type ProtectionSettings = z.output<typeof protectionSchema>;
export type ProtectionStatus = z.output<typeof protectionStatusSchema>;
/** What the operator has learned from a running safekeeper, for the day when its disk is empty. */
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

/** What the operator writes on safekeeper pods. The value of each label is the name of the cluster. */
export const podMarks = {
  /** Label: the safekeeper had all its replicas after the pod started. The disruption budget counts these pods. */
  verified: 'safekeeper.dev/verified',
  /** Annotation: how often its containers had been restarted then, if at all. */
  verifiedAfter: 'safekeeper.dev/verified-after-restarts',
  /** Label: the pod's StatefulSet or ReplicaSet may not delete it. */
  guarded: 'safekeeper.dev/guarded',
  /** Annotation: the roster for `restore`. */
  roster: 'safekeeper.dev/roster',
  /** Annotation, on the first pod by name: the UID of the pod that was last allowed to go, and when. */
  turn: 'safekeeper.dev/turn',
  /** Annotation, by `repair --timeline`: replicas that the next pod replaces, as tenant/timeline with commas. */
  repair: 'safekeeper.dev/repair',
  /** Annotation, by a person: the id of a safekeeper that has been down for as long as the operator has run. */
  id: 'safekeeper.dev/id',
  /** Annotation, by an advised command: the seals of the pod's report that it has lifted. */
  lifted: 'safekeeper.dev/lifted',
  /** Annotation: the admission policy has added `restore` (`Policy`), and the webhook has then put its own in place (`Webhook`). */
  injectedBy: 'safekeeper.dev/injected-by',
  /** Annotation, only in dry runs: what the webhook shall do. */
  dryRun: 'safekeeper.dev/dry-run',
} as const;

/** Risks that a user may choose to live with. With any other finding the next pod would not heal its disk. */
export const ACCEPTABLE_FINDINGS = [
  'MajorityOnOneNode',
  'MajorityInOneZone',
  'TooFewSafekeepers',
  'NoPersistentVolume',
  'NoPeerToken',
  'TooMuchWal',
  'ForeignBudget',
  'BudgetRefused',
  'GuardUnavailable',
  'SafekeeperTooOld',
] as const;

export const FINDING_COUNT_MAX = 32;
export const POD_EVENTS_MAX = 30;
export const REPAIR_TIMELINES_MAX = 1_000;
export const BAD_REPLICAS_MAX = 50;
/** Each is about 200 bytes in the status, and in the annotation of every pod. */
export const NAMED_TIMELINES_MAX = 500;
const PATH_LENGTH_MAX = 1024;
export const HOST_LENGTH_MAX = 253;
const PACKED_LENGTH_MAX = 2048;
const PULL_SECRETS_MAX = 8;

export const protectionSchema = z
  .object({
    injectRestore: flag()
      .describe('Whether new pods get an init container that refills an empty disk before the safekeeper starts.')
      .prefault(false),
    restartPods: flag()
      .describe(
        'Whether the operator restarts pods that lack that container, one at a time. When absent, only new pods get it.',
      )
      .optional(),
    imagePullSecrets: listMap(
      z.object({ name: text(OBJECT_NAME_FORM).describe("Name of a Secret in the cluster's namespace.") }),
      'name',
      PULL_SECRETS_MAX,
    )
      .describe(
        "Added to the pods, to pull the operator's image. An empty list says that it needs none. When absent, the pods' own are used.",
      )
      .optional(),
    runAsUser: whole(1, 2 ** 31 - 1)
      .describe(
        "The safekeepers' user id, for the container in pods that name none. When absent, it may start as root to find that out.",
      )
      .optional(),
    failurePolicy: choice(['Ignore', 'Fail'])
      .describe(
        'While the webhook is down, a new pod that lacks the container waits (Fail, recommended) or starts without it (Ignore).',
      )
      .prefault('Ignore'),
    guardRollouts: flag()
      .describe('Whether rollouts replace one pod at a time, and none while timelines have no replica to spare.')
      .prefault(false),
    replaceVolumesAfter: duration('10s', '168h')
      .describe(
        'How long a safekeeper on a node that is down, or drained in an upgrade, must be silent before the operator replaces its local volume. When absent, it never does.',
      )
      .optional(),
    acceptedFindings: listSet(choice(ACCEPTABLE_FINDINGS), ACCEPTABLE_FINDINGS.length)
      .describe('Findings that neither make the condition Protected False nor raise an alert. When absent, all do.')
      .optional(),
  })
  .describe('Protection of pods that another chart or operator owns; needs discovery. When absent, it is off.');

export const acceptedLossSchema = z.object({
  timeline: patterned(TIMELINE_FORM).describe('As tenant/timeline.'),
  proposal: z.string().max(64).describe('Id of the proposal that was forced, or the decision of a rescue.'),
  seed: seedSchema.optional(),
});

export const timelineGroupSchema = z.object({
  members: listSet(safekeeperId(), bounds.memberCountMax).describe('Absent while they are not known.').optional(),
  newcomers: listSet(safekeeperId(), bounds.memberCountMax)
    .describe('Written by earlier releases only: members that were never seen to have these timelines.')
    .optional(),
  successors: listSet(safekeeperId(), bounds.memberCountMax)
    .describe('Members that take the place of a replaced one, and get their first copy from the operator.')
    .optional(),
  hasGeneration: flag().describe('Set if they have a membership configuration.').optional(),
  isDeleted: flag().describe('Set if their deletion was seen.').optional(),
  needsSeeds: flag().describe('Set if a rescue with seeds is planned or under way.').optional(),
  names: atomicList(patterned(TIMELINE_FORM), NAMED_TIMELINES_MAX).describe('As tenant/timeline.'),
  positions: atomicList(z.string().max(PACKED_LENGTH_MAX), NAMED_TIMELINES_MAX)
    .describe(
      'For each name its baseline and what each member had committed, packed. Renewed while a safekeeper is away, and hourly.',
    )
    .optional(),
});

const identitySchema = z.object({
  id: safekeeperId().describe('Id of the safekeeper.'),
  slot: z.string().max(PATH_LENGTH_MAX).describe('What outlives its pod: pod/NAME or deployment/NAME.').optional(),
  claim: patterned(OBJECT_NAME_FORM).describe('The PersistentVolumeClaim with its data.').optional(),
  host: z
    .string()
    .max(HOST_LENGTH_MAX)
    .describe('A DNS name that also leads to its next pod, if one is known.')
    .optional(),
  dataDirectory: z.string().max(PATH_LENGTH_MAX).describe('Its data directory, as it reports it.').optional(),
  user: count().describe('The user id of its process, if the kubelet reports it.').optional(),
  badReplicas: atomicList(patterned(TIMELINE_FORM), BAD_REPLICAS_MAX)
    .describe('The first timelines that its next pod repairs. Absent when there are none.')
    .optional(),
  acceptedLosses: atomicList(acceptedLossSchema, NAMED_TIMELINES_MAX)
    .describe('Replicas that its next pod replaces by force-donor or a rescue. Absent when there are none.')
    .optional(),
  hadTimelines: flag().describe('Whether it ever listed a timeline. Absent before its first list.').optional(),
});

const restoreEntrySchema = z.object({
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  finishedAt: timestamp().describe('When the container ended.'),
  timelines: count().describe('Timelines that it restored.'),
  bytes: count().describe('Bytes that it copied.'),
});

const quarantineEntrySchema = z.object({
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  entries: count().describe('Replicas in quarantine/ of its data directory.'),
  bytes: count().describe('Size of their files.'),
});

const cause = () => z.string().max(64);
const result = () => choice(['Succeeded', 'Failed', 'Unchanged']);

const podEventSchema = z.object({
  at: timestamp().describe('When it happened.'),
  action: choice(['Evicted', 'Deleted', 'Refilled']).describe('What happened to the pod, or to its disk.'),
  cause: cause().describe(
    "Rollout, AddRestore, ProveRestore, RemoveRestore, NewDisk, Crashing, a bad replica's reason, Start, or External if others removed the pod.",
  ),
  pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
  podUid: patterned(OBJECT_NAME_FORM).describe('Its UID.').optional(),
  safekeeper: safekeeperId().describe('Its safekeeper, if that is known.').optional(),
  result: result().describe('Absent until the new pod has shown the result.').optional(),
});

const repairSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper with bad replicas.'),
  podUid: patterned(OBJECT_NAME_FORM).describe('UID of the pod that is restarted.'),
  timelines: atomicList(patterned(TIMELINE_FORM), REPAIR_TIMELINES_MAX).describe(
    'What its restore container replaces, as tenant/timeline. Empty once the repair has ended.',
  ),
  isCrashing: flag()
    .describe(
      'Set until the repair ends if its safekeeper keeps crashing, so that the container has to find the bad replicas.',
    )
    .optional(),
  cause: cause().describe('Crashing, or the reason of the first timeline.').optional(),
  restarts: count().describe('Restarts of this safekeeper in a row for the same replicas, this one included.'),
  decidedAt: timestamp().describe('When the operator decided on it.'),
});

const backoffSchema = z.object({
  safekeeper: safekeeperId().describe('The safekeeper that was restarted.'),
  timelines: atomicList(patterned(TIMELINE_FORM), BAD_REPLICAS_MAX).describe(
    'The first ones that it was restarted for.',
  ),
  restarts: count().describe('Restarts in a row for these. Each quadruples the pause before the next.'),
  cause: cause().describe('Of the last one.').optional(),
  result: result()
    .describe('Failed: the replicas are still bad. Unchanged: a restart does not help. Absent until that shows.')
    .optional(),
  until: timestamp()
    .describe('Before this time it is restarted only for other replicas. Absent when the repair is not repeated.')
    .optional(),
});

const findingSchema = z.object({
  reason: z.string().max(64).describe('One CamelCase word; docs/guides/protection.md lists all of them.'),
  message: message().describe('What is wrong, or what cannot be determined.'),
  fix: message().describe('What to do about it.'),
  fixParts: partsSchema().describe('The same with its commands as values. Absent without a command.').optional(),
});

export const refusedDryRunSchema = z
  .object({
    message: message().describe('The refusal.'),
    since: timestamp().describe('When it was first seen.'),
  })
  .describe('Set while dry runs of pods are refused. A real pod that is admitted later overrules that.');

export const protectionStatusSchema = z
  .object({
    findings: atomicList(findingSchema, FINDING_COUNT_MAX).describe('Why the condition Protected is not True.'),
    accepted: atomicList(findingSchema, FINDING_COUNT_MAX)
      .describe('Findings that the spec accepts. Absent without any.')
      .optional(),
    withheld: z
      .object({
        reason: cause().describe('The finding that says why.'),
        message: message().describe('How the container has failed in a pod.').optional(),
        image: z.string().max(PATH_LENGTH_MAX).describe('Set if a pod has failed to start with it.').optional(),
        safekeepers: listSet(safekeeperId(), bounds.safekeeperCountMax)
          .describe('Set if it is withheld only from these, because it works for others.')
          .optional(),
        generation: count().describe('Of the spec at that time. Another spec or image is tried again.').optional(),
      })
      .describe('Set while new pods get no restore container, because it would keep them from starting.')
      .optional(),
    injection: z
      .object({
        by: choice(['Template', 'Policy', 'Webhook']).describe(
          'What gives new pods the container: their template, the admission policy, or only the webhook, which needs a running operator.',
        ),
        webhook: patterned(OBJECT_NAME_FORM).describe("Name of the operator's MutatingWebhookConfiguration."),
      })
      .describe('How new pods get the restore container. Absent without injectRestore.')
      .optional(),
    nextRestart: z
      .object({
        pod: patterned(OBJECT_NAME_FORM).describe('Name of the pod.'),
        cause: cause().describe('As in history.'),
        heldBy: message().describe('Why it has to wait.'),
      })
      .describe('The pod that the operator waits to replace. Absent without one.')
      .optional(),
    outages: listMap(outageSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe('Safekeepers that do not serve, and whose node is down, cordoned or unknown. Absent without any.')
      .optional(),
    retainedVolumes: atomicList(retainedVolumeSchema, RETAINED_VOLUMES_MAX)
      .describe('Volumes that the operator has replaced, newest first, until you delete them. Absent without any.')
      .optional(),
    history: atomicList(podEventSchema, POD_EVENTS_MAX)
      .describe('The last evictions, restarts and refills, newest first. Absent before the first.')
      .optional(),
    identities: listMap(identitySchema, 'id', bounds.safekeeperCountMax).describe(
      'Which safekeeper belongs to which pod and disk, learned while they ran.',
    ),
    observedEmpty: flag().describe('Whether the operator saw the cluster before it had its first timeline.'),
    repair: repairSchema.describe('The last restart of a pod for a repair. Absent before the first.').optional(),
    backoffs: listMap(backoffSchema, 'safekeeper', bounds.safekeeperCountMax)
      .describe(
        'The last repair of each safekeeper: its cause, its result, and when it may be repeated. Absent without any.',
      )
      .optional(),
    timelines: z
      .object({
        exist: flag().describe(
          'Whether there are any. A disk does not start while it and all others are empty, unless it can seal them.',
        ),
        areAllNamed: flag().describe('Set if groups has all of them.').optional(),
        areAllStored: flag().describe('Set if the ledger has all of them.').optional(),
        groups: atomicList(timelineGroupSchema, NAMED_TIMELINES_MAX).describe(
          `All of them, or of more than ${NAMED_TIMELINES_MAX} the first that lack a replica or were deleted.`,
        ),
      })
      .describe('What the restore container is told of the timelines. Absent while no pod reads a roster.')
      .optional(),
    restores: atomicList(restoreEntrySchema, bounds.historyCountMax).describe(
      'The last disks that the restore container refilled, newest first.',
    ),
    quarantines: atomicList(quarantineEntrySchema, bounds.safekeeperCountMax)
      .describe('Replicas that were set aside and still take space, as of the start of each pod. Absent without any.')
      .optional(),
  })
  .describe('Whether a lost disk would be healed, and what the restore container has done.');

/** What `restore` needs of these facts. */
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

/** While a safekeeper that was never seen lacks its pod, nothing is safe and no other may stop. */
export function findMissingPod(protection: ProtectionStatus | undefined): StoredFinding | undefined {
  return protection?.findings.find(({ reason }) => reason === 'PodMissing');
}

import * as z from 'zod';
import { choice, duration, flag, OBJECT_NAME_FORM, text, whole } from './fields.ts';
import { listMap, listSet } from './lists.ts';

export type ProtectionSettings = z.output<typeof protectionSchema>;

/**
 * The findings that a user may accept in `acceptedFindings`. The other findings cannot be accepted, because they mean that a new pod would
 * not refill its empty disk.
 */
const ACCEPTABLE_FINDINGS = [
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

const PULL_SECRETS_MAX = 8;

export const protectionSchema = z
  .object({
    injectRestore: flag()
      .describe('Whether new pods get an init container that refills an empty disk before the safekeeper starts.')
      .prefault(false),
    restartPods: flag()
      .describe(
        'Whether the operator restarts existing pods that lack the init container restore, one at a time, so that they ' +
          'get it. When absent, only new pods get the container.',
      )
      .optional(),
    imagePullSecrets: listMap(
      z.object({ name: text(OBJECT_NAME_FORM).describe("Name of a Secret in the cluster's namespace.") }),
      'name',
      PULL_SECRETS_MAX,
    )
      .describe(
        "Pull secrets that are added to the safekeepers' pods, so that they can pull the operator's image. An empty list " +
          "says that the image needs no secret. When absent, only the pods' own pull secrets are used.",
      )
      .optional(),
    runAsUser: whole(1, 2 ** 31 - 1)
      .describe(
        'The user id of the safekeeper processes. The restore container runs as this user in pods that name no user. When ' +
          "absent, the container may start as root, and then switches to the owner of the volume's files.",
      )
      .optional(),
    failurePolicy: choice(['Ignore', 'Fail'])
      .describe(
        "What happens to a new pod that lacks the restore container while the operator's webhook is down. Fail " +
          '(recommended): the pod is not created until the webhook is back. Ignore: the pod starts without the container.',
      )
      .prefault('Ignore'),
    guardRollouts: flag()
      .describe(
        'Whether the operator makes rollouts replace one pod at a time, and holds them back while a timeline has no ' +
          'replica to spare.',
      )
      .prefault(false),
    replaceVolumesAfter: duration('10s', '168h')
      .describe(
        'The operator gives a safekeeper a new local volume after the safekeeper has shown no sign of life for this long, ' +
          'if its node is down or was drained in an upgrade. When absent, the operator never replaces a volume.',
      )
      .optional(),
    acceptedFindings: listSet(choice(ACCEPTABLE_FINDINGS), ACCEPTABLE_FINDINGS.length)
      .describe(
        'Risks that you accept, named by the reason of their finding. They neither make the condition Protected False nor ' +
          'raise an alert. When absent, no finding is accepted.',
      )
      .optional(),
  })
  .describe(
    "How the operator protects the safekeepers' pods, which another chart or operator owns. Requires spec.discovery. " +
      'When absent, protection is off.',
  );

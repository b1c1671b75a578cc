import { formatTimestamp } from '../../base/clock.ts';
import { nameAll } from '../../base/text.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { whyNotAdopted } from '../disruptions/adoption-plan.ts';
import { injectionFor, NEON_USER } from '../pods/restore-container.ts';
import { cannotPullRestore, findRestore, hasPulled, restoreReport, restoreState } from '../pods/layout.ts';
import { isReady, namePods, type Pod, readinessChangedAtMs } from '../pods/pod.ts';
import { addressOf } from '../pods/roster.ts';
import { blockingOperator, blockingPeers, operatorIn } from '../proofs/network-policies.ts';
import { isNewCluster } from '../pods/cluster-view.ts';
import { hasReachedPeers } from '../proofs/reached-peers.ts';
import { admittedImage, type Rehearsal } from '../proofs/rehearsals.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, APPLY_MANIFESTS, finding, findingFor, restartOne, setting } from './finding.ts';
import type { Advice, Steps } from '../../domain/advice.ts';

/**
 * Checks a pod that would be created now: would it be admitted, start, have `restore`, pull its image, reach its peers, and be able to
 * write to its disk?
 */
export function checkNextPods(evidence: Evidence): Finding[] {
  return [
    checkContainer,
    checkRegistration,
    checkAdmission,
    checkReferences,
    checkUnreadReferences,
    checkImage,
    checkTakenBack,
    checkNetwork,
    checkStarts,
    checkProof,
  ].flatMap((check) => check(evidence));
}

/**
 * Whether the safekeepers need `restore`. They do not need it if all timelines have membership generations: a safekeeper that starts on an
 * empty disk then does no harm, and the operator restores its replicas.
 */
function needsRestore({ surveys }: Evidence): 'NoGenerations' | 'Unknown' | 'No' {
  const read = [...surveys.values()].flatMap(({ timelines }) =>
    timelines !== undefined && timelines.count > 0 ? timelines : [],
  );
  if (read.length === 0) return 'Unknown';
  return read.some(({ lacksGenerations }) => lacksGenerations) ? 'NoGenerations' : 'No';
}

function checkContainer(evidence: Evidence): Finding[] {
  const { pods, rehearsals = [], spec } = evidence;
  const need = needsRestore(evidence);
  const unselected = rehearsals.find(({ restore }) => restore === 'Unselected');
  if (unselected !== undefined) {
    const message = `A replacement pod of ${unselected.of} would not match the selector, so the operator would neither find that pod nor give it a restore container.`;
    return [
      finding('NoRestore', message, {
        text: "In spec.discovery.pods.selector, use only labels that are also in the workload's own selector",
      }),
    ];
  }
  if (need === 'No') return [];
  if (spec.source.kind === 'static') {
    const message =
      'Cannot check whether safekeepers that are listed by URL run restore at startup. Without restore, a lost disk can lose commits of timelines that have no membership generations.';
    return [finding('Undetermined', message, { text: 'Use spec.discovery for safekeepers in pods' })];
  }
  const why =
    need === 'NoGenerations'
      ? 'timelines have no membership generations'
      : 'the timelines are not known to have membership generations';
  const describe = (what: string, fix: Steps) =>
    finding('NoRestore', `${what}. Because ${why}, a start on an empty disk can lose commits.`, fix);
  const lacking = pods.filter((pod) => findRestore(pod) === undefined);
  if (lacking.length > 0)
    return [describe(`There is no restore container in ${namePods(lacking)}`, adviseRestarts(evidence, lacking))];
  const losing = rehearsals.find(({ restore }) => restore === 'None');
  return losing === undefined
    ? []
    : [describe(`A replacement pod of ${losing.of} would have no restore container`, adviseRestarts(evidence, []))];
}

function adviseRestarts(evidence: Evidence, pods: readonly Pod[]): Steps {
  const { protection } = evidence.spec;
  const obstacle = pods.map((pod) => whyNotAdopted(evidence, pod)).find((why) => why !== undefined);
  if (protection?.injectRestore === true && obstacle !== undefined)
    return [
      {
        text: `The operator does not restart these pods, because at least one of them has to be restarted by hand: ${obstacle}`,
      },
      restartOne(evidence, 'Restart one pod, and check again when it is back', pods),
    ];
  const isRefused = evidence.rehearsals?.some(({ admission }) => admission?.kind === 'NotAllowed') === true;
  if (protection?.injectRestore === true && protection.restartPods === true && isRefused)
    return [
      { text: 'The operator restarts no pod, because it is not allowed to try the new pods in a dry run' },
      ...adviseTrial(evidence),
    ];
  if (protection?.injectRestore === true && protection.restartPods === true)
    return {
      text: 'The operator restarts these pods, one at a time. status.protection.nextRestart says what the next restart is waiting for',
    };
  return {
    text: 'Let the operator restart the pods, one at a time',
    action: setting({ injectRestore: true, restartPods: true }),
  };
}

function adviseTrial(evidence: Evidence): Advice[] {
  return [
    { text: "Exempt the operator's service account from the policy that refuses its dry runs" },
    restartOne(evidence, 'Or restart one pod, to show that the API server accepts real pods'),
  ];
}

function checkRegistration(evidence: Evidence): Finding[] {
  const { problem } = evidence.registration ?? {};
  if (problem === undefined) return [];
  const fix = [{ text: 'Install the operator from deploy/ or the chart' }, APPLY_MANIFESTS];
  return [finding('WebhookUnavailable', `New pods get no restore container: ${problem}.`, fix)];
}

/**
 * Reports the problems found in the dry runs of replacement pods. Each reason is reported only once, because all workloads usually fail in
 * the same way.
 */
function checkAdmission(evidence: Evidence): Finding[] {
  const all = evidence.rehearsals?.flatMap((rehearsal) => judgeAdmission(evidence, rehearsal) ?? []) ?? [];
  return all.filter(({ reason }, index) => all.findIndex((first) => first.reason === reason) === index);
}

function judgeAdmission(evidence: Evidence, { of, next, admission }: Rehearsal): Finding | undefined {
  if (admission === undefined)
    return evidence.registration?.problem === undefined
      ? finding(
          'Undetermined',
          `The next pod of ${of} has not been tried yet: no dry run has shown whether the API server would accept a replacement pod.`,
          {
            text: 'Check again in a moment',
          },
        )
      : undefined;
  switch (admission.kind) {
    case 'Admitted':
      return undefined;
    case 'NotInjected':
      return webhookNotCalled(evidence, admission.byPolicy);
    case 'PodRefused':
      return finding(
        'PodRefused',
        `In the operator's dry run, the API server refuses a replacement pod of ${of}: ${admission.message}.`,
        admission.message.includes('exceeded quota')
          ? { text: 'Raise the quota, or lower the resource requests of the pods' }
          : {
              text: "Change either the pod template or the policy that refuses the pod. If the policy depends on who creates the pod, exempt the operator's service account",
            },
      );
    case 'NotAllowed':
      return finding(
        'Undetermined',
        `The operator is not allowed to try a replacement pod of ${of} in a dry run, so it cannot tell whether the API server would accept a real pod: ${admission.message}.`,
        adviseTrial(evidence),
      );
    case 'RestoreRefused':
      return restoreRefused(evidence, of, next, admission.message);
    case 'Unknown': {
      const fix = admission.isForbidden
        ? [
            {
              text: "Allow dry runs of pods for the operator's service account, and let that account list ResourceQuotas",
            },
            APPLY_MANIFESTS,
          ]
        : { text: 'The operator tries again' };
      return finding('Undetermined', `Cannot try a replacement pod of ${of} in a dry run: ${admission.message}.`, fix);
    }
  }
}

function webhookNotCalled(evidence: Evidence, byPolicy = false): Finding {
  const { certificateExpiresAtMs = Infinity, nowMs, spec, operator } = evidence;
  const which = byPolicy ? ' once the pod template changes' : '';
  const effect =
    (spec.protection?.failurePolicy === 'Fail' ? 'No new pod is created' : 'New pods get no restore container') + which;
  return certificateExpiresAtMs < nowMs
    ? finding(
        'WebhookUnavailable',
        `${effect}: the webhook's certificate expired at ${formatTimestamp(certificateExpiresAtMs)}.`,
        {
          text: `Renew the certificate in the webhook's Secret in namespace ${operator?.namespace}. Or empty that Secret, and the operator will issue a new certificate`,
        },
      )
    : finding('WebhookUnavailable', `${effect}: the API server did not reach the webhook in a dry run.`, {
        text: `Let the API server reach port 9443 of the operator's pods in namespace ${operator?.namespace}. Check firewalls, NetworkPolicies, the webhook's Service and the names in its certificate`,
      });
}

export function restoreRefused(evidence: Evidence, of: string, next: Pod, refusal: string): Finding {
  const injection = injectionFor(evidence, next, '');
  const isRoot = injection.ok && injection.value.container.securityContext?.runAsUser === 0;
  return finding(
    'RestoreRefused',
    `The API server refuses a replacement pod of ${of} because of the pod's restore container: ${refusal}.${withheldNote(evidence)}`,
    isRoot
      ? {
          text: "That container starts as root, because the pod names no user. Set runAsUser to the safekeepers' user",
          action: setting({ runAsUser: NEON_USER }),
        }
      : { text: "Change the admission policy so that it allows the restore container, which has the operator's image" },
  );
}

function withheldNote({ withheld }: Evidence): string {
  const whose = withheld?.safekeepers === undefined ? '' : ` of ${nameAll('safekeeper', withheld.safekeepers)}`;
  return withheld === undefined ? '' : ` New pods${whose} start without the restore container.`;
}

function checkReferences({ rehearsals = [], namespace }: Evidence): Finding[] {
  const { of, missingReference } = rehearsals.find((each) => each.missingReference !== undefined) ?? {};
  if (missingReference === undefined) return [];
  const message = `A replacement pod of ${of} would not start: ${missingReference} does not exist.`;
  return [
    finding('PodWouldNotStart', message, {
      text: `Create what is missing in namespace ${namespace}, or remove the reference from the pod template`,
    }),
  ];
}

function checkUnreadReferences({ rehearsals = [] }: Evidence): Finding[] {
  const { of, unreadReference } = rehearsals.find((each) => each.unreadReference !== undefined) ?? {};
  if (unreadReference === undefined) return [];
  const message = `Cannot check that ${unreadReference} exists. A replacement pod of ${of} would need it.`;
  return [
    finding('Undetermined', message, {
      text: "Grant the operator's service account the permission to get that object",
    }),
  ];
}

/**
 * Reports that the operator has stopped adding `restore` to new pods, because the container kept a pod from starting. That pod no longer
 * exists, so the cause is taken from the cluster's status.
 */
function checkTakenBack(evidence: Evidence): Finding[] {
  const { reason, message } = evidence.withheld ?? {};
  if (message === undefined) return [];
  return [
    finding(
      reason === 'RestoreRefused' ? reason : 'RestoreDoesNotRun',
      `A pod could not start because of its restore container: ${message}.${withheldNote(evidence)}`,
      {
        text: 'Correct the cause. The operator adds the container again after the operator image or the spec has changed',
      },
    ),
  ];
}

function checkImage(evidence: Evidence): Finding[] {
  const { rehearsals = [], withheld, namespace } = evidence;
  const secret = rehearsals.find(({ missingPullSecret }) => missingPullSecret !== undefined)?.missingPullSecret;
  if (secret !== undefined) return [pullSecretMissing(evidence, secret)];
  const stuck = outsideOutages(evidence).filter(cannotPullRestore);
  const image =
    stuck.map(findRestore)[0]?.image ?? (withheld?.reason === 'ImageNotPullable' ? withheld.image : undefined);
  if (image === undefined) return [];
  const message = `${stuck.length > 0 ? `${namePods(stuck)} cannot` : 'A pod could not'} pull the operator's image ${image}.${withheldNote(evidence)}`;
  const fix = {
    text: `Create a pull secret in namespace ${namespace}, and name it in the spec`,
    action: setting({ imagePullSecrets: [{ name: 'NAME' }] }),
  };
  const restart =
    stuck.length > 0 ? [restartOne(evidence, 'Then restart each pod that cannot pull the image', stuck)] : [];
  return [finding('ImageNotPullable', message, [fix, ...restart])];
}

export function pullSecretMissing(evidence: Evidence, name: string): Finding {
  const { operator, spec } = evidence;
  const copy: Advice = {
    text: 'Copy that Secret',
    action: { kind: 'CopyPullSecret', secret: name, from: operator?.namespace ?? '' },
  };
  const isNamed = spec.protection?.imagePullSecrets?.some((each) => each.name === name) === true;
  const naming = isNamed
    ? []
    : [{ text: 'Then name it in the spec', action: setting({ imagePullSecrets: [{ name }] }) }];
  return finding(
    'ImageNotPullable',
    `The operator has the pull secret ${name} for its image ${operator?.image}, and the safekeepers' pods have no pull secret for that image.${withheldNote(evidence)}`,
    [copy, ...naming, { text: 'If the image needs no pull secret, set spec.protection.imagePullSecrets to []' }],
  );
}

/**
 * Checks that no NetworkPolicy blocks the operator or `restore`. The check is needed even if `restore` reached its peers at the pod's last
 * start, because a policy may have been added since.
 */
function checkNetwork(evidence: Evidence): Finding[] {
  const { networkPolicies = [], pods, namespace, status, operator, spec } = evidence;
  if (spec.source.kind !== 'pods') return [];
  const { port } = spec.source.pods;
  const isUnread = status.safekeepers?.some(({ reachable }) => reachable) !== true && pods.some(isReady);
  const [forOperator] = isUnread
    ? blockingOperator(networkPolicies, operatorIn(operator?.namespace ?? ''), pods, port)
    : [];
  const [forPeers] = blockingPeers(networkPolicies, namespace, pods, port, 'Allowed');
  const blocking = forOperator ?? forPeers;
  if (blocking === undefined) {
    const [doubtful] = blockingPeers(networkPolicies, namespace, pods, port);
    if (doubtful === undefined) return [];
    const message = `Cannot determine whether NetworkPolicy ${doubtful.metadata.name} lets the restore container reach its peers (port ${port}): that depends on a rule for IP addresses or namespace labels, which the operator cannot evaluate.`;
    return [finding('Undetermined', message, APPLY_MANIFESTS)];
  }
  const who =
    forOperator === undefined
      ? 'the restore container from reaching its peers'
      : 'the operator from reaching the safekeepers';
  return [
    finding(
      'NetworkPolicyMissing',
      `NetworkPolicy ${blocking.metadata.name} keeps ${who} (port ${port}).`,
      APPLY_MANIFESTS,
    ),
  ];
}

/**
 * The pods that are not on a dead node. Problems of `restore` are reported only for these pods. On a dead node, `restore` can never run
 * again to show that its problem is fixed. A finding about it would stay for ever, and keep the safekeeper from getting a new volume.
 */
function outsideOutages({ pods, status }: Evidence): Pod[] {
  const down =
    status.protection?.outages?.filter(({ state, backSince }) => state !== 'Unknown' && backSince === undefined) ?? [];
  return pods.filter(({ spec }) => down.every(({ node }) => node !== spec.nodeName));
}

/** Reports problems from the last run of each pod's `restore` container. */
function checkStarts(evidence: Evidence): Finding[] {
  const { pods, namespace, spec } = evidence;
  const findings = outsideOutages(evidence).flatMap((pod) => {
    const { problem, proof } = restoreReport(pod) ?? {};
    const whose = `The restore container of ${namePods([pod])}`;
    if (problem !== undefined)
      return finding('RestoreMisconfigured', `${whose} would be unable to refill a lost disk: ${problem}.`, [
        { text: 'Correct that problem' },
        restartOne(evidence, 'Then restart the pod', [pod]),
      ]);
    const startedAtMs = Date.parse(
      restoreState(pod)?.terminated?.startedAt ?? restoreState(pod)?.terminated?.finishedAt ?? '',
    );
    // Count only peers that were ready when `restore` ran. Failing to reach a peer that was down says nothing about the
    // network.
    const wasUp = (url: string) => (peer: Pod) =>
      spec.source.kind === 'pods' &&
      addressOf(peer, namespace, spec.source.pods).url === url &&
      isReady(peer) &&
      readinessChangedAtMs(peer) < startedAtMs;
    const missed = proof?.unreached.find(({ url }) => pods.some(wasUp(url)));
    if (missed === undefined) return [];
    return finding(
      'PeersUnreachable',
      `${whose} could not reach ${missed.url}, although the pod at that address was ready: ${missed.problem}.`,
      [
        {
          text: 'Let init containers reach the safekeepers. If you have a service mesh, either use native sidecars or exempt the safekeeper ports from the mesh',
        },
        restartOne(evidence, 'Then restart the pod', [pod]),
      ],
    );
  });
  return findings.slice(0, USUAL_MEMBER_COUNT);
}

/**
 * Reports `Undetermined` until `restore` has been seen to work: some pod must have pulled the image of `restore`, and some `restore` must
 * have reached another safekeeper. The mere lack of other findings does not prove that `restore` works.
 */
function checkProof(evidence: Evidence): Finding[] {
  const { pods, rehearsals = [], operator, spec } = evidence;
  const isInjected = rehearsals.some(({ restore }) => restore === 'Webhook');
  const usesRestore = isInjected || rehearsals.some(({ restore }) => restore === 'Template');
  const isSaid = checkContainer(evidence).length + checkStarts(evidence).length > 0;
  if (!usesRestore || isSaid || pods.length < 2) return [];
  const restart = () => restartOne(evidence, 'Restart one pod');
  if (!hasReachedPeers(evidence)) {
    const own =
      spec.protection?.restartPods === true
        ? [{ text: 'The operator restarts a pod to test the connection, at most once a day' }]
        : [];
    const later = { text: 'This can be tested only once there is a timeline' };
    const fix = isNewCluster(evidence) ? later : [...own, restart()];
    // Do not reword the start of this message: released versions of `check` recognize the finding by those words (`awaitsProof`).
    return [
      finding(
        'Undetermined',
        "No start has shown yet whether a pod's restore container can reach the other safekeepers. That is tested each time a pod starts.",
        fix,
      ),
    ];
  }
  if (!isInjected || operator === undefined) return [];
  const image = admittedImage(rehearsals, operator.image);
  if (pods.some((pod) => hasPulled(pod, image))) return [];
  return findingFor(pods, (names) =>
    finding('Undetermined', `None of ${names} has pulled the image ${image} yet.`, restart()),
  );
}

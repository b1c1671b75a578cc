import { formatSelector } from '../../api/pod-selection.ts';
import { limits } from '../../base/limits.ts';
import { nameAll } from '../../base/text.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { POSTGRES_VERSIONS } from '../../safekeeper/wal/wal-page.ts';
import { isObstructed } from '../disruptions/budget.ts';
import { idOf, isReplaced, memberSetsOf, neededIds, needsPermission } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore, findSafekeeper, hasFlag, isPersistent, restoreReport, showsCommand } from '../pods/layout.ts';
import { isTerminating, namePods, type Pod } from '../pods/pod.ts';
import { rehearsalOf } from '../proofs/rehearsals.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, APPLY_MANIFESTS, finding, findingFor, isAccepted, restartOne, setting } from './finding.ts';
import { checkNextPods } from './next-pods.ts';
import { checkLedger } from './ledger.ts';
import { checkOrderedStart } from './ordered-start.ts';
import { checkUnidentified } from './unidentified.ts';
import type { Advice } from '../../domain/advice.ts';

/**
 * The operator reports a finding if copying a timeline would take more than this many WAL segments. The threshold is below the limit at
 * which safekeepers refuse to copy a timeline, so that there is time to act.
 */
const SEGMENTS_WARNING = 0.8 * limits.snapshotSegmentCountMax;

/** Finds all reasons why a lost disk might not be healed. The operator and `check` both use this function. */
export function runChecks(all: Evidence): Finding[] {
  const evidence = { ...all, pods: all.pods.filter((pod) => !isTerminating(pod) && !isReplaced(all, idOf(all, pod))) };
  const hasNoPods = all.spec.source.kind === 'pods' && all.pods.length === 0;
  const ofPods = [
    checkIds,
    checkAbsence,
    checkVolumes,
    checkLedger,
    checkOrderedStart,
    checkPeerTokens,
    checkWalLength,
    checkRollouts,
    checkSpread,
    checkVersions,
    checkPostgres,
  ];
  const found = [checkPermission, checkBudgets, checkNextPods, ...(hasNoPods ? [checkSelector] : ofPods)].flatMap(
    (check) => check(evidence),
  );
  // Unlike the checks above, `checkUnidentified` includes terminating pods, because a pod on a dead node stays terminating for ever.
  return [...found, ...checkUnidentified(all)];
}

function checkSelector({ spec: { source }, namespace }: Evidence): Finding[] {
  if (source.kind !== 'pods') return [];
  const message = `The selector ${formatSelector(source.pods.selector)} matches no pod in namespace ${namespace}.`;
  return [finding('NoPods', message, { text: 'Correct spec.discovery.pods.selector' })];
}

function checkPermission(evidence: Evidence): Finding[] {
  if (evidence.mayChange !== false || !needsPermission(evidence)) return [];
  const message = `The operator has no permission to change pods in namespace ${evidence.namespace}, and leaves them as they are.`;
  return [finding('PermissionMissing', message, APPLY_MANIFESTS)];
}

/**
 * Reports what keeps the operator from using its own PodDisruptionBudget: somebody else's budget that selects the pods, or an admission
 * policy that refuses our budget. Nothing is reported while our webhook guards evictions in place of the budget.
 */
function checkBudgets(evidence: Evidence): Finding[] {
  const { budgets, spec, evictionWebhook } = evidence;
  if (!isObstructed(spec, budgets) || evictionWebhook?.kind === 'Answers') return [];
  const [first] = budgets?.foreign ?? [];
  const reason = first === undefined ? 'BudgetRefused' : 'ForeignBudget';
  if (evictionWebhook?.kind === 'Untried' && !isAccepted(spec, { reason }))
    return [
      finding(
        'Undetermined',
        'The operator has not tested yet whether the API server sends evictions to its webhook.',
        {
          text: 'Check again in a moment',
        },
      ),
    ];
  const cause =
    first === undefined
      ? `An admission policy does not let the operator's PodDisruptionBudget block all evictions (${budgets?.refusal}), so a drain might evict a safekeeper that timelines need.`
      : `PodDisruptionBudget ${first.metadata.name} is used instead of the operator's own budget, but counts a ready pod as healthy even if its disk is empty.`;
  const why = evictionWebhook?.kind === 'Unavailable' ? ` (${evictionWebhook.problem})` : '';
  const message = `${cause} The operator's webhook does not guard evictions either${why}, so the operator restarts no pod for a repair.`;
  const other =
    first === undefined
      ? "exempt the operator's budget from that policy"
      : `turn off PodDisruptionBudget ${first.metadata.name} in the chart or other tool that creates it`;
  return [
    finding(reason, message, [
      { text: `Run the operator with its webhook, or ${other}` },
      ...(evidence.mayChange === false ? [APPLY_MANIFESTS] : []),
    ]),
  ];
}

function checkIds(evidence: Evidence): Finding[] {
  const { pods, identities, conflicts } = evidence;
  const all = pods.map((pod) => idOf(evidence, pod));
  const twins = pods.filter((_, index) => all[index] !== undefined && all.filter((id) => id === all[index]).length > 1);
  const conflict = twins.length > 0 ? `${namePods(twins)} have the same id` : conflicts[0];
  if (conflict !== undefined)
    return [
      finding('EqualIds', `Safekeepers cannot be told apart: ${conflict}.`, {
        text: 'Give each safekeeper its own --id',
      }),
    ];
  const count = Math.max(pods.length, identities.length);
  if (count === 0 || count >= USUAL_MEMBER_COUNT) return [];
  return [
    ...checkMissingPod(evidence, count),
    finding('TooFewSafekeepers', `With only ${count} of 3 safekeepers, one lost disk breaks the quorum.`, {
      text: 'Run three safekeepers',
    }),
  ];
}

/**
 * Reports a StatefulSet or Deployment that has too few pods because the API server refuses to create one. This is the only check that
 * notices a safekeeper whose pod has been missing since before the operator was installed.
 */
function checkMissingPod(evidence: Evidence, knownCount: number): Finding[] {
  const isRefused = (pod: Pod) => rehearsalOf(evidence, pod)?.admission?.kind === 'PodRefused';
  const short = evidence.pods
    .filter(isRefused)
    .map((pod) => evidence.owners?.get(pod)?.workload)
    .find((workload) => (workload?.spec.replicas ?? 1) > knownCount);
  if (short === undefined) return [];
  const message = `Workload ${short.metadata.name} has only ${knownCount} of ${short.spec.replicas} pods, so timelines may have a member that the operator has never seen.`;
  return [
    finding('PodMissing', message, {
      text: 'See why the API server refuses to create the missing pod',
      action: { kind: 'ListRefusals' },
    }),
  ];
}

function checkVolumes({ pods, identities, spec: { protection } }: Evidence): Finding[] {
  const isRefilled = protection?.injectRestore === true && protection.guardRollouts;
  const problemOf = (pod: Pod) => {
    const layout = layoutOf(pod, identities);
    if (!layout.ok) return layout.error.reason;
    return isPersistent(layout) ? undefined : 'NoPersistentVolume';
  };
  return [
    ...findingFor(
      pods.filter((pod) => problemOf(pod) === 'DataVolumeUnknown'),
      (names) =>
        finding('DataVolumeUnknown', `Cannot determine the data volume of ${names}.`, {
          text: 'Give the name "safekeeper" to the container that runs the safekeeper, and pass --datadir with an absolute path. If the volume mount has a subPathExpr, its variables must be defined directly in the env of that container',
        }),
    ),
    ...findingFor(
      pods.filter((pod) => problemOf(pod) === 'NoPersistentVolume'),
      (names) =>
        finding(
          'NoPersistentVolume',
          `The data of ${names} is not on a persistent volume, so deleting a pod erases that pod's data.`,
          isRefilled
            ? { text: 'Mount a PersistentVolumeClaim at the data directory' }
            : {
                text: 'Turn on injectRestore and guardRollouts in spec.protection first. Then mount a PersistentVolumeClaim at the data directory. The order matters, because adding the claim restarts each pod on an empty disk',
              },
        ),
    ),
  ];
}

/**
 * Reports safekeepers that have no pod or do not respond. The findings about a pod disappear with that pod, so without this check, losing a
 * pod could make the cluster look protected. Also, a pod can refill its disk only if the other safekeepers respond.
 */
function checkAbsence(evidence: Evidence): Finding[] {
  const { pods, spec, status, restarting } = evidence;
  // A planned restart of a pod must not change the condition `Protected`:
  // - If the cluster was protected, ignore that the restarting safekeeper is absent.
  // - If the cluster was not protected, report the absence. The finding that made it unprotected may be about the deleted pod, and vanish
  //   with that pod. Without this report, the cluster would look protected until the pod is back.
  const excused = status.protection?.findings.length === 0 ? restarting : undefined;
  const ids = neededIds(evidence).filter((id) => id !== excused);
  const hasPod = (id: number) => pods.some((pod) => idOf(evidence, pod) === id && pod.spec.nodeName !== undefined);
  const absent = spec.source.kind === 'pods' ? ids.filter((id) => !hasPod(id)) : [];
  const message = `Cannot check ${nameAll('safekeeper', absent)} without a pod that is scheduled on a node.`;
  if (absent.length > 0) return [finding('Undetermined', message, { text: 'The condition Ready says why' })];
  const silent = ids.filter((id) => status.safekeepers?.some((each) => each.id === id && !each.reachable) === true);
  const silence = `The operator gets no response from ${nameAll('safekeeper', silent)}, so a pod that has to refill its disk might get no response either.`;
  return silent.length === 0 ? [] : [finding('Undetermined', silence, { text: 'The condition Ready says why' })];
}

function checkPeerTokens({ pods, spec }: Evidence): Finding[] {
  const stateOf = (pod: Pod) => {
    const container = findSafekeeper(pod);
    if (container !== undefined && hasFlag(container, '--auth-token-path')) return 'Fine';
    if (container !== undefined && hasFlag(container, '--http-auth-public-key-path')) return 'Missing';
    return spec.tokenSecretRef === undefined || (container !== undefined && showsCommand(container))
      ? 'Fine'
      : 'Hidden';
  };
  const fix = { text: 'Start the safekeepers with --auth-token-path and a token with the scope safekeeperdata' };
  return [
    ...findingFor(
      pods.filter((pod) => stateOf(pod) === 'Missing'),
      (names) =>
        finding(
          'NoPeerToken',
          `Safekeepers require tokens, but there is no --auth-token-path in ${names}, so the safekeepers cannot pull from each other.`,
          fix,
        ),
    ),
    ...findingFor(
      pods.filter((pod) => stateOf(pod) === 'Hidden'),
      (names) =>
        finding('Undetermined', `Cannot determine whether the start script of ${names} passes --auth-token-path.`, fix),
    ),
  ];
}

function checkWalLength(evidence: Evidence): Finding[] {
  const { surveys, pods } = evidence;
  const long = [...surveys.values()]
    .map(({ timelines }) => timelines?.longest)
    .find((each) => (each?.segments ?? 0) > SEGMENTS_WARNING);
  const proofs = pods.flatMap((pod) => restoreReport(pod)?.proof ?? []);
  const problem = proofs.find(({ streamProblem }) => streamProblem !== undefined)?.streamProblem;
  const hasRestore = pods.every((pod) => findRestore(pod) !== undefined);
  // A timeline with too many WAL segments cannot be copied with Neon's `pull_timeline`. But `restore` can also stream the WAL, which has no
  // such limit. So report nothing if a `restore` container has shown that streaming works.
  if (long === undefined || (hasRestore && problem === undefined && proofs.some(({ streams }) => streams))) return [];
  const message = `Timeline ${long.name} has ${long.segments} WAL segments that remote storage or the pageserver still lacks. A copy to another safekeeper has to include them, and fails if there are more than ${limits.snapshotSegmentCountMax}.`;
  const lead = 'Give the safekeepers --remote-storage, or';
  const advice = hasRestore
    ? [
        {
          text: `${lead} let the restore container stream from the WAL port${problem === undefined ? '' : ` (${problem})`}`,
        },
        restartOne(evidence, 'Restart a pod to test that streaming works'),
      ]
    : {
        text: `${lead} give each pod the restore container`,
        action: setting({ injectRestore: true, restartPods: true }),
      };
  return [finding('TooMuchWal', message, advice)];
}

function checkRollouts(evidence: Evidence): Finding[] {
  const { pods, rolloutStates, guard, spec } = evidence;
  if (guard === 'Missing')
    return [
      finding('GuardUnavailable', 'Rollouts are not guarded: the admission policy is not installed.', APPLY_MANIFESTS),
    ];
  if (guard === 'Unsupported') {
    const fix = { text: 'Upgrade Kubernetes, or turn spec.protection.guardRollouts off' };
    return [
      finding('GuardUnavailable', 'Rollouts are not guarded: guardRollouts needs Kubernetes 1.30 or later.', fix),
    ];
  }
  if (spec.protection?.guardRollouts !== true) return [];
  const inState = (state: string) => pods.filter((pod) => rolloutStates.get(pod) === state);
  return [
    ...findingFor(inState('Surging'), (names) =>
      finding(
        'GuardUnavailable',
        `Rollouts of ${names} are not guarded: the Deployment may start a new pod while the old one still runs, even with maxSurge 0.`,
        { text: 'Give each Deployment one replica and the strategy Recreate' },
      ),
    ),
    ...findingFor(inState('Deadlocked'), (names) =>
      finding(
        'GuardUnavailable',
        `Rollouts of ${names} are not guarded: a pod of the StatefulSet is down, and the operator cannot update that pod. The StatefulSet has no rollingUpdate block, so if the operator deleted the pod, it would come back with the old template.`,
        { text: 'Set updateStrategy.rollingUpdate.partition to 0 in the StatefulSet' },
      ),
    ),
  ];
}

function checkSpread(evidence: Evidence): Finding[] {
  const { pods, zones } = evidence;
  const node = findMajority(evidence, ({ spec }) => spec.nodeName);
  if (node !== undefined)
    return [
      finding(
        'MajorityOnOneNode',
        `${node.names} run on the same node, ${node.place}. Losing that node would break the quorum.`,
        spreadOrAccept(evidence, 'MajorityOnOneNode'),
      ),
    ];
  const zone = findMajority(evidence, ({ spec }) => zones.get(spec.nodeName ?? ''));
  if (zone !== undefined)
    return [
      finding(
        'MajorityInOneZone',
        `${zone.names} run in the same zone, ${zone.place}. Losing that zone would break the quorum.`,
        spreadOrAccept(evidence, 'MajorityInOneZone'),
      ),
    ];
  if (isAccepted(evidence.spec, { reason: 'MajorityInOneZone' })) return [];
  return findingFor(
    pods.filter(({ spec }) => spec.nodeName !== undefined && !zones.has(spec.nodeName)),
    (names) =>
      finding('Undetermined', `Cannot determine the zones of ${names}.`, {
        text: 'Grant the operator the permission to get nodes',
      }),
  );
}

function spreadOrAccept(evidence: Evidence, reason: string): Advice {
  const acceptedFindings = [...new Set([...(evidence.spec.protection?.acceptedFindings ?? []), reason])];
  return {
    text: 'Spread the pods with topologySpreadConstraints or podAntiAffinity, or accept the risk',
    action: setting({ acceptedFindings }),
  };
}

/**
 * Finds a node or zone that hosts a majority of some timeline's members. If the members are not known, any two safekeepers in one place
 * count as a majority, because they may be two of a timeline's three members.
 */
function findMajority(evidence: Evidence, placeOf: (pod: Pod) => string | undefined) {
  const sets = memberSetsOf(evidence);
  for (const place of new Set(evidence.pods.map(placeOf))) {
    const there = evidence.pods.filter((pod) => placeOf(pod) === place);
    const isMajority = (members: readonly number[]) =>
      2 * members.filter((id) => there.some((pod) => idOf(evidence, pod) === id)).length > members.length;
    if (place !== undefined && there.length > 1 && (sets.length === 0 || sets.some(isMajority)))
      return { place, names: namePods(there) };
  }
  return undefined;
}

function checkPostgres({ surveys }: Evidence): Finding[] {
  const [first] = [...surveys.values()].flatMap(({ timelines }) => timelines?.unreadable ?? []);
  if (first === undefined) return [];
  const message = `Timeline ${first.name} uses Postgres ${Math.floor(first.pgVersion / 10_000)}, and the restore container reads only the WAL of ${POSTGRES_VERSIONS}: a lost replica would stay sealed.`;
  return [
    finding('PostgresVersionUnknown', message, { text: 'Upgrade the operator to a release that knows this version' }),
  ];
}

function checkVersions(evidence: Evidence): Finding[] {
  const { surveys, identities } = evidence;
  const all = identities.map(({ id }) => id).filter((id) => !isReplaced(evidence, id));
  const old = all.filter((id) => surveys.get(id)?.isOld === true);
  const unread = all.filter((id) => surveys.get(id)?.timelines === undefined);
  const findings: Finding[] = [];
  if (old.length > 0) {
    const message = `The Neon build of ${nameAll('safekeeper', old)} is older than July 2025. Such a build does not report free space, and may report a deleted timeline as lost.`;
    findings.push(finding('SafekeeperTooOld', message, { text: "Upgrade Neon's image" }));
  }
  if (unread.length > 0 || all.length === 0) {
    const why =
      unread.map((id) => surveys.get(id)?.problem).find((problem) => problem !== undefined) ?? 'no response yet';
    const who = all.length === 0 ? 'the safekeepers' : `safekeeper ${unread.join(', ')}`;
    findings.push(
      finding(
        'Undetermined',
        `Cannot check the version, the membership generations or the amount of WAL of ${who}: ${why}.`,
        {
          text: 'Check again when the SafekeeperCluster is Ready',
        },
      ),
    );
  }
  return findings;
}

import type { Finding } from '../../api/protection.ts';
import { parseRestoreReport } from '../../api/roster.ts';
import { limits } from '../../base/limits.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { formatSelector } from '../../api/pod-selection.ts';
import { neededIds } from '../disruptions/budget-plan.ts';
import type { RolloutState } from '../disruptions/workloads.ts';
import { type ClusterView, idOf, isReplaced, memberSetsOf } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore, findSafekeeper, hasFlag, isPersistent, restoreState, showsCommand } from '../pods/layout.ts';
import { isTerminating, namePods, type Pod } from '../pods/pod.ts';
import { finding } from './finding.ts';
import type { Survey } from './survey.ts';
import type { Zones } from './zones.ts';

export interface Evidence extends ClusterView {
  readonly surveys: ReadonlyMap<number, Survey>;
  readonly zones: Zones;
  readonly rolloutStates: ReadonlyMap<Pod, RolloutState>;
  /** They have a restore container, but their successors would have none. */
  readonly losingRestore?: readonly Pod[] | undefined;
  /** Addresses that respond with the same id, for people. */
  readonly conflicts: readonly string[];
}

/** Leaves time to act before safekeepers refuse a copy. */
const SEGMENTS_WARNING = 0.8 * limits.snapshotSegmentCountMax;
const SPREAD = 'Spread the pods with topologySpreadConstraints or podAntiAffinity.';

/** Why a lost disk might not be healed. The operator and `check` judge alike. */
export function runChecks(all: Evidence): Finding[] {
  const { source } = all.spec;
  if (source.kind === 'pods' && all.pods.length === 0) {
    const message = `The selector ${formatSelector(source.pods.selector)} matches no pod in namespace ${all.namespace}.`;
    return [finding('NoPods', message, 'Correct spec.discovery.pods.selector.')];
  }
  const evidence = { ...all, pods: all.pods.filter((pod) => !isTerminating(pod) && !isReplaced(all, idOf(all, pod))) };
  return [
    checkIds,
    checkAbsence,
    checkVolumes,
    checkRestoreContainer,
    checkRestoreReports,
    checkPeerTokens,
    checkWalLength,
    checkRollouts,
    checkSpread,
    checkVersions,
  ].flatMap((check) => check(evidence));
}

function findingFor(pods: readonly Pod[], describe: (names: string) => Finding): Finding[] {
  return pods.length === 0 ? [] : [describe(namePods(pods))];
}

function checkIds(evidence: Evidence): Finding[] {
  const { pods, identities, conflicts } = evidence;
  const all = pods.map((pod) => idOf(evidence, pod));
  const twins = pods.filter((_, index) => all[index] !== undefined && all.filter((id) => id === all[index]).length > 1);
  const conflict = twins.length > 0 ? `${namePods(twins)} have the same id` : conflicts[0];
  if (conflict !== undefined)
    return [
      finding('EqualIds', `Safekeepers cannot be told apart: ${conflict}.`, 'Give each safekeeper its own --id.'),
    ];
  const count = Math.max(pods.length, identities.length);
  if (count === 0 || count >= USUAL_MEMBER_COUNT) return [];
  return [
    finding(
      'TooFewSafekeepers',
      `With only ${count} of 3 safekeepers, one lost disk breaks the quorum.`,
      'Run three safekeepers.',
    ),
  ];
}

function checkVolumes({ pods, identities }: Evidence): Finding[] {
  const problemOf = (pod: Pod) => {
    const layout = layoutOf(pod, identities);
    if (!layout.ok) return layout.error.reason;
    return isPersistent(layout) ? undefined : 'NoPersistentVolume';
  };
  return [
    ...findingFor(
      pods.filter((pod) => problemOf(pod) === 'DataVolumeUnknown'),
      (names) =>
        finding(
          'DataVolumeUnknown',
          `Cannot determine the data volume of ${names}.`,
          'Name the container safekeeper, and give it --datadir with an absolute path.',
        ),
    ),
    ...findingFor(
      pods.filter((pod) => problemOf(pod) === 'NoPersistentVolume'),
      (names) =>
        finding(
          'NoPersistentVolume',
          `The data of ${names} is on no persistent volume, so deleting a pod loses a disk.`,
          'Mount a PersistentVolumeClaim at the data directory.',
        ),
    ),
  ];
}

function checkRestoreContainer({ pods, losingRestore = [], spec, surveys, namespace }: Evidence): Finding[] {
  const read = [...surveys.values()].flatMap(({ timelines }) =>
    timelines !== undefined && timelines.count > 0 ? timelines : [],
  );
  if (read.length > 0 && read.every(({ lacksGenerations }) => !lacksGenerations)) return [];
  if (spec.source.kind === 'static') {
    const message =
      'Cannot check whether safekeepers that are listed by URL run restore at startup. Timelines without membership generations need it.';
    return [finding('Undetermined', message, 'Use spec.discovery for safekeepers in pods.')];
  }
  const fix =
    spec.protection?.injectRestore === true
      ? `New pods get it: run \`kubectl safekeepers repair -n ${namespace} POD\` for one after the other.`
      : 'Set spec.protection.injectRestore, or run what `kubectl safekeepers check --patch` prints.';
  const why = read.length > 0 ? 'timelines have no membership generations' : 'membership generations were not seen';
  const lacking = pods.filter((pod) => findRestore(pod) === undefined);
  const describe = (what: string) =>
    finding('NoRestore', `${what}, and ${why}: a start on an empty disk can lose commits.`, fix);
  return lacking.length > 0
    ? findingFor(lacking, (names) => describe(`There is no restore container in ${names}`))
    : findingFor(losingRestore, (names) => describe(`The successors of ${names} would have no restore container`));
}

/** Findings are about pods, and would vanish with them. */
function checkAbsence(evidence: Evidence): Finding[] {
  const hasPod = (id: number) =>
    evidence.pods.some((pod) => idOf(evidence, pod) === id && pod.spec.nodeName !== undefined);
  const absent = evidence.spec.source.kind === 'pods' ? neededIds(evidence).filter((id) => !hasPod(id)) : [];
  const message = `Safekeeper ${absent.join(' and ')} has no scheduled pod that could be checked.`;
  return absent.length === 0 ? [] : [finding('Undetermined', message, 'Bring it back.')];
}

function checkRestoreReports({ pods }: Evidence): Finding[] {
  return pods
    .flatMap((pod) => {
      const { problem } = parseRestoreReport(restoreState(pod)?.terminated?.message ?? '') ?? {};
      if (problem === undefined) return [];
      const message = `The restore container of ${namePods([pod])} could not refill its disk: ${problem}.`;
      return finding('RestoreMisconfigured', message, 'Correct that, and delete the pod.');
    })
    .slice(0, USUAL_MEMBER_COUNT);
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
  const fix = 'Start the safekeepers with --auth-token-path and a token with the scope safekeeperdata.';
  return [
    ...findingFor(
      pods.filter((pod) => stateOf(pod) === 'Missing'),
      (names) =>
        finding(
          'NoPeerToken',
          `Safekeepers require tokens, but there is no --auth-token-path in ${names}: they cannot pull from each other.`,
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

function checkWalLength({ surveys, pods, spec: { source } }: Evidence): Finding[] {
  // Over plain connections `restore` streams WAL of any length.
  if (source.kind === 'pods' && source.pods.scheme === 'HTTP' && pods.every((pod) => findRestore(pod) !== undefined))
    return [];
  const long = [...surveys.values()]
    .map(({ timelines }) => timelines?.longest)
    .find((each) => (each?.segments ?? 0) > SEGMENTS_WARNING);
  if (long === undefined) return [];
  const message = `Timeline ${long.name} has ${long.segments} WAL segments that remote storage or the pageserver lacks, and safekeepers send each other at most ${limits.snapshotSegmentCountMax}.`;
  return [
    finding('TooMuchWal', message, 'Give the safekeepers --remote-storage, or set spec.protection.injectRestore.'),
  ];
}

function checkRollouts({ pods, rolloutStates }: Evidence): Finding[] {
  return findingFor(
    pods.filter((pod) => rolloutStates.get(pod) === 'Surging'),
    (names) =>
      finding(
        'GuardUnavailable',
        `Rollouts of ${names} are not guarded: the Deployment may run several pods.`,
        'Give each Deployment one replica and the strategy Recreate.',
      ),
  );
}

function checkSpread(evidence: Evidence): Finding[] {
  const { pods, zones } = evidence;
  const node = findMajority(evidence, ({ spec }) => spec.nodeName);
  if (node !== undefined)
    return [
      finding(
        'MajorityOnOneNode',
        `${node.names} run on the same node, ${node.place}, whose loss breaks the quorum.`,
        SPREAD,
      ),
    ];
  const zone = findMajority(evidence, ({ spec }) => zones.get(spec.nodeName ?? ''));
  if (zone !== undefined)
    return [
      finding(
        'MajorityInOneZone',
        `${zone.names} run in the same zone, ${zone.place}, whose loss breaks the quorum.`,
        SPREAD,
      ),
    ];
  return findingFor(
    pods.filter(({ spec }) => spec.nodeName !== undefined && !zones.has(spec.nodeName)),
    (names) => finding('Undetermined', `Cannot determine the zones of ${names}.`, 'Grant the permission to get nodes.'),
  );
}

/** Where the members are not known, any two safekeepers may be two of a timeline's three. */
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

function checkVersions(evidence: Evidence): Finding[] {
  const { surveys, identities } = evidence;
  const all = identities.map(({ id }) => id).filter((id) => !isReplaced(evidence, id));
  const old = all.filter((id) => surveys.get(id)?.isOld === true);
  const unread = all.filter((id) => surveys.get(id)?.timelines === undefined);
  const findings: Finding[] = [];
  if (old.length > 0) {
    const message = `The build of safekeeper ${old.join(', ')} is older than July 2025: it does not report free space, and may report a deleted timeline as lost.`;
    findings.push(finding('SafekeeperTooOld', message, "Upgrade Neon's image."));
  }
  if (unread.length > 0 || all.length === 0) {
    const why =
      unread.map((id) => surveys.get(id)?.problem).find((problem) => problem !== undefined) ?? 'no response yet';
    const who = all.length === 0 ? 'the safekeepers' : `safekeeper ${unread.join(', ')}`;
    findings.push(
      finding(
        'Undetermined',
        `Cannot determine the version, generations and amount of WAL of ${who}: ${why}.`,
        'Check again when the SafekeeperCluster is Ready.',
      ),
    );
  }
  return findings;
}

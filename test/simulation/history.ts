import { Random } from './machine/random.ts';
import { randomSetup, type Setup, TYPICAL_SETUP } from './setup.ts';
import { DECISION_ACTIONS } from './steps/decisions.ts';
import { DISK_ACTIONS } from './steps/disks.ts';
import { LASTING_ACTIONS } from './steps/lasting.ts';
import { LOST_QUORUM_ACTIONS } from './steps/lost-quorums.ts';
import { BULK_LOAD_ACTIONS, MACHINE_ACTIONS } from './steps/machines.ts';
import { MEMBER_ACTIONS } from './steps/members.ts';
import { NODE_ACTIONS } from './steps/nodes.ts';
import { OUTAGE_ACTIONS } from './steps/outages.ts';
import { REMOVAL_ACTIONS } from './steps/removals.ts';
import { RESCUE_ACTIONS } from './steps/rescues.ts';
import { SETTING_ACTIONS } from './steps/settings.ts';
import { SEVERAL_DISK_ACTIONS } from './steps/several-disks.ts';
import { SHUTDOWN_ACTIONS } from './steps/shutdown.ts';
import { WORKLOAD_ACTIONS } from './steps/workload.ts';

/** Any history may have these. */
const COMMON_ACTIONS = {
  ...DISK_ACTIONS,
  ...OUTAGE_ACTIONS,
  ...WORKLOAD_ACTIONS,
  ...MEMBER_ACTIONS,
  ...SETTING_ACTIONS,
  ...DECISION_ACTIONS,
  ...MACHINE_ACTIONS,
  ...NODE_ACTIONS,
  ...RESCUE_ACTIONS,
};

export const ACTIONS = {
  ...COMMON_ACTIONS,
  ...LASTING_ACTIONS,
  ...SHUTDOWN_ACTIONS,
  ...LOST_QUORUM_ACTIONS,
  ...SEVERAL_DISK_ACTIONS,
  ...REMOVAL_ACTIONS,
  ...BULK_LOAD_ACTIONS,
};

/** `advice`: the person follows one piece of it, while the outages last. */
export type Kind = keyof typeof ACTIONS | 'advice';

/** Seconds, or until the product's next request of that kind has arrived: races are there, and last milliseconds. */
export type Pause = number | 'fence' | 'copy' | 'write' | 'volume';

/** `choice` seeds the step's target, so that a step keeps its meaning when others are left out. */
export type Step = readonly [kind: Kind, choice: number, then: Pause];

export interface History {
  /** For latencies, and all other chance within the world. */
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** A part of the world, or a family of faults, that a history has or lacks. */
interface Ingredient {
  readonly chance: number;
  readonly suits?: (setup: Setup) => boolean;
  readonly setup?: (random: Random) => Partial<Setup>;
  /** A history draws its steps from a few of these. */
  readonly kinds?: readonly Kind[];
  /** One of these it has for sure. */
  readonly leads?: readonly Kind[];
}

const kindsOf = (actions: object) => Object.keys(actions) as Kind[];

const INGREDIENTS: Readonly<Record<string, Ingredient>> = {
  typical: {
    chance: 0.55,
    setup: (random) => ({ ...TYPICAL_SETUP, isProtected: true, busy: random.between(1, 2) }),
    kinds: ['branch', 'branch', 'rollBack', 'rollBack', 'stop', 'wipeTwo'],
  },
  pageserver: {
    chance: 0.45,
    suits: ({ safekeepers }) => safekeepers >= 3,
    setup: (random) => ({ pageserver: true, remoteWal: random.chance(0.6), autoRescue: random.chance(0.35) }),
    kinds: [...kindsOf(RESCUE_ACTIONS), 'branch', 'branch', 'burst', 'operatorCrashLoop'],
    leads: ['machineFails', 'machineFails', 'powerFails'],
  },
  nodes: {
    chance: 0.22,
    suits: ({ isProtected, safekeepers }) => isProtected && safekeepers >= 3,
    setup: (random) => ({
      nodes: random.pick(['Parallel', 'Parallel', 'OrderedReady', 'OrderedReady', 'Deployments']),
      replacesVolumes: random.chance(0.8),
    }),
    kinds: [...kindsOf(NODE_ACTIONS), 'restartOperator'],
    leads: ['nodeFails', 'nodeFails', 'nodeFails', 'drainNode'],
  },
  broker: {
    chance: 0.65,
    setup: (random) => ({ gossips: true, brokerMs: random.pick([5, 400, 900, 2_500, 4_000, 8_000]) }),
  },
  limits: { chance: 0.25, setup: () => ({ tinyLimits: true, timelines: 3 }) },
  machines: {
    chance: 0.45,
    leads: [...kindsOf(MACHINE_ACTIONS), 'machineWithTwoDisksDies', 'machineWithTwoDisksDies', 'rollBackAllLater'],
  },
  losses: { chance: 0.5, leads: ['wipe', 'wipe', 'wipeAndRestore', 'wipeAhead', 'wipeWhileOneLags', 'loseReplica'] },
  disks: { chance: 0.55, kinds: kindsOf(DISK_ACTIONS) },
  outages: { chance: 0.7, kinds: kindsOf(OUTAGE_ACTIONS) },
  workload: { chance: 0.5, kinds: kindsOf(WORKLOAD_ACTIONS) },
  members: { chance: 0.35, suits: ({ nodes }) => nodes === 'None', kinds: kindsOf(MEMBER_ACTIONS) },
  people: { chance: 0.4, kinds: kindsOf({ ...SETTING_ACTIONS, ...DECISION_ACTIONS }) },
};

/** Later additions, most of which take a person. Each has its own random numbers, so that a new one leaves the other histories as they are. */
interface Complication extends Pick<Ingredient, 'chance' | 'suits' | 'setup'> {
  /** They stay together, and often come first. */
  readonly steps?: (random: Random) => Kind[];
}

const hasNodes = ({ nodes }: Setup) => nodes !== 'None';
const hasPageserver = ({ pageserver }: Setup) => pageserver;
const hasThreePods = ({ isProtected, safekeepers, volume }: Setup) =>
  isProtected && safekeepers === 3 && volume === 'Claim';

const COMPLICATIONS: Readonly<Record<string, Complication>> = {
  deadNodes: {
    chance: 0.45,
    suits: hasNodes,
    setup: (random) => ({ autoscaler: random.chance(0.25) }),
    steps: (random) => [random.pick(['nodeDies', 'twoNodesDie', 'twoNodesDie', 'twoNodesDie', 'upgradePool'])],
  },
  cordons: {
    chance: 0.3,
    suits: hasNodes,
    setup: () => ({ cordonsStay: true }),
    steps: (random) => ['cordon', random.pick(['damageWal', 'corruptControlFile']), 'advice'],
  },
  quota: { chance: 0.1, suits: hasNodes, steps: () => ['lowerQuota'] },
  fencing: { chance: 0.04, setup: () => ({ fencing: 'Never' }) },
  noVolume: {
    chance: 0.06,
    suits: (setup) => setup.isProtected && !hasNodes(setup),
    setup: (random) => ({ volume: random.pick(['EmptyDir', 'None']), heedsCheck: true }),
    steps: () => ['advice'],
  },
  check: { chance: 0.1, suits: ({ isProtected }) => isProtected, setup: () => ({ heedsCheck: true }) },
  startOver: {
    chance: 0.1,
    suits: (setup) => setup.isProtected && !setup.pageserver && !setup.storageController,
    setup: () => ({ startsOver: true }),
  },
  // Users of earlier releases have `Ignore`.
  admission: {
    chance: 1,
    suits: ({ isProtected }) => isProtected,
    setup: (random) => ({
      failurePolicy: random.pick(['Fail', 'Fail', 'Ignore']),
      restartPods: random.chance(0.8),
      hasPolicies: random.chance(0.35),
    }),
  },
  coldStart: { chance: 0.15, steps: () => ['coldStart'] },
  wipeUnderPod: { chance: 0.03, suits: ({ isProtected }) => isProtected, steps: () => ['wipeUnderPod'] },
  lateDecision: { chance: 0.09, suits: hasPageserver, steps: () => ['loseQuorum', 'decideLate'] },
  shortWake: { chance: 0.08, suits: hasPageserver, setup: () => ({ autoRescue: true }), steps: () => ['wakeAndDie'] },
  // Elsewhere `restore` keeps a compute from the old disks.
  staleUploads: {
    chance: 0.25,
    suits: ({ pageserver, isProtected }) => pageserver && !isProtected,
    setup: () => ({ remoteWal: true }),
    steps: () => ['goBackBehindUploads', 'advice', 'rescue', 'calm', 'loseQuorum'],
  },
  absentSurvivor: {
    chance: 0.05,
    suits: hasThreePods,
    setup: (random) => (random.chance(0.75) ? { generations: 'OnSafekeepers', oldSafekeepers: false } : {}),
    steps: () => ['wipeWhileOneIsAway'],
  },
  sharedDamage: { chance: 0.07, suits: hasThreePods, steps: () => ['damageSeveral'] },
  laggard: { chance: 0.04, suits: ({ safekeepers }) => safekeepers >= 3, steps: () => ['rollBackBesideLaggard'] },
  powerCut: {
    chance: 0.08,
    suits: (setup) => hasThreePods(setup) && !hasNodes(setup),
    setup: (random) => ({ timelines: 3, ...(random.chance(0.7) && { volume: 'EmptyDir', heedsCheck: true }) }),
    steps: () => ['corruptSeveral', 'advice', 'repairUnasked'],
  },
  cordonedRollout: { chance: 0.22, suits: hasNodes, steps: () => ['cordon', 'rollOut', 'calm'] },
  drains: { chance: 0.04, suits: hasThreePods, steps: () => ['drainsOverlap'] },
  unguardedColdStart: {
    chance: 0.14,
    suits: (setup) => hasThreePods(setup) && setup.pageserver && setup.busy > 0,
    setup: (random) => (random.chance(0.8) ? { failurePolicy: 'Ignore', hasPolicies: false } : {}),
    steps: () => ['coldStartWithoutLastCommits'],
  },
  // Here too, `restore` would keep the second compute away.
  repeatedTerm: {
    chance: 0.25,
    suits: ({ pageserver, isProtected }) => pageserver && !isProtected,
    steps: () => ['repeatTerm', 'calm'],
  },
  slowDigests: { chance: 0.25, setup: () => ({ slowDigests: true }) },
  appliedAgain: { chance: 0.03, suits: hasPageserver, steps: () => ['loseQuorum', 'deleteLostObject', 'applyAgain'] },
  starved: { chance: 0.8, suits: hasPageserver, setup: () => ({ hidesStarved: true }) },
  bulkLoad: {
    chance: 0.08,
    suits: hasPageserver,
    setup: () => ({ remoteWal: true }),
    steps: () => ['machineFailsInBulkLoad'],
  },
  partialSegments: {
    chance: 0.6,
    // On other volumes the operator restarts no pod, so `restore` never reads the bucket.
    suits: ({ pageserver, remoteWal, isProtected, volume }) =>
      pageserver && remoteWal && isProtected && volume === 'Claim',
    setup: (random) => ({ partialUploadS: random.pick([5, 15, 60]) }),
  },
  shards: { chance: 0.1, suits: hasPageserver, setup: () => ({ hasShards: true, storageController: true }) },
  emptyRecord: { chance: 0.06, suits: hasPageserver, steps: () => ['goIdle', 'machineFails'] },
  previousRecord: {
    chance: 0.1,
    suits: hasPageserver,
    setup: () => ({ forgetsPrevious: true }),
    steps: (random) => random.pick<Kind[]>([['uploadAndDie'], ['uploadAndDie', 'rescue', 'untilAppending']]),
  },
  returningSurvivor: { chance: 0.05, suits: hasPageserver, steps: () => ['returnDuringRescue'] },
  passedOn: {
    chance: 1,
    suits: ({ storageController }) => storageController,
    setup: (random) => ({ asksPageserver: random.pick(['Refused', 'Dropped']) }),
  },
  joinedHistories: {
    chance: 0.15,
    suits: ({ pageserver, isProtected }) => pageserver && !isProtected,
    steps: () => ['joinHistories', 'calm'],
  },
  youngCompute: {
    chance: 0.05,
    suits: hasPageserver,
    setup: () => ({ forgetsPrevious: true }),
    steps: () => ['outliveWithoutWal', 'rescue'],
  },
  joinAfterLag: {
    chance: 0.08,
    suits: ({ pageserver, isProtected }) => pageserver && !isProtected,
    steps: () => ['joinAfterLag', 'calm'],
  },
  quickFlush: { chance: 0.75, suits: hasPageserver, setup: () => ({ flushesOnRequest: true }) },
  tidyPerson: { chance: 0.4, suits: hasPageserver, setup: () => ({ tidiesUp: true }) },
};

const PAUSES: readonly Pause[] = [0, 0, 1, 5, 5, 12, 25, 40, 80, 'fence', 'copy', 'write'];

/** Each history has only some ingredients, and a few kinds of steps of each ("swarm testing"), so that rare combinations come up. */
export function historyOf(seed: number): History {
  let { setup, steps } = faultsOf(seed);
  const streams = new Random(~seed);
  const onCall = streams.fork();
  if (onCall.chance(0.2))
    steps = steps.toSpliced(onCall.between(1, steps.length), 0, ['advice', 0, onCall.pick(PAUSES)]);
  for (const each of Object.values(COMPLICATIONS)) {
    const random = streams.fork();
    if (!random.chance(each.chance) || each.suits?.(setup) === false) continue;
    setup = { ...setup, ...each.setup?.(random) };
    // With the same choice they hit the same safekeeper.
    const choice = random.between(0, 999_999);
    const added = each.steps?.(random).map((kind): Step => [kind, choice, random.pick(PAUSES)]) ?? [];
    steps = steps.toSpliced(random.pick([0, random.between(0, steps.length)]), 0, ...added);
  }
  return { seed, setup, steps };
}

function faultsOf(seed: number): History {
  const random = new Random(seed);
  let setup = randomSetup(random);
  const [kinds, leads]: [Kind[], Kind[]] = [[], []];
  for (const each of Object.values(INGREDIENTS)) {
    if (!random.chance(each.chance) || each.suits?.(setup) === false) continue;
    setup = { ...setup, ...each.setup?.(random) };
    if (each.leads) leads.push(random.pick(each.leads));
    if (each.kinds) kinds.push(...Array.from({ length: random.between(1, 3) }, () => random.pick(each.kinds!)));
  }
  const pool = [...kinds, ...leads, random.pick(kindsOf(COMMON_ACTIONS))];
  const chosen = Array.from({ length: random.between(1, 7) }, () => random.pick(pool));
  // Often at the front: after a lost quorum most faults change little.
  for (const lead of leads.toReversed()) chosen.splice(random.pick([0, random.between(0, chosen.length)]), 0, lead);
  // Later faults then meet a rescue that is under way.
  if (setup.pageserver && random.chance(0.5)) chosen.splice(chosen.indexOf(leads[0]!) + 1, 0, 'rescue');
  if (random.chance(0.35)) chosen.unshift('calm');
  const pauseAfter = (kind: Kind) => (kind in NODE_ACTIONS && random.chance(0.6) ? 'volume' : random.pick(PAUSES));
  return { seed, setup, steps: chosen.map((kind) => [kind, random.between(0, 999_999), pauseAfter(kind)]) };
}

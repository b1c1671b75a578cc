import { Random } from './machine/random.ts';
import { randomSetup, type Setup, TYPICAL_SETUP } from './setup.ts';
import { DECISION_ACTIONS } from './steps/decisions.ts';
import { DISK_ACTIONS } from './steps/disks.ts';
import { MACHINE_ACTIONS } from './steps/machines.ts';
import { MEMBER_ACTIONS } from './steps/members.ts';
import { NODE_ACTIONS } from './steps/nodes.ts';
import { OUTAGE_ACTIONS } from './steps/outages.ts';
import { RESCUE_ACTIONS } from './steps/rescues.ts';
import { SETTING_ACTIONS } from './steps/settings.ts';
import { WORKLOAD_ACTIONS } from './steps/workload.ts';

export const ACTIONS = {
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

export type Kind = keyof typeof ACTIONS;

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

const PAUSES: readonly Pause[] = [0, 0, 1, 5, 5, 12, 25, 40, 80, 'fence', 'copy', 'write'];

/** Each history has only some ingredients, and a few kinds of steps of each ("swarm testing"), so that rare combinations come up. */
export function historyOf(seed: number): History {
  const random = new Random(seed);
  let setup = randomSetup(random);
  const [kinds, leads]: [Kind[], Kind[]] = [[], []];
  for (const each of Object.values(INGREDIENTS)) {
    if (!random.chance(each.chance) || each.suits?.(setup) === false) continue;
    setup = { ...setup, ...each.setup?.(random) };
    if (each.leads) leads.push(random.pick(each.leads));
    if (each.kinds) kinds.push(...Array.from({ length: random.between(1, 3) }, () => random.pick(each.kinds!)));
  }
  const pool = [...kinds, ...leads, random.pick(kindsOf(ACTIONS))];
  const chosen = Array.from({ length: random.between(1, 7) }, () => random.pick(pool));
  // Often at the front: after a lost quorum most faults change little.
  for (const lead of leads.toReversed()) chosen.splice(random.pick([0, random.between(0, chosen.length)]), 0, lead);
  // Later faults then meet a rescue that is under way.
  if (setup.pageserver && random.chance(0.5)) chosen.splice(chosen.indexOf(leads[0]!) + 1, 0, 'rescue');
  if (random.chance(0.35)) chosen.unshift('calm');
  const pauseAfter = (kind: Kind) => (kind in NODE_ACTIONS && random.chance(0.6) ? 'volume' : random.pick(PAUSES));
  return { seed, setup, steps: chosen.map((kind) => [kind, random.between(0, 999_999), pauseAfter(kind)]) };
}

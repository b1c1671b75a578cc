import { Random } from './machine/random.ts';
import { randomSetup, type Setup, TYPICAL_SETUP } from './setup.ts';
import { DECISION_ACTIONS } from './steps/decisions.ts';
import { DISK_ACTIONS } from './steps/disks.ts';
import { MACHINE_ACTIONS } from './steps/machines.ts';
import { MEMBER_ACTIONS } from './steps/members.ts';
import { OUTAGE_ACTIONS } from './steps/outages.ts';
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
};

export type Kind = keyof typeof ACTIONS;

/** Seconds, or until the product's next request of that kind has arrived: races are there, and last milliseconds. */
export type Pause = number | 'fence' | 'copy' | 'write';

/** `choice` seeds the step's target, so that a step keeps its meaning when others are left out. */
export type Step = readonly [kind: Kind, choice: number, then: Pause];

export interface History {
  /** For latencies, and all other chance within the world. */
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

const DEATHS = Object.keys(MACHINE_ACTIONS) as Kind[];
const KINDS = (Object.keys(ACTIONS) as Kind[]).filter((kind) => !DEATHS.includes(kind));
const LOSSES: readonly Kind[] = ['wipe', 'wipe', 'wipeAndRestore', 'wipeAhead', 'wipeWhileOneLags', 'loseReplica'];
const STARTS: readonly Kind[] = ['branch', 'branch', 'rollBack', 'rollBack', 'stop', 'wipeTwo'];
const PAUSES: readonly Pause[] = [0, 0, 1, 5, 5, 12, 25, 40, 80, 'fence', 'copy', 'write'];

/** Each history draws from only a few kinds of steps ("swarm testing"), so that rare combinations come up. */
export function historyOf(seed: number): History {
  const random = new Random(seed);
  const isTypical = random.chance(0.5);
  const setup = { ...randomSetup(random), ...(isTypical && { ...TYPICAL_SETUP, busy: random.between(1, 2) }) };
  const kinds = Array.from({ length: random.between(2, 9) }, () => random.pick(KINDS));
  if (random.chance(0.75)) kinds.push(random.pick(LOSSES));
  if (isTypical) kinds.push(random.pick(STARTS), random.pick(STARTS));
  const step = (): Step => [random.pick(kinds), random.between(0, 999), random.pick(PAUSES)];
  const steps = Array.from({ length: random.between(3, 10) }, step);
  const isProtected = isTypical || (setup.source === 'Pods' && random.chance(0.6));
  // Drawn last, so that the other histories stay those under which their seeds are known.
  const gossips = random.chance(0.3);
  for (let count = random.pick([0, 0, 0, 1, 2]); count > 0; count--)
    steps.splice(random.between(0, steps.length), 0, [
      random.pick(DEATHS),
      random.between(0, 999),
      random.pick(PAUSES),
    ]);
  return { seed, setup: { ...setup, isProtected, gossips }, steps };
}

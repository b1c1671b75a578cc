import { randomInteger, seededRandom } from '../support/seeded-random.ts';
import type { Branch } from './branch.ts';
import { bulkLoad } from './bulk-load.ts';
import { compareThirds, type Footprint, readFootprint } from './footprint.ts';
import type { History } from './histories.ts';
import { ask, formatFigure, say, seconds, sleep, until } from './machine.ts';
import { CONTROLLER_URL, IDS, urlOf } from './neon.ts';
import type { Site } from './site.ts';

// Faults that have to heal without a person, each as soon as the status says that the last one has. One operator sees them all.

const BRANCHES = 3;
const ROUNDS_A_BRANCH = 4;
const SAMPLES_MIN = 15;
const BULK_MIB = 50;

interface Target {
  readonly id: number;
  readonly branch: Branch;
  readonly durationS: number;
}

const FAULTS: Readonly<Record<string, (site: Site, target: Target) => Promise<void>>> = {
  async 'a disk is lost'(site, { id }) {
    await site.safekeeper(id).replaceDisk();
    await site.safekeeper(id).start();
  },
  async 'a disk is lost during a bulk load'(site, { id, branch }) {
    const midway = async () => {
      await site.safekeeper(id).replaceDisk();
      await site.safekeeper(id).start();
    };
    await bulkLoad(branch, BULK_MIB, { share: 0.3, midway });
  },
  async 'a disk is lost while a compute is suspended'(site, { id, branch }) {
    await branch.suspend();
    await site.safekeeper(id).replaceDisk();
    await site.safekeeper(id).start();
    await branch.start();
  },
  async 'the two other disks are lost'(site, { id }) {
    const others = IDS.filter((other) => other !== id).map((other) => site.safekeeper(other));
    await Promise.all(others.map((each) => each.replaceDisk()));
    await Promise.all(others.map((each) => each.start()));
  },
  async 'a volume goes back'(site, { id, durationS }) {
    const snapshot = site.safekeeper(id).snapshot();
    await sleep(durationS);
    await site.safekeeper(id).replaceDisk(snapshot);
    await site.safekeeper(id).start();
  },
  async 'a safekeeper is down'(site, { id, durationS }) {
    await site.safekeeper(id).stop();
    await sleep(durationS);
    await site.safekeeper(id).start();
  },
  async 'a safekeeper misses a new branch'(site, { id }) {
    await site.safekeeper(id).stop();
    await addBranch(site);
    await site.safekeeper(id).start();
  },
  async 'computes do not reach a safekeeper'(site, { id, durationS }) {
    site.safekeeper(id).cutFromComputes();
    await sleep(durationS);
    site.safekeeper(id).cutFromComputes(false);
  },
  async 'a compute crashes'(_, { branch }) {
    await branch.kill();
    await branch.start();
  },
  async 'a machine dies with the computes, the pageserver and a disk'(site, { id }) {
    const { neon, branches } = site;
    await Promise.all([site.killSilently(...branches), neon.killPageserver(), site.safekeeper(id).replaceDisk()]);
    await Promise.all([neon.startPageserver(), site.safekeeper(id).start()]);
    for (const branch of branches) await branch.start();
  },
};

let lastBranch = 0;

async function addBranch(site: Site): Promise<void> {
  await (await site.branch(`branch${++lastBranch}`)).start();
}

/** Without generations the control plane deletes a timeline on each safekeeper itself. */
async function deleteOldestBranch(site: Site): Promise<void> {
  const branch = site.branches.splice(1, 1)[0]!;
  await branch.kill();
  await branch.start();
  await checkClient(site, branch);
  await branch.suspend();
  const url = `${CONTROLLER_URL}${branch.path}`;
  await until('the deletion', async () => (await ask(url, 'DELETE')) ?? !(await ask(url)));
  for (const id of IDS) await until('the deletion', () => ask(`${urlOf(id)}${branch.path}`, 'DELETE'));
  say(`${branch.name} is deleted`);
}

async function checkClient(site: Site, branch: Branch): Promise<void> {
  if (!(await branch.commits())) throw new Error(`commits hang on ${branch.name}: ${branch.errors.join()}`);
  const lost = await site.countLostRows(branch);
  site.check(lost === 0, `${branch.name} has lost ${lost} rows`);
}

async function play(site: Site, minutes: number, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]) => all[randomInteger(random, 0, all.length - 1)]!;
  const samples: Footprint[] = [];
  for (const endS = seconds() + minutes * 60; seconds() < endS;) {
    if (samples.length % ROUNDS_A_BRANCH === 0) await addBranch(site);
    while (site.branches.length > BRANCHES) await deleteOldestBranch(site);
    await site.untilWhole();
    await site.startPgbench();
    const [name, fault] = pick(Object.entries(FAULTS));
    const target = { id: pick(IDS), branch: pick(site.branches), durationS: randomInteger(random, 1, 25) };
    say(`${name} (safekeeper ${target.id}, ${target.branch.name})`);
    await fault(site, target);
    for (const branch of site.branches) await checkClient(site, branch);
    await site.untilWhole();
    samples.push(await readFootprint(site.kubernetes!));
    const figures = Object.entries(samples.at(-1)!).map(([what, value]) => `${formatFigure(value)} ${what}`);
    say(`healed; ${figures.join(', ')}`);
  }
  site.measure('faults', samples.length);
  if (samples.length < SAMPLES_MIN) return say(`growth is judged only after ${SAMPLES_MIN} faults`);
  for (const { what, before, after, isLevel } of compareThirds(samples)) {
    const change = `${what}: ${before.toFixed(1)}, then ${after.toFixed(1)}`;
    say(change);
    site.check(isLevel, `the operator grows in ${change}`);
  }
}

export function soak(minutes: number, seed: number): History {
  return { namesController: true, play: (site) => play(site, minutes, seed) };
}

import { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { sleep } from './machine.ts';
import { IDS } from './neon.ts';
import { untilPlanned } from './one-node.ts';
import type { Site } from './site.ts';

// A branch reads its parent's data. If no safekeeper has the parent, only the pageserver has that data.

async function forgetLostParent(site: Site): Promise<void> {
  const { main } = site;
  const kubernetes = site.kubernetes!;
  await main.commits(50);
  main.isWriting = false;
  await sleep(1);
  const branch = await main.branch('heir');
  await main.kill();
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  await untilPlanned(site, main);
  const { name } = (await kubernetes.timelineObject(main.timeline)).metadata;
  await kubernetes.call(`/apis/safekeeper.dev/v1alpha1/namespaces/default/safekeepertimelines/${name}`, 'DELETE');
  site.branches.splice(0, 1, branch);
  await site.crashPageserverOnceSafe(branch);
}

/** Without generations, a branch gets its replicas from its first compute. */
async function branchOffUnusedParent(site: Site): Promise<void> {
  const unused = await site.main.branch('unused');
  const branch = new Branch(site.neon, 'used', await site.neon.createTimeline('used', unused.name), [...unused.rows]);
  for (const row of unused.possibleRows) branch.possibleRows.add(row);
  site.branches.push(branch);
  await site.crashPageserverOnceSafe(branch);
  await site.kubernetes!.killOperator();
  await site.kubernetes!.restartOperator();
  await sleep(15);
  await site.untilWhole();
  const reasons = await site.kubernetes!.reasons();
  site.check(!reasons.includes('PageserverHasLastCopy'), 'a false alarm');
}

export const UNKNOWN_PARENT_HISTORIES: Readonly<Record<string, History>> = {
  'unknown parent: the object of a lost timeline is deleted, and its branch is used': {
    isRescue: true,
    needsOperator: true,
    mode: 'Operator',
    play: forgetLostParent,
  },
  'unknown parent: a branch of a branch that has never had a compute': {
    isRescue: true,
    needsOperator: true,
    play: branchOffUnusedParent,
  },
};

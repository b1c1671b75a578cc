import { annotations } from '../../../src/api/names.ts';
import { rescueOf } from '../checks/truth.ts';
import { isMajority } from '../neon/membership.ts';
import { adopt, type Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import { handOver, needingNewList, updateComputeLists } from '../steps/members.ts';
import { bringBack } from '../steps/outages.ts';
import type { World } from '../world.ts';
import { Pageserver, PAGESERVER_URL } from '../neon/pageserver.ts';

/** What a sentence is about. */
export interface Subject {
  /** Those that it names, or else the last that its paragraph has named. */
  readonly safekeepers: readonly Safekeeper[];
  readonly timeline: Timeline | undefined;
  /** The words up to the end of the advice. */
  readonly lead: string;
}

/** Work by hand, for which no command of kubectl can be given. */
export interface Chore {
  readonly words: RegExp;
  /** Only by what the owner of a cluster knows: which machines are scrapped, what was deleted, and the computes' settings. */
  readonly applies?: (world: World, subject: Subject) => boolean;
  /** Undefined for work that the simulation cannot play. */
  readonly perform?: (world: World, subject: Subject) => unknown;
}

const forEach = (
  perform: (world: World, safekeeper: Safekeeper, timeline: Timeline) => unknown,
): Pick<Chore, 'perform'> => ({
  perform: (world, { safekeepers, timeline }) => safekeepers.forEach((each) => perform(world, each, timeline!)),
});
const addNode = ({ nodes, time }: World) => nodes!.add(`added-${Math.floor(time.nowMs)}`);
const hasTimeline: NonNullable<Chore['applies']> = (_world, { timeline }) => timeline !== undefined;
const lackingReplicas = ({ neon, resources }: World) =>
  neon.liveTimelines.filter(
    (each) => (resources.objectOf(each)?.status?.state ?? 'AllReplicasPresent') !== 'AllReplicasPresent',
  );

/** The timelines in this text that their owner has neither deleted, nor wiped on purpose, nor given up. */
export function stillNeeded({ neon }: World, text: string): Timeline[] {
  return neon.liveTimelines.filter(
    ({ id, isWantedAgain, isGivenUp }) => text.includes(id) && !isWantedAgain && !isGivenUp,
  );
}

async function restartAll(world: World): Promise<void> {
  for (const safekeeper of world.inService) {
    world.restart(safekeeper);
    await world.within(300, () => safekeeper.isReachable);
    await world.pass(10);
  }
}

export const CHORES: Readonly<Record<string, Chore>> = {
  'stops the replaced safekeeper': {
    words: /Stop it, and keep it from starting again/,
    ...forEach((world, each) => world.deletePod(each)),
  },
  'installs the operator with its webhook': {
    words: /Install the operator from deploy\/ or the chart/,
    applies: ({ rival }) => rival.isRunning,
    perform: ({ rival, operator }) => (rival.kill(), operator.start()),
  },
  'adds the safekeeper again': {
    words: /[Aa]dd (it again|(it|that safekeeper) to the cluster)/,
    applies: ({ unlisted }, { safekeepers }) => safekeepers.some(({ id }) => unlisted.has(id)),
    ...forEach((world, each) => (world.setListed(each, true), world.retired.has(each.id) || bringBack(world, each))),
  },
  'starts the replaced safekeepers on empty disks': {
    words: /Take safekeepers [\d and]+ out of spec.replace/,
    perform(world, { lead }) {
      const ids = lead.slice(lead.lastIndexOf('Take')).match(/\d+/g)!.map(Number);
      const rest = world.resources.spec.replace!.filter(({ safekeeper }) => !ids.includes(safekeeper));
      world.resources.edit({ replace: rest.length > 0 ? rest : null });
      for (const id of ids) {
        world.retired.delete(id);
        world.wipe(world.neon.safekeeper(id));
        bringBack(world, world.neon.safekeeper(id));
      }
    },
  },
  'restarts with restore': {
    words:
      /run restore --repair( for this timeline with (--members \S+ and )?a --peer)?|Restart safekeeper \d+ with restore/,
    applies: ({ protection }, { timeline, lead }) =>
      protection === undefined && (timeline !== undefined || !lead.includes('--members')),
    perform(world, { safekeepers, timeline, lead }) {
      const members = /--members (\S+) and a --peer$/.exec(lead)?.[1]?.split(',').map(Number);
      const peers = lead.endsWith('a --peer') ? (members ?? timeline?.members) : undefined;
      for (const each of safekeepers) world.repairByHand(each, timeline, members, peers);
    },
  },
  restarts: {
    words: /[Rr]estart (safekeeper \d+\.|the safekeeper, and run rescue)/,
    ...forEach((world, each) => world.restart(each)),
  },
  'moves the directory away': {
    words: /mkdir -p quarantine && mv \S+/,
    applies: hasTimeline,
    ...forEach(
      (world, each, timeline) => (each.lose(timeline), each.seals.delete(timeline), world.restartWithoutRestore(each)),
    ),
  },
  'moves the directory away in its pod': {
    words: /keep the pod and move the replica's directory into quarantine. while the safekeeper's container is stopped/,
    applies: hasTimeline,
    ...forEach(
      (world, each, timeline) => (each.lose(timeline), each.seals.delete(timeline), restartInPlace(world, each)),
    ),
  },
  'stops the computes of timelines that lack a replica': {
    words: /stop the computes of all timelines that lack a replica/,
    applies: (world) => lackingReplicas(world).some(({ compute }) => compute !== undefined),
    perform: (world) => lackingReplicas(world).forEach((each) => (each.compute = undefined)),
  },
  'stops the compute for the copy': {
    words: /stop this timeline's compute until safekeeper \d+ has its copy/,
    applies: (_world, { timeline }) => timeline?.compute !== undefined,
    perform: (_world, { timeline }) => (timeline!.compute = undefined),
  },
  'deletes what is left': {
    words: /DELETE \/v1\/tenant\/\w+\/timeline\/\w+/,
    applies: (_world, { timeline }) => timeline?.isDeleted === true,
    perform: ({ neon }, { timeline }) => neon.deleteTimeline(timeline!, neon.holdersOf(timeline!)),
  },
  'declares the members': {
    words: /[Ss]et spec.members to|Replace it with the ids of the safekeepers/,
    applies: hasTimeline,
    perform: ({ resources }, { timeline }) => resources.editObject(timeline!, { members: timeline!.computeList }),
  },
  'takes the former member back': {
    words: /Keep the replica of safekeeper \d+, which may have the last copy/,
    applies: (_world, { timeline, safekeepers }) => timeline?.computeList.includes(safekeepers[0]!.id) === false,
    perform({ neon, resources }, { timeline, safekeepers }) {
      // The member with the least WAL makes room.
      const endOn = (id: number) => neon.safekeeper(id).replica(timeline!)?.log.end ?? -1;
      const [successor] = timeline!.members.toSorted((a, b) => endOn(a) - endOn(b));
      timeline!.compute = undefined;
      handOver(timeline!, successor!, safekeepers[0]!.id);
      neon.setComputeList(timeline!, timeline!.members);
      resources.editObject(timeline!, { members: timeline!.members });
    },
  },
  'says which safekeeper a pod is': {
    words: /^.*say which safekeeper runs in pod safekeeper-\d+/,
    perform({ kubernetes }, { lead }) {
      for (const [, pod, id] of lead.matchAll(/which safekeeper runs in pod (safekeeper-(\d+))/g))
        kubernetes.patch('pods', pod!, { metadata: { annotations: { 'safekeeper.dev/id': id } } });
    },
  },
  'names a third member': {
    words: /only ever had these two members, name a third/,
    applies: (_world, { timeline }) => timeline?.members.length === 2,
    async perform(world, { timeline }) {
      const third = world.inService.find(({ id }) => !timeline!.members.includes(id))!;
      timeline!.membership = { generation: 0, members: [...timeline!.members, third.id] };
      world.resources.editObject(timeline!, { members: timeline!.members });
      const hasCopy = () => third.replica(timeline!) !== undefined;
      // The copy may take further advice.
      if (await world.within(300, hasCopy)) updateComputeLists(world);
      else void world.within(3_600, hasCopy).then(() => updateComputeLists(world));
    },
  },
  'gives the computes their new list': {
    words: /the new neon.safekeepers|the compute's neon.safekeepers names/,
    applies: (world) => needingNewList(world).length > 0,
    perform: updateComputeLists,
  },
  'add a safekeeper to the computes that was never a member': {
    words: /check that neon.safekeepers names it/,
    applies: (_world, { timeline, safekeepers }) =>
      safekeepers.some(({ id }) => timeline?.members.includes(id) === false),
  },
  'lets the safekeeper start': {
    words: /The log of restore says what safekeepers? .* for\./,
    // Outside of pods there is no command for that log, which names the order.
    applies: ({ setup }) => setup.source === 'List',
    ...forEach((world, each) => world.orderStart(each)),
  },
  'starts a compute': {
    words: /no compute is connected. Start one|starting one if none runs|Start a compute on this timeline/,
    applies: (_world, { timeline }) => timeline !== undefined && timeline.compute === undefined,
    perform: ({ neon }, { timeline }) => neon.startCompute(timeline!),
  },
  'detaches the branch': {
    words: /detach the branch from its parent/,
    applies: ({ pageserver }, { timeline }) => timeline !== undefined && !pageserver!.cannotServe(timeline),
    async perform(world, { timeline }) {
      await world.pass(60);
      if (!world.resources.saysSafe && !world.pageserver!.cannotServe(timeline!)) world.pageserver!.detach(timeline!);
    },
  },
  'waits for the upload': {
    words: /The pageserver then uploads the WAL by itself/,
    applies: (_world, { timeline }) => timeline?.compute !== undefined,
    // A real one takes up to ten minutes.
    async perform(world) {
      await world.pass(10);
      if (!world.pageserver!.isDown) world.pageserver!.upload();
    },
  },
  'stops the compute': {
    words: /save its rows with pg_dump, and stop it/,
    applies: (_world, { timeline }) => timeline?.compute !== undefined,
    perform: (_world, { timeline }) => (timeline!.compute = undefined),
  },
  'creates the pods again': {
    words: /Create them again, one at a time/,
    perform: restartAll,
  },
  'raises the quota': {
    words: /[Rr]aise the quota|^pods \S+ is forbidden: exceeded quota/,
    perform: ({ protection }) => (protection!.obstacles.exceedsQuota = false),
  },
  'deletes the object': {
    words: /deleted on purpose, delete this object/,
    applies: (_world, { timeline }) => timeline?.isDeleted === true,
    perform: ({ resources }, { timeline }) => resources.deleteObject(timeline!),
  },
  'creates the objects of forgotten timelines': {
    words: /If you still need these timelines, keep the seals/,
    applies: (world, { lead }) => stillNeeded(world, lead).length > 0,
    perform: (world, { lead }) => stillNeeded(world, lead).forEach((each) => world.resources.editObject(each, {})),
  },
  'retires the branch': {
    words: /=\w+ keep-branch/,
    // The owner knows when a branch was made.
    applies: ({ pageserver }, { timeline }) => pageserver!.cannotServe(timeline!),
    perform: ({ resources }, { timeline, lead }) =>
      resources.annotate(timeline!, annotations.rescue, `${/(\w+) keep-branch$/.exec(lead)![1]} retire`),
  },
  'gives up the timeline for a branch': {
    words: /go on in a new branch, which retires this timeline/,
    applies: hasTimeline,
    perform: (world, { timeline }) => goOnInBranch(world, timeline!),
  },
  'keeps the volume': {
    words: /bind a new claim to it/,
    ...forEach(({ nodes }, each) => nodes!.claimAgain(each)),
  },
  'adds a node': { words: /Add a node/, perform: addNode },
  'provides a free node': {
    words: /make sure that a node without a safekeeper can take the pod/,
    applies: ({ nodes, inService }) =>
      nodes!.names.every((node) => inService.some((each) => nodes!.hostOf(each) === node)),
    perform: addNode,
  },
  'names the pageserver': {
    words: /Put the pageserver's host in place of PAGESERVER/,
    applies: ({ pageserver }) => pageserver !== undefined,
    perform: ({ resources }) => resources.edit({ pageservers: { urls: [PAGESERVER_URL] } }),
  },
  'repeats the migration': {
    words: /POST \S+\/safekeeper_migrate \{.*?\}/,
    applies: ({ setup }, { timeline }) => setup.storageController && timeline !== undefined,
    perform: ({ storageController }, { timeline, lead }) =>
      void storageController.move(timeline!, JSON.parse(lead.slice(lead.lastIndexOf('{'))).new_sk_set),
  },
  'sends the configuration': {
    words: /Send PUT .* to safekeeper \d+, with generation \d+ and the members [\d, ]+/,
    applies: hasTimeline,
    perform(_world, { safekeepers, timeline, lead }) {
      const [generation, ...members] = lead.slice(lead.lastIndexOf('generation')).match(/\d+/g)!.map(Number);
      adopt(safekeepers[0]!.replica(timeline!)!, { generation: generation!, members });
    },
  },
  'upgrades Neon': {
    words: /Upgrade the safekeepers/,
    async perform(world) {
      world.neon.options = { ...world.neon.options, oldSafekeepers: false };
      await restartAll(world);
    },
  },
  'upgrades Neon in its pods': {
    words: /keep the pod and upgrade only its container/,
    perform: upgradeInPlace,
  },
  'upgrades Neon to keep the compute': {
    words: /first upgrade Neon on each safekeeper/,
    applies: (_world, { timeline }) => timeline?.compute !== undefined,
    perform: upgradeInPlace,
  },
  'finds the pageserver': {
    words: /spec.pageservers does not say where the pageserver is/,
    applies: ({ pageserver, neon }) => !pageserver && !neon.timelines.some((each) => each.isWantedAgain),
    // It has crashed before its first upload. The computes of such a world keep no WAL, so they end with it.
    async perform(world) {
      for (const timeline of world.neon.timelines) timeline.compute = undefined;
      new Pageserver(world).hasRemoteStorage = false;
      await world.pass(2);
      world.resources.edit({ pageservers: { urls: [PAGESERVER_URL] } });
    },
  },
  'give the pods a volume': {
    words: /NoPersistentVolume: /,
    applies: ({ resources, setup }) => setup.volume === 'None' && !resources.saysSafe,
  },
  'mend the storage controller': {
    words: /The storage controller has to name the members|Finish or repeat|Repeat the migration that/,
    applies: ({ setup, neon }) =>
      !setup.storageController || neon.liveTimelines.some(({ membership }) => membership.newMembers),
  },
};

async function upgradeInPlace(world: World): Promise<void> {
  world.neon.options = { ...world.neon.options, oldSafekeepers: false };
  for (const safekeeper of world.inService.filter(({ process }) => process !== undefined)) {
    restartInPlace(world, safekeeper);
    await world.pass(10);
  }
}

/** Data that is on no volume goes with the container. */
function restartInPlace(world: World, safekeeper: Safekeeper): void {
  safekeeper.stop();
  if (world.protection && world.setup.volume === 'None') safekeeper.disk = new Map();
  world.restartContainer(safekeeper);
}

/**
 * Sends the request that the status prints, and starts a compute on the new branch. If the request has no LSN, or the branch could not get
 * its replicas, the timeline is only retired.
 */
function goOnInBranch(world: World, parent: Timeline): void {
  const { neon, resources, pageserver } = world;
  const shown = JSON.stringify(resources.objectOf(parent)?.status).replaceAll('\\', '');
  const [, id, lsn] = /new_timeline_id":"(\w{32})"[^}]*ancestor_start_lsn":"(\w+\/\w+)"/.exec(shown) ?? [];
  const members = world.placement(world.inService[0]!.id);
  const isNew = neon.timelines.every((each) => each.id !== id);
  // checks/shards.ts already judges the advice of a branch whose shards would differ, and knows when the operator could have noticed.
  const isMixed = lsn !== undefined && pageserver!.isSharded && !pageserver!.doShardsAgree(parent, parsePosition(lsn));
  if (lsn === undefined || isMixed || !isNew || pageserver!.isDown || !isMajority(members, neon.isReachable))
    return resources.annotate(parent, annotations.rescue, `${rescueOf(world, parent)?.id} retire`);
  const branch = Object.assign(neon.createTimeline(members), { id });
  pageserver!.branch(branch, parent, Math.floor(parsePosition(lsn)));
  neon.startCompute(branch);
  if (!world.setup.tidiesUp || neon.holdersOf(parent).length > 0) return;
  parent.isGivenUp = true;
  resources.deleteObject(parent);
}

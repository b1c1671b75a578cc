import type { Random } from './machine/random.ts';
import type { NeonOptions } from './neon/neon.ts';

export const INVENTORIES = ['All', 'UnderReplicated', 'None'] as const;

/** A world before anything has happened to it. */
export interface Setup extends NeonOptions {
  readonly safekeepers: number;
  /** Of each timeline, if there are that many safekeepers. */
  readonly members: 3 | 5;
  readonly timelines: number;
  /** So many of them have a compute. */
  readonly busy: number;
  readonly inventory: (typeof INVENTORIES)[number];
  readonly source: 'List' | 'Pods';
  readonly storageController: boolean;
  readonly witnesses: 'All' | 'Quorum';
  readonly fencing: 'Always' | 'WhenIdle' | 'Never';
  /** The operator starts only after the first things have gone wrong. */
  readonly installedLate: boolean;
  /** With `spec.protection`; needs pods. */
  readonly isProtected: boolean;
  /** Safekeepers never forget a commit position. Only saved histories have this, which were found before the model could. */
  readonly savesAtOnce: boolean;
  /**
   * Requests for fingerprints take time and can be lost, like all others. Otherwise they are answered at once, so that saved histories
   * keep the order of their events.
   */
  readonly slowDigests: boolean;
  /** A safekeeper does not list a compute that it refuses, or that cannot read the WAL. A real one does, but only for a moment each second. */
  readonly hidesStarved: boolean;
  /** No safekeeper can read the bytes that tell histories apart, so only the rules for that case are left. */
  readonly hidesBytes: boolean;
  readonly failurePolicy: 'Fail' | 'Ignore';
  /** With `restartPods`. The first step waits until all pods have `restore`. */
  readonly restartPods: boolean;
  /** The API server has MutatingAdmissionPolicy. */
  readonly hasPolicies: boolean;
  /** With `spec.pageservers`. Computes then keep their WAL, and start on old disks too, as Postgres does. */
  readonly pageserver: boolean;
  readonly remoteWal: boolean;
  /** Safekeepers upload their partial segments so often, and `restore` can read the bucket. 0 if it cannot. */
  readonly partialUploadS: number;
  /** The tenant has a second shard, which uploads sooner than the first. It needs the storage controller. */
  readonly hasShards: boolean;
  /**
   * If the pageserver uploads while a compute writes, it does not store where the last record begins. After a crash no compute can start
   * there, until a rescue has written a record through the safekeepers' Postgres port.
   */
  readonly forgetsPrevious: boolean;
  /**
   * The storage controller passes a request for a tenant's timelines on to the pageserver. While that is down, the request is refused, or
   * `Dropped` as by a dead machine; a storage controller that is down then drops requests too. With `Never` it responds by itself.
   */
  readonly asksPageserver: 'Never' | 'Refused' | 'Dropped';
  /**
   * The pageserver of an unsharded tenant uploads at once when it is asked to import no WAL. Otherwise it lacks that route, and says so
   * without delay, so that saved histories keep the order of their events.
   */
  readonly flushesOnRequest: boolean;
  readonly autoRescue: boolean;
  /** Nodes with local volumes, and who creates the pods; needs protection. */
  readonly nodes: 'None' | 'Parallel' | 'OrderedReady' | 'Deployments';
  /** With `replaceVolumesAfter`. */
  readonly replacesVolumes: boolean;
  /** There is no spare node until a pod waits that a new one would help. */
  readonly autoscaler: boolean;
  /** Cordons outlast the outages. */
  readonly cordonsStay: boolean;
  /** Where protected pods without nodes have their data. Only a claim outlasts its pod. */
  readonly volume: 'Claim' | 'EmptyDir' | 'None';
  /** The person also does what `check` says. */
  readonly heedsCheck: boolean;
  /** Having created the advised branch, the person deletes the retired timeline's object, if no replica would bring it back. */
  readonly tidiesUp: boolean;
  /** At the end Neon is wiped on purpose, and installed again with the same ids. */
  readonly startsOver: boolean;
  /** See limits.ts. */
  readonly tinyLimits: boolean;
}

/** The default of scripts, and what a failing history is shrunk towards. */
export const PLAIN_SETUP: Setup = {
  safekeepers: 3,
  members: 3,
  timelines: 1,
  busy: 0,
  storageController: false,
  generations: 'None',
  oldSafekeepers: false,
  gossips: false,
  inventory: 'All',
  source: 'List',
  witnesses: 'All',
  fencing: 'Always',
  installedLate: false,
  isProtected: false,
  savesAtOnce: false,
  slowDigests: false,
  hidesStarved: false,
  hidesBytes: false,
  failurePolicy: 'Fail',
  restartPods: false,
  hasPolicies: false,
  pageserver: false,
  remoteWal: false,
  partialUploadS: 0,
  hasShards: false,
  forgetsPrevious: false,
  asksPageserver: 'Never',
  flushesOnRequest: false,
  autoRescue: false,
  nodes: 'None',
  replacesVolumes: false,
  autoscaler: false,
  cordonsStay: false,
  volume: 'Claim',
  heedsCheck: false,
  tidiesUp: false,
  startsOver: false,
  tinyLimits: false,
  brokerMs: 0,
};

/** Three safekeepers without generations, in pods. Most histories have it, with protection and a compute. */
export const TYPICAL_SETUP = { safekeepers: 3, members: 3, generations: 'None', source: 'Pods' } as const;

export function randomSetup(random: Random): Setup {
  const generations = random.pick(['None', 'None', 'None', 'Everywhere', 'Everywhere', 'Everywhere', 'OnSafekeepers']);
  const safekeepers = random.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5]);
  const source = random.pick(['List', 'Pods']);
  return {
    ...PLAIN_SETUP,
    safekeepers,
    members: safekeepers === 5 ? random.pick([3, 5, 5]) : 3,
    timelines: random.between(1, 3),
    busy: random.pick([0, 1, 1, 2]),
    storageController: random.chance(generations === 'Everywhere' ? 0.7 : 0.15),
    generations,
    oldSafekeepers: generations === 'None' && random.chance(0.2),
    inventory: random.pick(INVENTORIES),
    source,
    isProtected: source === 'Pods' && random.chance(0.6),
    witnesses: random.chance(0.2) ? 'Quorum' : 'All',
    fencing: random.chance(0.2) ? 'WhenIdle' : 'Always',
    installedLate: random.chance(0.08),
  };
}

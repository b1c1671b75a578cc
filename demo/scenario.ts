import { CLUSTER_RESOURCE, isMadeByInventory, TIMELINE_RESOURCE } from '../src/api/names.ts';
import type { SafekeeperTimeline } from '../src/api/resources.ts';
import { assert } from '../src/base/assert.ts';
import { Failure } from '../src/base/failure.ts';
import { toSafekeeperId } from '../src/api/fields.ts';
import { findCondition } from '../src/kube/reporting/conditions.ts';
import type { KubeClient } from '../src/kube/kube-client.ts';
import type { Runtime } from '../src/kube/runtime.ts';
import { formatBytes } from '../src/terminal/quantities.ts';
import { clusterManifest, timelineManifests } from './manifests.ts';
import { type Comparison, compareSafekeeper, recordSafekeeper, type SafekeeperRecord } from './proof.ts';
import { type DemoSafekeeper, FIELD_MANAGER, type Stage, titleOf } from './stage.ts';
import { TimelineWatch } from './timeline-watch.ts';
import { type DemoTimeline, timelineOf } from './timelines.ts';
import type { StoryView } from './view.ts';
import { layTimelines } from './wal-data.ts';

/** Which disks are lost, and how their timelines come back. */
export interface Plot {
  readonly timelines: readonly DemoTimeline[];
  readonly lostIds: readonly bigint[];
  /** Resolves when every timeline has all its replicas again. */
  readonly recover: (loss: Loss, signal: AbortSignal) => Promise<Ending>;
}

/** The closing lines, for somebody who has not read the manual yet. */
export type Ending = (comparison: Comparison) => Promise<string[]>;

interface Scene {
  readonly stage: Stage;
  readonly view: StoryView;
  readonly runtime: Runtime;
  readonly plot: Plot;
}

/** The safekeepers in `lost` run again, on empty disks. */
export interface Loss extends Scene {
  readonly client: KubeClient;
  readonly watch: TimelineWatch;
  readonly lost: readonly DemoSafekeeper[];
}

/** Result of the demo. */
export interface Played {
  readonly summary: readonly string[];
  readonly watched: DemoSafekeeper;
  readonly safekeepers: readonly DemoSafekeeper[];
  readonly timelines: readonly SafekeeperTimeline[];
}

/** An idle machine needs a tenth of it. */
const READY_TIMEOUT_MS = 60_000;
/** The picture shows its disk, which every plot loses. */
export const WATCHED_SAFEKEEPER = toSafekeeperId(2);

/**
 * Steps of the demo: healthy timelines, lost disks, their recovery, comparison. Throws a Failure when a step takes too long
 * or the comparison fails, or the signal's reason.
 */
export async function playScenario(scene: Scene, signal: AbortSignal): Promise<Played> {
  const { stage, view, runtime, plot } = scene;
  await layData(scene, signal);
  view.begin('Starting a Kubernetes API and three safekeepers');
  const client = await stage.startApi(runtime, signal);
  const safekeepers = await stage.startSafekeepers(signal);
  view.done('A Kubernetes API and three safekeepers are running');
  const lost = safekeepers.filter(({ safekeeperId }) => plot.lostIds.includes(safekeeperId));
  const watched = lost.find(({ safekeeperId }) => safekeeperId === WATCHED_SAFEKEEPER);
  assert(watched !== undefined, 'the safekeeper in the picture loses its disk');

  const watch = new TimelineWatch(client, runtime, watched);
  const watching = new AbortController();
  const watchEnded = watch.run((rows) => view.show(rows), AbortSignal.any([signal, watching.signal]));
  try {
    await becomeReady(scene, client, watch, safekeepers, signal);
    view.begin('Noting the checksum of every WAL file that will be lost');
    const before = await record(plot, lost, signal);
    await loseDisks(scene, before, signal);
    const ending = await plot.recover({ ...scene, client, watch, lost }, signal);
    const comparison = await prove(scene, safekeepers, before, signal);
    return { summary: await ending(comparison), watched, safekeepers, timelines: watch.timelines() };
  } catch (error) {
    throw withTrouble(error, watch);
  } finally {
    watching.abort();
    await watchEnded;
  }
}

async function layData({ stage, view, plot }: Scene, signal: AbortSignal): Promise<void> {
  view.begin('Writing real Postgres WAL for three safekeepers');
  await stage.prepareDirectories();
  await layTimelines(plot.timelines, stage.directories, signal);
  view.done(`Three safekeepers each have the WAL of ${plot.timelines.length} database branches (timelines)`);
}

async function becomeReady(
  { stage, view, plot }: Scene,
  client: KubeClient,
  watch: TimelineWatch,
  safekeepers: readonly DemoSafekeeper[],
  signal: AbortSignal,
): Promise<void> {
  const manifests = timelineManifests(plot.timelines);
  const fieldManager = FIELD_MANAGER;
  await client.apply(CLUSTER_RESOURCE, { ...clusterManifest(safekeepers) }, { fieldManager }, signal);
  for (const manifest of manifests) await client.apply(TIMELINE_RESOURCE, { ...manifest }, { fieldManager }, signal);
  view.done(`A SafekeeperCluster and ${manifests.length} SafekeeperTimelines are applied`);
  view.begin('Starting the operator, which reads all timelines once');
  await stage.startOperator(signal);
  const allReady = (timelines: readonly SafekeeperTimeline[]) =>
    timelines.length === plot.timelines.length && timelines.every(isReady);
  await watch.until(allReady, 'the wait until every timeline is Ready', READY_TIMEOUT_MS, signal);
  const found = watch.timelines().filter(({ metadata }) => isMadeByInventory(metadata.labels)).length;
  view.done(`All ${plot.timelines.length} timelines are Ready; the operator found ${found} of them by itself`);
}

type Records = ReadonlyMap<DemoSafekeeper, SafekeeperRecord>;

async function record(plot: Plot, safekeepers: readonly DemoSafekeeper[], signal: AbortSignal): Promise<Records> {
  const records = new Map<DemoSafekeeper, SafekeeperRecord>();
  for (const each of safekeepers)
    records.set(each, await recordSafekeeper(each, plot.timelines.map(timelineOf), signal));
  return records;
}

/** All are gone before the first returns, so that none is refilled in between. */
async function loseDisks({ stage, view }: Scene, before: Records, signal: AbortSignal): Promise<void> {
  for (const [lost, replicas] of before) {
    view.begin(`Killing ${titleOf(lost)} and removing its data directory`);
    await stage.loseDisk(lost);
    const files = [...replicas.values()].flatMap(({ walFiles }) => [...walFiles.values()]);
    const sum = formatBytes(files.reduce((total, { sizeBytes }) => total + sizeBytes, 0));
    view.done(`Killed ${titleOf(lost)} and removed its disk: ${files.length} WAL files, ${sum}, are gone`);
  }
  for (const lost of before.keys()) {
    view.begin(`Starting ${titleOf(lost)} again`);
    await stage.restart(lost, signal);
    view.done(`Safekeeper ${lost.safekeeperId} is back, empty: it has no timelines`);
  }
}

async function prove(
  { view, plot }: Scene,
  safekeepers: readonly DemoSafekeeper[],
  before: Records,
  signal: AbortSignal,
): Promise<Comparison> {
  view.begin('Comparing every byte with before the loss, and with the peers');
  const after = await record(plot, safekeepers, signal);
  const peers = [...after].flatMap(([safekeeper, replicas]) => (before.has(safekeeper) ? [] : [replicas]));
  const comparisons = [...before].map(([lost, was]) => compareSafekeeper(was, after.get(lost) ?? new Map(), peers));
  const problems = comparisons.flatMap((each) => each.problems);
  if (problems.length > 0) {
    const message = `a restored disk is not what it was (${problems.length} differences), first ${problems[0]}`;
    throw new Failure('ProofFailed', message);
  }
  const sum = (field: Exclude<keyof Comparison, 'problems'>) => comparisons.reduce((all, each) => all + each[field], 0);
  view.done(`Proven: ${sum('walFileCount')} WAL files are the same to the byte as before, and as on the peers`);
  return {
    problems,
    timelineCount: plot.timelines.length,
    walFileCount: sum('walFileCount'),
    walBytes: sum('walBytes'),
    peerCopyCount: sum('peerCopyCount'),
    raisedTermCount: sum('raisedTermCount'),
  };
}

export function isReady({ status }: SafekeeperTimeline): boolean {
  return findCondition(status?.conditions, 'Ready')?.status === 'True';
}

/** Adds the status of the first timeline that is not Ready to the error of a wait. */
function withTrouble(error: unknown, watch: TimelineWatch): unknown {
  const trouble = watch.timelines().find((timeline) => !isReady(timeline));
  if (!(error instanceof Failure) || error.reason !== 'DeadlineExceeded') return error;
  const detail =
    trouble === undefined
      ? 'no timeline says why'
      : `${trouble.metadata.name}: ${trouble.status?.message ?? 'no status'}`;
  return new Failure(error.reason, `${error.message} (${detail})`);
}

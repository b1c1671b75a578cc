import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspectVsCrc } from './inspect-vs-crc.ts';
import { missingCommands, runProgram, runShell } from './processes.ts';
import { runInRounds } from './restore/rounds.ts';
import { cpRun, directWritesRun, pullsRun, restoreRun, snapshotsRun } from './restore/runs.ts';
import { Site } from './restore/site.ts';
import { donorKind, realVersion, type SafekeeperKind, startDonor } from './safekeepers.ts';
import { readScale } from './scale.ts';
import { activeWalBytes, SEGMENT_BYTES } from './timelines.ts';
import { runBenchmark } from './against.ts';

const SMALL_TIMELINES = 50;
const MANY_TIMELINES = 1_000;
const LARGE_SEGMENTS = 24;
const IDLE_BYTES = 24 * 1024;
const PULLS_AT_ONCE = 8;

interface Bench {
  readonly kind: SafekeeperKind;
  readonly root: string;
  readonly onPeakMib: (mib: number) => void;
}

/**
 * Measures `restore` of an empty disk, with every record checked, against a safekeeper's own pulls and a local copy. All
 * results are durable. No compute is connected, so no grace period is included.
 */
async function main(): Promise<void> {
  const scale = readScale();
  const kind = donorKind(process.argv.slice(2).filter((arg) => arg !== 'intact' && arg !== 'large'));
  const missing = missingCommands(['cp', 'dd', 'curl', 'sync', 'diff']);
  if (missing.length > 0) {
    console.error(`this machine lacks ${missing.join(', ')}`);
    process.exitCode = 1;
    return;
  }
  const root = await mkdtemp(join(tmpdir(), 'bench-restore-'));
  try {
    let peakMib = 0;
    const bench = { kind, root, onPeakMib: (mib: number) => void (peakMib = Math.max(peakMib, mib)) };
    const scaled = (count: number, least: number) => Math.max(least, Math.round(count * scale));
    const refills = async () => ({
      ...(await compareSmall(bench, scaled(SMALL_TIMELINES, 5))),
      ...(await compareLarge(bench, scaled(LARGE_SEGMENTS, 2))),
      ...(await compareMany(bench, scaled(MANY_TIMELINES, 20))),
      rss_mib: peakMib,
      inspect_vs_crc: await inspectVsCrc(root, scale),
    });
    const figures = process.argv.includes('intact')
      ? await compareIntact(bench, scaled(MANY_TIMELINES, 20))
      : process.argv.includes('large')
        ? await compareLarge(bench, scaled(LARGE_SEGMENTS, 2))
        : await refills();
    const rounded = Object.entries(figures).map(([name, value]) => [name, Number(value.toPrecision(3))]);
    const setting = { donors: kind, safekeeper: kind === 'Real' ? realVersion() : undefined, node: process.version };
    console.log(JSON.stringify({ bench: 'restore', ...setting, ...Object.fromEntries(rounded) }));
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

async function compareSmall(bench: Bench, count: number) {
  const site = await Site.lay(join(bench.root, 'small'), count, IDLE_BYTES);
  await using common = await commonRuns(bench, site);
  const eightPulls = pullsRun(site, common.plain, bench.kind, PULLS_AT_ONCE);
  const rounds = await runInRounds(`${count} idle timelines`, { ...common.runs, eightPulls }, common.donors);
  return {
    small_s: rounds.cost('restore'),
    small_pulls_s: rounds.cost('pulls'),
    small_vs_pulls: rounds.ratio('restore', 'pulls'),
    small_vs_8_pulls: rounds.ratio('restore', 'eightPulls'),
    small_vs_cp: rounds.ratio('restore', 'cp'),
    small_tls_vs_plain: rounds.ratio('tls', 'restore'),
    small_cpu_vs_pulls: rounds.ratio('restore', 'pulls', 'allCpuSeconds'),
    small_donor_cpu_vs_snapshots: rounds.ratio('restore', 'snapshots', 'donorCpuSeconds'),
    small_donor_reads_vs_snapshots: rounds.ratio('restore', 'snapshots', 'donorReadBytes'),
  };
}

async function compareLarge(bench: Bench, segments: number) {
  const site = await Site.lay(join(bench.root, 'large'), 1, activeWalBytes(segments));
  await using common = await commonRuns(bench, site);
  const start = {
    run: async () => {
      await runProgram(['restore', '--help']);
    },
  };
  const runs = { start, directWrites: directWritesRun(site), ...common.runs };
  const rounds = await runInRounds(`${segments} segments`, runs, common.donors);
  const gib = (segments * SEGMENT_BYTES) / 2 ** 30;
  return {
    large_s: rounds.cost('restore'),
    large_pulls_s: rounds.cost('pulls'),
    large_vs_pulls: rounds.ratio('restore', 'pulls'),
    large_vs_cp: rounds.ratio('restore', 'cp'),
    large_start_vs_cp: rounds.ratio('start', 'cp'),
    large_disk_vs_cp: rounds.ratio('directWrites', 'cp'),
    large_cpu_floor_vs_cp: rounds.cost('restore', 'allCpuSeconds') / availableParallelism() / rounds.cost('cp'),
    large_tls_vs_plain: rounds.ratio('tls', 'restore'),
    large_cpu_vs_pulls: rounds.ratio('restore', 'pulls', 'allCpuSeconds'),
    large_donor_cpu_vs_snapshots: rounds.ratio('restore', 'snapshots', 'donorCpuSeconds'),
    large_donor_reads_vs_snapshots: rounds.ratio('restore', 'snapshots', 'donorReadBytes'),
    large_donor_cpu_s_per_gib: rounds.cost('restore', 'donorCpuSeconds') / gib,
  };
}

/** Always from agents as they are, and without pulls, which would take minutes. */
async function compareMany({ root, onPeakMib }: Bench, count: number) {
  const site = await Site.lay(join(root, 'many'), count, IDLE_BYTES);
  await using first = await startDonor('Agent', site.donor(0), 1);
  await using second = await startDonor('Agent', site.donor(1), 2);
  const donors = [first, second];
  const rounds = await runInRounds(`${count} idle timelines`, { restore: restoreRun(site, donors, onPeakMib) }, donors);
  return {
    many_ms_each: (1000 * rounds.cost('restore')) / count,
    many_cpu_ms_each: (1000 * rounds.cost('restore', 'cpuSeconds')) / count,
    many_donor_cpu_ms_each: (1000 * rounds.cost('restore', 'donorCpuSeconds')) / count,
  };
}

/** A start on a disk that lacks nothing, with that many timelines and with ten times as many. */
async function compareIntact({ kind, root }: Bench, count: number) {
  const secondsFor = async (timelines: number) => {
    const site = await Site.lay(join(root, `intact-${timelines}`), timelines, IDLE_BYTES);
    await runShell(`cp -r ${site.donor(0)} ${site.target}`);
    await using first = await startDonor(kind, site.donor(0), 1);
    await using second = await startDonor(kind, site.donor(1), 2);
    const restore = {
      ...restoreRun(site, [first, second], () => undefined),
      prepare: () => runShell(`sync -f ${root}`),
    };
    const rounds = await runInRounds(`${timelines} intact timelines`, { restore: { ...restore, cleanUp: undefined } }, [
      first,
      second,
    ]);
    return rounds.cost('restore');
  };
  const [few, many] = [await secondsFor(count), await secondsFor(10 * count)];
  return { intact_s: few, intact_10x_s: many, intact_10x_vs_1x: many / few };
}

/** A safekeeper whose WAL service has TLS refuses plain connections, so there are two pairs of donors. */
async function commonRuns({ kind, onPeakMib }: Bench, site: Site) {
  const twins = [await site.twinOf(0), await site.twinOf(1)];
  const donors: ServerProcess[] = [];
  const stop = async () => {
    await Promise.all(donors.map((donor) => donor[Symbol.asyncDispose]()));
  };
  try {
    for (const at of [0, 1]) donors.push(await startDonor(kind, site.donor(at), at + 1));
    for (const [at, twin] of twins.entries()) donors.push(await startDonor(kind, twin, at + 1, { hasTls: true }));
  } catch (error) {
    await stop();
    throw error;
  }
  const [plain, secure] = [donors.slice(0, 2), donors.slice(2)];
  const runs = {
    snapshots: snapshotsRun(site, plain),
    cp: cpRun(site),
    tls: restoreRun(site, secure, onPeakMib),
    restore: restoreRun(site, plain, onPeakMib),
    pulls: pullsRun(site, plain, kind, 1),
  };
  return { runs, plain, donors, [Symbol.asyncDispose]: stop };
}

await runBenchmark(main);

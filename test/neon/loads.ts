import type { Branch } from './branch.ts';
import { bulkLoad } from './bulk-load.ts';
import type { History } from './histories.ts';
import { ask, busyCores, longestGap, say, seconds, sleep, until } from './machine.ts';
import { IDS, urlOf } from './neon.ts';
import type { Site } from './site.ts';

// What a busy database feels. Each history runs its load with and without the fault in turns, and prints both. No time is asserted.

const ROUNDS = Number(process.env['ROUNDS'] || 3);
const BULK_MIB = 200;
const REFILL_MIB = 1_024;
const REFILL_MIB_PER_SECOND = 20;
const LAG_MIB = 64;
const LAG_BYTES_PER_SECOND = 10 * 2 ** 20;
const WINDOW_S = 5;
const SAMPLE_S = 0.5;

interface Window {
  readonly fromS: number;
  readonly untilS: number;
}

async function timed(work: () => Promise<unknown>): Promise<Window> {
  const fromS = seconds();
  await work();
  return { fromS, untilS: seconds() };
}

/** Loses each disk in turn, and resolves when the status says 3/3 again. */
async function loseDisk(site: Site, round: number): Promise<void> {
  const safekeeper = site.safekeeper(IDS[round % IDS.length]!);
  await safekeeper.replaceDisk();
  await safekeeper.start();
  await site.untilWhole();
}

/** WAL that changes no page, and so costs the pageserver little. */
async function fill(branch: Branch, sizeMib: number): Promise<void> {
  const message = "pg_logical_emit_message(true, 'fill', repeat('x', 65536))";
  await branch.sql(`select count(${message}) from generate_series(1, ${16 * sizeMib})`, 600);
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[Math.floor((sorted.length - 1) / 2)]! + sorted[Math.floor(sorted.length / 2)]!) / 2;
}

function perSecond(timesS: readonly number[], { fromS, untilS }: Window): number {
  return timesS.filter((atS) => fromS <= atS && atS < untilS).length / (untilS - fromS);
}

/** Prints how busy the cores are in the median of short samples. An average would include the fence's pause, in which the database rests. */
async function withCores(site: Site, when: string, work: () => Promise<unknown>): Promise<void> {
  const samples: number[] = [];
  let cores = busyCores();
  const timer = setInterval(() => {
    samples.push(cores());
    cores = busyCores();
  }, 1_000 * SAMPLE_S);
  await work().finally(() => clearInterval(timer));
  site.measure(`busy cores ${when}`, median(samples));
}

/** The longest pause of each round, in seconds. */
function comparePauses(site: Site, withLoss: readonly number[], without: readonly number[]): void {
  say(`with the loss: ${withLoss.map((each) => each.toFixed(1)).join(' ')}`);
  say(`without it: ${without.map((each) => each.toFixed(1)).join(' ')}`);
  site.measure('seconds of paused commits', Math.max(...withLoss));
  site.measure('without the loss', Math.max(...without));
  site.measure('added by the loss', Math.max(...withLoss) - Math.max(...without));
}

function compareThroughput(site: Site, what: string, ratios: readonly number[]): void {
  site.measure(what, median(ratios));
  site.measure('at least', Math.min(...ratios));
  site.measure('at most', Math.max(...ratios));
}

async function refillUnderPgbench(site: Site): Promise<void> {
  const { main } = site;
  await fill(main, REFILL_MIB);
  await main.untilIngested();
  const pgbench = await site.startPgbench();
  const rests = [await timed(() => sleep(WINDOW_S))];
  const refills: Window[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const safekeeper = site.safekeeper(IDS[round % IDS.length]!);
    await safekeeper.replaceDisk();
    refills.push(await timed(() => withCores(site, 'during a refill', () => safekeeper.start())));
    site.measure('seconds for a refill', safekeeper.lastRestoreS);
    await site.untilWhole();
    await main.untilLevel();
    rests.push(await timed(() => withCores(site, 'without one', () => sleep(WINDOW_S))));
  }
  const timesS = await pgbench.stop();
  const usual = (round: number) => (perSecond(timesS, rests[round]!) + perSecond(timesS, rests[round + 1]!)) / 2;
  const ratios = refills.map((refill, round) => perSecond(timesS, refill) / usual(round));
  compareThroughput(site, 'of the throughput during a refill', ratios);
  const pauses = refills.map(({ fromS, untilS }) => longestGap(timesS, fromS, untilS));
  const pausedShares = refills.map(({ fromS, untilS }, round) => pauses[round]! / (untilS - fromS));
  site.measure('seconds of paused commits', Math.max(...pauses));
  site.measure('of a refill is that pause', median(pausedShares));
  site.measure(
    'of the throughput outside that pause',
    median(ratios.map((ratio, round) => ratio / (1 - pausedShares[round]!))),
  );
}

export const LOAD_HISTORIES: Readonly<Record<string, History>> = {
  'under load: each disk is lost under pgbench': {
    isQuick: true,
    needsOperator: true,
    async play(site) {
      const pgbench = await site.startPgbench();
      const [losses, rests]: [Window[], Window[]] = [[], []];
      for (let round = 0; round < ROUNDS; round++) {
        const loss = await timed(() => loseDisk(site, round).then(() => sleep(1)));
        losses.push(loss);
        rests.push(await timed(() => sleep(loss.untilS - loss.fromS)));
      }
      const timesS = await pgbench.stop();
      const pauseIn = ({ fromS, untilS }: Window) => longestGap(timesS, fromS, untilS);
      comparePauses(site, losses.map(pauseIn), rests.map(pauseIn));
      site.measure('transactions', timesS.length);
      // The judge kills the compute under this load.
      await pgbench.start();
      await sleep(1);
    },
  },

  'under load: each disk is lost during a bulk load': {
    isQuick: true,
    needsOperator: true,
    async play(site) {
      const { main } = site;
      const pauseOf = async (what: string, share?: number, midway?: () => Promise<void>) => {
        await main.untilIngested();
        await main.untilLevel();
        const cores = busyCores();
        let busy = 0;
        const loaded = () => void (busy = cores());
        const { fromS } = await timed(() => bulkLoad(main, BULK_MIB, { share, midway, loaded }));
        site.check(await main.commits(), 'commits hang');
        const pauseS = main.pauseSince(fromS);
        say(`a load ${what} has paused commits for ${pauseS.toFixed(1)} s, with ${busy.toFixed(2)} busy cores`);
        return { pauseS, busy };
      };
      await main.warmUp();
      const rounds = [];
      for (let round = 0; round < ROUNDS; round++) {
        const [safekeeper, share] = [site.safekeeper(IDS[round % IDS.length]!), 0.2 + 0.1 * (round % 4)];
        // The safekeeper that serves the pageserver is the slowest. After this restart it is another one, for both faults.
        await safekeeper.stop();
        await main.commits();
        await main.untilIngested();
        await safekeeper.start();
        await site.untilWhole();
        const whole = await pauseOf('alone');
        const stopped = await pauseOf('with a stopped safekeeper', share, () => safekeeper.stop());
        await safekeeper.start();
        await site.untilWhole();
        rounds.push({ whole, stopped, lost: await pauseOf('with a lost disk', share, () => loseDisk(site, round)) });
      }
      const pauses = (arm: 'whole' | 'stopped' | 'lost') => rounds.map((round) => round[arm].pauseS);
      comparePauses(site, pauses('lost'), pauses('whole'));
      site.measure('with a safekeeper merely stopped', Math.max(...pauses('stopped')));
      site.measure('median with the loss', median(pauses('lost')));
      site.measure('median without', median(pauses('whole')));
      site.measure('median with a stopped safekeeper', median(pauses('stopped')));
      site.measure('busy cores without the loss', median(rounds.map(({ whole }) => whole.busy)));
    },
  },

  // From the loss on, commits wait for the lagging witness. They also do if the third safekeeper is merely stopped.
  'under load: a disk is lost while a witness lags': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      const pauseOf = async (round: number, fault: () => Promise<void>) => {
        const lagging = site.safekeeper(IDS[(round + 1) % IDS.length]!);
        await main.untilLevel();
        // Merely slowing it would also slow the pageserver, if that reads from it.
        await lagging.stop();
        await fill(main, LAG_MIB);
        await main.untilIngested();
        lagging.throttle(LAG_BYTES_PER_SECOND / 100);
        await lagging.start();
        await until(
          'its compute',
          async () => (await main.replica(lagging.id))?.walreceivers[0]?.status === 'Streaming',
        );
        lagging.throttle(LAG_BYTES_PER_SECOND);
        const { fromS } = await timed(() => Promise.all([bulkLoad(main, LAG_MIB / 2), fault()]));
        lagging.throttle(undefined);
        site.check(await main.commits(), 'commits hang');
        say(`commits have paused for ${main.pauseSince(fromS).toFixed(1)} s`);
        return main.pauseSince(fromS);
      };
      await main.warmUp();
      const [withLoss, without]: [number[], number[]] = [[], []];
      for (let round = 0; round < ROUNDS; round++) {
        const stopped = site.safekeeper(IDS[round % IDS.length]!);
        without.push(await pauseOf(round, () => stopped.stop()));
        await stopped.start();
        await site.untilWhole();
        withLoss.push(await pauseOf(round, () => loseDisk(site, round)));
      }
      comparePauses(site, withLoss, without);
    },
  },

  // "A lagging witness first" in docs/internals/recovery.md. Postgres flushes only the full pages of an open transaction.
  'under load: a bare fence beside a lagging witness stalls commits while nothing more is written': {
    mode: 'Plain',
    async play(site) {
      const { main } = site;
      await main.warmUp();
      for (let round = 0; round < ROUNDS; round++) {
        await main.untilLevel();
        site.safekeeper(2).throttle(LAG_BYTES_PER_SECOND / 100);
        await fill(main, 4);
        await site.safekeeper(3).stop();
        await sleep(0.5);
        const open = "select pg_logical_emit_message(true, 'open', repeat('x', 20000)), pg_sleep(600)";
        const idle = main.sql(open, 600).catch(() => undefined);
        await sleep(0.5);
        const term = (await main.replica(1)).acceptor_state.term + 1_024;
        await Promise.all([1, 2].map((id) => ask(`${urlOf(id)}${main.path}/term_bump`, 'POST', { term })));
        site.safekeeper(2).cutFromComputes();
        site.safekeeper(2).cutFromComputes(false);
        site.safekeeper(2).throttle(undefined);
        const fencedAtS = seconds();
        site.check(await main.commits(), 'the stall lasts');
        site.measure('seconds from the fence to the next commit', main.pauseSince(fencedAtS));
        await main.sql("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'");
        await idle;
        await site.safekeeper(3).start();
      }
    },
  },

  // Without remote storage the safekeepers keep all WAL.
  'under load: 1 GiB is refilled under pgbench': {
    needsOperator: true,
    hasRemoteStorage: false,
    play: refillUnderPgbench,
  },

  'under load: 1 GiB is refilled under pgbench, with a limit on the rate': {
    needsOperator: true,
    hasRemoteStorage: false,
    async play(site) {
      await site.kubernetes!.editCluster({ recovery: { maxRate: `${REFILL_MIB_PER_SECOND}Mi` } });
      await refillUnderPgbench(site);
      if (site.safekeeper(1).lastRestoreS < (0.9 * REFILL_MIB) / REFILL_MIB_PER_SECOND)
        throw new Error('restore has copied faster than spec.recovery.maxRate allows');
    },
  },

  // A frozen operator makes up for its timers when it goes on, so this overstates its work.
  'under load: pgbench runs with and without a healthy operator': {
    needsOperator: true,
    async play(site) {
      const kubernetes = site.kubernetes!;
      const pgbench = await site.startPgbench();
      const [cpuBeforeS, startS] = [kubernetes.operatorCpuS(), seconds()];
      await sleep(12 * WINDOW_S);
      site.measure(
        '% of a core for the operator',
        (100 * (kubernetes.operatorCpuS() - cpuBeforeS)) / (seconds() - startS),
      );
      const pairs: Array<[Window, Window]> = [];
      for (let round = 0; round < 4 * ROUNDS; round++) {
        const running = await timed(() => sleep(WINDOW_S));
        pairs.push([running, await timed(() => kubernetes.freezeOperator(WINDOW_S))]);
      }
      const timesS = await pgbench.stop();
      const ratios = pairs.map(([running, frozen]) => perSecond(timesS, running) / perSecond(timesS, frozen));
      compareThroughput(site, 'of the throughput without an operator', ratios);
    },
  },
};

import { once } from 'node:events';
import { Command } from 'commander';
import { systemClock } from '../src/base/clock.ts';
import { createLogger } from '../src/base/log.ts';
import type { Runtime } from '../src/kube/runtime.ts';
import { createRegistry, createRuntimeMetrics } from '../src/observability/metrics.ts';
import { errorText } from '../src/cli/process/errors.ts';
import { withExamples } from '../src/cli/process/help.ts';
import { keepLines } from './closing.ts';
import { HEALING } from './healing.ts';
import { Interruption, listenForInterruption } from './interruption.ts';
import { RESCUE } from './rescue.ts';
import { type Played, playScenario, type Plot, WATCHED_SAFEKEEPER } from './scenario.ts';
import { Stage } from './stage.ts';
import { supervise } from './supervise.ts';
import { createView } from './create-view.ts';
import { foldColumns } from '../src/terminal/line.ts';
import { lineWidthOf } from '../src/terminal/output.ts';

interface DemoFlags {
  readonly keep?: boolean;
  readonly rescue?: boolean;
  readonly debug?: boolean;
}

/**
 * `demo`: deletes a safekeeper's disk on this machine and shows how it heals. Exit code 0 when every byte is back, 1
 * after a failure (the logs are then kept), 130 after Ctrl-C.
 */
export function demoCommand(): Command {
  const command = new Command('demo')
    .description('lose the disk of a safekeeper on this machine and watch it heal')
    .option('--keep', 'keep everything running afterwards, for kubectl, until Ctrl-C')
    .option('--rescue', 'lose two of the three disks, and bring their timelines back with the command rescue')
    .action(async (_flags: DemoFlags, self: Command) => {
      process.exitCode = await runDemo(self.optsWithGlobals<DemoFlags>());
    });
  return withExamples(command, [
    ['safekeeper-operator demo', 'lose a disk, heal it and compare every byte'],
    ['safekeeper-operator demo --keep', 'the same, and keep it running for kubectl'],
    ['safekeeper-operator demo --rescue', 'lose two disks, rescue their timelines and compare every byte'],
  ]);
}

async function runDemo({ keep = false, rescue = false, debug = false }: DemoFlags): Promise<number> {
  using interruption = listenForInterruption(process);
  await using stage = await Stage.create();
  const signal = AbortSignal.any([interruption.signal, stage.broken]);
  const runtime: Runtime = {
    clock: systemClock,
    random: Math.random,
    log: createLogger('silent'),
    metrics: createRuntimeMetrics(createRegistry()),
  };
  try {
    const played = await play(stage, runtime, rescue ? RESCUE : HEALING, signal);
    printBlock(played.summary.flatMap((line) => foldColumns(line, lineWidthOf(process.stdout))));
    if (keep) {
      supervise(stage, played.safekeepers, console.log, signal);
      printBlock(keepLines(stage, played));
      await once(signal, 'abort');
      throw signal.reason;
    }
    console.log('To look around and lose a disk yourself, add --keep (make demo ARGS=--keep).');
    return 0;
  } catch (error) {
    // An interruption is the reason, whatever failed because of it.
    const reason = signal.aborted ? (signal.reason as unknown) : error;
    if (reason instanceof Interruption) {
      console.error(`\n${reason.message}: ending all processes and removing ${stage.directory}`);
      return reason.exitCode;
    }
    console.error(`\ndemo failed: ${errorText(reason, debug)}`);
    for (const path of await stage.keepLogs()) console.error(`log: ${path}`);
    return 1;
  }
}

async function play(stage: Stage, runtime: Runtime, plot: Plot, signal: AbortSignal): Promise<Played> {
  using view = createView(process.stdout, process.env, systemClock, `Safekeeper ${WATCHED_SAFEKEEPER}'s disk`);
  return await playScenario({ stage, view, runtime, plot }, signal);
}

function printBlock(lines: readonly string[]): void {
  console.log(['', ...lines].join('\n'));
}

import { once } from 'node:events';
import { Command } from 'commander';
import { systemClock } from '../src/base/clock.ts';
import { createLogger } from '../src/base/log.ts';
import type { Runtime } from '../src/kube/runtime.ts';
import { createRegistry, createRuntimeMetrics } from '../src/observability/metrics.ts';
import { errorText } from '../src/cli/process/errors.ts';
import { withExamples } from '../src/cli/process/help.ts';
import { apiLines, keepLines, summaryLines } from './closing.ts';
import { Interruption, listenForInterruption } from './interruption.ts';
import { type Healing, LOST_SAFEKEEPER, playScenario } from './scenario.ts';
import { Stage } from './stage.ts';
import { supervise } from './supervise.ts';
import { createView } from './create-view.ts';
import { foldColumns } from '../src/terminal/line.ts';
import { lineWidthOf } from '../src/terminal/output.ts';

interface DemoFlags {
  readonly keep?: boolean;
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
    .action(async (_flags: DemoFlags, self: Command) => {
      process.exitCode = await runDemo(self.optsWithGlobals<DemoFlags>());
    });
  return withExamples(command, [
    ['safekeeper-operator demo', 'lose a disk, heal it and compare every byte'],
    ['safekeeper-operator demo --keep', 'the same, and keep it running for kubectl'],
  ]);
}

async function runDemo({ keep = false, debug = false }: DemoFlags): Promise<number> {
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
    const healing = await play(stage, runtime, signal);
    const summary = [...summaryLines(healing), '', ...(await apiLines(healing, signal))];
    printBlock(summary.flatMap((line) => foldColumns(line, lineWidthOf(process.stdout))));
    if (keep) {
      supervise(stage, healing.safekeepers, console.log, signal);
      printBlock(keepLines(stage, healing));
      await once(signal, 'abort');
      throw signal.reason;
    }
    printBlock([
      'docs/start/recovery.md explains what has happened, and why.',
      'To look around and lose a disk yourself, add --keep (make demo ARGS=--keep).',
    ]);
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

async function play(stage: Stage, runtime: Runtime, signal: AbortSignal): Promise<Healing> {
  using view = createView(process.stdout, process.env, systemClock, `Safekeeper ${LOST_SAFEKEEPER}'s disk`);
  return await playScenario({ stage, view, runtime }, signal);
}

function printBlock(lines: readonly string[]): void {
  console.log(['', ...lines].join('\n'));
}

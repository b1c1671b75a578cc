import type { SafekeeperTimeline } from '../src/api/resources.ts';
import { nameAll } from '../src/base/text.ts';
import { findCondition } from '../src/kube/reporting/conditions.ts';
import { formatBytes, formatSeconds } from '../src/terminal/quantities.ts';
import { type Ending, isReady, type Loss, type Plot } from './scenario.ts';
import { DEMO_TIMELINES } from './timelines.ts';

const PLANNING_TIMEOUT_MS = 90_000;
const RESCUE_TIMEOUT_MS = 120_000;
const COMMAND = ['rescue', '--yes'];

/** Two disks are lost, so the operator waits for a person, who runs `rescue`. Without a pageserver that copies the survivor. */
export const RESCUE: Plot = {
  // A rescue goes on from the survivor's WAL, and the proof expects that to be all of it.
  timelines: DEMO_TIMELINES.filter((each) => each.snapshot !== 'uninitialized' && each.laggard === undefined).slice(
    0,
    5,
  ),
  lostIds: [1n, 2n],
  recover: rescue,
};

async function rescue({ stage, view, runtime: { clock }, watch, lost }: Loss, signal: AbortSignal): Promise<Ending> {
  const count = RESCUE.timelines.length;
  view.begin('Waiting for the operator to notice');
  await watch.until((all) => all.every(awaitsDecision), 'the wait for the plans', PLANNING_TIMEOUT_MS, signal);
  view.done(`${count} timelines have lost their quorum. The operator does not guess, and waits for a person`);

  const commandLine = `safekeeper-operator ${COMMAND.join(' ')}`;
  const startedMs = clock.monotonicMs();
  view.begin(`Running ${commandLine}`, () => `: ${watch.timelines().filter(isReady).length} of ${count} rescued`);
  const transcript = await stage.runCommand(COMMAND, RESCUE_TIMEOUT_MS, signal);
  await watch.until((all) => all.every(isReady), 'the wait for all replicas', RESCUE_TIMEOUT_MS, signal);
  const tookMs = clock.monotonicMs() - startedMs;
  view.done(`Ran ${commandLine}: all timelines have 3 of 3 replicas again`);

  const survivors = [...new Set(watch.timelines().flatMap(({ status }) => status?.rescue?.survivor ?? []))];
  const lostIds = lost.map(({ safekeeperId }) => safekeeperId);
  return async ({ walFileCount, walBytes }) => [
    `$ ${commandLine}`,
    ...transcript.trimEnd().split('\n'),
    '',
    'Rescued.',
    `  timelines  ${count}, all back on ${nameAll('safekeeper', lostIds)}`,
    `  copied     from ${nameAll('safekeeper', survivors)}, which had the only replicas that were left`,
    `  WAL        ${walFileCount} files, ${formatBytes(walBytes)}, identical to the lost ones`,
    `  time       ${formatSeconds(tookMs)} from the command to three replicas`,
    '',
    'docs/runbooks/lost-timelines.md explains the plan, and what a pageserver adds to it.',
  ];
}

function awaitsDecision({ status }: SafekeeperTimeline): boolean {
  const isLost = findCondition(status?.conditions, 'Stalled')?.reason === 'QuorumLost';
  return isLost && status?.rescue?.decision !== undefined && status.rescue.absent.length === 0;
}

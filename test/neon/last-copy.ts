import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseLsn } from '../../src/domain/lsn.ts';
import type { History } from './histories.ts';
import { say, until } from './machine.ts';
import { IDS } from './neon.ts';
import { untilPlanned, upload } from './one-node.ts';
import { POSTGRES } from './programs.ts';
import type { Site } from './site.ts';

// A cold start with `failurePolicy: Ignore`. Two pods come before the operator, one on an empty disk, and a compute goes on with them.
// Those commits are lost, but the third safekeeper still has them when it returns.

const LOST_ROWS = 15;

/** As the manual says. pg_waldump fails at the end of the WAL. */
function countCommits(directory: string): number {
  const [, high, low] = /_(\w{8})(\w{8})-\w+\.tail$/.exec(directory)!;
  const line = '"$0" --path "$1" --start "$2" 2>&1 || true';
  const records = execFileSync('sh', ['-c', line, join(POSTGRES, 'v17/bin/pg_waldump'), directory, `${high}/${low}`]);
  return records.toString().match(/desc: COMMIT/g)?.length ?? 0;
}

async function returnWithLastCopy(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const kept = await upload(site, main, 'AtRest');
  await site.safekeeper(2).stop();
  await main.commits(LOST_ROWS);
  await Promise.all([main.kill(), neon.killPageserver(), kubernetes.killOperator()]);
  const endLsn = parseLsn((await main.replica(3)).flush_lsn)!;
  await Promise.all(IDS.map((id) => site.safekeeper(id).stop()));
  await site.safekeeper(1).replaceDisk();
  main.keepOnly(kept);
  await Promise.all([neon.startPageserver(), site.safekeeper(1).start(), site.safekeeper(2).start()]);
  await main.start();
  await main.commits();
  const forkLsn = parseLsn((await main.replica(2)).acceptor_state.term_history.at(-1).lsn)!;
  site.check(forkLsn < endLsn, 'the compute has gone on from the last commit, so nothing was lost');

  await kubernetes.restartOperator();
  await until('the webhook', () => site.safekeeper(3).wouldBeInjected());
  await site.safekeeper(3).start();
  const quarantine = join(site.safekeeper(3).disk, 'quarantine');
  const [tail] = readdirSync(quarantine).filter((name) => name.endsWith('.tail'));
  const count = tail === undefined ? 0 : countCommits(join(quarantine, tail));
  site.measure('commits in quarantine', count);
  site.check(count >= LOST_ROWS, `the quarantine has ${readdirSync(quarantine).join()}, with ${count} commits`);

  // Whether the operator knows of the loss depends on when it last read the timeline.
  const message = await until('a verdict', async () => {
    const status = await kubernetes.clusterStatus();
    return (
      status.safekeepers?.every(({ reachable }) => reachable) && /^Safe|rescue/.test(status.message) && status.message
    );
  });
  say(message);
  if (message.startsWith('Safe')) return;
  await untilPlanned(site, main);
  await kubernetes.command('rescue', '--yes');
}

export const LAST_COPY_HISTORIES: Readonly<Record<string, History>> = {
  'the last copy of commits returns while a compute writes another history': {
    isRescue: true,
    needsOperator: true,
    play: returnWithLastCopy,
  },
};

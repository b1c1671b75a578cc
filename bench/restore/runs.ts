import { dirname } from 'node:path';
import { mapBounded } from '../../src/base/concurrency.ts';
import { CERTIFICATES } from '../certificates.ts';
import type { Run } from '../pairs.ts';
import { runProgram, runShell, type ServerProcess } from '../processes.ts';
import { pullFromAny, timelinePath } from '../pull.ts';
import { type SafekeeperKind, startPeer } from '../safekeepers.ts';
import type { MeasuredRun } from './rounds.ts';
import type { Site } from './site.ts';

const RECIPIENT_ID = 3;

/** The built `restore`, from the start of its process to the end. */
export function restoreRun(site: Site, donors: readonly ServerProcess[], onPeakMib: (mib: number) => void): Run {
  const peers = donors.flatMap(({ url }) => ['--peer', url]);
  const tls = donors.some(({ url }) => url.startsWith('https:')) ? ['--ssl-ca-file', CERTIFICATES.ca] : [];
  const own = ['--data-dir', site.target, '--id', String(RECIPIENT_ID)];
  return {
    prepare: () => site.emptyTarget(),
    run: async () => onPeakMib(await runProgram(['restore', ...own, ...peers, ...tls, '--log-level', 'warn'])),
    cleanUp: () => site.requireCopies(),
  };
}

/** A running safekeeper's own pulls: without lists, fences, and checks of donors or records. */
export function pullsRun(
  site: Site,
  donors: readonly ServerProcess[],
  kind: SafekeeperKind,
  atOnce: number,
): MeasuredRun {
  let safekeeper: ServerProcess | undefined;
  return {
    recipient: () => safekeeper,
    prepare: async () => {
      await site.emptyTarget();
      safekeeper = await startPeer(kind, site.target, RECIPIENT_ID);
    },
    run: async () => {
      await mapBounded(site.timelines, atOnce, async ({ id }) => safekeeper && pullFromAny(safekeeper, donors, id));
    },
    cleanUp: async () => {
      await safekeeper?.[Symbol.asyncDispose]();
      await site.requireCopies();
    },
  };
}

/** A durable local copy, without a network or any check. It keeps holes, and shares no blocks with the source. */
export function cpRun(site: Site): Run {
  const [tenant] = site.timelines.map((timeline) => dirname(site.copyOf(timeline)));
  const sources = site.timelines.map((timeline) => site.sourceOf(timeline)).join(' ');
  return {
    prepare: () => site.emptyTarget(),
    run: () => runShell(`mkdir ${tenant}\ncp -r --reflink=never ${sources} ${tenant}\nsync -f ${site.target}`),
    cleanUp: () => site.requireCopies(),
  };
}

/** Only the disk's part of a refill: the segments, written past the page cache in pieces of the size that `restore` uses. */
export function directWritesRun(site: Site): Run {
  const segments = site.timelines.map((timeline) => `${site.sourceOf(timeline)}/0*`).join(' ');
  const write = `dd if="$file" of="${site.target}/\${file##*/}" bs=512K oflag=direct status=none`;
  return {
    prepare: () => site.emptyTarget(),
    run: () => runShell(`for file in ${segments}; do ${write}; done\nsync -f ${site.target}`),
  };
}

/** Only the requests for the snapshots, whose bytes are dropped. */
export function snapshotsRun(site: Site, donors: readonly ServerProcess[]): Run {
  const lines = site.timelines.map(
    ({ id, donor }) => `curl -sSf -o /dev/null ${donors[donor]?.url}${timelinePath(id)}/snapshot/${RECIPIENT_ID}`,
  );
  return { run: () => runShell(lines.join('\n')) };
}

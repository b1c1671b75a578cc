import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { systemClock } from '../base/clock.ts';
import { badUsage, errorCode } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { randomName } from '../base/random-name.ts';
import { nodeFileSystem } from '../disk/node-file-system.ts';
import { findPidLockHolder } from '../disk/pid-lock.ts';
import { parseTenantId, parseTimelineId, type TenantId, type TimelineId } from '../domain/ids.ts';
import { severityOf } from '../inspect/finding.ts';
import { inspectDirectory } from '../inspect/inspect-directory.ts';
import { readRemoteWal } from '../inspect/remote-wal.ts';
import { type DirectoryReport, isSound, type TimelineReport } from '../inspect/report.ts';
import type { RemoteStorageLocation } from '../remote-storage/location.ts';
import { openRemoteStorage } from '../remote-storage/open-remote-storage.ts';
import { InspectJson } from './inspect/inspect-json.ts';
import { remoteJson, remoteLines } from './inspect/remote-report.ts';
import { InspectTable } from './inspect/inspect-table.ts';
import type { InspectTotals, InspectView } from './inspect/inspect-view.ts';
import { openOutput, print } from './process/output.ts';
import { knowsUnicode, lineWidthOf, ownCommand } from '../terminal/output.ts';
import { stopSignal } from './process/stop-signal.ts';
import { openStretchChecker, STRETCH_THREADS } from './inspect/stretch-checker.ts';
import { type Example, withExamples } from './process/help.ts';
import { addJsonOptions, idArgument, type JsonFlags, remoteStorageOption, wantsJson } from './options/values.ts';
import { resolveDataDirectory } from './options/resolve-data-directory.ts';
import { ASCII_GLYPHS, UNICODE_GLYPHS } from '../terminal/glyphs.ts';
import { colorsFor } from '../terminal/paint.ts';

interface InspectFlags extends JsonFlags {
  readonly dataDir?: string;
  readonly deep?: true;
  readonly verbose?: true;
  readonly tenant?: TenantId;
  readonly timeline?: TimelineId;
  readonly threads: number;
  readonly remoteStorage?: RemoteStorageLocation;
}

const EXAMPLES: readonly Example[] = [
  ['safekeeper-operator inspect /data', 'check control files, segments, end of the WAL'],
  ['safekeeper-operator inspect /data --deep', 'also check every WAL record'],
  [
    'safekeeper-operator inspect --remote-storage s3://bucket/safekeeper --tenant ID --timeline ID',
    'how far the WAL of a timeline reaches in remote storage',
  ],
  ["safekeeper-operator inspect /data --json | jq '.timelines[].findings[]'", 'list the findings as JSON, for scripts'],
];
const EXIT_CODES =
  'Exit codes: 0 nothing is wrong, 1 something is wrong, 2 bad usage or no data directory. Nothing is ever written.';

/** `safekeeper-operator inspect`: finds problems in a data directory, even while it is in use. */
export function inspectCommand(): Command {
  const command = new Command('inspect')
    .description('check a data directory without writing to it: control files, segments, WAL')
    .addArgument(new Argument('[directory]', 'data directory of one safekeeper; or give it with --data-dir'))
    .option('--data-dir <directory>', 'data directory of one safekeeper')
    .option('--deep', 'check every WAL record: checksums, and links between records')
    .option('-v, --verbose', 'also show all fields of the control files in the table')
    .option('--tenant <id>', 'only timelines of this tenant', idArgument(parseTenantId))
    .option('--timeline <id>', 'only this timeline', idArgument(parseTimelineId))
    .addOption(remoteStorageOption('instead of a directory: show what remote storage has of --tenant and --timeline'))
    .addOption(
      new Option('--threads <number>', `threads that read WAL with --deep, ${limits.inspectThreadsMax} at most`)
        .argParser(parseThreads)
        .default(STRETCH_THREADS, 'one per CPU core'),
    )
    .action(async (directory: string | undefined, flags: InspectFlags) => {
      process.exitCode =
        flags.remoteStorage === undefined
          ? await inspect(await directoryOf(directory, flags.dataDir), flags)
          : await inspectRemote(flags.remoteStorage, directory ?? flags.dataDir, flags);
    });
  return withExamples(addJsonOptions(command), EXAMPLES, EXIT_CODES);
}

async function inspect(dataDirectory: string, flags: InspectFlags): Promise<number> {
  const output = openOutput(process.stdout);
  const signal = AbortSignal.any([stopSignal(), output.closed]);
  const write = (text: string) => output.write(text, signal);
  const view = wantsJson(flags)
    ? new InspectJson(write)
    : new InspectTable(write, flags.verbose === true, {
        width: lineWidthOf(process.stdout),
        colors: colorsFor(process.stdout, process.env),
        glyphs: knowsUnicode(process.env) ? UNICODE_GLYPHS : ASCII_GLYPHS,
      });
  const inUseBy = await findPidLockHolder(dataDirectory);
  await using checker = openStretchChecker(flags.threads);
  const reports = inspectDirectory(
    {
      files: nodeFileSystem,
      dataDirectory,
      deep: flags.deep === true,
      checker,
      inUseBy,
      tenantId: flags.tenant,
      timelineId: flags.timeline,
    },
    signal,
  );
  try {
    const totals = await show(reports, view, flags.deep === true);
    return totals.problemCount === 0 ? 0 : 1;
  } catch (error) {
    if (!output.closed.aborted) throw error;
    // The reader has closed the pipe, as `| head` does. Exit without an error message.
    if (errorCode(output.closed.reason) === 'EPIPE') return 1;
    throw output.closed.reason;
  }
}

/** Shows how far the WAL of a timeline reaches in remote storage. Exit code 1 when there is none. */
async function inspectRemote(
  location: RemoteStorageLocation,
  directory: string | undefined,
  flags: InspectFlags,
): Promise<number> {
  const { tenant: tenantId, timeline: timelineId } = flags;
  if (directory !== undefined) throw badUsage('give either a data directory or --remote-storage');
  if (tenantId === undefined || timelineId === undefined)
    throw badUsage('--remote-storage needs --tenant and --timeline');
  if (flags.deep === true) print(process.stderr, 'warning: --deep is for a data directory: no record is checked\n');
  await using storage = openRemoteStorage(location, randomName);
  const id = { tenantId, timelineId };
  const wal = await readRemoteWal(storage, id, stopSignal());
  const text = wantsJson(flags) ? remoteJson(id, wal) : remoteLines(id, storage.description, wal).join('\n');
  print(process.stdout, `${text}\n`);
  return wal.endLsn === undefined ? 1 : 0;
}

async function show(
  reports: AsyncGenerator<TimelineReport, DirectoryReport>,
  view: InspectView,
  deep: boolean,
): Promise<InspectTotals> {
  const startMs = systemClock.monotonicMs();
  const totals = { deep, timelineCount: 0, unsoundCount: 0, problemCount: 0, noticeCount: 0, recordCount: 0 };
  let walBytes = 0n;
  const count = ({ findings }: TimelineReport | DirectoryReport) => {
    for (const finding of findings) {
      if (severityOf(finding) === 'Problem') totals.problemCount++;
      else totals.noticeCount++;
    }
  };
  await view.begin();
  for (;;) {
    const { done, value } = await reports.next();
    count(value);
    if (done === true) {
      const all = { ...totals, walBytes, elapsedMs: systemClock.monotonicMs() - startMs };
      await view.end(value, all);
      return all;
    }
    totals.timelineCount++;
    if (!isSound(value)) totals.unsoundCount++;
    totals.recordCount += value.wal?.checked?.recordCount ?? 0;
    walBytes += value.wal?.checked?.sizeBytes ?? 0n;
    await view.timeline(value);
  }
}

/** The data directory, given either as the argument or with `--data-dir`. Throws a Failure `BadUsage`. */
async function directoryOf(argument: string | undefined, option: string | undefined): Promise<string> {
  if (argument !== undefined && option !== undefined)
    throw badUsage('give the data directory once, with or without --data-dir');
  const path = argument ?? option;
  if (path === undefined) throw badUsage(`which data directory? For example: ${ownCommand()} inspect /data`);
  return await resolveDataDirectory(path, true);
}

function parseThreads(text: string): number {
  const count = Number(text);
  if (/^[1-9][0-9]*$/.test(text) && count <= limits.inspectThreadsMax) return count;
  throw new InvalidArgumentError(`It must be a whole number from 1 to ${limits.inspectThreadsMax}.`);
}

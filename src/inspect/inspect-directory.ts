import { join } from 'node:path';
import { describeError } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import {
  QUARANTINE_DIRECTORY_NAME,
  REPAIRED_FILE_NAME,
  SAFEKEEPER_ID_BYTES_MAX,
  SAFEKEEPER_ID_FILE_NAME,
  TEMP_DIRECTORY_NAME,
  TEMP_SUFFIX,
  TOMBSTONE_FILE_NAME,
  UNFINISHED_FILE_NAME,
} from '../disk/data-directory.ts';
import { readSmallFile } from '../disk/durable.ts';
import type { DirectoryEntry, FileSystem } from '../disk/file-system.ts';
import { followLinks } from '../disk/directory-reads.ts';
import { PID_FILE_NAME } from '../disk/pid-lock.ts';
import {
  formatTenantTimelineId,
  isCanonicalId,
  parseSafekeeperId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantId,
  type TenantTimelineId,
  type TimelineId,
} from '../domain/ids.ts';
import type { StretchChecker } from './check-stretch.ts';
import { type DirectoryFinding, Findings } from './finding.ts';
import { inspectTimeline, type TimelineInspection } from './inspect-timeline.ts';
import { readOnlyFiles } from './read-only-files.ts';
import { type DirectoryReport, isSound, type TimelineReport } from './report.ts';

export interface InspectOptions {
  /** Only used for reading. */
  readonly files: FileSystem;
  /** Must be a directory. */
  readonly dataDirectory: string;
  /** Reads every record of the WAL. */
  readonly deep: boolean;
  readonly checker: StretchChecker;
  /** The process that holds the pid lock, if one was found. */
  readonly inUseBy: number | undefined;
  /** Restrict the inspection to one tenant and one timeline. */
  readonly tenantId: TenantId | undefined;
  readonly timelineId: TimelineId | undefined;
}

/** Entries of a data directory that are no tenants. */
const KNOWN_NAMES: ReadonlySet<string> = new Set([
  SAFEKEEPER_ID_FILE_NAME,
  PID_FILE_NAME,
  TOMBSTONE_FILE_NAME,
  UNFINISHED_FILE_NAME,
  REPAIRED_FILE_NAME,
  TEMP_DIRECTORY_NAME,
  QUARANTINE_DIRECTORY_NAME,
  // File systems and storage systems keep these in the root of a volume.
  'lost+found',
  '.snapshot',
  '.snapshots',
]);

/**
 * Inspects a data directory without changing it. Yields a report for each timeline in the order of their names, and
 * returns the findings about the directory itself. Memory depends on the number of names, not on their content.
 */
export async function* inspectDirectory(
  options: InspectOptions,
  signal: AbortSignal,
): AsyncGenerator<TimelineReport, DirectoryReport> {
  const files = readOnlyFiles(options.files);
  const { dataDirectory, inUseBy } = options;
  const findings = new Findings<DirectoryFinding>(limits.inspectFindingsMax);
  if (inUseBy !== undefined) findings.add({ kind: 'InUse', pid: inUseBy });
  const entries = await followOrReport(files, dataDirectory, sorted(await files.list(dataDirectory)), findings);
  const safekeeperId = await inspectSafekeeperId(files, dataDirectory, findings);
  const inspection: TimelineInspection = { files, deep: options.deep, checker: options.checker, safekeeperId };
  const misplaced = new MisplacedTimelines();
  let timelineCount = 0;
  const inspect = async (id: TenantTimelineId) => await inspectTwice(inspection, id, dataDirectory, signal);
  for (const entry of entries) {
    const tenantId = isCanonicalId(entry.name) && entry.kind === 'Directory' ? parseTenantId(entry.name) : undefined;
    if (tenantId === undefined) {
      await inspectOther(files, dataDirectory, entry, findings);
      continue;
    }
    if (options.tenantId !== undefined && tenantId !== options.tenantId) continue;
    const ids = await listTimelines(files, join(dataDirectory, tenantId), tenantId, findings);
    const chosen = ids.filter(({ timelineId }) => (options.timelineId ?? timelineId) === timelineId);
    for await (const report of inSlidingWindow(chosen, limits.inspectTimelinesMax, inspect)) {
      timelineCount++;
      misplaced.remember(report);
      yield { ...report, safekeeperId };
    }
  }
  const asked = [options.tenantId, options.timelineId].filter((id) => id !== undefined).join('/');
  if (timelineCount === 0 && asked !== '') findings.add({ kind: 'NoSuchTimeline', asked });
  findings.add(...(await misplaced.twins(files, dataDirectory)));
  return { path: dataDirectory, safekeeperId, inUseBy, findings: findings.list() };
}

/**
 * Inspects a timeline. If that finds a problem, inspects it again and returns the second result, because files may
 * change while they are read. That can happen even if no safekeeper is visible, as it may run in another container.
 */
async function inspectTwice(
  inspection: TimelineInspection,
  id: TenantTimelineId,
  dataDirectory: string,
  signal: AbortSignal,
): Promise<TimelineReport> {
  const path = join(dataDirectory, id.tenantId, id.timelineId);
  const report = await inspectTimeline(inspection, id, path, signal);
  return isSound(report) ? report : await inspectTimeline(inspection, id, path, signal);
}

/** Directories whose control files belong to other timelines. */
class MisplacedTimelines {
  private readonly pathsById = new Map<string, { readonly id: TenantTimelineId; readonly paths: string[] }>();

  remember({ id, path, controlFile }: TimelineReport): void {
    if (controlFile === undefined) return;
    const { tenantId, timelineId } = controlFile.content;
    const key = formatTenantTimelineId({ tenantId, timelineId });
    if (key === formatTenantTimelineId(id)) return;
    const known = this.pathsById.get(key);
    if (known !== undefined) known.paths.push(path);
    else if (this.pathsById.size < limits.inspectFindingsMax) {
      this.pathsById.set(key, { id: { tenantId, timelineId }, paths: [path] });
    }
  }

  /**
   * Finds timelines that more than one directory claims: a misplaced directory and the timeline's own, or several
   * misplaced ones.
   */
  async twins(files: FileSystem, dataDirectory: string): Promise<DirectoryFinding[]> {
    const findings: DirectoryFinding[] = [];
    for (const { id, paths } of this.pathsById.values()) {
      const own = join(dataDirectory, id.tenantId, id.timelineId);
      const all = (await files.status(own)) === undefined ? paths : [own, ...paths];
      if (all.length > 1) findings.push({ kind: 'SameTimelineTwice', id, paths: all });
    }
    return findings;
  }
}

async function inspectSafekeeperId(
  files: FileSystem,
  dataDirectory: string,
  findings: Findings<DirectoryFinding>,
): Promise<SafekeeperId | undefined> {
  const path = join(dataDirectory, SAFEKEEPER_ID_FILE_NAME);
  const status = await files.status(path);
  if (status === undefined) {
    findings.add({ kind: 'SafekeeperIdMissing' });
    return undefined;
  }
  const isText = status.kind === 'File' && status.sizeBytes <= SAFEKEEPER_ID_BYTES_MAX;
  try {
    const content = isText ? await readSmallFile(files, path, SAFEKEEPER_ID_BYTES_MAX) : undefined;
    const id = content === undefined ? undefined : parseSafekeeperId(Buffer.from(content).toString('latin1'));
    if (id === undefined) findings.add({ kind: 'SafekeeperIdInvalid' });
    return id;
  } catch (error) {
    findings.add({ kind: 'Unreadable', path, problem: describeError(error) });
    return undefined;
  }
}

async function listTimelines(
  files: FileSystem,
  path: string,
  tenantId: TenantId,
  findings: Findings<DirectoryFinding>,
): Promise<TenantTimelineId[]> {
  const ids: TenantTimelineId[] = [];
  const entries = await listOrReport(files, path, findings);
  for (const entry of await followOrReport(files, path, entries, findings)) {
    const isTimeline = isCanonicalId(entry.name) && entry.kind === 'Directory';
    const timelineId = isTimeline ? parseTimelineId(entry.name) : undefined;
    if (timelineId === undefined) findings.add(foreign(join(path, entry.name), entry));
    else ids.push({ tenantId, timelineId });
  }
  return ids;
}

/** Resolves the symbolic links among `entries`. Reports a broken link if its name is a tenant or timeline id. */
async function followOrReport(
  files: FileSystem,
  directory: string,
  entries: readonly DirectoryEntry[],
  findings: Findings<DirectoryFinding>,
): Promise<DirectoryEntry[]> {
  const followed: DirectoryEntry[] = [];
  for (const { name, kind } of await followLinks(files, directory, entries)) {
    if (kind === undefined && parseTenantId(name) !== undefined) {
      findings.add({ kind: 'LinkBroken', path: join(directory, name) });
    } else followed.push({ name, kind: kind ?? 'Other' });
  }
  return followed;
}

/** Inspects an entry of the data directory that is not a tenant. */
async function inspectOther(
  files: FileSystem,
  dataDirectory: string,
  entry: DirectoryEntry,
  findings: Findings<DirectoryFinding>,
): Promise<void> {
  const path = join(dataDirectory, entry.name);
  if (!KNOWN_NAMES.has(entry.name)) {
    findings.add(foreign(path, entry));
    return;
  }
  if (entry.kind !== 'Directory') return;
  if (entry.name === TEMP_DIRECTORY_NAME) {
    for (const left of await listOrReport(files, path, findings)) {
      const isLeftover = left.name.endsWith(TEMP_SUFFIX);
      findings.add({ kind: isLeftover ? 'LeftoverTemp' : 'ForeignEntry', path: join(path, left.name) });
    }
  } else if (entry.name === QUARANTINE_DIRECTORY_NAME) {
    for (const { name } of await listOrReport(files, path, findings)) {
      findings.add({ kind: 'Quarantined', path: join(path, name) });
    }
  }
}

async function listOrReport(
  files: FileSystem,
  path: string,
  findings: Findings<DirectoryFinding>,
): Promise<DirectoryEntry[]> {
  try {
    return sorted(await files.list(path));
  } catch (error) {
    findings.add({ kind: 'Unreadable', path, problem: describeError(error) });
    return [];
  }
}

function foreign(path: string, { name, kind }: DirectoryEntry): DirectoryFinding {
  const isId = kind === 'Directory' && parseTenantId(name) !== undefined;
  return { kind: isId ? 'NameNotCanonical' : 'ForeignEntry', path };
}

function sorted(entries: readonly DirectoryEntry[]): DirectoryEntry[] {
  return [...entries].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Runs `work` for all items and yields the results in order. At most `sizeMax` items are running, or done but not yet
 * consumed. After a failure no further item is started, and the failure is thrown when the started ones have ended.
 */
async function* inSlidingWindow<Item, Output>(
  items: readonly Item[],
  sizeMax: number,
  work: (item: Item) => Promise<Output>,
): AsyncGenerator<Output, void> {
  const running: Array<Promise<Output>> = [];
  let next = 0;
  try {
    while (next < items.length || running.length > 0) {
      while (next < items.length && running.length < sizeMax) running.push(begin(items[next++] as Item, work));
      yield await (running.shift() as Promise<Output>);
    }
  } finally {
    await Promise.allSettled(running);
  }
}

/**
 * Starts `work`, and keeps an early failure from being an unhandled rejection. The caller gets the failure when it
 * awaits the result.
 */
function begin<Item, Output>(item: Item, work: (item: Item) => Promise<Output>): Promise<Output> {
  const output = work(item);
  output.catch(() => undefined);
  return output;
}

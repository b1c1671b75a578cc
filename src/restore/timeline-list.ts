import { CsvError, parse as parseCsv } from 'csv-parse/sync';
import { CLUSTER_RESOURCE } from '../api/names.ts';
import { startDeadline } from '../base/deadline.ts';
import { badUsage, whyUnusable } from '../base/failure.ts';
import { isObject, parseJson } from '../base/json.ts';
import { limits } from '../base/limits.ts';
import { isSet } from '../base/text.ts';
import { readInput } from '../disk/read-texts.ts';
import { parseTypedTimeline, type TenantTimelineId, TYPED_ID_PATTERN as ID } from '../domain/ids.ts';

/**
 * Reads the lists of timelines from `--timelines-file`. A pipe is read to its end, within `timeoutMs`. Throws a Failure
 * `BadUsage` if a file cannot be read or parsed, or names no timeline.
 */
export async function readTimelinesFile(
  paths: string | readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<TenantTimelineId[]> {
  const lists: TenantTimelineId[][] = [];
  for (const path of [paths].flat()) lists.push(await readOne(path, timeoutMs, signal));
  return lists.flat();
}

async function readOne(path: string, timeoutMs: number, signal: AbortSignal): Promise<TenantTimelineId[]> {
  using deadline = startDeadline(timeoutMs, 'the list', signal);
  const text = await readInput(path, limits.timelineListBytesMax, deadline.signal).catch((error: unknown) => {
    throw badUsage(`--timelines-file ${path} cannot be read: ${whyUnusable(error)}`);
  });
  const timelines = parseTimelineList(text, path);
  if (timelines.length > 0) return timelines;
  throw badUsage(`--timelines-file ${path} names no timeline: it must have lines ${LINE_FORM}`);
}

const LINE_FORM = '<tenant id>/<timeline id>, of 32 hex digits each';

const JSON_START = /^\s*(\[\s*[[{"\]]|\{\s*")/;
/** Matches anything that looks like an id, even a mistyped one. */
const LIKE_AN_ID = /[0-9a-f](?:-?[0-9a-f]){19,63}/gi;
const PAIR = new RegExp(`(?<![\\w-])(${ID})[\\s/,;:|│"']+(${ID})(?![\\w-])`, 'i');
const COMMENT = /^\s*#/;
/** Lines that are skipped: empty rows, horizontal lines, the footers of psql, and the line that tells Excel the delimiter. */
const DECORATION = /^([\s,;|:+="\u2500-\u257f-]*|\(\d+ \p{L}+\)|Time: [\d.,]+ ms( \([\d:.,]+\))?|"?sep=.?"?)$/iu;
const RULE = /^[\s|:+├]*[-─]{3}/;
/**
 * The JSON fields that hold lists of timelines, in the output of safekeepers, `inspect`, kubectl, `status`, the storage
 * controller and `restore`.
 */
const LIST_FIELDS: ReadonlySet<string> = new Set(['timelines', 'items', 'offloaded', 'lacking']);
const SPACES = ' ';
const DELIMITERS = [',', ';', '\t', '|', '│', '/', SPACES];

interface Header {
  readonly lineIndex: number;
  readonly delimiter: string;
  readonly columnCount: number;
  readonly tenant: number;
  readonly timeline: number;
}

interface Row {
  /** The line number, counted from 1. */
  readonly line: number;
  readonly cells: readonly string[];
}

/**
 * Parses lines with two ids, a table with column titles (CSV, psql, Markdown), or JSON. A line that holds ids is never skipped:
 * either it is parsed, or a Failure `BadUsage` is thrown with `source` and the line number.
 */
export function parseTimelineList(text: string, source: string): TenantTimelineId[] {
  if (JSON_START.test(text)) return fromJson(text, source);
  const lines = text.split('\n');
  const header = findHeader(lines);
  if (header !== undefined) return fromTable(lines, header, source);
  return lines.flatMap((line, index) => parseTypedTimeline(...onlyPair(line)) ?? skip(line, `${source}:${index + 1}`));
}

/**
 * The two ids of a line, if they stand next to each other. Both are undefined if a third id makes the line ambiguous.
 */
function onlyPair(line: string): [string | undefined, string | undefined] {
  const [before = '', first, second, ...after] = line.split(PAIR);
  const rest = after.join(' ');
  // Two more ids after a comment may be the first line of another file, if files were concatenated and one lacked its final
  // newline.
  const isJoined = after.length === 1 && countIds(rest) > 1;
  const isClear = !COMMENT.test(line) && !isJoined && countIds(`${before} ${withoutComment(rest)}`) === 0;
  return isClear ? [first, second] : [undefined, undefined];
}

/**
 * Handles a line that could not be parsed as a timeline. Throws unless the line is decoration, or a comment with at
 * most `commentIdsMax` ids.
 */
function skip(line: string, place: string, commentIdsMax = 1): [] {
  if (DECORATION.test(line.trim())) return [];
  if (!COMMENT.test(line)) {
    throw badUsage(`${place}: must be ${LINE_FORM}, or a row under the column titles tenant_id and timeline_id`);
  }
  if (countIds(line) <= commentIdsMax) return [];
  throw badUsage(`${place}: begins with # but holds ids: remove the # to include the timeline, or delete the line`);
}

/**
 * Finds the table's header: the last line before the first row that has the titles of a tenant column and a timeline column. A
 * caption may stand above it.
 */
function findHeader(lines: readonly string[]): Header | undefined {
  const end = lines.findIndex((line) => countIds(line) > (COMMENT.test(line) ? 1 : 0));
  for (let lineIndex = (end === -1 ? lines.length : end) - 1; lineIndex >= 0; lineIndex--) {
    const line = lines[lineIndex] ?? '';
    if (!/tenant/i.test(line)) continue;
    for (const delimiter of DELIMITERS) {
      // A line that begins with "#" may be a header whose first column is "#", or a comment. It is a header only if the first row
      // has the same delimiter.
      if (COMMENT.test(line) && (delimiter === SPACES || lines[end]?.includes(delimiter) !== true)) continue;
      const unquoted = line.replaceAll(/"[^"]*"/g, (title) => title.replaceAll(delimiter, ''));
      const titles = split(unquoted.replaceAll(/(?<=tenant|timeline) id\b/gi, ''), delimiter);
      const columns = findColumns(titles);
      if (columns !== undefined) return { lineIndex, delimiter, columnCount: titles.length, ...columns };
    }
  }
  return undefined;
}

function findColumns(titles: readonly string[]): Pick<Header, 'tenant' | 'timeline'> | undefined {
  const words = titles.map((title) => title.toLowerCase().replaceAll(/[\W_]/g, ''));
  // Prefer the column "tenant_id". If a table also has a column "tenant", that one holds names instead of ids.
  const find = (name: string) => words.indexOf(words.includes(`${name}id`) ? `${name}id` : name);
  const [tenant, timeline] = [find('tenant'), find('timeline')];
  return tenant === -1 || timeline === -1 ? undefined : { tenant, timeline };
}

function fromTable(lines: readonly string[], header: Header, source: string): TenantTimelineId[] {
  const { lineIndex, delimiter, tenant, timeline } = header;
  const body = lines.slice(lineIndex);
  // A table that is laid out for people, such as the output of psql, has no CSV quoting.
  const isDrawn = delimiter === SPACES || RULE.test(lines[lineIndex + 1] ?? '');
  const rows = isDrawn
    ? body.map((line, index) => ({ line: lineIndex + index + 1, cells: split(line, delimiter) }))
    : csvRows(body.join('\n'), header, source);
  return rows.slice(1).flatMap(({ line, cells }) => {
    const id = fromCells(cells, header);
    if (id !== undefined) return [id];
    const text = cells.join(delimiter);
    const titles = findColumns(cells);
    const isHeaderAgain = titles?.tenant === tenant && titles.timeline === timeline;
    const continuesCell = isDrawn && cells[tenant] === '' && cells[timeline] === '';
    if ((isHeaderAgain || continuesCell) && countIds(text) === 0) return [];
    return skip(text, `${source}:${line}`, cells.length === header.columnCount ? 0 : 1);
  });
}

function fromCells(cells: readonly string[], header: Header): TenantTimelineId | undefined {
  const { columnCount, delimiter, tenant, timeline } = header;
  const cell = (column: number) => withoutComment(cells[column] ?? '').replaceAll(/["'`=]/g, '');
  const isAligned =
    delimiter === SPACES ? cells.length === columnCount : cells.slice(columnCount).every((extra) => extra === '');
  const text = cells.join(' ');
  // A delimiter inside a cell shifts the columns, and could put another id into the tenant or timeline column. So a row with
  // shifted columns is accepted only if it has exactly two ids.
  const id = isAligned || countIds(text) === 2 ? parseTypedTimeline(cell(tenant), cell(timeline)) : undefined;
  if (id !== undefined || cells.length === columnCount || Math.abs(tenant - timeline) > 1) return id;
  const [first, second] = onlyPair(text);
  return tenant < timeline ? parseTypedTimeline(first, second) : parseTypedTimeline(second, first);
}

function csvRows(text: string, { delimiter, lineIndex }: Header, source: string): Row[] {
  const rows: Row[] = [];
  let line = lineIndex + 1;
  const unclosed = () => badUsage(`${source}:${line}: a quote is not closed`);
  const collect = (cells: string[], { lines }: { readonly lines: number }) => {
    // Refuse a cell that spans lines and has several ids. Two stray quotes would otherwise turn all rows between them
    // into one cell.
    if (cells.some((cell) => cell.includes('\n') && countIds(cell) > 1)) throw unclosed();
    rows.push({ line, cells: cells.map((cell) => cell.trim()) });
    line = lineIndex + lines + 1;
    return null;
  };
  try {
    parseCsv(text, { delimiter, relax_column_count: true, relax_quotes: true, on_record: collect });
  } catch (error) {
    throw error instanceof CsvError ? unclosed() : error;
  }
  return rows;
}

/** Parses the JSON lists of timelines that safekeepers, the storage controller and kubectl print, also after jq has reshaped them. */
function fromJson(text: string, source: string): TenantTimelineId[] {
  let documents: unknown[];
  try {
    // The text may have several JSON documents, so join them into one array. That is safe, because a JSON string never contains a
    // raw newline.
    documents = parseJson(`[${text.replaceAll(/(?<=[\]}])[ \t]*\n\s*(?=[[{])/g, ',')}]`) as unknown[];
  } catch (cause) {
    throw badUsage(`${source} is not valid JSON`, cause);
  }
  let count = 0;
  /**
   * Finds the timelines in a JSON value. With `isListed`, the value is an item of a list of timelines, and must be a valid
   * timeline. Otherwise it must be valid only if it has fields for a tenant and a timeline.
   */
  const find = (value: unknown, isListed: boolean): TenantTimelineId[] => {
    const own = fromItem(value);
    if (own !== undefined) count++;
    if (own === undefined && Array.isArray(value)) return value.flatMap((item) => find(item, isListed));
    if (isObject(value) && value.kind === CLUSTER_RESOURCE.kind) return [];
    const fields = isObject(value) ? Object.entries(value) : [];
    const lists = fields.filter(([name, field]) => LIST_FIELDS.has(name) && Array.isArray(field));
    if (own !== undefined) return [own, ...lists.flatMap(([, list]) => find(list, true))];
    if (lists.length === 0 && (isListed || findColumns(fields.map(([name]) => name)) !== undefined))
      throw badUsage(`${source}: item ${count + 1} must have tenant_id and timeline_id, of 32 hex digits each`);
    if (isObject(value) && isCutShort(value)) throw badUsage(`${source} holds only the beginning of a list`);
    return fields.flatMap(([name, field]) =>
      typeof field === 'object'
        ? find(
            field,
            lists.some(([listed]) => listed === name),
          )
        : [],
    );
  };
  return documents.flatMap((document) => find(document, true));
}

/**
 * Whether the JSON has only the beginning of a list: one page of a Kubernetes list, or a result of `restore` that does not name
 * all missing timelines.
 */
function isCutShort({ metadata, lacking, refused, failed, untried }: Readonly<Record<string, unknown>>): boolean {
  if (isObject(metadata) && isSet(metadata.continue)) return true;
  return Array.isArray(lacking) && lacking.length < Number(refused) + Number(failed) + Number(untried);
}

function fromItem(item: unknown): TenantTimelineId | undefined {
  if (typeof item === 'string') return parseTypedTimeline(...onlyPair(item));
  if (Array.isArray(item)) return item.length === 2 ? parseTypedTimeline(item[0], item[1]) : undefined;
  if (!isObject(item)) return undefined;
  const [columns, values] = [findColumns(Object.keys(item)), Object.values(item)];
  if (columns === undefined) return fromItem(item.spec);
  return parseTypedTimeline(values[columns.tenant], values[columns.timeline]);
}

function split(line: string, delimiter: string): string[] {
  return delimiter === SPACES ? line.trim().split(/\s+/) : line.split(delimiter).map((cell) => cell.trim());
}

function withoutComment(text: string): string {
  return text.replace(/#.*/, '');
}

function countIds(text: string): number {
  return text.match(LIKE_AN_ID)?.length ?? 0;
}

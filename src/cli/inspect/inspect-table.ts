import { countOf, printable } from '../../base/text.ts';
import { formatTenantTimelineId } from '../../domain/ids.ts';
import { formatLsn } from '../../domain/lsn.ts';
import type { Member } from '../../domain/membership.ts';
import { lastLogTerm } from '../../domain/term.ts';
import { explainFinding, type Replica } from '../../inspect/explain-finding.ts';
import { type Finding, severityOf } from '../../inspect/finding.ts';
import { type DirectoryReport, isSound, type TimelineReport } from '../../inspect/report.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import type { InspectTotals, InspectView } from './inspect-view.ts';
import type { Glyphs } from '../../terminal/glyphs.ts';
import { foldAfter, wrapWords } from '../../terminal/line.ts';
import type { Colors } from '../../terminal/paint.ts';
import { formatBytes } from '../../terminal/quantities.ts';

/**
 * The widths of the columns in `TITLES`. The term column shows two terms, and each can have 13 digits, because a fence
 * derives its term from the time of day. An LSN has at most 17 characters.
 */
const WIDTHS = [65, 10, 29, 6, 17, 17, 9] as const;
const TITLES = ['TENANT/TIMELINE', 'WAL', 'TERM (LOG)', 'GEN', 'COMMIT_LSN', 'END OF WAL', 'SEGMENTS'] as const;
const INDENT = '    ';
const MIB = 1024 * 1024;

const GAP = '  ';
const TABLE_WIDTH = 2 + WIDTHS.reduce((sum, width) => sum + width + 1, 0);

/** Colours, symbols and width of an output. */
export interface Look {
  /** Infinite when lines are not limited. */
  readonly width: number;
  readonly colors: Colors;
  readonly glyphs: Glyphs;
}

/**
 * Shows a line for each timeline, or several on a narrow terminal, with its findings below, and a summary at the end.
 */
export class InspectTable implements InspectView {
  private readonly write: (text: string) => Promise<void>;
  /** Whether to show all fields of the control files. */
  private readonly isVerbose: boolean;
  private readonly look: Look;
  private isBegun = false;

  constructor(write: (text: string) => Promise<void>, isVerbose: boolean, look: Look) {
    this.write = write;
    this.look = look;
    this.isVerbose = isVerbose;
  }

  begin(): Promise<void> {
    return Promise.resolve();
  }

  async timeline(report: TimelineReport): Promise<void> {
    const { colors, width } = this.look;
    const isTable = width >= TABLE_WIDTH;
    const lines = this.isBegun || !isTable ? [] : [colors.bold(`  ${columns(TITLES)}`)];
    this.isBegun = true;
    const [name = '', ...rest] = cells(report);
    if (isTable) {
      lines.push(`${mark(report, this.look)} ${columns([name, ...rest])}`);
    } else {
      const facts = rest.map((cell, index) => `${TITLES[index + 1]} ${cell}`);
      lines.push(`${mark(report, this.look)} ${name}`);
      lines.push(...wrapWords(facts, GAP, width - INDENT.length).map((line) => INDENT + line));
    }
    if (this.isVerbose && report.controlFile !== undefined) {
      const { content, version } = report.controlFile;
      lines.push(
        ...details(content, version)
          .flatMap((line) => foldAfter(INDENT, line, width))
          .map((line) => colors.dim(line)),
      );
    }
    lines.push(...report.findings.flatMap((finding) => findingLines(finding, this.look, report)));
    await this.write(`${lines.join('\n')}\n`);
  }

  async end(report: DirectoryReport, totals: InspectTotals): Promise<void> {
    const owner = report.safekeeperId === undefined ? '' : ` of safekeeper ${report.safekeeperId}`;
    const lines = [
      ...(this.isBegun ? [''] : []),
      ...report.findings.flatMap((finding) => findingLines(finding, this.look)),
      ...foldAfter(
        `${summaryMark(totals, this.look)} `,
        `${visible(report.path)}${owner}: ${summary(totals)}`,
        this.look.width,
      ),
    ];
    await this.write(`${lines.join('\n')}\n`);
  }
}

function cells({ id, controlFile, wal }: TimelineReport): string[] {
  const name = formatTenantTimelineId(id);
  if (controlFile === undefined) return [name, 'unknown', '-', '-', '-', '-', '-'];
  const { content } = controlFile;
  const end = wal?.endLsn ?? content.commitLsn;
  return [
    name,
    walState(content, wal?.segmentCount ?? 0),
    `${content.term} (${lastLogTerm(content.termHistory, end)})`,
    String(content.membership.generation),
    formatLsn(content.commitLsn),
    formatLsn(end),
    wal === undefined ? '-' : `${wal.segmentCount}/${wal.requiredSegmentCount}`,
  ];
}

function walState({ eviction }: ControlFile, segmentsFound: number): string {
  if (eviction.kind === 'Offloaded') return 'offloaded';
  return segmentsFound === 0 ? 'none' : 'on disk';
}

function details(content: ControlFile, version: number): string[] {
  const { server, membership, partialBackup, eviction, creation } = content;
  const members = membership.newMembers === null ? '' : `, joint with ${listMembers(membership.newMembers)}`;
  const history = content.termHistory.slice(-5).map(({ term, lsn }) => `${term} at ${formatLsn(lsn)}`);
  const more = content.termHistory.length > history.length ? '… ' : '';
  return [
    `control file version ${version}, Postgres ${server.pgVersion}, system id ${server.systemId}, segments of ` +
      `${server.walSegmentSize / MIB} MiB`,
    `members ${listMembers(membership.members)}${members}; terms ${more}${history.join(', ') || 'none'}`,
    `timeline_start ${formatLsn(content.timelineStartLsn)}, local_start ${formatLsn(content.localStartLsn)}, ` +
      `peer_horizon ${formatLsn(content.peerHorizonLsn)}, backup ${formatLsn(content.backupLsn)}, remote_consistent ` +
      formatLsn(content.remoteConsistentLsn),
    ...(creation.seconds > 0n ? [`created ${createdAt(creation.seconds)}`] : []),
    ...(eviction.kind === 'Offloaded' ? [`offloaded at ${formatLsn(eviction.flushLsn)}`] : []),
    ...partialBackup.map(
      ({ status, name, flushLsn }) => `partial backup ${status} ${visible(name)} up to ${formatLsn(flushLsn)}`,
    ),
  ];
}

function createdAt(seconds: bigint): string {
  // A `Date` cannot represent a later time than this.
  return seconds <= 8_640_000_000_000n ? new Date(Number(seconds) * 1000).toISOString() : `${seconds} s after 1970`;
}

function listMembers(members: readonly Member[]): string {
  return members.map(({ id, host, pgPort }) => `${id} (${visible(host)}:${pgPort})`).join(', ') || 'none';
}

function findingLines(finding: Finding, { colors, glyphs, width }: Look, replica?: Replica): string[] {
  const isProblem = severityOf(finding) === 'Problem';
  const sign = isProblem ? colors.red(glyphs.needsYou) : colors.yellow(glyphs.atRisk);
  const kind = isProblem ? colors.red(finding.kind) : colors.yellow(finding.kind);
  return foldAfter(`${INDENT}${sign} `, `${kind}: ${visible(explainFinding(finding, replica))}`, width);
}

function mark(report: TimelineReport, { colors, glyphs }: Look): string {
  if (!isSound(report)) return colors.red(glyphs.needsYou);
  return report.findings.length > 0 ? colors.yellow(glyphs.atRisk) : colors.green(glyphs.redundant);
}

function summaryMark({ problemCount }: InspectTotals, { colors, glyphs }: Look): string {
  return problemCount > 0 ? colors.red(glyphs.needsYou) : colors.green(glyphs.redundant);
}

function summary(totals: InspectTotals): string {
  const { timelineCount, unsoundCount, problemCount, noticeCount, deep, walBytes, recordCount, elapsedMs } = totals;
  const timelines = timelineCount === 0 ? 'no timelines' : countOf(timelineCount, 'timeline');
  const unsound = unsoundCount === 0 ? '' : `${unsoundCount} of them unsound: `;
  const state = problemCount === 0 ? 'nothing wrong' : `${unsound}${countOf(problemCount, 'problem')}`;
  const notices = noticeCount === 0 ? '' : `, ${countOf(noticeCount, 'notice')}`;
  const seconds = `${(elapsedMs / 1000).toFixed(1)} s`;
  const read = deep
    ? `; ${countOf(recordCount, 'record')} in ${formatBytes(Number(walBytes))} of WAL checked in ${seconds}`
    : '; --deep reads every record of the WAL, too';
  return `${timelines}, ${state}${notices}${read}`;
}

function columns(texts: readonly string[]): string {
  return texts
    .map((text, index) => text.padEnd(WIDTHS[index] ?? 0))
    .join(' ')
    .trimEnd();
}

/** Makes control characters in names of files and hosts visible. */
function visible(text: string): string {
  return Array.from(text, (letter) => (isControl(letter) ? `\\x${hex(letter)}` : letter)).join('');
}

function isControl(letter: string): boolean {
  const code = letter.codePointAt(0) ?? 0;
  return printable(letter) !== letter || (code >= 0x200e && code <= 0x202e);
}

function hex(letter: string): string {
  return (letter.codePointAt(0) ?? 0).toString(16).padStart(2, '0');
}

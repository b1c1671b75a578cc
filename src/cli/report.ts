import { rm, writeFile } from 'node:fs/promises';
import { Command } from 'commander';
import { systemClock } from '../base/clock.ts';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { describeError, errorCode, Failure } from '../base/failure.ts';
import { KubeClient } from '../kube/kube-client.ts';
import {
  accessOf,
  addNamespaceOptions,
  interactiveRuntime,
  type NamespaceFlags,
  namespaceOf,
} from './options/kube-options.ts';
import { withExamples } from './process/help.ts';
import { print } from './process/output.ts';
import { collectReport } from '../status/report/collect.ts';
import { formatReport, type Section } from '../status/report/format.ts';

interface ReportFlags extends NamespaceFlags {
  readonly allNamespaces?: boolean;
  readonly to?: string;
}

const STDOUT = '-';

/** `report`: writes everything that others need to understand a problem to one readable text file. */
export function reportCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('report').description(
      'write statuses, events, versions and logs to one file for a bug report, without secrets',
    ),
  )
    .option('-A, --all-namespaces', 'all namespaces')
    .option('--to <file>', `file to write; ${STDOUT} is standard output; by default safekeepers-TIME.txt`)
    .action(async (flags: ReportFlags) => report(flags));
  return withExamples(command, [[`${program} report -A`, 'write everything to a new file in this directory']]);
}

async function report(flags: ReportFlags): Promise<void> {
  const access = accessOf(flags);
  const namespace = flags.allNamespaces === true ? undefined : await namespaceOf(flags, access);
  const now = new Date(systemClock.wallTimeMs()).toISOString();
  const file = flags.to ?? `safekeepers-${now.slice(0, 19).replaceAll(/[-:]/g, '')}Z.txt`;
  await using client = new KubeClient(access, interactiveRuntime());
  const sections = await collectReport(client, namespace, NEVER_ABORTED);
  const text = formatReport(sections, now);
  if (file === STDOUT) print(process.stdout, text);
  else await write(file, text);
  print(process.stderr, summary(file === STDOUT ? 'The report' : file, sections));
}

/**
 * Writes the report to a new file. An existing file is never replaced, because it may be an earlier report that cannot
 * be collected again.
 */
async function write(file: string, text: string): Promise<void> {
  try {
    await writeFile(file, text, { flag: 'wx', mode: 0o600 });
  } catch (cause) {
    const exists = errorCode(cause) === 'EEXIST';
    // Remove a partly written file, which could be mistaken for a complete report.
    if (!exists) await rm(file, { force: true }).catch(() => undefined);
    const problem = exists ? 'it exists already: name another one with --to' : describeError(cause);
    throw new Failure('ReportNotWritten', `${file} cannot be written: ${problem}`, { cause });
  }
}

function summary(what: string, sections: readonly Section[]): string {
  const lines = sections.map(({ title, about }) => `  ${title.padEnd(10)} ${about}\n`);
  return `${what} has\n${lines.join('')}and no Secret. Names, ids and addresses are in it: read it before you pass it on.\n`;
}

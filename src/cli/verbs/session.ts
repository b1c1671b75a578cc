import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { type Command, Option } from 'commander';
import type { Console, Session } from '../../admin/session.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { printableOutput } from '../../base/text.ts';
import { connectionOf, type NamespaceFlags, namespaceOf } from '../options/kube-options.ts';
import { connectionArguments, forReader } from '../../status/model/commands.ts';

export async function openSession(flags: NamespaceFlags): Promise<Session & AsyncDisposable> {
  const { access, clock, openClient } = connectionOf(flags);
  const namespace = await namespaceOf(flags, access);
  const client = openClient();
  const reader = { connectionArguments: connectionArguments(flags) };
  const console = processConsole(process);
  return {
    client,
    context: (await access.current()).context,
    ...reader,
    namespace,
    console: { ...console, warn: (line) => console.warn(forReader(line, reader)) },
    clock,
    signal: NEVER_ABORTED,
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}

export interface VerbFlags extends NamespaceFlags {
  readonly output?: 'json';
}

/**
 * Adds `-o json` to a command whose only output is messages about what it has done. The command has to wrap its session
 * with {@link withResult}.
 */
export function addResultOption(command: Command): Command {
  return command.addOption(new Option('-o, --output <format>', 'print the result for scripts').choices(['json']));
}

/**
 * With `-o json`, collects the lines that the command prints. They are printed as one JSON document when the session is
 * disposed, even after a failure.
 */
export function withResult(session: Session & AsyncDisposable, { output }: VerbFlags): Session & AsyncDisposable {
  if (output !== 'json') return session;
  const messages: string[] = [];
  return {
    ...session,
    console: { ...session.console, print: (line) => void messages.push(line) },
    [Symbol.asyncDispose]: async () => {
      session.console.print(JSON.stringify({ namespace: session.namespace, messages }));
      await session[Symbol.asyncDispose]();
    },
  };
}

/**
 * Opens a session, and first prints its kubeconfig context and namespace. Commands that can destroy something use this,
 * so that the user sees where they act.
 */
export async function openNamedSession(flags: NamespaceFlags): Promise<Session & AsyncDisposable> {
  const session = await openSession(flags);
  session.console.warn(`Context ${session.context ?? '(none)'}, namespace ${session.namespace}`);
  return session;
}

interface Streams {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: Writable;
  readonly stderr: Writable;
}

/** Asks on standard error, and only when standard input is a terminal. */
export function processConsole({ stdin, stdout, stderr }: Streams): Console {
  return {
    print: (line) => void stdout.write(`${printableOutput(line)}\n`),
    warn: (line) => void stderr.write(`${printableOutput(line)}\n`),
    ask: stdin.isTTY === true ? (question) => ask(stdin, stderr, question) : undefined,
  };
}

/** Wraps a console so that each distinct warning is printed only once, even if many objects cause it. */
export function withoutRepeats(console: Console): Console {
  const warned = new Set<string>();
  const warn = (line: string) => {
    if (!warned.has(line)) console.warn(line);
    warned.add(line);
  };
  return { ...console, warn };
}

/** Prompts for one line. Returns undefined if the input ends, or the user presses Ctrl-C, before a line is entered. */
function ask(input: Readable, output: Writable, question: string): Promise<string | undefined> {
  const prompt = createInterface({ input, output, terminal: true });
  return new Promise((resolve) => {
    prompt.on('SIGINT', () => prompt.close());
    prompt.on('close', () => {
      output.write('\n');
      resolve(undefined);
    });
    prompt.question(printableOutput(question), (answer) => {
      resolve(answer.trim());
      prompt.removeAllListeners('close');
      prompt.close();
    });
  });
}

import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { printableOutput } from '../../base/printable.ts';

/** Output and prompts of a command. */
export interface Console {
  /** Prints results, for people and scripts. */
  print(line: string): void;
  /** Prints warnings, and what people should read before they confirm. */
  warn(line: string): void;
  /** Undefined when there is nobody to ask. */
  readonly ask: ((question: string) => Promise<string | undefined>) | undefined;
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

/** Prints equal warnings of many objects once. */
export function withoutRepeats(console: Console): Console {
  const warned = new Set<string>();
  const warn = (line: string) => {
    if (!warned.has(line)) console.warn(line);
    warned.add(line);
  };
  return { ...console, warn };
}

/** Undefined when the input ended, or was interrupted, before a response. */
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

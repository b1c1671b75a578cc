import type { Clock } from '../base/clock.ts';
import { Failure, refused } from '../base/failure.ts';
import { KubeClient } from '../kube/kube-client.ts';

/** What every command that changes Kubernetes objects needs: the API client, the namespace, the terminal and the clock. */
export interface Session {
  readonly client: KubeClient;
  readonly context?: string | undefined;
  /**
   * Flags such as ` --context prod`. They are appended to each suggested command, so that it reaches the same API server as this command.
   */
  readonly connectionArguments?: string;
  readonly namespace: string;
  readonly console: Console;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Output and prompts of a command. */
export interface Console {
  /** Prints results, for people and scripts. */
  print(line: string): void;
  /** Prints warnings, and what people should read before they confirm. */
  warn(line: string): void;
  /** Prompts the user for a line of input. Undefined if standard input is not a terminal. */
  readonly ask: ((question: string) => Promise<string | undefined>) | undefined;
}

/**
 * Asks the person to confirm by typing `word`, which the prompt describes as `what`. Throws a Failure `Refused` unless that word is typed.
 */
export async function confirm({ ask }: Console, what: string, word: string): Promise<void> {
  if (ask === undefined)
    throw refused('standard input is not a terminal, so nobody can confirm: add --yes if you mean it');
  if ((await ask(`Type ${what}, ${word}, to go on: `)) !== word) throw refused('not confirmed, nothing was written');
}

const POLL_MS = 1_000;

/** Calls `read` until it returns a value. After the timeout, throws a Failure `DeadlineExceeded` whose message begins with `problem`. */
export async function poll<Result>(
  { clock, signal }: Session,
  timeoutMs: number,
  problem: string,
  read: () => Promise<Result | undefined>,
): Promise<Result> {
  for (const endMs = clock.monotonicMs() + timeoutMs; clock.monotonicMs() < endMs; await clock.sleep(POLL_MS, signal)) {
    const result = await read();
    if (result !== undefined) return result;
  }
  throw new Failure('DeadlineExceeded', `${problem} after ${timeoutMs / 1_000} s`);
}

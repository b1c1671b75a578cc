import type { Clock } from '../base/clock.ts';
import { describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { Logger } from '../base/log.ts';

/** A value from files that may change while the program runs. */
export interface Reloaded<Value> {
  /** The value, at most `limits.credentialRecheckMs` old. It stays the same object until the files change. */
  current(): Promise<Value>;
  /** Checks the files now. */
  refresh(): Promise<Value>;
}

/** Reads a file, or all files directly in a directory. */
export type ReadTexts = (path: string) => Promise<readonly string[]>;

/** Dependencies for reading credentials. */
export interface CredentialSource {
  readonly read: ReadTexts;
  readonly clock: Clock;
  /** Logs that files have changed or cannot be read, but never their content. */
  readonly log: Logger;
}

/** Named paths, and how to parse their texts. */
export interface ReloadedOptions<Name extends string, Value> {
  /** The paths to read, by name. For a path that is undefined, `parse` gets an empty list of texts. */
  readonly paths: Readonly<Record<Name, string | undefined>>;
  /** Throws for invalid texts. The message must not quote them. */
  readonly parse: (texts: Readonly<Record<Name, readonly string[]>>) => Value | Promise<Value>;
}

/**
 * Reads the files for the first time, and throws a Failure `CredentialsInvalid` if they are unusable. If they become
 * unusable later, the last valid value stays in use, because somebody may be in the middle of replacing them.
 */
export async function openReloaded<Name extends string, Value>(
  options: ReloadedOptions<Name, Value>,
  source: CredentialSource,
): Promise<Reloaded<Value>> {
  const names = Object.keys(options.paths) as Name[];
  try {
    const texts = await readAll(names, options, source);
    return new ReloadedValue(names, options, source, JSON.stringify(texts), await options.parse(texts));
  } catch (cause) {
    throw new Failure('CredentialsInvalid', `${listPaths(options).join(', ')} cannot be used`, {
      retry: 'after-change',
      cause,
    });
  }
}

class ReloadedValue<Name extends string, Value> implements Reloaded<Value> {
  private readonly names: readonly Name[];
  private readonly options: ReloadedOptions<Name, Value>;
  private readonly source: CredentialSource;
  /** The content that `value` was parsed from. */
  private content: string;
  private value: Value;
  private checkedAtMs: number;
  private reading: Promise<Value> | undefined;
  /** The problem that was logged last. */
  private problem: string | undefined;

  constructor(
    names: readonly Name[],
    options: ReloadedOptions<Name, Value>,
    source: CredentialSource,
    content: string,
    value: Value,
  ) {
    this.names = names;
    this.options = options;
    this.source = source;
    this.content = content;
    this.value = value;
    this.checkedAtMs = source.clock.monotonicMs();
  }

  async current(): Promise<Value> {
    const isFresh = this.source.clock.monotonicMs() - this.checkedAtMs < limits.credentialRecheckMs;
    return isFresh ? this.value : await this.refresh();
  }

  refresh(): Promise<Value> {
    this.reading ??= this.read().finally(() => (this.reading = undefined));
    return this.reading;
  }

  private async read(): Promise<Value> {
    const { clock, log } = this.source;
    const paths = listPaths(this.options);
    try {
      const texts = await readAll(this.names, this.options, this.source);
      const content = JSON.stringify(texts);
      if (content !== this.content) {
        this.value = await this.options.parse(texts);
        this.content = content;
        log.info({ paths }, 'credentials were read again');
      }
      this.problem = undefined;
    } catch (error) {
      const problem = describeError(error);
      if (problem !== this.problem)
        log.error({ paths, problem }, 'credentials cannot be read, the old ones stay in use');
      this.problem = problem;
    }
    this.checkedAtMs = clock.monotonicMs();
    return this.value;
  }
}

function listPaths({ paths }: Pick<ReloadedOptions<string, unknown>, 'paths'>): string[] {
  return Object.values(paths).filter((path) => path !== undefined);
}

async function readAll<Name extends string>(
  names: readonly Name[],
  { paths }: Pick<ReloadedOptions<Name, unknown>, 'paths'>,
  { read }: CredentialSource,
): Promise<Record<Name, readonly string[]>> {
  const entries: [Name, readonly string[]][] = [];
  for (const name of names) {
    const path = paths[name];
    entries.push([name, path === undefined ? [] : await read(path)]);
  }
  return Object.fromEntries(entries) as Record<Name, readonly string[]>;
}

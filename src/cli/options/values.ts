import { type Command, InvalidArgumentError, Option } from 'commander';
import type { NamedSafekeeper } from '../../admin/safekeeper-pod.ts';
import { TIMER_MS_MAX } from '../../base/clock.ts';
import { describeError } from '../../base/failure.ts';
import { withoutUserInfo } from '../../base/secrets.ts';
import { parseByteSize, parseDuration } from '../../base/units.ts';
import {
  idDigits,
  parseSafekeeperId,
  parseTypedTimeline,
  type SafekeeperId,
  type TenantTimelineId,
} from '../../domain/ids.ts';
import { type Lsn, parseLsn } from '../../domain/lsn.ts';
import { FENCING_POLICIES } from '../../domain/recovery/recovery-policy.ts';
import { ALL_ADDRESSES } from '../../http/server.ts';
import { parseRemoteStorageLocation } from '../../remote-storage/location.ts';

// Options and arguments that several commands have, so that each means the same everywhere.

/** Reports a parser's error as bad usage of the option. */
function asArgument<Value>(parse: (text: string) => Value): (text: string) => Value {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidArgumentError(describeError(error));
    }
  };
}

/** `<flag> <duration>`, such as `30s`. The value is in milliseconds, above 0. */
export function durationOption(flag: string, description: string, defaultMs?: number): Option {
  const option = new Option(`${flag} <duration>`, description).argParser(parseDurationArgument);
  return defaultMs === undefined ? option : option.default(defaultMs, `${defaultMs / 1_000}s`);
}

function parseDurationArgument(text: string): number {
  const durationMs = asArgument(parseDuration)(text);
  if (durationMs > 0 && durationMs <= TIMER_MS_MAX) return durationMs;
  throw new InvalidArgumentError('It must be longer than 0 and at most 24 days.');
}

/** `<flag> <size>`, such as `100Mi`. The value is in bytes, above 0. */
export function byteSizeOption(flag: string, description: string): Option {
  return new Option(`${flag} <size>`, description).argParser(asArgument(parseByteSize));
}

export function parseLsnArgument(text: string): Lsn {
  const lsn = parseLsn(text);
  if (lsn === undefined) throw new InvalidArgumentError('It must be a position in the WAL, such as 0/1A2B3C4.');
  return lsn;
}

export function parseSafekeeperIdArgument(text: string): SafekeeperId {
  const id = parseSafekeeperId(text);
  if (id === undefined) throw new InvalidArgumentError('It must be a number from 0 to 2^64 - 1, for example 3.');
  return id;
}

const POD_NAME = /^(?:pods?\/)?([a-z][a-z0-9.-]{0,252})$/;

export function parseSafekeeperOrPod(text: string): NamedSafekeeper {
  const [id, pod] = [parseSafekeeperId(text), POD_NAME.exec(text)?.[1]];
  if (id !== undefined) return id;
  if (pod !== undefined) return { pod };
  throw new InvalidArgumentError("It must be a safekeeper's id, for example 3, or the name of its pod.");
}

/**
 * The parser for `--tenant` or `--timeline`. It refuses a repeated option with a different id, which would otherwise
 * silently replace the first id.
 */
export function idArgument<Id>(parse: (text: string) => Id | undefined): (text: string, before?: Id) => Id {
  return (text, before) => {
    const id = parse(idDigits(text));
    if (id === undefined) throw new InvalidArgumentError('It must be 32 hex digits.');
    if (before !== undefined && before !== id)
      throw new InvalidArgumentError('Give this option only once, or leave it out to check all.');
    return id;
  };
}

/** `<tenant id>/<timeline id>`, the form in safekeepers' messages. */
export function parseTimelineArgument(text: string): TenantTimelineId {
  const [tenant, timeline, ...more] = text.replace(/\/$/, '').split('/');
  const id = parseTypedTimeline(tenant, timeline);
  if (id !== undefined && more.length === 0) return id;
  throw new InvalidArgumentError(
    'It must be <tenant id>/<timeline id>, of 32 hex digits each; kubectl safekeepers NAME shows both.',
  );
}

/** An address with a port but without a path, like `safekeeper-1:7676`. */
const HOST_AND_PORT = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+):[0-9]{1,5}\/*$/i;

/**
 * Parses a server's URL. The result has its scheme in lower case and no trailing slash. A user and password are
 * removed, so they are never sent.
 */
export function parseUrlArgument(text: string): string {
  const url = parseServerUrl(text.trim());
  if (url !== undefined) return url;
  const example = HOST_AND_PORT.test(text) ? `http://${text}` : 'http://safekeeper-1:7676';
  throw new InvalidArgumentError(`It must be a URL such as ${example}.`);
}

/**
 * Like {@link parseUrlArgument}, but returns undefined unless the text is an HTTP(S) URL without query and fragment.
 */
export function parseServerUrl(text: string): string | undefined {
  if (!URL.canParse(text) || !/^https?:\/\/[^/?#]+[^?#]*$/i.test(text)) return undefined;
  return withoutUserInfo(text)
    .replace(/^https?/i, (scheme) => scheme.toLowerCase())
    .replace(/\/+$/, '');
}

/** Whether the text is `host:port`, that is, a URL without its scheme. */
export function lacksScheme(text: string): boolean {
  return HOST_AND_PORT.test(text);
}

/** `--fencing <when>`, with the values of `spec.recovery.fencing`. */
export function fencingOption(): Option {
  return new Option(
    '--fencing <when>',
    "when the term may be raised before a copy, which restarts a connected compute's walproposer. Always: at once; " +
      'WhenIdle: after waiting up to 15 s for the compute to disconnect; Never: not while a compute is connected',
  )
    .choices(FENCING_POLICIES)
    .default('Always');
}

/**
 * The option `--remote-storage`. `purpose` begins its help text; the default suits commands that send or receive
 * snapshots.
 */
export function remoteStorageOption(
  purpose = 'remote storage of the safekeepers, needed for timelines that have some WAL only in that storage',
): Option {
  return new Option(
    '--remote-storage <url>',
    `${purpose}: the TOML table of a safekeeper's own --remote-storage, file:///path, ` +
      's3://bucket/prefix with the optional query parameters region=, endpoint= and path-style=, or ' +
      'azure://account/container/prefix with ?endpoint= (clouds other than the public one); credentials come from the ' +
      'environment, like AZURE_STORAGE_ACCESS_KEY, or from where the SDKs of AWS and Azure find them',
  ).argParser(asArgument(parseRemoteStorageLocation));
}

/** Address of a server; port 0 lets the system choose. */
export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** `<flag> <host:port>`, with IPv6 hosts in brackets; `:port` means all addresses, as in programs written in Go. */
export function listenOption(flag: string, description: string, defaultAddress: string): Option {
  return new Option(`${flag} <host:port>`, description)
    .argParser(parseListenAddress)
    .default(parseListenAddress(defaultAddress), defaultAddress);
}

export function parseListenAddress(text: string): ListenAddress {
  const [, bracketed, plain = '', digits] = /^(?:\[([^\]]+)\]|([^/[\]]*)):([0-9]{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  if (digits === undefined || port > 65_535) {
    throw new InvalidArgumentError('It must be host:port, for example 127.0.0.1:7676, or :7676 for all addresses.');
  }
  return { host: bracketed ?? (plain === '*' ? ALL_ADDRESSES : plain), port };
}

/** Adds `--json` and its synonym `-o json`, which is how `status` spells it. {@link wantsJson} reads both. */
export function addJsonOptions(command: Command): Command {
  return command
    .option('--json', 'print one JSON document instead of the table')
    .addOption(new Option('-o, --output <format>', 'json is the same as --json').choices(['json']));
}

export interface JsonFlags {
  readonly json?: boolean;
  readonly output?: 'json';
}

export function wantsJson({ json, output }: JsonFlags): boolean {
  return json === true || output === 'json';
}

import { type Command, InvalidArgumentError, Option } from 'commander';
import { limits } from '../../base/limits.ts';
import type { LogLevel } from '../../base/log.ts';
import { parseSafekeeperId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import type { RecoveryPolicy } from '../../domain/recovery/recovery-policy.ts';
import type { RemoteStorageLocation } from '../../remote-storage/location.ts';
import { addOutgoingOptions, type OutgoingFlags } from '../options/agent-credentials.ts';
import {
  byteSizeOption,
  durationOption,
  fencingOption,
  parseSafekeeperIdArgument,
  parseTimelineArgument,
  parseUrlArgument,
  remoteStorageOption,
} from '../options/values.ts';
import { badUsage } from '../../base/failure.ts';
import type { OnPartial } from '../../domain/start/start-rule.ts';
import { type Example, withExamples } from '../process/help.ts';

export interface RestoreFlags extends OutgoingFlags {
  readonly dataDir: string;
  readonly id?: SafekeeperId;
  readonly peer: readonly string[];
  readonly roster?: string;
  readonly ownUrl?: string;
  readonly peerClaim?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly members?: readonly SafekeeperId[];
  readonly storageController?: string;
  readonly storageControllerTokenPath?: string;
  readonly timelinesFile?: readonly string[];
  readonly onlyIfEmpty?: boolean;
  readonly missing?: boolean;
  readonly replaceHollow?: boolean;
  readonly repair?: readonly TenantTimelineId[];
  readonly deep?: boolean;
  readonly onPartial: OnPartial;
  readonly fencing: RecoveryPolicy['fencing'];
  readonly concurrency: number;
  readonly perDonor: number;
  /** Bytes a second. */
  readonly maxRate?: number;
  readonly attempts: number;
  /** Times are in milliseconds. */
  readonly timeout: number;
  readonly unknownTimeout: number;
  readonly stallTimeout: number;
  readonly remoteStorage?: RemoteStorageLocation;
  readonly textfile?: string;
  readonly logLevel: LogLevel;
}

const CONCURRENCY_DEFAULT = 16;
const PER_DONOR_DEFAULT = 8;
const ATTEMPTS_DEFAULT = 5;
const TIMEOUT_DEFAULT_MS = 60 * 60_000;
const UNKNOWN_TIMEOUT_DEFAULT_MS = 5 * 60_000;

const PEERS = '--peer http://sk-1:7676 --peer http://sk-2:7676';
const EXAMPLES: readonly Example[] = [
  [
    `safekeeper-operator restore --data-dir /data --id 3 ${PEERS}`,
    'refill an empty disk from the two other safekeepers',
  ],
  [
    'safekeeper-operator restore --data-dir /data --id $INDEX --on-partial wait --own-url http://sk-$INDEX.sk:7676 ' +
      '--peer http://sk-1.sk:7676 --peer http://sk-2.sk:7676 --peer http://sk-3.sk:7676',
    'in every pod of a StatefulSet whose ordinals start at 1: all pods get the same --peer list, and each skips its own address',
  ],
  [
    `safekeeper-operator restore --data-dir /data --missing --replace-hollow ${PEERS}`,
    'on a disk with timelines: restore missing ones, and those that a compute has created again without their WAL',
  ],
];
const EXIT_CODES =
  'Exit codes: 0: everything is there; 1: a failure left nothing restored; 2: bad usage or no data directory; ' +
  '3: all copies were refused as unsafe; 4: only some timelines are there.';

/** Adds the flags of `restore`. */
export function addRestoreOptions(command: Command): Command {
  command
    .requiredOption('--data-dir <directory>', 'data directory of a stopped safekeeper; must exist')
    .option(
      '--id <number>',
      'safekeeper id, needed while the directory has no safekeeper.id',
      parseSafekeeperIdArgument,
    )
    .option('--peer <url...>', 'the other safekeepers: repeated, or separated by commas', collectUrls, [])
    .option(
      '--roster <file>',
      "in a pod: file with the pod's annotation safekeeper.dev/roster, in which the operator names id, peers and members",
    )
    .option(
      '--own-url <url>',
      'address of this safekeeper, written as in --peer: restore skips this address among the peers, and listens on ' +
        'it to respond to peers that run restore at the same time',
      parseUrlArgument,
    )
    .option(
      '--peer-claim <name>',
      "name of each safekeeper's PersistentVolumeClaim, such as data-{pod}, where {pod} is the first part of its " +
        "host name; restore does not wait for a peer whose claim does not exist, provided that this safekeeper's own " +
        'claim (see --own-url) exists',
      parseClaim,
    )
    .option('--tls-cert <file>', 'certificate (PEM) for an --own-url with https')
    .option('--tls-key <file>', 'private key of --tls-cert (PEM)')
    .option(
      '--members <ids>',
      'members of timelines without a membership configuration, separated by commas; by default all safekeepers ' +
        'if there are three',
      parseIds,
    )
    .option(
      '--storage-controller <url>',
      'restore only the timelines that this storage controller assigns to this safekeeper',
      parseUrlArgument,
    )
    .option(
      '--storage-controller-token-path <file>',
      'token for the storage controller; by default $STORAGE_CONTROLLER_TOKEN',
    )
    .option(
      '--timelines-file <file>',
      'restore only the timelines in this file, one <tenant id>/<timeline id> a line; with a storage controller, ' +
        'only those that the controller also assigns to this safekeeper; may be repeated',
      (path: string, before?: readonly string[]) => [...new Set([...(before ?? []), path])],
    )
    .addOption(
      new Option(
        '--only-if-empty',
        'on a disk that has timelines: restore or seal the bad and missing replicas, then always let the safekeeper ' +
          'start (the default)',
      ).conflicts(['missing', 'replaceHollow']),
    )
    .option('--missing', 'treat a disk with timelines like an empty one: wait for all peers, and follow --on-partial')
    .option(
      '--replace-hollow',
      'move replicas that lack their WAL to <data-dir>/quarantine and restore them; implies --missing',
    )
    .addOption(
      new Option(
        '--repair <timelines>',
        'replace these replicas even if they look healthy: <tenant id>/<timeline id>, separated by commas',
      )
        .env('SAFEKEEPER_REPAIR')
        .argParser(parseTimelines),
    )
    .option('--deep', 'check every WAL record on this disk, however long that takes; copies are always checked');
  addBounds(addOutgoingOptions(command))
    .addOption(remoteStorageOption())
    .option('--textfile <file>', 'write Prometheus metrics to this file, for the textfile collector')
    .addOption(
      new Option('--log-level <level>', 'lowest level of log lines on standard error')
        .choices(['trace', 'debug', 'info', 'warn', 'error', 'silent'])
        .default('info'),
    );
  return withExamples(command, EXAMPLES, EXIT_CODES);
}

function addBounds(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--on-partial <what>',
        'what to do if some timelines cannot be restored: fail exits with code 4; continue seals them and exits with ' +
          '0; wait keeps trying, or seals them if the operator can restart the pod later for another attempt',
      )
        .choices(['fail', 'continue', 'wait'])
        .default('fail'),
    )
    .addOption(fencingOption())
    .option('--concurrency <number>', 'timelines restored at once', parseCount, CONCURRENCY_DEFAULT)
    .option('--per-donor <number>', 'timelines restored at once from one donor', parseCount, PER_DONOR_DEFAULT)
    .addOption(byteSizeOption('--max-rate', 'bytes a second for all copies together; by default no limit'))
    .option('--attempts <number>', 'attempts to copy one timeline', parseCount, ATTEMPTS_DEFAULT)
    .addOption(durationOption('--timeout', 'time limit for the whole run', TIMEOUT_DEFAULT_MS))
    .addOption(
      durationOption('--unknown-timeout', 'how long to wait for unreachable peers', UNKNOWN_TIMEOUT_DEFAULT_MS),
    )
    .addOption(
      durationOption('--stall-timeout', "how long to wait for a donor's next byte", limits.snapshotStallTimeoutMs),
    );
}

/** The peers without this safekeeper, each once. Throws a Failure `BadUsage` when none is left. */
export function peerUrlsOf({ peer, ownUrl }: Pick<RestoreFlags, 'peer' | 'ownUrl'>): string[] {
  const urls = [...new Set(peer)].filter((url) => url !== ownUrl);
  if (urls.length === 0) {
    const message = 'no peers: name the other safekeepers with --peer, for example --peer http://safekeeper-1:7676';
    throw badUsage(message);
  }
  if (urls.length > limits.pullHostsMax) {
    throw badUsage(`--peer names more than ${limits.pullHostsMax} safekeepers`);
  }
  return urls;
}

export function collectUrls(text: string, before: readonly string[]): string[] {
  return [...before, ...text.split(',').map((part) => parseUrlArgument(part.trim()))];
}

function parseTimelines(text: string, before: readonly TenantTimelineId[] = []): TenantTimelineId[] {
  return [...before, ...(text.match(/[^\s,]+/g) ?? []).map((part) => parseTimelineArgument(part))];
}

function parseClaim(text: string): string {
  if (/^([a-z0-9.-]|\{pod\})*\{pod\}([a-z0-9.-]|\{pod\})*$/.test(text)) return text;
  throw new InvalidArgumentError('It must be the name of a PVC with {pod} in it, for example data-{pod}.');
}

/** Parses a list such as `1,2,3`. If the flag is repeated, its ids are added to the earlier ones, as with `--peer`. */
export function parseIds(text: string, before: readonly SafekeeperId[] = []): SafekeeperId[] {
  const given = text.split(',').map((part) => parseSafekeeperId(part.trim()));
  const ids = given.join() === before.join() ? given : [...before, ...given];
  const known = ids.filter((id) => id !== undefined);
  if (known.length === ids.length && new Set(known).size === ids.length) return known;
  throw new InvalidArgumentError('It must be a list of different safekeeper ids, for example 1,2,3.');
}

function parseCount(text: string): number {
  const count = Number(text);
  if (/^[1-9][0-9]*$/.test(text) && count <= limits.transfersMax) return count;
  throw new InvalidArgumentError(`It must be a whole number from 1 to ${limits.transfersMax}.`);
}

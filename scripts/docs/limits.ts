import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { bounds } from '../../src/api/bounds.ts';
import { limits } from '../../src/base/limits.ts';
import { MADE } from './made.ts';

type Limit = readonly [name: string, value: string, beyond: string];

const SRC = resolve(import.meta.dirname, '../../src');
/** No constant bounds it: test/api/limits.real.test.ts shows that it fits. */
const LEDGER_TIMELINES = 100_000;
const TIMES = { h: 3_600_000, min: 60_000, s: 1_000, ms: 1 };

export function limitsPage(): string {
  return [
    MADE,
    '',
    '# Limits',
    '',
    'These are the fixed limits that you may meet. The limits that you can set are in [custom resources](custom-resources.md) and',
    '[commands](commands.md). For the number of timelines, see [operations](../guides/operations.md#many-timelines).',
    ...Object.entries(sections(constantsOfSource())).flatMap(([title, rows]) =>
      ['', `## ${title}`, '', '| limit | value | beyond it |', '|---|--:|---|'].concat(
        rows.map((row) => `| ${row.join(' | ')} |`),
      ),
    ),
    '',
    'The bounds on sizes, connections and requests, which guard against broken or hostile input, are in',
    '[src/base/limits.ts](../../src/base/limits.ts) and [src/api/bounds.ts](../../src/api/bounds.ts), each with its reason.',
    '',
  ].join('\n');
}

function sections(constant: (name: string) => number): Record<string, readonly Limit[]> {
  return {
    'A cluster': [
      [
        'Safekeepers',
        count(bounds.safekeeperCountMax),
        'A longer list, or a selector that matches more pods, is refused',
      ],
      ['Members of one timeline', count(bounds.memberCountMax), 'A longer `spec.members` is refused'],
      [
        "Characters of the cluster's name",
        count(constant('CLUSTER_NAME_LENGTH_MAX')),
        'The name is refused, because it has to be a label value',
      ],
      [
        'Timelines in `status.records` of the cluster, which stores those that have no SafekeeperTimeline',
        count(bounds.recordCountMax),
        'Further timelines are stored only in the [ledger](inventory.md#the-ledger)',
      ],
      [
        'Timelines in the ledger, for all clusters of a namespace',
        count(LEDGER_TIMELINES),
        'The clusters report `RecordsIncomplete`. The value is for timelines with three members; with five members the limit is 80,000',
      ],
      [
        "Size of the cluster's object, which is etcd's limit",
        '1.5 MiB',
        'The status is not written. Tests show that the object fits with the other limits reached at once, for 128 safekeepers and five members a timeline, and for 32 safekeepers and 32 members',
      ],
      [
        'Time for which a healed timeline keeps its SafekeeperTimeline, with `timelines: UnderReplicated`',
        time(constant('KEPT_AFTER_HEALING_MS')),
        'The SafekeeperTimeline is deleted',
      ],
      [
        'Time for which a safekeeper without a pod is remembered',
        time(constant('FORGET_AFTER_MS')),
        'It is forgotten, if no timeline needs it',
      ],
    ],
    Recoveries: [
      [
        "WAL segments in one pull, which is Neon's own limit",
        count(limits.snapshotSegmentCountMax),
        'Only [`restore`](../guides/restore.md) can copy a timeline that has more segments (16 GiB) not yet in remote storage',
      ],
      [
        'WAL segments in one copy by `restore`',
        count(limits.copySegmentCountMax),
        'A copy of more segments (1.5 TiB) is refused',
      ],
      [
        'Timelines with a problem that the operator works on at once',
        count(constant('tracking COUNT_MAX')),
        'Further timelines are counted in the status, and wait for their turn',
      ],
      [
        'Timelines with a problem at one time, up to which each recovery gets its own events',
        count(constant('ITEMIZED_COUNT_MAX')),
        'Routine recoveries get no events of their own',
      ],
      [
        'Failed attempts of one recovery',
        count(constant('ATTEMPTS_BEFORE_STALLED')),
        'The timeline reports `RecoveryKeepsFailing`, and the operator keeps trying',
      ],
      ['Migrations that `replace` and `drain` run at once', count(constant('MIGRATIONS_MAX')), 'The others wait'],
    ],
    'Pods with `restore`': [
      [
        "Timelines that a pod's roster names",
        count(constant('NAMED_TIMELINES_MAX')),
        'The roster names only timelines with a problem, and `restore` reads the rest from the [ledger](inventory.md#the-ledger)',
      ],
      [
        "Size of a pod's annotations, which is Kubernetes' limit",
        `${constant('ANNOTATION_BYTES_MAX') / 1024} KiB`,
        'The roster names fewer timelines, repairs and decisions. `restore` reads the omitted timelines from the ledger. The omitted repairs and decisions need further restarts of the pod',
      ],
      [
        "Time that `restore` waits for a timeline's other members, on an empty disk",
        time(constant('MANAGED_WITNESS_TIMEOUT_MS')),
        '`restore` [seals](../guides/restore.md#seals) the timeline',
      ],
      [
        'Further time that it waits on an empty disk, if it finds its peers [by DNS](../guides/protection.md#while-no-operator-runs)',
        time(constant('DNS_CACHE_MS')),
        '`restore` seals the timeline',
      ],
      [
        "Time that `restore` waits for a timeline's other members, on a disk that has timelines",
        time(constant('USED_DISK_WITNESS_TIMEOUT_MS')),
        '`restore` seals the timeline',
      ],
      [
        'Replicas that are repaired when the operator restarts a pod',
        count(constant('REPAIR_TIMELINES_MAX')),
        'The rest need further restarts of the pod',
      ],
      [
        'Replicas that are repaired when you restart a pod yourself',
        count(constant('BAD_REPLICAS_MAX')),
        'The rest need further restarts of the pod',
      ],
      [
        'Time for the webhook to admit a pod',
        time(constant('WEBHOOK_TIMEOUT_SECONDS') * TIMES.s),
        '`protection.failurePolicy` decides whether the pod starts without `restore`',
      ],
      [
        'Size of the admission policy, for all clusters',
        `${constant('POLICY_BYTES_MAX') / 1024} KiB`,
        'If a cluster does not fit into the policy, only the webhook adds `restore` to its new pods',
      ],
      [
        'Time for peers to confirm [tails](../guides/restore.md#tails)',
        time(constant('TAILS_TIMEOUT_MS')),
        '`restore` copies every unconfirmed tail to quarantine',
      ],
      ['Entries of `status.protection.history`', count(constant('POD_EVENTS_MAX')), 'The oldest is dropped'],
      [
        'Entries of `status.protection.retainedVolumes`',
        count(constant('RETAINED_VOLUMES_MAX')),
        'The oldest is no longer listed, but its volume stays',
      ],
    ],
    Rescues: [
      [
        'Timelines that one restart of a pod rescues',
        count(constant('SEEDS_MAX')),
        'The rest need further restarts of the pod',
      ],
      [
        'Space in the status of the cluster for rescue decisions and bad replicas, of all safekeepers together',
        `${constant('REPAIR_BYTES_MAX') / 1024} KiB`,
        'Each safekeeper gets an equal share of the space, enough for at least one decision. The remaining decisions need further restarts',
      ],
      [
        'Time that a rescue spends in one phase',
        time(constant('PHASE_MS_MAX')),
        'The timeline reports `Stalled`, and the rescue keeps trying',
      ],
      [
        'Time for all phases of a rescue together',
        time(constant('RESCUE_MS_MAX')),
        'The timeline reports `Stalled`, and the rescue keeps trying',
      ],
      [
        'Lost branches that are stored for one timeline',
        count(constant('LOST_BRANCHES_MAX')),
        'All branches of that timeline count as lost',
      ],
    ],
  };
}

const count = (value: number) => value.toLocaleString('en-US');

function time(ms: number): string {
  const [unit, size] = Object.entries(TIMES).find(([, each]) => ms % each === 0) ?? ['ms', 1];
  return `${ms / size} ${unit}`;
}

/** Reads constants that stand beside the code that they bound. A part of the path goes before a name that several files have. */
function constantsOfSource(): (constant: string) => number {
  const sources = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => ({ path, text: readFileSync(join(SRC, path), 'utf8') }));
  return (constant) => {
    const [name = '', place = ''] = constant.split(' ').toReversed();
    const found = sources.filter(({ path, text }) => path.includes(place) && definitionOf(name, text) !== undefined);
    const value = found.length === 1 ? evaluate(name, found[0]!.text) : Number.NaN;
    if (Number.isNaN(value)) throw new Error(`scripts/docs/limits.ts: ${constant} is not one number in src`);
    return value;
  };
}

function definitionOf(name: string, text: string): string | undefined {
  return new RegExp(`^(?:export )?const ${name} = (.+);$`, 'm').exec(text)?.[1];
}

/** A product of numbers, and of other such constants in the same file. */
function evaluate(name: string, text: string): number {
  const factors = definitionOf(name, text)?.split(' * ') ?? ['?'];
  const numbers = factors.map((each) =>
    /^[A-Z_]+$/.test(each) ? evaluate(each, text) : Number(each.replaceAll('_', '')),
  );
  return numbers.reduce((product, each) => product * each);
}

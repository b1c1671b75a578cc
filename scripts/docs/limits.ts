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
    'These are the fixed limits that you may meet. Those that you can set are in [custom resources](custom-resources.md) and',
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
        'Timelines without an object that the status remembers',
        count(bounds.recordCountMax),
        'Only the [ledger](inventory.md#the-ledger) has the others',
      ],
      [
        'Timelines in the ledger, for all clusters of a namespace',
        count(LEDGER_TIMELINES),
        'The clusters report `RecordsIncomplete`. This is for three members; with five it is 80,000',
      ],
      [
        "Size of the cluster's object, which is etcd's limit",
        '1.5 MiB',
        'The status is not written. The other limits are tested together with 128 safekeepers and five members, and with 32 of each',
      ],
      [
        'Time for which a healed timeline keeps its object, with `timelines: UnderReplicated`',
        time(constant('KEPT_AFTER_HEALING_MS')),
        'The object is deleted',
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
        'Only [`restore`](../guides/restore.md) can copy a timeline with more than these 16 GiB outside remote storage',
      ],
      [
        'WAL segments in one copy by `restore`',
        count(limits.copySegmentCountMax),
        'The copy is refused. That is 1.5 TiB',
      ],
      [
        'Timelines in trouble that the operator works on at once',
        count(constant('tracking COUNT_MAX')),
        'The others wait, and are counted',
      ],
      [
        'Timelines in trouble whose recoveries each get events',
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
        'The roster names only those in trouble, and the [ledger](inventory.md#the-ledger) has the others',
      ],
      [
        "Size of a pod's annotations, which is Kubernetes' limit",
        `${constant('ANNOTATION_BYTES_MAX') / 1024} KiB`,
        'The roster names fewer timelines, repairs and decisions. The ledger has those timelines, and further restarts take the rest',
      ],
      [
        "Wait for a timeline's other members, on an empty disk",
        time(constant('MANAGED_WITNESS_TIMEOUT_MS')),
        '`restore` [seals](../guides/restore.md#seals) the timeline',
      ],
      [
        'The same wait on a disk with timelines',
        time(constant('USED_DISK_WITNESS_TIMEOUT_MS')),
        '`restore` seals the timeline',
      ],
      [
        'Replicas that one restart by the operator repairs',
        count(constant('REPAIR_TIMELINES_MAX')),
        'The others take further restarts',
      ],
      [
        'Replicas that one restart by you repairs',
        count(constant('BAD_REPLICAS_MAX')),
        'The others take further restarts',
      ],
      [
        'Time for the webhook to admit a pod',
        time(constant('WEBHOOK_TIMEOUT_SECONDS') * TIMES.s),
        '`protection.failurePolicy` decides whether the pod starts without `restore`',
      ],
      [
        'Size of the admission policy, for all clusters',
        `${constant('POLICY_BYTES_MAX') / 1024} KiB`,
        'The new pods of a cluster that does not fit depend on the webhook',
      ],
      [
        'Time for peers to confirm [tails](../guides/restore.md#tails)',
        time(constant('TAILS_TIMEOUT_MS')),
        'The others are copied',
      ],
      ['Entries of `status.protection.history`', count(constant('POD_EVENTS_MAX')), 'The oldest is dropped'],
      [
        'Entries of `status.protection.retainedVolumes`',
        count(constant('RETAINED_VOLUMES_MAX')),
        'The oldest is no longer listed, but its volume stays',
      ],
    ],
    Rescues: [
      ['Timelines that one restart of a pod rescues', count(constant('SEEDS_MAX')), 'The others take further restarts'],
      [
        'Size of the decisions and bad replicas of all safekeepers in the status',
        `${constant('REPAIR_BYTES_MAX') / 1024} KiB`,
        'Each safekeeper gets an equal share of the decisions, at least one, and the others take further restarts',
      ],
      [
        'Time in one phase',
        time(constant('PHASE_MS_MAX')),
        'The timeline reports `Stalled`, and the rescue keeps trying',
      ],
      ['Time for all phases together', time(constant('RESCUE_MS_MAX')), 'The same'],
      [
        'Lost branches that are stored for one timeline',
        count(constant('LOST_BRANCHES_MAX')),
        'All its branches count as lost',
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

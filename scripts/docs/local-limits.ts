import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

// Limits that users meet, but whose constants stand beside the code that they bound, not in src/base/limits.ts.

/** The constant's name, after a part of its file's path where several have that name; and what it limits. */
type LocalLimit = readonly [constant: string, description: string];

export const LOCAL_LIMITS: Readonly<Record<string, readonly LocalLimit[]>> = {
  Recoveries: [
    [
      'tracking COUNT_MAX',
      'Timelines in trouble that the operator works on at a time. The others wait, and are counted.',
    ],
    ['ITEMIZED_COUNT_MAX', 'Timelines in trouble up to which each routine recovery gets its own events.'],
    [
      'ATTEMPTS_BEFORE_STALLED',
      'Failed attempts after which a recovery reports `RecoveryKeepsFailing`. It goes on trying.',
    ],
    ['SETTLE_MAX_MS', 'Wait for a compute to win its election after a fence, before the copy begins anyway.'],
    ['FENCE_AGE_MAX_MS', 'Time for which further attempts reuse a fence, without another pause of commits.'],
    ['AHEAD_MS_MAX', 'Lead of a term over the clock beyond which a timeline reports `TermAheadOfClock`.'],
    ['MIGRATIONS_MAX', 'Migrations that `replace` and `drain` run at once.'],
    ['KEPT_AFTER_HEALING_MS', 'Time for which a healed timeline keeps its object, with `timelines: UnderReplicated`.'],
    ['FORGET_AFTER_MS', 'Time after which a safekeeper without a pod is forgotten, if no timeline needs it.'],
    ['OFFLOADED_INTERVAL_MS', 'Time between two checks that the WAL of an offloaded timeline can be read.'],
    ['CLUSTER_NAME_LENGTH_MAX', 'Characters of the name of a SafekeeperCluster, because it is a label value.'],
  ],
  Rescues: [
    ['SWEEP_INTERVAL_MS', "Time between two reads of a healthy timeline's position on the pageserver."],
    ['READING_AGE_MAX_MS', 'Age of that position beyond which no step of a rescue rests on it.'],
    ['SEEDS_MAX', 'Timelines that one restart of a protected pod rescues. More take further restarts.'],
    ['RESUME_MS_MAX', 'Wait for a running compute to send its WAL; up to ten times as long while WAL arrives.'],
    ['PHASE_MS_MAX', 'Time in one phase after which a rescue reports `Stalled`. It goes on trying.'],
    ['RESCUE_MS_MAX', 'The same for all its phases together.'],
    [
      'LOST_BRANCHES_MAX',
      'Lost branches that a rescue names. With that many, all branches of the timeline count as lost.',
    ],
  ],
  'The webhook': [
    [
      'WEBHOOK_TIMEOUT_SECONDS',
      'Time for one pod, its wait for a turn included. After it, `protection.failurePolicy` decides.',
    ],
    [
      'REVIEWS_AT_ONCE',
      'Pods that one replica of the operator reviews at once. Each request may have `requestBodyBytesMax`.',
    ],
    ['webhook CONNECTIONS_MAX', 'Connections to one replica.'],
    ['webhook LIFETIME_MS', 'Lifetime of the certificate that the operator issues for it.'],
    ['RENEW_BEFORE_MS', 'Time before its end at which the operator renews it.'],
    ['webhook LINGER_MS', 'Time for which a replica goes on serving after it was told to stop.'],
    ['webhook RELOAD_MS', 'Time until a changed certificate is in use.'],
  ],
  'Protected pods': [
    [
      'NAMED_TIMELINES_MAX',
      "Timelines that a pod's roster names. Of more, it names those in trouble, and peers list the others.",
    ],
    ['REPAIR_TIMELINES_MAX', 'Replicas that one restart by the operator repairs.'],
    ['BAD_REPLICAS_MAX', 'Replicas that the operator has found bad, and that a restart by you repairs.'],
    [
      'repair FIRST_PAUSE_MS',
      'Pause before a pod is restarted again for the same replicas. It grows with each restart.',
    ],
    ['repair PAUSE_MAX_MS', 'The longest of these pauses.'],
    ['STARTING_MS', 'Time for which a rollout takes a pod that is not ready for starting, not for broken.'],
    ['rehearsals INTERVAL_MS', "Time between two dry runs of a workload's next pod."],
    ['PROOF_RETRY_MS', 'Time between two restarts that only serve to prove that `restore` works.'],
    ['PULL_SECRETS_MAX', 'Entries of `protection.imagePullSecrets`.'],
    ['POD_EVENTS_MAX', 'Evictions, restarts and refills in `status.protection.history`.'],
    ['FINDING_COUNT_MAX', "Findings in a cluster's status."],
  ],
  '`restore` before a start': [
    ['first-look TIMEOUT_MS', 'Wait of a disk with timelines for unreachable peers and for the storage controller.'],
    ['ROSTER_TIMEOUT_MS', 'Wait of such a disk for a current roster, because the operator may be down.'],
    ['restore CHECK_TIMEOUT_MS', 'Time for checking its older segments, without `--deep`.'],
    ['USED_DISK_WITNESS_TIMEOUT_MS', "Its wait for a timeline's other members, before that timeline is sealed."],
    ['USED_DISK_ATTEMPTS_MAX', 'Its attempts to copy a timeline, before that is sealed.'],
    ['MANAGED_WITNESS_TIMEOUT_MS', "Wait of an empty disk in a protected pod for a timeline's other members."],
    ['LACKING_MAX', 'Timelines that its result names as missing.'],
  ],
  'The status page': [
    ['page FRESH_MS', 'Age of what it shows: all readers share one read of the API server for so long.'],
    ['page DETAILS_MAX', 'Single timelines that can be opened in that time.'],
  ],
};

const SRC = resolve(import.meta.dirname, '../../src');
const SOURCES = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, text: readFileSync(join(SRC, path), 'utf8') }));

/** Reads the constant from the source. It has to be a product of numbers, and of other such constants in its file. */
export function valueOf(constant: string): number {
  const [name = '', place = ''] = constant.split(' ').toReversed();
  const found = SOURCES.filter(({ path, text }) => path.includes(place) && definitionOf(name, text) !== undefined);
  const value = found.length === 1 ? evaluate(name, found[0]!.text) : Number.NaN;
  if (Number.isNaN(value)) throw new Error(`scripts/docs/local-limits.ts: ${constant} is not one number in src`);
  return value;
}

function definitionOf(name: string, text: string): string | undefined {
  return new RegExp(`^(?:export )?const ${name} = (.+);$`, 'm').exec(text)?.[1];
}

function evaluate(name: string, text: string): number {
  const factors = definitionOf(name, text)?.split(' * ') ?? ['?'];
  const numbers = factors.map((each) =>
    /^[A-Z_]+$/.test(each) ? evaluate(each, text) : Number(each.replaceAll('_', '')),
  );
  return numbers.reduce((product, each) => product * each);
}

import { OPERATOR_YOUNG_BYTES } from '../../src/cli/process/v8-tuning.ts';
import type { Kubernetes } from './kubernetes.ts';

const METRICS_URL = 'http://127.0.0.1:8080/metrics';
const STORED = [
  '/apis/safekeeper.dev/v1alpha1/safekeeperclusters',
  '/apis/safekeeper.dev/v1alpha1/safekeepertimelines',
  '/api/v1/namespaces/default/configmaps',
  '/api/v1/namespaces/default/pods',
];
/** By how much each figure may differ from one third of a run to the next. */
const TOLERANCES = {
  // V8 grows its space for new objects in a busy moment, and shrinks it in a calm one. The tolerance is that space's whole size.
  'MiB of young space': OPERATOR_YOUNG_BYTES / 2 ** 20,
  'MiB resident besides': 16,
  'MiB of live heap': 4,
  descriptors: 8,
  timers: 8,
  series: 40,
  'KiB stored': 8,
};

export type Footprint = Record<keyof typeof TOLERANCES, number>;

/** What the operator holds now, in its process and in Kubernetes. */
export async function readFootprint(kubernetes: Kubernetes): Promise<Footprint> {
  const heap = await kubernetes.operatorHeap();
  const page = await (await fetch(METRICS_URL, { signal: AbortSignal.timeout(60_000) })).text();
  const series = page.split('\n').filter((line) => /^\w/.test(line));
  const valueOf = (name: string) => {
    const line = series.find((each) => each.startsWith(`${name} `));
    if (line === undefined) throw new Error(`the operator has no metric ${name}`);
    return Number(line.slice(name.length));
  };
  const youngBytes = heap.find((space) => space.space_name === 'new_space')!.physical_space_size;
  return {
    'MiB of young space': youngBytes / 2 ** 20,
    'MiB resident besides': (valueOf('process_resident_memory_bytes') - youngBytes) / 2 ** 20,
    'MiB of live heap': heap.reduce((sum, space) => sum + space.space_used_size, 0) / 2 ** 20,
    descriptors: valueOf('process_open_fds'),
    timers: valueOf('nodejs_active_resources{type="Timeout"}'),
    series: series.length,
    'KiB stored': JSON.stringify(await Promise.all(STORED.map((path) => kubernetes.call(path)))).length / 2 ** 10,
  };
}

/** Compares the medians of the last two thirds. Caches and histories fill up in the first. */
export function compareThirds(samples: readonly Footprint[]) {
  const third = Math.floor(samples.length / 3);
  return Object.entries(TOLERANCES).map(([what, tolerance]) => {
    const [before, after] = [samples.slice(-2 * third, -third), samples.slice(-third)].map(
      (part) => part.map((each) => each[what]).sort((a, b) => a - b)[Math.floor(third / 2)],
    );
    return { what, before, after, isLevel: after <= before + tolerance };
  });
}

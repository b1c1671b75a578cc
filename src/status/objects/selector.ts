import { labels, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { KubeClient, Selection } from '../../kube/kube-client.ts';
import { listObjects } from './objects.ts';

/** The labels that the operator puts on the timelines that it creates, each with the spec field that has the same value. */
const VALUES: ReadonlyMap<string, (spec: SafekeeperTimeline['spec']) => string> = new Map([
  [labels.cluster, ({ clusterRef }) => clusterRef.name],
  [labels.tenant, ({ tenantId }) => tenantId],
  [labels.timeline, ({ timelineId }) => timelineId],
]);

/** One requirement: `key=value`, `key!=value`, `key in (a,b)` or `key notin (a,b)`. */
const REQUIREMENT = /^\s*([^\s=!(),]+)\s*(?:(==?|!=)\s*([^\s,()]*)|\s(in|notin)\s*\(([^()]*)\))\s*$/;
/** Splits at commas outside of parentheses. */
const REQUIREMENTS = /(?:[^,(]|\([^)]*\)?)+/g;

/**
 * A label selector in two parts. The requirements on the operator's own labels (`keys`) are checked against a
 * timeline's spec by `matches`. The other requirements (`rest`) are left to the API server.
 */
export interface SplitSelector {
  readonly keys: readonly string[];
  readonly rest: string;
  readonly matches: (timeline: SafekeeperTimeline) => boolean;
}

/**
 * Splits off the requirements on the operator's own labels, and checks them against the spec instead. Timelines that people have created
 * lack those labels, but have the same spec fields.
 */
export function splitSelector(selector: string): SplitSelector {
  const rest: string[] = [];
  const tests = new Map<string, (spec: SafekeeperTimeline['spec']) => boolean>();
  for (const requirement of selector.match(REQUIREMENTS) ?? []) {
    const [, key = '', equality, value = '', set, values = ''] = REQUIREMENT.exec(requirement) ?? [];
    const valueOf = VALUES.get(key);
    if (valueOf === undefined) {
      rest.push(requirement);
      continue;
    }
    const wanted = equality === undefined ? values.split(',').map((each) => each.trim()) : [value];
    const isWanted = equality !== '!=' && set !== 'notin';
    const before = tests.get(key);
    tests.set(key, (spec) => wanted.includes(valueOf(spec)) === isWanted && (before === undefined || before(spec)));
  }
  return {
    keys: [...tests.keys()],
    rest: rest.join(','),
    matches: ({ spec }) => [...tests.values()].every((test) => test(spec)),
  };
}

/**
 * Like {@link listObjects}, for timelines. It also finds timelines that people have created without the operator's
 * labels, if their spec has the values that the label selector asks for.
 */
export async function* listTimelines(
  client: KubeClient,
  selection: Selection,
  signal: AbortSignal,
  onRestart: () => void,
): AsyncGenerator<SafekeeperTimeline> {
  const { keys } = splitSelector(selection.labelSelector ?? '');
  const unlabelled = await listUnlabelled(client, selection, signal);
  yield* unlabelled;
  let isVoid = false;
  const restart = () => {
    isVoid = true;
    onRestart();
  };
  for await (const timeline of listObjects<SafekeeperTimeline>(client, TIMELINE_RESOURCE, selection, signal, restart)) {
    if (isVoid) yield* unlabelled;
    isVoid = false;
    // The API server lets an object without the label match `!=` and `notin`. Skip such objects: `listUnlabelled` has judged them by their
    // spec.
    const isLabelled = keys.length === 0 || keys.some((key) => timeline.metadata.labels?.[key] !== undefined);
    if (isLabelled) yield timeline;
  }
  if (isVoid) yield* unlabelled;
}

async function listUnlabelled(
  client: KubeClient,
  selection: Selection,
  signal: AbortSignal,
): Promise<SafekeeperTimeline[]> {
  const { keys, rest, matches } = splitSelector(selection.labelSelector ?? '');
  if (keys.length === 0) return [];
  const labelSelector = [...(rest === '' ? [] : [rest]), ...keys.map((key) => `!${key}`)].join(',');
  const found: SafekeeperTimeline[] = [];
  const restart = () => void found.splice(0);
  const all = listObjects<SafekeeperTimeline>(
    client,
    TIMELINE_RESOURCE,
    { ...selection, labelSelector },
    signal,
    restart,
  );
  for await (const timeline of all) if (matches(timeline)) found.push(timeline);
  return found;
}

import { nameAll } from '../../base/text.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';

const NAMES_SHOWN = 3;

/**
 * Names the seals of timelines that the operator does not know, as after a wipe whose loss was forgotten. No restart lifts
 * them: a SafekeeperCluster that was created again has forgotten a real loss just as well.
 */
export function describeForgottenSeals({ podSearch, timelines, presence }: ClusterRuntime): string | undefined {
  const pods = podSearch?.pods?.filter(({ sealed }) => sealed !== undefined && sealed.count > 0) ?? [];
  if (pods.length === 0 || timelines.unnamedCount > 0) return undefined;
  // One that is away may list them.
  if ([...presence.views.values()].some(({ state }) => state.kind === 'Unreachable')) return undefined;
  const forgotten = new Set(pods.flatMap(({ sealed }) => sealed?.timelines ?? []));
  for (const { name } of timelines.values()) forgotten.delete(name.timelineId);
  if (forgotten.size === 0) return undefined;
  const holders = pods.filter(({ sealed }) => sealed?.timelines.some((id) => forgotten.has(id)) === true);
  const ids = [...forgotten].slice(0, NAMES_SHOWN).join(', ');
  const more = forgotten.size > NAMES_SHOWN ? ' and others' : '';
  return `${ids}${more}, in ${nameAll(
    'pod',
    holders.map(({ name }) => name),
  )}`;
}

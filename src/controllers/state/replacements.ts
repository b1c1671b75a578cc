import type { ClusterSpec } from '../../api/cluster-spec.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { Replacements } from '../../domain/members/replacement.ts';
import { assessor } from './assessment.ts';
import type { TimelineRecord } from './record.ts';
import type { TimelineTable } from './table.ts';
import type { SafekeeperView } from '../access/inventory/inventory.ts';

/** Whether the safekeeper is unreachable, and that is expected because `spec.replace` names it as replaced. */
export function isGoneForGood({ replace }: Pick<ClusterSpec, 'replace'>, { id, state }: SafekeeperView): boolean {
  return replace.has(id) && state.kind === 'Unreachable';
}

/**
 * Maps each safekeeper in `spec.replace` or `spec.drain` to the safekeeper that takes over its timelines. This applies to timelines with a
 * membership configuration. Example: if safekeeper 1 is drained to 4, and 4 is replaced by 5, the timelines of 1 go to 5.
 */
export function movesOf({ replace, drain }: Pick<ClusterSpec, 'replace' | 'drain'>): Replacements {
  if (drain.size === 0) return replace;
  const moves = new Map([...[...drain].map(([id, to]) => [id, replace.get(to) ?? to] as const), ...replace]);
  // Drop moves in which a safekeeper would take its own place.
  return new Map([...moves].filter(([id, by]) => id !== by));
}

/**
 * The progress of `spec.replace` and `spec.drain`; undefined if both are empty. The totals include timelines that have not begun to move.
 * Otherwise the work would look finished right after the spec has changed.
 */
export function countReplacements(
  spec: Pick<ClusterSpec, 'replace' | 'drain'>,
  table: TimelineTable,
): SafekeeperClusterStatus['replacements'] {
  const moves = movesOf(spec);
  if (moves.size === 0) return undefined;
  const assess = assessor(table.inventory);
  const records = [...table.values()].filter(({ verdict }) => verdict?.isObsolete !== true);
  return [...moves].map(([id, by]) => {
    const view = table.inventory.views.get(id);
    // A timeline counts as moved only once the old safekeeper no longer lists it. A leftover replica there is dangerous: when the storage
    // controller deletes it later, the timeline's WAL is removed from remote storage too.
    const hasLeft = ({ memberFacts, name }: TimelineRecord) =>
      memberFacts.hasMoved && !(view?.state.kind === 'Reachable' && view.timelines?.has(name.key) === true);
    const moving = records.filter(({ memberFacts }) => memberFacts.replaced.includes(id));
    const others = records.filter(
      ({ memberFacts: { replaced, members, holders } }) =>
        !replaced.includes(id) && (members.length > 0 ? members : holders).includes(id),
    );
    return {
      safekeeper: Number(id),
      by: Number(by),
      timelines: moving.length + others.length,
      copied: moving.filter((record) => hasLeft(record) && assess(record).state === 'Redundant').length,
      waiting: moving.filter(({ memberFacts }) => !memberFacts.computeHasList).length,
      // Sort the problems, so that the same one is shown each time and the status does not change.
      problem: moving.flatMap(({ verdict }) => verdict?.migrationProblem ?? []).sort()[0],
    };
  });
}

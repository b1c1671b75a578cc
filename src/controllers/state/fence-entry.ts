import type { FenceEntry, SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Fence } from '../../domain/recovery/fence.ts';
import { parseSafekeeperId } from '../../domain/ids.ts';
import type { ProcessStart } from '../../domain/observation.ts';
import { parseTerm } from '../../domain/term.ts';

/** The fence in the form of the status. */
export function fenceEntry({ term, decidedAtMs, lost }: Fence): FenceEntry {
  return {
    term: String(term),
    decidedAt: new Date(decidedAtMs).toISOString(),
    lost: [...lost].map(([id, process]) => ({
      safekeeperId: Number(id),
      processStartedAt: new Date(process).toISOString(),
    })),
  };
}

/** Undefined without one. The next recovery then decides on a new fence, which costs an interruption but no commit. */
export function rememberedFence({ fence }: SafekeeperTimelineStatus): Fence | undefined {
  const term = parseTerm(fence?.term ?? '');
  const decidedAtMs = Date.parse(fence?.decidedAt ?? '');
  if (fence === undefined || term === undefined || Number.isNaN(decidedAtMs)) return undefined;
  const lost = fence.lost.flatMap(({ safekeeperId, processStartedAt }) => {
    const id = parseSafekeeperId(safekeeperId);
    const process = Date.parse(processStartedAt);
    return id === undefined || Number.isNaN(process) ? [] : [[id, process as ProcessStart] as const];
  });
  return { term, decidedAtMs, lost: new Map(lost) };
}

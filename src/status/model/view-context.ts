import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { RecoveryEntry } from '../../api/timeline-status.ts';
import type { Glyphs } from '../../terminal/glyphs.ts';

/** How objects are shown, and which command showed them. */
export interface ViewContext {
  /** Width of a line; infinite when lines are not limited. */
  readonly width: number;
  readonly glyphs: Glyphs;
  readonly nowMs: number;
  /** Whether to show all details of a timeline, even if it is healthy. */
  readonly isDetailed: (timeline: SafekeeperTimeline) => boolean;
  /** Whether there are objects of several namespaces. */
  readonly showNamespace: boolean;
  /** Whether the namespace is the context's, so that commands need not name it. */
  readonly isContextNamespace: boolean;
  /** `kubectl safekeepers`: begins suggested commands. */
  readonly program: string;
  /** ` --context prod`: ends suggested commands, so that they use the same API server. */
  readonly connectionArguments: string;
  /** Bytes per second of the recovery of the object `key` (namespace/name). */
  readonly rateOf: (key: string, recovery: RecoveryEntry) => number | undefined;
}

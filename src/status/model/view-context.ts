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
  /** Whether names are shown with their namespace, because the output covers all namespaces. */
  readonly showNamespace: boolean;
  /** Whether the namespace is the default of the kubeconfig's context, so that suggested commands need no `-n`. */
  readonly isContextNamespace: boolean;
  /** The program's name, with which suggested commands begin, for example `kubectl safekeepers`. */
  readonly program: string;
  /**
   * Flags such as ` --context prod`. They are appended to suggested commands, so that those reach the same API server.
   */
  readonly connectionArguments: string;
  /** Bytes per second of the recovery of the object `key` (namespace/name). */
  readonly rateOf: (key: string, recovery: RecoveryEntry) => number | undefined;
}

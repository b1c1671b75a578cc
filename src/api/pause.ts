import { assertNever } from '../base/assert.ts';
import { formatTimestamp } from '../base/clock.ts';
import { annotations } from './names.ts';
import type { ObjectMetadata } from './resources.ts';

/** Whether the operator may act on an object, and if not, until when. */
export type Pause =
  | { readonly kind: 'running' }
  /** Paused by `spec.paused`, until a person changes it. */
  | { readonly kind: 'paused' }
  /** Paused by the annotation `safekeeper.dev/paused-until`, until the time that it names. */
  | { readonly kind: 'paused-until'; readonly untilMs: number }
  /**
   * The annotation `safekeeper.dev/paused-until` has no valid time. Whoever set it wanted a pause, so the object stays paused until the
   * annotation is corrected.
   */
  | { readonly kind: 'unreadable'; readonly message: string };

const RFC_3339 = /^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt][0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?([Zz]|[+-][0-9]{2}:[0-9]{2})$/;

/** Evaluates `spec.paused` and the annotation `safekeeper.dev/paused-until` at the wall time `nowMs`. */
export function readPause(paused: boolean, metadata: Pick<ObjectMetadata, 'annotations'>, nowMs: number): Pause {
  if (paused) return { kind: 'paused' };
  const value = metadata.annotations?.[annotations.pausedUntil];
  if (value === undefined) return { kind: 'running' };
  const untilMs = RFC_3339.test(value) ? Date.parse(value) : Number.NaN;
  if (Number.isNaN(untilMs)) {
    return {
      kind: 'unreadable',
      message: `the annotation ${annotations.pausedUntil} must be an RFC 3339 time like 2030-01-31T18:00:00Z`,
    };
  }
  return untilMs > nowMs ? { kind: 'paused-until', untilMs } : { kind: 'running' };
}

/** The time in ms until the pause ends by itself. Infinity if the pause has no end time, or if there is no pause. */
export function endsAfterMs(pause: Pause, nowMs: number): number {
  return pause.kind === 'paused-until' ? pause.untilMs - nowMs : Number.POSITIVE_INFINITY;
}

/** A sentence that says why the object is paused; undefined if it is not paused. `what` is the kind of the object. */
export function describePause(pause: Pause, what: 'cluster' | 'timeline'): string | undefined {
  switch (pause.kind) {
    case 'running':
      return undefined;
    case 'paused':
      return `Paused by spec.paused of the ${what}.`;
    case 'paused-until':
      return `Paused until ${formatTimestamp(pause.untilMs)} by the ${what}'s annotation ${annotations.pausedUntil}.`;
    case 'unreadable':
      return `Paused, because ${pause.message}.`;
    default:
      return assertNever(pause);
  }
}

import type { TimelineRow } from './timeline-row.ts';

/** Shows the steps of the demo. Disposing it restores the terminal. */
export interface StoryView extends Disposable {
  /** A step has started. `detail` is called each time it is shown. */
  begin(text: string, detail?: () => string): void;
  /** A step is done. */
  done(text: string): void;
  /** Current state of the timelines. */
  show(rows: readonly TimelineRow[]): void;
}

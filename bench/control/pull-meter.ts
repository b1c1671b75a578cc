/** Start and end in ms since the epoch. */
type Interval = readonly [number, number];

/** A real safekeeper logs the start and the end of each request. */
const REQUEST_LINE = /^(\S+) .*path=\/v1\/pull_timeline request_id=([\w-]+)\}: (Handling request|Request handled)/;

/** Finds out from the recipient's log when pulls were running. */
export class PullMeter {
  readonly pulls: Interval[] = [];
  private readonly startedMs = new Map<string, number>();

  readonly readLine = (line: string): void => {
    if (line.includes('"timeline pulled"')) {
      const { time, elapsedMs } = JSON.parse(line) as { time: string; elapsedMs: number };
      this.pulls.push([Date.parse(time) - elapsedMs, Date.parse(time)]);
    }
    const [, time = '', request] = REQUEST_LINE.exec(line) ?? [];
    if (request === undefined) return;
    const startedMs = this.startedMs.get(request);
    if (startedMs === undefined) this.startedMs.set(request, Date.parse(time));
    else this.pulls.push([startedMs, Date.parse(time)]);
  };

  /** In ms since the epoch. */
  get firstPullMs(): number {
    if (this.pulls.length === 0) throw new Error("the recipient's log shows no pull");
    return Math.min(...this.pulls.map(([start]) => start));
  }

  /** The share of the time from the first pull until `endMs` in which none was running. */
  idleFraction(endMs: number): number {
    return 1 - unionMs(this.pulls) / (endMs - this.firstPullMs);
  }
}

/** Time in ms during which at least one of the intervals was running. */
function unionMs(intervals: readonly Interval[]): number {
  let total = 0;
  let until = Number.NEGATIVE_INFINITY;
  for (const [start, end] of [...intervals].sort((a, b) => a[0] - b[0])) {
    if (end <= until) continue;
    total += end - Math.max(start, until);
    until = end;
  }
  return total;
}

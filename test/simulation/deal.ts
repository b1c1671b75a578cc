import type { Entry } from './entries.ts';
import { KNOWN_SEEDS } from './known-seeds.ts';
import { Summary, type Verdict } from './summary.ts';

/** Does one thing at a time. */
export interface Player {
  judge(entry: Entry): Promise<Verdict>;
  /** Shrinks the history, and tells how it fails. */
  explain(entry: Entry, kind: string): Promise<string>;
}

const PROGRESS_INTERVAL = 1_000;

/**
 * Gives each entry to the next free player, and prints a summary. The first `shrunkMax` failures of each kind are explained;
 * with 0, every failure gets a line at once. Returns the failing entries by kind.
 */
export async function deal(
  entries: readonly Entry[],
  players: readonly Player[],
  shrunkMax: number,
  print: (line: string) => void,
  knownSeeds = KNOWN_SEEDS,
): Promise<ReadonlyMap<string, readonly Entry[]>> {
  const summary = new Summary(knownSeeds);
  const uncounted = new Map<number, Verdict>();
  const unexplained: Array<[Entry, kind: string]> = [];
  let dealtCount = 0;

  // In the order of the entries, so that neither the summary nor the choice of what is shrunk depends on who was faster.
  const countVerdicts = () => {
    for (let verdict; (verdict = uncounted.get(summary.count));) {
      const entry = entries[summary.count]!;
      uncounted.delete(summary.count);
      summary.add(entry, verdict);
      const kind = verdict.failure?.kind;
      const alike = summary.failing.get(kind ?? '') ?? [];
      if (kind !== undefined && alike.at(-1) === entry && alike.length <= shrunkMax) unexplained.push([entry, kind]);
      if (summary.count % PROGRESS_INTERVAL === 0) print(summary.progress);
    }
  };
  const judge = async (player: Player, at: number) => {
    const verdict = await player.judge(entries[at]!);
    const { failure } = verdict;
    if (failure && shrunkMax === 0)
      print(`${entries[at]!.title}: ${failure.kind}: ${failure.detail.replaceAll(/\s*\n\s*/g, ' ')}`);
    uncounted.set(at, verdict);
    countVerdicts();
  };
  const occupy = (player: Player) => {
    const failed = unexplained.shift();
    if (failed) return player.explain(...failed).then((text) => print(text));
    return dealtCount < entries.length ? judge(player, dealtCount++) : undefined;
  };

  const busy = new Map<Player, Promise<unknown>>();
  for (;;) {
    for (const player of players) {
      const work = busy.has(player) ? undefined : occupy(player)?.then(() => busy.delete(player));
      if (work) busy.set(player, work);
    }
    if (busy.size === 0) break;
    await Promise.race(busy.values());
  }
  for (const line of summary.lines()) print(line);
  return summary.failing;
}

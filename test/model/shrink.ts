import type { Emit, Invariant } from './consensus.ts';
import type { Search } from './explore.ts';
import { Model } from './model.ts';
import { State } from './state.ts';
import { type Step, stepTo } from './step.ts';

/** A history that leads to a violation. */
interface Way {
  readonly invariant: Invariant;
  readonly steps: readonly Step[];
  readonly trace: readonly string[];
}

/** Removes steps one by one, as long as the rest still leads to a violation. */
export function shrink(search: Search, steps: readonly Step[]): Way {
  const model = new Model(search.variant, search.bounds);
  let shortest = replay(model, search, steps);
  if (shortest === undefined) throw new Error('the way to a violation cannot be gone again');
  for (let before = Infinity; shortest.steps.length < before;) {
    before = shortest.steps.length;
    for (let at = shortest.steps.length - 1; at >= 0; at--) {
      const shorter = replay(model, search, shortest.steps.toSpliced(at, 1));
      if (shorter !== undefined && shorter.steps.length < shortest.steps.length) shortest = shorter;
    }
  }
  return shortest;
}

/** Takes the steps that are possible, until one violates an invariant. */
function replay(model: Model, { bounds, invariants }: Search, steps: readonly Step[]): Way | undefined {
  const [state, next, after] = [new State(bounds), new State(bounds), new State(bounds)];
  const taken: Step[] = [];
  const trace: string[] = [];
  for (const step of steps) {
    let found: Step | undefined;
    let line = '';
    let invariant: Invariant | undefined;
    const emit: Emit = (reached, action, actor, member, judged) => {
      const violated = judged !== undefined && invariants.includes(judged) ? judged : undefined;
      const candidate = stepTo(reached, action, actor, member);
      const isWanted = violated !== undefined || (found === undefined && isSame(candidate, step));
      if (invariant !== undefined || !isWanted) return;
      invariant = violated;
      found = candidate;
      line = model.describe(reached, action, actor, member, violated);
      after.copyFrom(reached);
    };
    model.steps(state, next, emit);
    if (found === undefined) continue;
    taken.push(found);
    trace.push(line);
    if (invariant !== undefined) return { invariant, steps: taken, trace };
    state.copyFrom(after);
  }
  return undefined;
}

function isSame(a: Step, b: Step): boolean {
  return a.action === b.action && a.actor === b.actor && a.member === b.member && a.floor === b.floor;
}

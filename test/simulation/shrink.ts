import type { History } from './history.ts';
import { PLAIN_SETUP } from './setup.ts';

/** Simplifies a history for as long as it `fails`. */
export async function shrink(history: History, fails: (history: History) => Promise<boolean>): Promise<History> {
  for (const candidate of simplerThan(history)) if (await fails(candidate)) return await shrink(candidate, fails);
  return history;
}

function* simplerThan(history: History): Generator<History> {
  const { steps, setup } = history;
  for (const size of new Set([Math.ceil(steps.length / 2) || 1, 1])) {
    for (let at = steps.length - size; at >= 0; at -= size) yield { ...history, steps: steps.toSpliced(at, size) };
  }
  for (const [name, plain] of Object.entries(PLAIN_SETUP)) {
    if ((name === 'source' && setup.isProtected) || (name === 'isProtected' && setup.nodes !== 'None')) continue;
    if (setup[name as keyof typeof setup] !== plain) yield { ...history, setup: { ...setup, [name]: plain } };
  }
}

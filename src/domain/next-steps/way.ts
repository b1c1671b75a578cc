import type { Advice } from '../advice.ts';

/** A way out that costs something. It is never the recommended step. */
export interface Alternative extends Advice {
  /** Completes "only if". */
  readonly onlyIf: string;
  /** Completes "Its price:". */
  readonly price: string;
}

/** A harmless step, or an alternative to it. */
export type Way = Advice | Alternative;

export function isAlternative(way: Way): way is Alternative {
  return 'price' in way;
}

/** Puts the mark, the condition and the price of an alternative before its text, so that nobody reads the command first. */
export function marked(way: Way): Advice {
  if (!isAlternative(way)) return way;
  const { onlyIf, price, text, ...rest } = way;
  return { ...rest, text: `Alternative, only if ${onlyIf}. Its price: ${price}. ${text}` };
}

const MARKED = /^(.*?)\. Alternative, only if (.*?)\. Its price: (.*?)\. (.*)$/s;

/** The reverse of {@link marked}. A status stores a step and its alternative as one text, with the alternative's command. */
export function splitMarked(stored: string): readonly [Advice, Alternative] | undefined {
  const [, step, onlyIf = '', price = '', text = ''] = MARKED.exec(stored) ?? [];
  return step === undefined ? undefined : [{ text: step }, { onlyIf, price, text }];
}

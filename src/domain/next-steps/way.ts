import type { Advice } from '../advice.ts';

/** A way out that costs something. It is never the recommended step. */
export interface Alternative extends Advice {
  /** Completes "only if". */
  readonly onlyIf: string;
  /** Completes "Its price:". */
  readonly price: string;
  /** A second step, to be taken after this alternative. */
  readonly sequel?: Advice;
}

/** A harmless step, or an alternative to it. */
export type Way = Advice | Alternative;

export function isAlternative(way: Way): way is Alternative {
  return 'price' in way;
}

/** Begins the text of an alternative with "Alternative", its condition and its price, so that nobody reads the command before those. */
export function marked(way: Way): Advice {
  if (!isAlternative(way)) return way;
  const { onlyIf, price, text, sequel: _sequel, ...rest } = way;
  return { ...rest, text: `Alternative, only if ${onlyIf}. Its price: ${price}. ${text}` };
}

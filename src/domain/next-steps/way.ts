import type { Advice } from '../advice.ts';

/** Advice that solves a problem by giving something up, such as a disk. An alternative is never the recommended step. */
export interface Alternative extends Advice {
  /** When a person may choose this alternative. The text is shown after the words "only if". */
  readonly onlyIf: string;
  /** What this alternative gives up. The text is shown after the words "Its price:". */
  readonly price: string;
  /** A second step, to be taken after this alternative. */
  readonly sequel?: Advice;
}

/** One way to solve a problem: ordinary advice, or an `Alternative`, which gives something up, such as a disk. */
export type Way = Advice | Alternative;

export function isAlternative(way: Way): way is Alternative {
  return 'price' in way;
}

/**
 * Puts the word "Alternative", the condition and the price in front of an alternative's text, so that people read them
 * before they reach the command.
 */
export function marked(way: Way): Advice {
  if (!isAlternative(way)) return way;
  const { onlyIf, price, text, sequel: _sequel, ...rest } = way;
  return { ...rest, text: `Alternative, only if ${onlyIf}. Its price: ${price}. ${text}` };
}

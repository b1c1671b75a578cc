/** Symbols for terminals with and without Unicode. */
export interface Glyphs {
  readonly done: string;
  readonly doing: string;
  readonly full: string;
  readonly empty: string;
  readonly ellipsis: string;
  readonly needsYou: string;
  readonly atRisk: string;
  readonly unseen: string;
  readonly redundant: string;
  /** Before a suggested command. */
  readonly todo: string;
  /** Precedes the number of bytes by which a replica is behind. */
  readonly minus: string;
}

export const UNICODE_GLYPHS: Glyphs = {
  done: '✔',
  doing: '●',
  full: '█',
  empty: '░',
  ellipsis: '…',
  needsYou: '✖',
  atRisk: '▲',
  unseen: '○',
  redundant: '●',
  todo: '→',
  minus: '−',
};

export const ASCII_GLYPHS: Glyphs = {
  done: '+',
  doing: '>',
  full: '#',
  empty: '.',
  ellipsis: '~',
  needsYou: 'x',
  atRisk: '!',
  unseen: '?',
  redundant: '*',
  todo: '->',
  minus: '-',
};

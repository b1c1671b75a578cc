/** A history that a campaign plays. */
export interface Entry {
  readonly title: string;
  /** A value of REPLAY. */
  readonly history: string;
  /** Absent for a saved history. */
  readonly seed?: number;
}

export function entryOf(seed: number): Entry {
  return { title: `Seed ${seed}`, history: `${seed}`, seed };
}

/** Reads a file like known.txt: after a comment come paragraphs that begin with a title and a value of REPLAY. */
export function parseEntries(text: string): Entry[] {
  const [, ...paragraphs] = text.trim().split(/\n\s*\n/);
  if (paragraphs.length === 0) throw new Error('no history follows the first paragraph, which is a comment');
  return paragraphs.map((paragraph) => {
    const [title = '', history = ''] = paragraph.split('\n').map((line) => line.trim());
    if (!/^(\d+|\{.*\})$/.test(history)) throw new Error(`the line after "${title}" is no value of REPLAY`);
    return { title, history };
  });
}

import { type Action, type Address, commandOf } from '../advice.ts';

/** Text with links and code. The manual renders it as Markdown, and the status as plain text. */
export type Prose = string | readonly Phrase[];

type Phrase = string | Action | Marked;

/** A link into the manual if it has `href`, and otherwise text that is shown as code. */
interface Marked {
  readonly text: string;
  readonly href?: string;
}

export function prose(texts: TemplateStringsArray, ...phrases: Phrase[]): Prose {
  return texts.flatMap((text, index) => [text, phrases[index] ?? '']);
}

export function code(text: string): Phrase {
  return { text };
}

export function link(text: string, href: string): Phrase {
  return { text, href };
}

export function writeProse(phrases: Prose, address: Address, mark = ({ text }: Marked) => text): string {
  const write = (phrase: Phrase) =>
    typeof phrase === 'string' ? phrase : mark('kind' in phrase ? { text: commandOf(phrase, address) } : phrase);
  return [phrases].flat().map(write).join('');
}

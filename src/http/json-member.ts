import { Failure } from '../base/failure.ts';
import { StringSkipper } from './json-strings.ts';

const [QUOTE, COLON, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('":,[]{}');

/**
 * Yields the raw text of one field's value while a JSON object arrives, so that a large array in that field can be read
 * piece by piece. Other fields are skipped. Throws a Failure `InvalidJson` if the text is not a complete object with
 * that field. A part of the value may have been yielded before that failure.
 */
export async function* readJsonMember(body: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  const scanner = new MemberScanner(name);
  for await (const chunk of body) {
    const value = scanner.scan(chunk);
    if (value !== undefined) yield value;
  }
  if (!scanner.isWhole) throw invalid(`it is not a complete JSON object with the field ${name}`);
}

/** Tracks the nesting of JSON byte by byte. That is safe in UTF-8, where no multi-byte character has ASCII bytes. */
class MemberScanner {
  /** The wanted name as it is written, with its quotes. */
  private readonly name: Buffer;
  private depth = 0;
  private readonly strings = new StringSkipper();
  private place: 'Before' | 'Inside' | 'After' = 'Before';
  /** How many bytes of the latest top-level string have matched `name` so far; -1 once a byte has differed. */
  private matched = 0;
  private hasEnded = false;

  constructor(name: string) {
    this.name = Buffer.from(JSON.stringify(name));
  }

  /** Whether the object has been closed, and had the member. */
  get isWhole(): boolean {
    return this.hasEnded && this.place === 'After';
  }

  /** Returns the part of the chunk that belongs to the member's value, if there is any. */
  // oxlint-disable-next-line complexity
  scan(chunk: Buffer): Buffer | undefined {
    let start = this.place === 'Inside' ? 0 : undefined;
    let end = chunk.length;
    const first = this.strings.resume(chunk);
    this.match(chunk, 0, first);
    for (let at = first; at < chunk.length; at++) {
      const byte = chunk[at];
      if (byte === QUOTE) {
        const opening = at;
        at = this.strings.skip(chunk, at + 1);
        this.matched = 0;
        this.match(chunk, opening, at + 1);
      } else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) {
        if (this.depth === 0 && (byte === OPEN_ARRAY || this.hasEnded)) throw invalid('it is not an object');
        this.depth++;
      } else if (byte === COLON && this.depth === 1 && this.place === 'Before' && this.matched === this.name.length) {
        this.place = 'Inside';
        start = at + 1;
      } else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY || (byte === COMMA && this.depth === 1)) {
        if (this.depth === 1 && this.place === 'Inside') {
          this.place = 'After';
          end = at;
        }
        if (byte !== COMMA) this.close();
      }
    }
    return start === undefined ? undefined : chunk.subarray(start, end);
  }

  private match(chunk: Buffer, from: number, to: number): void {
    if (this.depth !== 1) return;
    for (const byte of chunk.subarray(from, to))
      if (this.matched >= 0) this.matched = this.name[this.matched] === byte ? this.matched + 1 : -1;
  }

  private close(): void {
    this.depth--;
    if (this.depth < 0) throw invalid('it has more closing brackets than opening ones');
    if (this.depth === 0) this.hasEnded = true;
  }
}

function invalid(problem: string): Failure {
  return new Failure('InvalidJson', `not valid JSON: ${problem}`, { retry: 'never' });
}

import { Failure } from '../base/failure.ts';
import { StringSkipper } from './json-strings.ts';

const [QUOTE, COLON, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('":,[]{}');

/**
 * Yields the text of one member of an arriving JSON object, so that a list in it can be read piece by piece. Other
 * members are skipped. Throws a Failure `InvalidJson` when the text is not a whole object with that member; what was
 * yielded before the failure is then only a part.
 */
export async function* readJsonMember(body: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  const scanner = new MemberScanner(name);
  for await (const chunk of body) {
    const value = scanner.scan(chunk);
    if (value !== undefined) yield value;
  }
  if (!scanner.isWhole) throw invalid(`it is not a complete JSON object with the field ${name}`);
}

/** Tracks the nesting byte by byte. In UTF-8 no part of another character equals one of these bytes. */
class MemberScanner {
  /** The wanted name as it is written, with its quotes. */
  private readonly name: Buffer;
  private depth = 0;
  private readonly strings = new StringSkipper();
  private place: 'Before' | 'Inside' | 'After' = 'Before';
  /** Bytes of the last text directly in the object that equal the name, or -1 when one differs. */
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

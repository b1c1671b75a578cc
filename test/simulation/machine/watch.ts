import { Failure } from '../../../src/base/failure.ts';

/** The body of a Kubernetes watch: lines that arrive until it is ended or cut. */
export class Watch {
  private readonly lines: string[] = [];
  private ending: 'Ended' | Error | undefined;
  private wake: (() => void) | undefined;

  get isOpen(): boolean {
    return this.ending === undefined;
  }

  send(type: string, object: unknown): void {
    if (!this.isOpen) return;
    this.lines.push(`${JSON.stringify({ type, object })}\n`);
    this.wake?.();
  }

  end(): void {
    this.ending ??= 'Ended';
    this.wake?.();
  }

  destroy(error: Error = new Failure('Unreachable', 'the watch was cut')): void {
    this.ending ??= error;
    this.wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    for (;;) {
      if (this.ending instanceof Error) throw this.ending;
      if (this.lines.length > 0) yield Buffer.from(this.lines.splice(0).join(''));
      else if (this.ending === 'Ended') return;
      else await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }
}

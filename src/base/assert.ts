/** A broken invariant of this program. Never thrown for remote or user input. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new AssertionError(invariant);
}

/** For the `default` case of a switch over a tagged union. It compiles only if the switch handles every variant. */
export function assertNever(value: never): never {
  throw new AssertionError(`unexpected variant: ${String(value)}`);
}

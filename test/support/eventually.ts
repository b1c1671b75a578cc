/**
 * How long a test waits for an event. It is generous, because the machine may be busy with other work. `expect.poll`
 * waits as long. The limit of a whole test (`testTimeout`) is longer, so that the failed wait is reported.
 */
export const PATIENCE_MS = 120_000;

/** Waits until `probe` returns something other than undefined or false, and returns that. */
export async function eventually<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const found = await probe();
    if (found !== undefined && found !== false) return found;
    if (performance.now() > deadlineMs) throw new Error(`never happened: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

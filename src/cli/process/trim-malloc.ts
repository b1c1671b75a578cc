import koffi from 'koffi';

const INTERVAL_MS = 2_000;

/**
 * glibc keeps what each thread has freed: tens of megabytes after V8 has marked a large heap, and after long lists. This
 * returns it to the system. Other C libraries do that by themselves, and have no such function.
 */
export function trimMallocRegularly(): void {
  let trim: (keptBytes: number) => number;
  try {
    trim = koffi.load(null).func('int malloc_trim(size_t pad)');
  } catch {
    return;
  }
  setInterval(() => trim(0), INTERVAL_MS).unref();
}

import { LRUCache } from 'lru-cache';

const known = new LRUCache<string, object>({ max: 10_000 });
const handedOut = new WeakSet<object>();

/**
 * Returns one shared object for equal values. Nobody may change that object. Sharing saves memory: there may be 100,000
 * timelines, and most are alike.
 */
export function shared<Value extends object>(value: Value): Value {
  if (handedOut.has(value)) return value;
  const key = JSON.stringify(value, (_name, part: unknown) => (typeof part === 'bigint' ? `${part}n` : part));
  const first = known.get(key);
  if (first !== undefined) return first as Value;
  const parts = Object.entries(value).map(([name, part]: [string, unknown]) => [
    name,
    Array.isArray(part) ? shared(part) : part,
  ]);
  const kept = Array.isArray(value) ? value : (Object.fromEntries(parts) as Value);
  known.set(key, kept);
  handedOut.add(kept);
  return kept;
}

/** Caches `compute` by the identity of its argument, so that it runs once for each shared value. */
export function memoized<From, To extends object>(compute: (from: From) => To): (from: From) => To {
  const computed = new Map<From, To>();
  return (from) => {
    const value = computed.get(from) ?? compute(from);
    computed.set(from, value);
    return value;
  };
}

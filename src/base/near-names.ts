import { distance } from 'fastest-levenshtein';

const SHOWN_MAX = 3;
/** A name is suggested if the typing errors amount to at most this fraction of its length. One is always allowed. */
const DISTANCE_PART_MAX = 0.34;

/**
 * Suggests the names that the user may have meant by `asked`, the closest first. A name matches if it differs only by a
 * few typing errors, or if it contains `asked`.
 */
export function nearNames(asked: string, names: Iterable<string>): string[] {
  const wanted = asked.toLowerCase();
  const near: Array<{ readonly name: string; readonly score: number }> = [];
  for (const name of names) {
    const score = typingErrors(wanted, name.toLowerCase());
    const isPart = wanted.length >= 3 && name.toLowerCase().includes(wanted);
    if (isPart || score <= Math.max(1, Math.floor(name.length * DISTANCE_PART_MAX))) {
      near.push({ name, score: isPart ? 0 : score });
    }
  }
  return near
    .toSorted((a, b) => a.score - b.score || (a.name < b.name ? -1 : 1))
    .slice(0, SHOWN_MAX)
    .map(({ name }) => name);
}

/** The edit distance, except that two swapped neighbouring letters count as one error, so that `dmeo` finds `demo`. */
function typingErrors(wanted: string, name: string): number {
  let at = 0;
  while (at < name.length && name[at] === wanted[at]) at++;
  const swapped = `${name.slice(0, at)}${name[at + 1] ?? ''}${name[at] ?? ''}${name.slice(at + 2)}`;
  return wanted !== name && wanted === swapped ? 1 : distance(wanted, name);
}

/** ` (did you mean a, b or c?)`, or an empty string. */
export function didYouMean(names: readonly string[]): string {
  if (names.length === 0) return '';
  const list = names.length === 1 ? names[0] : `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
  return ` (did you mean ${list}?)`;
}

import { nameAll } from '../../base/text.ts';
import { formatCount } from './severity.ts';

/** `1 timeline`, `1,000 timelines` */
export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** `safekeeper 1`, `safekeepers 1, 2 and 3` */
export function nameSafekeepers(ids: readonly number[]): string {
  return nameAll('safekeeper', ids);
}

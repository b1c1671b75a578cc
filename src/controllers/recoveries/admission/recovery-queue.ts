import type { ConcurrencyBudget, Pair } from './concurrency-budget.ts';

/** A sorted queue of recoveries or pulls that wait until the concurrency limits let them start. No two items may compare as equal. */
export class RecoveryQueue<Item extends Pair> {
  private readonly order: (a: Item, b: Item) => number;
  /**
   * The waiting items, with one list for each pair of donor and recipient. The limits are set per donor and recipient, so if the first item
   * of a list has to wait, the rest of that list need not be checked.
   */
  private readonly byPair = new Map<string, SortedList<Item>>();

  constructor(order: (a: Item, b: Item) => number) {
    this.order = order;
  }

  add(item: Item): void {
    this.byPair.getOrInsertComputed(pairOf(item), () => new SortedList(this.order)).add(item);
  }

  delete(item: Item): void {
    const pair = pairOf(item);
    const items = this.byPair.get(pair);
    items?.delete(item);
    if (items?.first === undefined) this.byPair.delete(pair);
  }

  /**
   * Returns the items that may start now, in the queue's order, and counts them against `budget`. An item may start if `budget` has room
   * for it and `mayEnter` returns true. An item that must wait does not hold up later items. No item is removed from the queue.
   */
  takeSlots(budget: ConcurrencyBudget<Item>, mayEnter: (item: Item) => boolean = () => true): Item[] {
    const entering: Item[] = [];
    const parts = [...this.byPair.values()].map((items) => new PairQueue(items));
    for (;;) {
      const open = parts.filter(({ head }) => head !== undefined && budget.has(head));
      const next = open.reduce<PairQueue<Item> | undefined>((first, part) => this.earlier(first, part), undefined);
      if (next?.head === undefined) return entering;
      if (mayEnter(next.head)) {
        budget.take(next.head);
        entering.push(next.head);
      }
      next.advance();
    }
  }

  private earlier(one: PairQueue<Item> | undefined, other: PairQueue<Item>): PairQueue<Item> {
    if (one?.head === undefined || other.head === undefined) return other;
    return this.order(one.head, other.head) < 0 ? one : other;
  }
}

/** Items with the same donor and recipient. */
class PairQueue<Item> {
  private readonly rest: Iterator<Item>;
  head: Item | undefined;

  constructor(items: Iterable<Item>) {
    this.rest = items[Symbol.iterator]();
    this.advance();
  }

  advance(): void {
    const next = this.rest.next();
    this.head = next.done === true ? undefined : next.value;
  }
}

function pairOf({ recipient, donor }: Pair): string {
  return `${donor}/${recipient}`;
}

/** A list that stays sorted without a sort for each change. No two items may compare as equal. */
export class SortedList<Item> implements Iterable<Item> {
  private readonly items: Item[] = [];
  private readonly compare: (a: Item, b: Item) => number;

  constructor(compare: (a: Item, b: Item) => number) {
    this.compare = compare;
  }

  add(item: Item): void {
    this.items.splice(this.placeOf(item), 0, item);
  }

  delete(item: Item): void {
    const place = this.placeOf(item);
    if (this.items[place] === item) this.items.splice(place, 1);
  }

  get first(): Item | undefined {
    return this.items[0];
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.items[Symbol.iterator]();
  }

  /** Index of the first item that does not sort before `item`. */
  private placeOf(item: Item): number {
    let from = 0;
    let to = this.items.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const other = this.items[middle];
      if (other !== undefined && this.compare(other, item) < 0) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}

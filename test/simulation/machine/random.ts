import { seededRandom } from '../../support/seeded-random.ts';

/** Choices that depend only on a seed. */
export class Random {
  /** Uniform in [0, 1). */
  readonly next: () => number;

  constructor(seed: number) {
    this.next = seededRandom(Math.imul(seed, 0x9e3779b1));
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** An integer, both bounds included. */
  between(min: number, max: number): number {
    return min + Math.floor(this.next() * (max - min + 1));
  }

  pick<const Item>(items: readonly Item[]): Item {
    return items[this.between(0, items.length - 1)]!;
  }

  /** A sequence of its own, so that one part of the world does not shift the choices of another. */
  fork(): Random {
    return new Random(this.between(0, 2 ** 31));
  }
}

import type { SafekeeperId } from '../../../domain/ids.ts';

/** How many recoveries or pulls may run at once. */
export interface AdmissionLimits {
  readonly maxConcurrent: number;
  readonly maxPerRecipient: number;
  readonly maxPerDonor: number;
}

/** Limits multiplied by a factor. */
export function multiply(
  { maxConcurrent, maxPerRecipient, maxPerDonor }: AdmissionLimits,
  factor: number,
): AdmissionLimits {
  return {
    maxConcurrent: maxConcurrent * factor,
    maxPerRecipient: maxPerRecipient * factor,
    maxPerDonor: maxPerDonor * factor,
  };
}

/** The safekeepers of a recovery. */
export interface Pair {
  readonly recipient: SafekeeperId;
  readonly donor: SafekeeperId;
}

/** Counts how many more recoveries or pulls the concurrency limits allow: in total, for each donor, and for each recipient. */
export class ConcurrencyBudget<Item extends Pair = Pair> {
  private readonly limits: AdmissionLimits;
  private readonly recipients = new Map<SafekeeperId, number>();
  private readonly donors = new Map<SafekeeperId, number>();
  private readonly isFree: (item: Item) => boolean;
  private total = 0;

  /**
   * `taken` lists the recoveries or pulls that are already running. `isFree` is an extra condition, such as a bandwidth limit: an item may
   * start only if `isFree` returns true for it.
   */
  constructor(limits: AdmissionLimits, taken: Iterable<Pair>, isFree: (item: Item) => boolean = () => true) {
    this.limits = limits;
    this.isFree = isFree;
    for (const pair of taken) this.take(pair);
  }

  has(item: Item): boolean {
    const { recipient, donor } = item;
    const { maxConcurrent, maxPerRecipient, maxPerDonor } = this.limits;
    return (
      this.total < maxConcurrent &&
      this.isFree(item) &&
      (this.recipients.get(recipient) ?? 0) < maxPerRecipient &&
      (this.donors.get(donor) ?? 0) < maxPerDonor
    );
  }

  take({ recipient, donor }: Pair): void {
    this.total++;
    this.recipients.set(recipient, (this.recipients.get(recipient) ?? 0) + 1);
    this.donors.set(donor, (this.donors.get(donor) ?? 0) + 1);
  }
}

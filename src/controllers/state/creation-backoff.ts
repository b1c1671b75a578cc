import { describeError } from '../../base/failure.ts';
import { KubeApiError } from '../../kube/api-error.ts';

/**
 * Tracks whether the API server accepts new SafekeeperTimelines. After a creation has failed, the operator makes only one further attempt
 * after each scan.
 */
export class CreationBackoff {
  private isOpen = true;
  private refusal: { readonly message: string; readonly isLasting: boolean } | undefined;

  /** Why the API server refuses to create SafekeeperTimelines, if it has refused them in two scans in a row. */
  get lastingRefusal(): string | undefined {
    return this.refusal?.isLasting === true ? this.refusal.message : undefined;
  }

  get isRefused(): boolean {
    return this.refusal !== undefined;
  }

  get mayTry(): boolean {
    return this.isOpen;
  }

  /**
   * Call it after each scan, to allow another attempt to create a SafekeeperTimeline. `areWanted` says whether any timeline still needs
   * such an object.
   */
  scanned(areWanted: boolean): void {
    this.isOpen = true;
    if (!areWanted) this.refusal = undefined;
  }

  succeeded(): void {
    this.refusal = undefined;
  }

  /** Notes a failed creation. A timeout or throttling pauses the attempts too, but does not count as a refusal. */
  failed(error: unknown): void {
    const isRefused = error instanceof KubeApiError && error.reason !== 'TooManyRequests';
    if (isRefused && this.isOpen) this.refusal = { message: describeError(error), isLasting: this.isRefused };
    this.isOpen = false;
  }
}

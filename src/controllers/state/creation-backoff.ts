import { describeError } from '../../base/failure.ts';
import { KubeApiError } from '../../kube/api-error.ts';

/** Whether the API server accepts new SafekeeperTimelines. After a failure it is tried once for each scan. */
export class CreationBackoff {
  private isOpen = true;
  private refusal: { readonly message: string; readonly isLasting: boolean } | undefined;

  /** Why objects have been refused since the scan before the last one, if so. */
  get lastingRefusal(): string | undefined {
    return this.refusal?.isLasting === true ? this.refusal.message : undefined;
  }

  get isRefused(): boolean {
    return this.refusal !== undefined;
  }

  get mayTry(): boolean {
    return this.isOpen;
  }

  /** `areWanted`: whether any timeline still lacks its object. */
  scanned(areWanted: boolean): void {
    this.isOpen = true;
    if (!areWanted) this.refusal = undefined;
  }

  succeeded(): void {
    this.refusal = undefined;
  }

  /** Without a response, or when it is busy, the API server has refused nothing. */
  failed(error: unknown): void {
    const isRefused = error instanceof KubeApiError && error.reason !== 'TooManyRequests';
    if (isRefused && this.isOpen) this.refusal = { message: describeError(error), isLasting: this.isRefused };
    this.isOpen = false;
  }
}

import type { CrdGaps } from './crd-gaps.ts';
import type { KubeClient } from '../kube-client.ts';
import { isApiError } from '../api-error.ts';
import type { KubeObject, ObjectMeta, ResourceType } from '../object.ts';
import type { Reflector } from '../watching/reflector.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';

export type WithStatus<Status> = KubeObject & { readonly status?: Status };

export interface StatusWriterOptions<Status, T extends WithStatus<Status>> {
  readonly client: KubeClient;
  readonly type: ResourceType<T>;
  /** The cache that decisions are based on. */
  readonly reflector: Pick<Reflector<T>, 'putOwnWrite'>;
  /** Each controller needs its own, so that it owns its own fields. */
  readonly fieldManager: string;
  /** Whether a decision based on `cached` is still valid for the newer `current`. By default it never is. */
  readonly isUpToDate?: (cached: T, current: T) => boolean;
  /** If set, the parts of a status that an outdated CRD refuses are learned, and left out of later writes. */
  readonly gaps?: CrdGaps;
}

export type StatusWrite<T> = { readonly kind: 'Unchanged' } | { readonly kind: 'Written'; readonly object: T };

const TRIES_MAX = 5;

/** Writes the whole status of objects by server-side apply, and only when it has changed. */
export class StatusWriter<Status, T extends WithStatus<Status>> {
  private readonly options: StatusWriterOptions<Status, T>;

  constructor(options: StatusWriterOptions<Status, T>) {
    this.options = options;
  }

  /**
   * Writes a `status` that was decided from `cached`. Throws with the reason `Conflict` when the API server has a newer
   * version for which the decision may be wrong; the next reconcile decides again. The written object is put into the
   * cache, so that the next reconcile does not use the old one.
   */
  async write(cached: T, status: Status, signal: AbortSignal): Promise<StatusWrite<T>> {
    const { reflector, gaps } = this.options;
    const known = gaps === undefined ? status : gaps.without(status);
    if (semanticEqual(cached.status, known)) return { kind: 'Unchanged' };
    const { name, namespace, resourceVersion, uid } = cached.metadata;
    const metadata = {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      ...(uid === undefined ? {} : { uid }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
    };
    try {
      const object = await this.apply(cached, metadata, known, signal);
      reflector.putOwnWrite(object);
      return { kind: 'Written', object };
    } catch (error) {
      // If an outdated CRD has refused parts of the status, retry without them instead of waiting for a newer CRD.
      if (gaps?.learn(error, known) !== true) throw error;
      return await this.write(cached, status, signal);
    }
  }

  /**
   * Applies the status. After a conflict, it retries with the current version if `isUpToDate` allows that. Otherwise
   * frequent changes of unrelated fields by others could keep the status from ever being written.
   */
  private async apply(cached: T, metadata: ObjectMeta, status: Status, signal: AbortSignal): Promise<T> {
    const { client, type, fieldManager, isUpToDate, reflector } = this.options;
    for (let tries = 1, { resourceVersion } = metadata; ; tries++) {
      const versioned = resourceVersion === undefined ? metadata : { ...metadata, resourceVersion };
      try {
        return await client.applyStatus(type, { metadata: versioned, status }, { fieldManager, force: true }, signal);
      } catch (error) {
        if (isUpToDate === undefined || tries === TRIES_MAX || !isApiError(error, 'Conflict')) throw error;
        const current = await client.get(type, metadata, signal);
        if (current.metadata.uid !== metadata.uid || !isUpToDate(cached, current)) {
          // Put the current version into the cache. If the watch has stalled, the cache would otherwise stay outdated,
          // and every write would conflict until the watch times out.
          reflector.putOwnWrite(current);
          throw error;
        }
        ({ resourceVersion } = current.metadata);
      }
    }
  }
}

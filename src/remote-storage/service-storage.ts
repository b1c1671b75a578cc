import { startDeadline, untilAborted } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import {
  type RemoteObject,
  type RemoteStorage,
  remoteObjectMissing,
  remoteStorageAccessDenied,
  remoteStorageFailed,
  remoteStorageUnreachable,
} from './remote-storage.ts';

const ACCESS_DENIED_STATUSES: readonly number[] = [401, 403];

/**
 * The operations that {@link ServiceStorage} needs from a cloud service. Keys include the location's prefix. Errors are
 * those of the service's SDK.
 */
export interface StorageService {
  /** Returns when the copy is complete. */
  copy(from: string, to: string, abortSignal: AbortSignal): Promise<void>;
  /** Throws when the object is missing. */
  find(key: string, abortSignal: AbortSignal): Promise<void>;
  /** Empty past the end of the object. */
  read(key: string, position: number, sizeBytes: number, abortSignal: AbortSignal): Promise<Uint8Array>;
  /** One page of the objects right below a prefix. */
  list(prefix: string, token: string | undefined, abortSignal: AbortSignal): Promise<ObjectPage>;
  close(): void;
}

export interface ObjectPage {
  /** Each `name` is the object's full key, including the prefix. */
  readonly objects: readonly RemoteObject[];
  /** Undefined on the last page. */
  readonly nextToken: string | undefined;
}

/** What an error of a service's library means. */
export interface ServiceProblem {
  readonly kind: 'ObjectMissing' | 'NoCredentials' | 'NoAnswer' | 'Refused';
  readonly what: string;
  /** HTTP status of the response, if there was one. */
  readonly status?: number | undefined;
}

export interface ServiceStorageOptions {
  /** For messages; without credentials. */
  readonly description: string;
  /** Prefix of every key, without slashes at its ends; may be empty. */
  readonly prefix: string;
  /** Called once, when the first operation starts. */
  readonly connect: () => Promise<StorageService>;
  readonly explain: (error: unknown) => ServiceProblem;
}

/** Remote storage in a cloud service, which copies objects on the server side. The SDK is loaded on first use. */
export class ServiceStorage implements RemoteStorage {
  readonly description: string;
  private readonly options: ServiceStorageOptions;
  private service: Promise<StorageService> | undefined;

  constructor(options: ServiceStorageOptions) {
    this.options = options;
    this.description = options.description;
  }

  async copy(from: string, to: string, signal: AbortSignal): Promise<void> {
    await this.send(`copying ${from}`, from, signal, (service, abortSignal) =>
      service.copy(this.key(from), this.key(to), abortSignal),
    );
  }

  async exists(key: string, signal: AbortSignal): Promise<boolean> {
    try {
      await this.send(`looking for ${key}`, key, signal, (service, abortSignal) =>
        service.find(this.key(key), abortSignal),
      );
      return true;
    } catch (error) {
      if (error instanceof Failure && error.reason === 'RemoteObjectMissing') return false;
      throw error;
    }
  }

  async read(key: string, position: number, sizeBytes: number, signal: AbortSignal): Promise<Uint8Array> {
    return await this.send(`reading ${key}`, key, signal, (service, abortSignal) =>
      service.read(this.key(key), position, sizeBytes, abortSignal),
    );
  }

  async *list(prefix: string, signal: AbortSignal): AsyncGenerator<RemoteObject> {
    const whole = this.key(prefix);
    for (let token: string | undefined; ;) {
      const page = await this.send(`listing ${prefix}`, prefix, signal, (service, abortSignal) =>
        service.list(whole, token, abortSignal),
      );
      for (const { name, ...rest } of page.objects)
        if (name !== whole) yield { name: name.slice(whole.length), ...rest };
      token = page.nextToken;
      if (token === undefined) return;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const service = await this.service?.catch(() => undefined);
    service?.close();
  }

  private key(key: string): string {
    return this.options.prefix === '' ? key : `${this.options.prefix}/${key}`;
  }

  private async send<Answer>(
    what: string,
    key: string,
    signal: AbortSignal,
    request: (service: StorageService, abortSignal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer> {
    using deadline = startDeadline(limits.remoteStorageTimeoutMs, `${what} in ${this.description}`, signal);
    this.service ??= this.options.connect();
    try {
      const service = await this.service;
      // The libraries check their signal during requests, but not always while they wait for a retry or a token.
      return await untilAborted(request(service, deadline.signal), deadline.signal);
    } catch (cause) {
      deadline.signal.throwIfAborted();
      throw this.explain(key, cause);
    }
  }

  private explain(key: string, cause: unknown): Error {
    const { kind, what, status } = this.options.explain(cause);
    if (kind === 'ObjectMissing') return remoteObjectMissing(this, key, cause);
    if (kind === 'NoCredentials') return remoteStorageAccessDenied(this, what, cause);
    if (kind === 'NoAnswer') return remoteStorageUnreachable(this, what, cause);
    if (status === undefined) return remoteStorageFailed(this, what, cause);
    // Name the key, because S3 also denies access to a missing object if the credentials may not list the bucket.
    if (ACCESS_DENIED_STATUSES.includes(status)) return remoteStorageAccessDenied(this, `${what} (${key})`, cause);
    if (status === 429 || status >= 500) return remoteStorageUnreachable(this, what, cause);
    return remoteStorageFailed(this, what, cause);
  }
}

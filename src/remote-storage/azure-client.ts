import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  ContainerClient,
  type CopyStatusType,
  newPipeline,
  RestError,
  StorageResponseFormat,
  StorageSharedKeyCredential,
} from '@azure/storage-blob';
import { limits } from '../base/limits.ts';
import { isSet } from '../base/text.ts';
import { AzureHttp, UNUSED_PROXY } from './azure-http.ts';
import type { AzureLocation } from './location.ts';
import type { StorageService } from './service-storage.ts';

/**
 * The base of the SDK's exponential backoff, and so the pause before the third attempt. The second attempt follows at
 * once. The SDK's default is 4 seconds.
 */
const RETRY_DELAY_MS = 250;
const COPY_POLL_MS = 500;
/** The HTTP status for a range that starts at or after the end of the object. */
const PAST_THE_END = 416;

/** Import this module only when needed: the SDK takes a third of a second to load. */
export async function connectAzure({ account, container, endpoint }: AzureLocation): Promise<StorageService> {
  const service = endpoint ?? `https://${account}.blob.core.windows.net`;
  const key = process.env['AZURE_STORAGE_ACCESS_KEY'];
  if (!isSet(key) && service.startsWith('http:'))
    throw new Error(
      'AZURE_STORAGE_ACCESS_KEY is not set, and Azure identities can be used only with an https endpoint',
    );
  const http = new AzureHttp();
  const credential = isSet(key)
    ? new StorageSharedKeyCredential(account, key)
    : (await import('./azure-identity.ts')).defaultIdentity(http);
  const pipeline = newPipeline(credential, {
    httpClient: http.forStorage,
    proxyOptions: UNUSED_PROXY,
    retryOptions: { maxTries: limits.remoteStorageAttemptsMax, retryDelayInMs: RETRY_DELAY_MS },
  });
  const client = new ContainerClient(`${service}/${container}`, pipeline);
  return {
    copy: async (from, to, abortSignal) => {
      const target = client.getBlobClient(to);
      const copy = await target.beginCopyFromURL(client.getBlobClient(from).url, { abortSignal });
      // Within one storage account, a copy is normally complete by the first response. Otherwise, poll its status.
      for (let status = copy.isDone() ? 'success' : 'pending'; status !== 'success';) {
        if (status !== 'pending') throw new Error(`the copy has ended as ${status}`);
        await sleep(COPY_POLL_MS, undefined, { signal: abortSignal });
        // If the blob has no copy status, another upload has replaced the copy. That counts as success.
        ({ copyStatus: status = 'success' } = await target.getProperties({ abortSignal }));
      }
    },
    find: async (key, abortSignal) => {
      const { copyStatus } = await client.getBlobClient(key).getProperties({ abortSignal });
      if (!isWhole(copyStatus)) throw unfinishedCopy();
    },
    read: async (key, position, sizeBytes, abortSignal) => {
      const options = { abortSignal, maxRetryRequests: limits.remoteStorageAttemptsMax - 1 };
      try {
        const answer = await client.getBlobClient(key).download(position, sizeBytes, options);
        const content = answer.readableStreamBody as Readable;
        // A service that ignores ranges sends the whole object, from its start.
        const isPart = answer.contentRange?.startsWith(`bytes ${position}-`) === true;
        if (isPart && isWhole(answer.copyStatus)) return await buffer(content).catch(cutOff);
        content.destroy();
        throw isPart ? unfinishedCopy() : new Error('the response is not the requested byte range of the object');
      } catch (error) {
        if (error instanceof RestError && error.statusCode === PAST_THE_END) return new Uint8Array(0);
        throw error;
      }
    },
    list: async (prefix, continuationToken, abortSignal) => {
      // The default format is Arrow, which the SDK reads as a stream, so that our client's limit on a response's size
      // would not apply.
      const responseFormat = StorageResponseFormat.Xml;
      const objects = client.listBlobsByHierarchy('/', { prefix, abortSignal, includeCopy: true, responseFormat });
      const pages = objects.byPage(continuationToken === undefined ? {} : { continuationToken });
      for await (const { segment, continuationToken: next } of pages) {
        const whole = segment.blobItems.filter(({ properties }) => isWhole(properties.copyStatus));
        return {
          objects: whole.map(({ name, properties }) => ({
            name,
            sizeBytes: properties.contentLength ?? 0,
            modifiedMs: (properties.lastModified as Date | undefined)?.getTime(),
          })),
          nextToken: isSet(next) ? next : undefined,
        };
      }
      return { objects: [], nextToken: undefined };
    },
    close: () => http.close(),
  };
}

/**
 * Whether a blob has its content. The target of a copy exists, but is empty, while the copy runs or if it has failed.
 */
function isWhole(copyStatus: CopyStatusType | undefined): boolean {
  return copyStatus === undefined || copyStatus === 'success';
}

/**
 * Turns an interrupted download into a network error. The SDK resumes such a download a few times, and then throws an
 * error that has no code to classify it by.
 */
function cutOff(cause: unknown): never {
  const options = { code: RestError.REQUEST_SEND_ERROR };
  throw Object.assign(new RestError('the connection always breaks before the end of the response', options), { cause });
}

function unfinishedCopy(): Error {
  return new RestError('the object is a copy that was not finished', { code: 'BlobNotFound', statusCode: 404 });
}

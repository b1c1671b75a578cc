import { CopyObjectCommand, GetObjectCommand, ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import { limits } from '../base/limits.ts';
import type { S3Location } from './location.ts';
import { S3Http } from './s3-http.ts';
import type { StorageService } from './service-storage.ts';

/** Services other than AWS require a region in the signature, and most accept any. */
const REGION_OF_OTHER_SERVICES = 'us-east-1';

/** Import this module only when needed: the SDK takes a third of a second to load. */
export function connectS3({ bucket, region, endpoint, forcePathStyle }: S3Location): StorageService {
  const signedFor = region ?? (endpoint === undefined ? undefined : REGION_OF_OTHER_SERVICES);
  const client = new S3Client({
    ...(signedFor === undefined ? {} : { region: signedFor }),
    ...(endpoint === undefined ? {} : { endpoint }),
    forcePathStyle,
    maxAttempts: limits.remoteStorageAttemptsMax,
    requestHandler: new S3Http(),
    // For a range request, services send the checksum of the whole object, which the range would not match.
    responseChecksumValidation: 'WHEN_REQUIRED',
  });
  const read: StorageService['read'] = async (key, position, sizeBytes, abortSignal) => {
    const range = `bytes=${position}-${position + sizeBytes - 1}`;
    try {
      const command = new GetObjectCommand({ Bucket: bucket, Key: key, Range: range });
      const { Body, ContentRange = '' } = await client.send(command, { abortSignal });
      // A service that ignores ranges sends the whole object, from its start.
      if (!ContentRange.startsWith(`bytes ${position}-`)) {
        await Body?.transformToWebStream().cancel();
        throw notFromS3('is not the requested byte range of the object');
      }
      return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
    } catch (error) {
      if (error instanceof Error && error.name === 'InvalidRange') return new Uint8Array(0);
      throw error;
    }
  };
  return {
    // Copies up to 5 GiB in one request; a segment has at most 1 GiB.
    copy: async (from, to, abortSignal) => {
      const source = `${bucket}/${from}`.split('/').map(encodeURIComponent).join('/');
      const command = new CopyObjectCommand({ Bucket: bucket, CopySource: source, Key: to });
      const { CopyObjectResult: copy } = await client.send(command, { abortSignal });
      if (copy?.ETag === undefined && copy?.LastModified === undefined) throw notFromS3('does not confirm the copy');
    },
    // Read one byte instead of using HEAD. A response to HEAD has no body, so it does not distinguish a missing bucket
    // from a missing object, nor say why access is denied.
    find: async (key, abortSignal) => {
      await read(key, 0, 1, abortSignal);
    },
    read,
    list: async (prefix, token, abortSignal) => {
      const page = token === undefined ? {} : { ContinuationToken: token };
      const command = new ListObjectsV2Command({ Bucket: bucket, Prefix: prefix, Delimiter: '/', ...page });
      const answer = await client.send(command, { abortSignal });
      if (answer.Name === undefined && answer.IsTruncated === undefined) throw notFromS3('is no list of objects');
      const objects = (answer.Contents ?? []).map(({ Key = '', Size = 0, LastModified }) => ({
        name: Key,
        sizeBytes: Size,
        modifiedMs: LastModified?.getTime(),
      }));
      return { objects, nextToken: answer.NextContinuationToken };
    },
    close: () => client.destroy(),
  };
}

/**
 * The error for a response that has status 200 but not the expected content. The SDK treats any such response as a
 * success, even a web console or a login page.
 */
function notFromS3(problem: string): Error {
  return new Error(`the response ${problem}: is it the address of an S3 service?`);
}

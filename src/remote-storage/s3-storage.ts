import { describeError, errorCode, Failure } from '../base/failure.ts';
import type { S3Location } from './location.ts';
import type { RemoteStorage } from './remote-storage.ts';
import { type ServiceProblem, ServiceStorage } from './service-storage.ts';

const MISSING_OBJECT_ERRORS: readonly string[] = ['NoSuchKey', 'NotFound'];

/**
 * Remote storage in a bucket of S3 or of a compatible service. The AWS SDK finds the credentials: environment, shared
 * files, web identity, container and instance metadata.
 */
export function openS3(location: S3Location): RemoteStorage {
  const where = location.endpoint === undefined ? '' : ` at ${location.endpoint}`;
  return new ServiceStorage({
    description: `bucket ${location.bucket}${where}`,
    prefix: location.prefix,
    connect: async () => (await import('./s3-client.ts')).connectS3(location),
    explain,
  });
}

/**
 * Classifies an error of the SDK by the service's error code and the HTTP status. An error without a status means that
 * no response arrived, or that no request was sent.
 */
function explain(error: unknown): ServiceProblem {
  const name = error instanceof Error ? error.name : '';
  const isCoded = !(error instanceof Failure) && name !== 'Error';
  const what = isCoded ? `${name}: ${describeError(error)}` : describeError(error);
  const status = httpStatus(error);
  if (MISSING_OBJECT_ERRORS.includes(name)) return { kind: 'ObjectMissing', what };
  if (name === 'CredentialsProviderError') return { kind: 'NoCredentials', what: 'no credentials were found' };
  if (status === undefined && (error instanceof Failure || errorCode(error) !== undefined))
    return { kind: 'NoAnswer', what };
  return { kind: 'Refused', what, status };
}

function httpStatus(error: unknown): number | undefined {
  if (!(error instanceof Error) || !('$metadata' in error)) return undefined;
  const metadata: unknown = error.$metadata;
  if (typeof metadata !== 'object' || metadata === null || !('httpStatusCode' in metadata)) return undefined;
  return typeof metadata.httpStatusCode === 'number' ? metadata.httpStatusCode : undefined;
}

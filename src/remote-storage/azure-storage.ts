import { describeError, Failure } from '../base/failure.ts';
import type { AzureLocation } from './location.ts';
import type { RemoteStorage } from './remote-storage.ts';
import { type ServiceProblem, ServiceStorage } from './service-storage.ts';

/** Azure's error codes for a missing object. A copy whose source is missing gives `CannotVerifyCopySource`. */
const MISSING_OBJECT_CODES: readonly string[] = ['BlobNotFound', 'CannotVerifyCopySource'];
const NO_IDENTITY_ERRORS: readonly string[] = ['CredentialUnavailableError', 'AggregateAuthenticationError'];
const NO_CREDENTIALS = 'AZURE_STORAGE_ACCESS_KEY is not set, and no identity can be used';

/**
 * Remote storage in a container of Azure Blob Storage. As with safekeepers, the credentials are the account's key in
 * AZURE_STORAGE_ACCESS_KEY, or else an identity: of an application, a workload, a machine or a person.
 */
export function openAzure(location: AzureLocation): RemoteStorage {
  const where = location.endpoint === undefined ? '' : ` at ${location.endpoint}`;
  return new ServiceStorage({
    description: `container ${location.container} of storage account ${location.account}${where}`,
    prefix: location.prefix,
    connect: async () => await (await import('./azure-client.ts')).connectAzure(location),
    explain,
  });
}

interface SdkError {
  readonly name?: string;
  readonly code?: string;
  readonly statusCode?: number;
  /** The response to a HEAD request has no body. Its error code comes in a header, which the SDK puts here. */
  readonly details?: { readonly errorCode?: string };
}

/**
 * Classifies an error of the SDK by Azure's error code and the HTTP status. An error without a status means that no
 * response arrived, or that no request was sent.
 */
function explain(error: unknown): ServiceProblem {
  const failure = connectionFailure(error);
  if (failure !== undefined) return { kind: 'NoAnswer', what: describeError(failure) };
  const { name = '', statusCode: status, details, code = details?.errorCode } = error as SdkError;
  if (NO_IDENTITY_ERRORS.includes(name)) return { kind: 'NoCredentials', what: NO_CREDENTIALS };
  const message = describeError(error);
  const what = code === undefined ? message : `${code}: ${message}`;
  if (code === 'REQUEST_SEND_ERROR') return { kind: 'NoAnswer', what: message };
  // The copy of an earlier attempt is still being made.
  if (code === 'PendingCopyOperation') return { kind: 'NoAnswer', what };
  if (code !== undefined && MISSING_OBJECT_CODES.includes(code) && status === 404)
    return { kind: 'ObjectMissing', what };
  return { kind: 'Refused', what, status };
}

/** The Failure of our HTTP client among the causes of an SDK error, if there is one. */
function connectionFailure(error: unknown): Failure | undefined {
  for (let current = error; current instanceof Error; current = current.cause)
    if (current instanceof Failure) return current;
  return undefined;
}

import { Failure } from '../base/failure.ts';
import { isSafekeeperTable, urlOfTable } from './safekeeper-table.ts';

/** A local or mounted directory. */
export interface DirectoryLocation {
  readonly kind: 'Directory';
  /** Absolute. */
  readonly path: string;
}

/** A bucket of S3 or of a compatible service. */
export interface S3Location {
  readonly kind: 'S3';
  readonly bucket: string;
  /** Prefix of every key, without slashes at its ends; may be empty. */
  readonly prefix: string;
  /** Undefined for the region that the AWS SDK is configured with. */
  readonly region: string | undefined;
  /** `http` or `https` URL of the service; undefined for AWS. */
  readonly endpoint: string | undefined;
  /** Puts the bucket into the path instead of the host name. */
  readonly forcePathStyle: boolean;
}

/** A container of Azure Blob Storage. */
export interface AzureLocation {
  readonly kind: 'Azure';
  /** Name of the storage account. */
  readonly account: string;
  readonly container: string;
  /** Prefix of every key, without slashes at its ends; may be empty. */
  readonly prefix: string;
  /**
   * `http` or `https` URL of the account's blob service, without a slash at its end; undefined for the public cloud.
   */
  readonly endpoint: string | undefined;
}

export type RemoteStorageLocation = DirectoryLocation | S3Location | AzureLocation;

const REMOTE_STORAGE_FORM =
  'file:///absolute/path, s3://bucket/prefix?region=…&endpoint=https://…&path-style=true ' +
  'or azure://account/container/prefix?endpoint=https://…, or the TOML table of a safekeeper';
/**
 * Matches a URL parameter that has ended up in the path by mistake, as in `s3://wal/p;endpoint=…`. `region=` matches
 * only after a comma, a semicolon or a space, because `/region=eu` can be a legitimate part of a key prefix.
 */
const STRAY_PARAMETER = /(endpoint|path-style)=|([,;]|%20)region=/i;
const ENDPOINT = /^https?:\/\/[^/?#@]+(\/[^?#@]*)?$/;
/** Google Cloud Storage allows underscores, and old buckets of AWS have capitals, too. */
const BUCKET = /^[A-Za-z0-9][A-Za-z0-9._-]{1,253}[A-Za-z0-9]$/;
const ACCOUNT = /^[a-z0-9]{3,24}$/;
const CONTAINER = /^(?=.{3,63}$)[a-z0-9]+(-[a-z0-9]+)*$/;

/**
 * Parses a safekeeper's `--remote-storage` TOML table, `file:///path`,
 * `s3://bucket[/prefix][?region=…&endpoint=…&path-style=true|false]` or
 * `azure://account/container[/prefix][?endpoint=…]`. If an S3 location has an endpoint, `path-style` defaults to true,
 * because few services other than AWS have a host name for each bucket. Throws a Failure `InvalidRemoteStorage` that
 * names the accepted forms.
 */
export function parseRemoteStorageLocation(given: string): RemoteStorageLocation {
  const text = isSafekeeperTable(given) ? urlOfTable(given) : withQueryMark(given.trim());
  if (!URL.canParse(text) || !/^[a-z0-9]+:\//i.test(text)) throw invalid('it is not a URL');
  const url = new URL(text);
  // The message leaves the credentials out.
  if (url.username !== '' || url.password !== '')
    throw invalid('credentials do not belong in it; they come from the environment');
  if (url.hash !== '') throw invalid(`it ends in ${url.hash}`);
  if (STRAY_PARAMETER.test(url.pathname)) throw invalid('parameters begin with ? and are separated by &');
  if (url.protocol === 'gs:' || url.protocol === 'gcs:') throw useS3Api(url);
  if (url.protocol === 'file:') return directory(url);
  if (url.protocol === 's3:') return bucket(url);
  if (url.protocol === 'azure:') return container(url);
  throw invalid(`the scheme ${url.protocol} is not known`);
}

/** Whether the text is meant as remote storage, and not as a safekeeper or its data directory. */
export function isRemoteStorage(text: string): boolean {
  return /^(s3|azure|file|gc?s):/i.test(text) || isSafekeeperTable(text);
}

/**
 * Corrects mixed-up `?` and `&` before parameters. Otherwise `s3://wal/p&endpoint=…` would be accepted as a key prefix,
 * and requests would go to the default endpoint.
 */
function withQueryMark(text: string): string {
  const [path, ...parameters] = text.split(/[?&](?=[\w-]+=)/);
  return parameters.length === 0 ? text : `${path}?${parameters.join('&')}`;
}

function useS3Api({ host, pathname }: URL): Failure {
  const message =
    'Google Cloud Storage (gs://, or a TOML setting without bucket_region) is reached through its S3 API. Put an HMAC key ' +
    '(gcloud storage hmac create) into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and write ' +
    `'s3://${host}${pathname}?region=auto&endpoint=https://storage.googleapis.com'`;
  return new Failure('InvalidRemoteStorage', message, { retry: 'never' });
}

function directory(url: URL): DirectoryLocation {
  if (url.host !== '') throw invalid(`a directory has no host (${url.host}); write three slashes`);
  if (url.search !== '') throw invalid('a directory has no parameters');
  const path = decoded(url);
  if (path === '/') throw invalid('the directory is missing');
  return { kind: 'Directory', path };
}

function bucket(url: URL): S3Location {
  checkParameters(url, ['region', 'endpoint', 'path-style']);
  if (!BUCKET.test(url.hostname)) throw invalid(`${JSON.stringify(url.hostname)} is not a name of a bucket`);
  const endpoint = parameter(url, 'endpoint', ENDPOINT);
  const pathStyle = parameter(url, 'path-style', /^(true|false)$/);
  return {
    kind: 'S3',
    bucket: url.hostname,
    prefix: withoutOuterSlashes(decoded(url)),
    region: parameter(url, 'region', /^[\w.-]+$/),
    endpoint,
    forcePathStyle: pathStyle === undefined ? endpoint !== undefined : pathStyle === 'true',
  };
}

function container(url: URL): AzureLocation {
  checkParameters(url, ['endpoint']);
  if (!ACCOUNT.test(url.hostname)) throw invalid(`${JSON.stringify(url.hostname)} is not a name of a storage account`);
  const [name = '', ...prefix] = withoutOuterSlashes(decoded(url)).split('/');
  if (!CONTAINER.test(name)) throw invalid(`${JSON.stringify(name)} is not a name of a container`);
  return {
    kind: 'Azure',
    account: url.hostname,
    container: name,
    prefix: withoutOuterSlashes(prefix.join('/')),
    endpoint: parameter(url, 'endpoint', ENDPOINT)?.replace(/\/+$/, ''),
  };
}

function checkParameters(url: URL, known: readonly string[]): void {
  for (const name of url.searchParams.keys()) {
    if (!known.includes(name)) throw invalid(`the parameter ${name} is not known`);
    if (url.searchParams.getAll(name).length > 1) throw invalid(`the parameter ${name} comes twice`);
  }
  if (url.port !== '') throw invalid('a port belongs in the endpoint');
}

function withoutOuterSlashes(path: string): string {
  return path.replaceAll(/^\/+|\/+$/g, '');
}

function decoded(url: URL): string {
  try {
    return decodeURIComponent(url.pathname);
  } catch {
    throw invalid('a % in the path is not followed by two hex digits');
  }
}

function parameter(url: URL, name: string, form: RegExp): string | undefined {
  const value = url.searchParams.get(name);
  if (value === null) return undefined;
  if (!form.test(value)) throw invalid(`the parameter ${name} has an unknown form`);
  return value;
}

function invalid(problem: string): Failure {
  const message = `the remote storage must be ${REMOTE_STORAGE_FORM}: ${problem}`;
  return new Failure('InvalidRemoteStorage', message, { retry: 'never' });
}

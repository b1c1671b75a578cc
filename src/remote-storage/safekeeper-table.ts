import { parse, TomlError } from 'smol-toml';
import { Failure } from '../base/failure.ts';
import { didYouMean, nearNames } from '../base/near-names.ts';
import { isSet } from '../base/text.ts';

type Table = Readonly<Record<string, unknown>>;

/** The keys that say where the storage is (Neon: libs/remote_storage/src/config.rs). The others tune its client. */
const KEYS = [
  'local_path',
  'bucket_name',
  'bucket_region',
  'prefix_in_bucket',
  'endpoint',
  'container_name',
  'container_region',
  'storage_account',
  'prefix_in_container',
];

/** Whether the text is meant as TOML: an inline table, or lines of a configuration file. */
export function isSafekeeperTable(text: string): boolean {
  return /^\s*(["']?\{|\[remote_storage\]|\w+\s*=\s*["'{])/.test(text);
}

/** Translates a safekeeper's own `--remote-storage` to a URL. Throws a Failure `InvalidRemoteStorage`. */
export function urlOfTable(text: string): string {
  const table = parseTable(text);
  const get = (key: string) => {
    const value = table[key];
    if (value === undefined || typeof value === 'string') return value;
    throw invalid(`${key} must be a string`);
  };
  const path = (key: string) => (get(key) ?? '').replace(/^\/+/, '').split('/').map(encodeURIComponent).join('/');
  const [region, endpoint] = [get('bucket_region'), get('endpoint')];
  const query = new URLSearchParams({
    ...(isSet(region) ? { region } : {}),
    ...(isSet(endpoint) ? { endpoint } : {}),
  }).toString();
  if ('local_path' in table) {
    if (get('local_path')?.startsWith('/') === true) return `file:///${path('local_path')}`;
    throw invalid("local_path is relative to the safekeeper's working directory: write file:///absolute/path");
  }
  if ('bucket_name' in table) {
    const place = `${path('bucket_name')}/${path('prefix_in_bucket')}`;
    // Safekeepers treat a bucket without a region and an endpoint as Google Cloud Storage, and any other as S3.
    return region === undefined && endpoint === undefined ? `gs://${place}` : `s3://${place}?${query}`;
  }
  if (!('container_name' in table)) throw invalid('it needs local_path, bucket_name or container_name');
  const account = get('storage_account') ?? process.env['AZURE_STORAGE_ACCOUNT'];
  const place = `${path('container_name')}/${path('prefix_in_container')}`;
  if (account !== undefined) return `azure://${encodeURIComponent(account)}/${place}?${query}`;
  throw invalid(`it needs storage_account or $AZURE_STORAGE_ACCOUNT; or write azure://ACCOUNT/${place}`);
}

function parseTable(text: string): Table {
  // Remove outer quotes. In a Kubernetes manifest, no shell strips them from the argument.
  const toml = text.trim().replace(/^(["'])(.*)\1$/s, '$2');
  let document: Table;
  try {
    document = parse(toml.startsWith('{') ? `remote_storage = ${toml}` : toml);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // Use only the first line of the error. The others quote the input, which may contain a secret.
    const [why] = error.message.split('\n');
    throw invalid(`${why}; write it like "{bucket_name='wal', bucket_region='eu-west-1'}", with all quotes`);
  }
  const table = typeof document['remote_storage'] === 'object' ? (document['remote_storage'] as Table) : document;
  for (const key of Object.keys(table).filter((each) => !KEYS.includes(each))) {
    // Reject an unknown key that resembles a known one. Ignoring such a typo would select a different location.
    const meant = [...nearNames(key, KEYS), ...KEYS.filter((known) => known.includes(key) || key.includes(known))];
    if (meant.length > 0) throw invalid(`the key ${key} is not known${didYouMean([...new Set(meant)])}`);
  }
  return table;
}

function invalid(problem: string): Failure {
  return new Failure('InvalidRemoteStorage', `the table of the remote storage: ${problem}`, { retry: 'never' });
}

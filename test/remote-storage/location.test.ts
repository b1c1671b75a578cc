import { describe, expect, test } from 'vitest';
import { parseRemoteStorageLocation } from '../../src/remote-storage/location.ts';

const S3 = { kind: 'S3', prefix: '', region: undefined, endpoint: undefined, forcePathStyle: false };
const ENDPOINT = 'http://minio:9000';
const AZURE = { kind: 'Azure', account: 'neon1', container: 'wal-backup', prefix: '', endpoint: undefined };

describe('the place of a remote storage', () => {
  test.each([
    ['file:///mnt/remote', { kind: 'Directory', path: '/mnt/remote' }],
    ['file:///mnt/with%20space', { kind: 'Directory', path: '/mnt/with space' }],
    ['s3://wal-backup', { ...S3, bucket: 'wal-backup' }],
    ['s3://wal.backup/safekeepers/eu/', { ...S3, bucket: 'wal.backup', prefix: 'safekeepers/eu' }],
    ['s3://Wal_backup', { ...S3, bucket: 'Wal_backup' }],
    ['s3://wal?region=eu-west-1', { ...S3, bucket: 'wal', region: 'eu-west-1' }],
    ['s3://wal?path-style=true', { ...S3, bucket: 'wal', forcePathStyle: true }],
    [
      `s3://wal/p?endpoint=${ENDPOINT}`,
      { ...S3, bucket: 'wal', prefix: 'p', endpoint: ENDPOINT, forcePathStyle: true },
    ],
    [`s3://wal?endpoint=${ENDPOINT}&path-style=false`, { ...S3, bucket: 'wal', endpoint: ENDPOINT }],
    ['azure://neon1/wal-backup', AZURE],
    ['azure://neon1/wal-backup/safe%20keepers/eu/', { ...AZURE, prefix: 'safe keepers/eu' }],
    [
      'azure://neon1/wal-backup/p?endpoint=https://neon1.blob.core.chinacloudapi.cn/',
      { ...AZURE, prefix: 'p', endpoint: 'https://neon1.blob.core.chinacloudapi.cn' },
    ],
  ])('%s', (text, location) => expect(parseRemoteStorageLocation(text)).toEqual(location));

  test.each([
    ['', 'is not a URL'],
    ['/mnt/remote', 'is not a URL'],
    ['ftp://wal', 'the scheme ftp: is not known'],
    ['file:remote', 'is not a URL'],
    ['s3://wal/p;endpoint=http://minio', 'parameters begin with ?'],
    ['s3://wal/p region=eu', 'parameters begin with ?'],
    ['s3://wal/p&regoin=eu', 'the parameter regoin is not known'],
    ['file:///', 'the directory is missing'],
    ['file://mnt/remote', 'a directory has no host (mnt)'],
    ['file:///mnt?region=eu', 'a directory has no parameters'],
    ['file:///mnt/%zz', 'a % in the path'],
    ['s3://', 'is not a name of a bucket'],
    ['s3://a+b', '"a+b" is not a name of a bucket'],
    ['s3://minio:9000/wal', 'a port belongs in the endpoint'],
    ['s3://wal?regoin=eu', 'the parameter regoin is not known'],
    ['s3://wal?region=eu&region=us', 'the parameter region comes twice'],
    ['s3://wal?endpoint=minio:9000', 'the parameter endpoint has an unknown form'],
    ['s3://wal?path-style=yes', 'the parameter path-style has an unknown form'],
    ['s3://wal#x', 'it ends in #x'],
    ['azure://neon1', '"" is not a name of a container'],
    ['azure:///wal-backup', '"" is not a name of a storage account'],
    ['azure://neon-1/wal-backup', '"neon-1" is not a name of a storage account'],
    ['azure://neon1/Wal_backup', '"Wal_backup" is not a name of a container'],
    ['azure://127.0.0.1:10000/wal-backup', 'a port belongs in the endpoint'],
    ['azure://neon1/wal-backup?region=eu', 'the parameter region is not known'],
    ['azure://neon1/wal-backup?endpoint=neon1.blob.core.windows.net', 'the parameter endpoint has an unknown form'],
  ])('%s is refused with the accepted form', (text, problem) => {
    expect(messageOf(text)).toMatch(
      /must be file:\/\/\/absolute\/path, s3:\/\/bucket\/prefix\?region=.* or azure:\/\/account\/container\/prefix/,
    );
    expect(messageOf(text)).toContain(problem);
  });

  test.each([
    's3://key:hidden@wal',
    's3://wal?endpoint=http://key:hidden@minio:9000',
    'azure://neon1:hidden@neon1/wal-backup',
    'azure://neon1/wal-backup?sig=hidden',
    'azure://neon1/wal-backup?endpoint=https://neon1.blob.core.windows.net?sig=hidden',
  ])('credentials are refused and not repeated: %s', (text) => expect(messageOf(text)).not.toContain('hidden'));
});

test.each([
  [`s3://wal/p&endpoint=${ENDPOINT}?region=eu`, `s3://wal/p?endpoint=${ENDPOINT}&region=eu`],
  [`azure://neon1/wal/p&endpoint=${ENDPOINT}`, `azure://neon1/wal/p?endpoint=${ENDPOINT}`],
  [
    `{endpoint='${ENDPOINT}',bucket_name='wal',bucket_region='eu',prefix_in_bucket='/a&b=#/'}`,
    `s3://wal/a%26b=%23?region=eu&endpoint=${ENDPOINT}`,
  ],
  [`"{bucket_name='wal',\n bucket_region='eu', concurrency_limit=8, timeout='5s'}"`, 's3://wal?region=eu'],
  ['{local_path = "/mnt/100%"}', 'file:///mnt/100%25'],
  ['[remote_storage]\nlocal_path = "/mnt"', 'file:///mnt'],
  [
    `{container_name='wal',container_region='eu',storage_account='neon1',prefix_in_container='p/'}`,
    'azure://neon1/wal/p',
  ],
])('%j is the same place as %s', (text, url) => {
  expect(parseRemoteStorageLocation(text)).toEqual(parseRemoteStorageLocation(url));
});

test.each([
  [`{bucket_name='wal', prefix_in_bucket='p'}`, 's3://wal/p?region=auto&endpoint=https://storage.googleapis.com'],
  ['gs://wal', 'HMAC key'],
  [`{bucket_name='wal', bucket_region='eu', endpoint_url='${ENDPOINT}'}`, 'the key endpoint_url is not known'],
  ['{bucket_name=wal}', 'with all quotes'],
  ['{bucket_name=1}', 'bucket_name must be a string'],
  [`{local_path='remote'}`, 'write file:///absolute/path'],
  ['{}', 'it needs local_path, bucket_name or container_name'],
])('%s is refused with what to write', (text, remedy) => expect(messageOf(text)).toContain(remedy));

function messageOf(text: string): string {
  try {
    parseRemoteStorageLocation(text);
  } catch (error) {
    expect(error).toMatchObject({ reason: 'InvalidRemoteStorage', retry: 'never' });
    return error instanceof Error ? error.message : '';
  }
  throw new Error(`${text} was accepted`);
}

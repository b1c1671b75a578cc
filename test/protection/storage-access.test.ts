import jsonPatch from 'fast-json-patch';
import { expect, test } from 'vitest';
import { patchCommands } from '../../src/protection/check/patches.ts';
import type { Container } from '../../src/protection/pods/pod.ts';
import { injectionFor } from '../../src/protection/pods/restore-container.ts';
import { hasStorageAccess, storageAccessOf } from '../../src/protection/pods/storage-access.ts';
import { pod, viewOf } from '../support/protection/views.ts';

const TABLE = "{bucket_name='wal', bucket_region='eu'}";
const secret = (key: string) => ({ secretKeyRef: { name: 's3', key } });
const ENV = [
  { name: 'BUCKET', value: 'wal' },
  { name: 'STORAGE', value: TABLE },
  { name: 'URL', valueFrom: secret('url') },
  { name: 'HIDDEN', valueFrom: secret('table') },
];

function tableOf(...command: string[]) {
  const volumeMounts = [{ name: 'remote', mountPath: '/remote' }];
  return storageAccessOf({ name: 'safekeeper', command, env: ENV, volumeMounts })?.env.at(-1)?.value;
}

test.each([
  [['safekeeper', `--remote-storage=${TABLE}`], TABLE],
  [['safekeeper', '--remote-storage', '$(STORAGE)'], TABLE],
  [['sh', '-c', `exec safekeeper --remote-storage="${TABLE}" --id=1`], TABLE],
  [['sh', '-c', 'safekeeper --remote-storage \\\n "$STORAGE"'], TABLE],
  [['sh', '-c', `safekeeper --remote-storage="{bucket_name='\${BUCKET}',\nbucket_region='eu'}"`], TABLE],
  [
    ['sh', '-c', 'safekeeper --remote-storage="{bucket_name=\\"$BUCKET\\", endpoint=\\"$URL\\"}"'],
    '{bucket_name="wal", endpoint="$(RESCUE_ENV_URL)"}',
  ],
  [['safekeeper', "--remote-storage={local_path='/remote/wal'}"], "{local_path='/remote/wal'}"],
])('%j names its remote storage', (command, table) => {
  expect(tableOf(...command)).toBe(table);
});

test.each([
  [['safekeeper', '--id=1']],
  [['safekeeper', '--remote-storage=$(HIDDEN)']],
  [['safekeeper', "--remote-storage={local_path='/on/no/volume'}"]],
  [['safekeeper', "--remote-storage={bucket_name='of-google'}"]],
  [['safekeeper', "--remote-storage={container_name='wal', container_region='eu'}"]],
  [['sh', '-c', `BUCKET=other; safekeeper --remote-storage="{bucket_name='$BUCKET', bucket_region='eu'}"`]],
  [['sh', '-c', `safekeeper --remote-storage="{bucket_name='$(cat /bucket)', bucket_region='eu'}"`]],
])('%j has none that restore could read', (command) => {
  expect(tableOf(...command)).toBeUndefined();
});

const call = (table: string) => `exec safekeeper -D /data --remote-storage="${table}"`;
const [USED, OTHER] = [call(TABLE), call(TABLE.replace('wal', 'trial'))];

test.each([
  [`# ${OTHER}\n${USED}`, TABLE],
  [`# don't\n${USED} # ${OTHER}`, TABLE],
  [`ID=\${HOSTNAME##*-}; echo "a # b" $#; ${USED}`, TABLE],
  [`# BUCKET=trial\n${call(TABLE.replace('wal', '$BUCKET'))}`, TABLE],
  [`if true; then ${USED}; else ${call('$STORAGE')}; fi`, TABLE],
  [`exec safekeeper -D /data # ${OTHER}`, undefined],
  [`if false; then ${OTHER}; else ${USED}; fi`, undefined],
  [`if false; then ${OTHER}; else ${call('`cat /table`')}; fi`, undefined],
  [call(TABLE.replace('wal', '$OF_THE_IMAGE')), undefined],
  [call(TABLE.replace('wal', '$(hostname)')), undefined],
  [`safekeeper --remote-storage='{bucket_name="$BUCKET", bucket_region="eu"}'`, undefined],
  [`export AWS_SECRET_ACCESS_KEY=$(cat /key); ${USED}`, undefined],
])('restore gets the table that the script %j uses, or none', (script, table) => {
  expect(tableOf('sh', '-c', script)).toBe(table);
});

test.each([
  ['no bucket', 'exec safekeeper -D /data'],
  ['an earlier bucket', OTHER],
])("check's patch gives a template's container with %s what a new one gets", async (_, earlier) => {
  const safekeeper = (script: string) => ({
    command: ['sh', '-c', script],
    env: [{ name: 'AWS_ACCESS_KEY_ID', valueFrom: secret('key') }],
    envFrom: [{ secretRef: { name: 's3' } }],
  });
  const template = pod(1, { container: safekeeper(USED), spec: { initContainers: [injected(safekeeper(earlier))] } });
  const set = { spec: { template } };
  const patching = { client: { get: async () => set }, view: viewOf([template]), image: 'operator:1' };
  expect(hasStorageAccess(template)).toBe(false);
  const [command] = await patchCommands(patching as never);
  jsonPatch.applyPatch(set, JSON.parse(/'(.*)'$/.exec(command!)![1]!.replaceAll("'\\''", "'")));
  expect(template.spec.initContainers).toEqual([injected(safekeeper(USED))]);
  expect([hasStorageAccess(template), await patchCommands(patching as never)]).toEqual([true, []]);
});

function injected(container: Partial<Container>) {
  const injection = injectionFor(viewOf(), pod(1, { container }), 'operator:1');
  if (!injection.ok) throw new Error(injection.error.message);
  return injection.value.container;
}

test('restore gets what the bucket needs, under names that change no other start', () => {
  const container = injected({
    command: ['safekeeper', '-D', '/data', "--remote-storage={bucket_name='wal', endpoint='$(URL)'}"],
    env: [
      { name: 'SAFEKEEPER_AUTH_TOKEN', valueFrom: secret('token') },
      { name: 'KEY', valueFrom: secret('key') },
      { name: 'URL', valueFrom: secret('url') },
      { name: 'AWS_SECRET_ACCESS_KEY', value: '$(KEY)' },
      { name: 'AWS_WEB_IDENTITY_TOKEN_FILE', value: '/identity/token' },
    ],
    envFrom: [{ prefix: 'AWS_', secretRef: { name: 's3' } }],
    volumeMounts: [
      { name: 'data', mountPath: '/data' },
      { name: 'identity', mountPath: '/identity' },
      { name: 'tls', mountPath: '/tls' },
    ],
  });
  const optional = (key: string) => ({ secretKeyRef: { name: 's3', key, optional: true } });
  expect(container.env?.filter(({ name }) => !name.startsWith('POD_'))).toEqual([
    { name: 'RESCUE_ENV_KEY', valueFrom: optional('key') },
    { name: 'RESCUE_ENV_URL', valueFrom: optional('url') },
    { name: 'RESCUE_ENV_AWS_SECRET_ACCESS_KEY', value: '$(RESCUE_ENV_KEY)' },
    { name: 'RESCUE_ENV_AWS_WEB_IDENTITY_TOKEN_FILE', value: '/identity/token' },
    { name: 'RESCUE_REMOTE_STORAGE', value: "{bucket_name='wal', endpoint='$(RESCUE_ENV_URL)'}" },
  ]);
  expect(container.envFrom).toEqual([{ prefix: 'RESCUE_ENV_AWS_', secretRef: { name: 's3', optional: true } }]);
  expect(container.volumeMounts?.slice(2)).toEqual([{ name: 'identity', mountPath: '/identity', readOnly: true }]);
  expect(container.args?.join(' ')).not.toContain('remote-storage');
});

test('a directory on the data volume needs no second mount', () => {
  const { env, volumeMounts } = injected({
    command: ['safekeeper', '-D', '/data/sk', "--remote-storage={local_path='/data/remote'}"],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  });
  expect(env?.at(-1)?.name).toBe('RESCUE_REMOTE_STORAGE');
  expect(volumeMounts?.filter(({ name }) => name === 'data')).toEqual([{ name: 'data', mountPath: '/data' }]);
});

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { systemClock } from '../../src/base/clock.ts';
import { createLogger } from '../../src/base/log.ts';
import { openPublicKeys, TokenVerifier } from '../../src/http/token-verifier.ts';
import { runBuilt } from '../support/cli/run-built.ts';
import { configuration, startPeer, temporaryData, TENANT, TIMELINES, walOf } from '../support/restore/harness.ts';
import { freePort } from '../support/free-port.ts';
import { tokenIssuer } from '../support/tokens.ts';

const DEPLOY = resolve(import.meta.dirname, '../../deploy');

interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly command: readonly string[];
  readonly env: ReadonlyArray<{
    readonly name: string;
    readonly valueFrom: {
      readonly fieldRef?: { readonly fieldPath: string };
      readonly secretKeyRef?: { readonly name: string; readonly key: string };
    };
  }>;
  readonly volumeMounts: ReadonlyArray<{ readonly name: string; readonly mountPath: string }>;
  readonly securityContext: { readonly readOnlyRootFilesystem: boolean };
}

interface StatefulSet {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly ordinals: { readonly start: number };
    readonly template: {
      readonly spec: {
        readonly initContainers: readonly Container[];
        readonly containers: readonly Container[];
        readonly volumes?: ReadonlyArray<{ readonly name: string; readonly secret: { readonly secretName: string } }>;
      };
    };
    readonly volumeClaimTemplates: ReadonlyArray<{ readonly metadata: { readonly name: string } }>;
  };
}

const TEXT = readFileSync(join(DEPLOY, 'restore/safekeeper-statefulset.yaml'), 'utf8');

function read(text: string): readonly StatefulSet[] {
  return parseAllDocuments(text).map((document) => {
    expect(document.errors).toEqual([]);
    return document.toJS() as StatefulSet;
  });
}

function only(kind: string, text = TEXT): StatefulSet {
  const [found, ...more] = read(text).filter((document) => document.kind === kind);
  expect(more).toEqual([]);
  return found!;
}

/** The result of `kubectl apply -k deploy/restore-secure`. */
function withTokens(plain: StatefulSet): StatefulSet {
  const patched = structuredClone(plain);
  const patch = parse(readFileSync(join(DEPLOY, 'restore-secure/tokens.yaml'), 'utf8')) as ReadonlyArray<{
    readonly op: string;
    readonly path: string;
    readonly value: unknown;
  }>;
  for (const { op, path, value } of patch) {
    expect(op).toBe('add');
    const keys = path.split('/').slice(1);
    const last = keys.pop()!;
    const parent = keys.reduce<unknown>((object, key) => (object as Record<string, unknown>)[key], patched);
    if (last === '-') (parent as unknown[]).push(value);
    else (parent as Record<string, unknown>)[last] = value;
  }
  return patched;
}

const service = only('Service');
const set = only('StatefulSet');
const secure = withTokens(set);
const [init] = set.spec.template.spec.initContainers as [Container];
const [safekeeper] = set.spec.template.spec.containers as [Container];

const mountsOf = (container: Container) =>
  new Map(container.volumeMounts.map(({ name, mountPath }) => [name, mountPath]));

describe('the example in deploy/restore', () => {
  test('has safekeepers numbered from 1, by the ordinals of their pods', () => {
    const fields = ({ env }: Container) =>
      Object.fromEntries(
        env.flatMap(({ name, valueFrom }) => (valueFrom.fieldRef ? [[name, valueFrom.fieldRef.fieldPath]] : [])),
      );
    expect(set.spec.ordinals.start).toBe(1);
    expect(fields(init)).toMatchObject(fields(safekeeper));
    expect(fields(safekeeper)['POD_INDEX']).toBe("metadata.labels['apps.kubernetes.io/pod-index']");
    expect(init.args).toContain('--id=$(POD_INDEX)');
    expect(safekeeper.command).toContain('--id=$(POD_INDEX)');
  });

  test('names every pod of the set as a peer, and each leaves itself out', () => {
    const { name } = set.metadata;
    expect(service.metadata.name).toBe(set.spec.serviceName);
    const urls = Array.from(
      { length: set.spec.replicas },
      (_, index) => `http://${name}-${index + set.spec.ordinals.start}.${service.metadata.name}:7676`,
    );
    expect(init.args).toContain(`--peer=${urls.join(',')}`);
    expect(init.args).toContain(`--own-url=http://$(POD_NAME).${service.metadata.name}:7676`);
  });

  test('mounts the same volume in both containers, and its claim has the name that restore looks for', () => {
    expect(set.spec.volumeClaimTemplates.map(({ metadata }) => metadata.name)).toEqual(['data']);
    expect(init.args).toContain(`--data-dir=${mountsOf(init).get('data')}`);
    expect(init.args).toContain('--peer-claim=data-{pod}');
    expect(safekeeper.command).toContain(`--datadir=${mountsOf(safekeeper).get('data')}`);
    expect(init.securityContext.readOnlyRootFilesystem).toBe(true);
  });

  test('is complete without its init containers, too', () => {
    const without = TEXT.replace(/^ {6}initContainers:\n(?: {8}.*\n)+/m, '');
    const { initContainers, containers } = only('StatefulSet', without).spec.template.spec;
    expect(initContainers).toBeUndefined();
    expect(containers).toEqual(set.spec.template.spec.containers);
  });

  test('uses one Secret for the tokens of both containers, and to check others', () => {
    const { initContainers, containers, volumes } = secure.spec.template.spec;
    const [restoring] = initContainers as [Container];
    const [running] = containers as [Container];
    expect(volumes?.map(({ name }) => name)).toEqual(['safekeeper-operator', 'token']);
    expect(restoring.args).toContain(`--auth-token-path=${mountsOf(restoring).get('token')}/token`);
    expect(running.command).toContain(`--auth-token-path=${mountsOf(running).get('token')}/token`);
    expect(running.command).toContain(`--http-auth-public-key-path=${mountsOf(running).get('token')}/public-key.pem`);
  });
});

describe('run as written', () => {
  const issuer = tokenIssuer();

  const guarded = async () => {
    const source = { read: () => Promise.resolve([issuer.publicKey]), clock: systemClock, log: createLogger('silent') };
    return { tokens: new TokenVerifier(await openPublicKeys('/keys', source), systemClock) };
  };

  test.each([3, 1])(
    'it refills the disk of pod %i',
    async (own) => {
      using data = temporaryData();
      using secret = temporaryData();
      writeFileSync(join(secret.path, 'token'), await issuer.issue({ scope: 'safekeeperdata' }));
      const [a = 0, b = 0] = [1, 2, 3].filter((index) => index !== own);
      const membership = configuration(7, [1, 2, 3]);
      const change = (file: Parameters<NonNullable<Parameters<typeof startPeer>[2]>>[0]) => ({ ...file, membership });
      await using first = await startPeer(a, TIMELINES, change, await guarded());
      await using second = await startPeer(b, TIMELINES, change, await guarded());
      const urls = new Map([
        [`http://safekeeper-${own}.safekeepers:7676`, `http://127.0.0.1:${await freePort()}`],
        [`http://safekeeper-${a}.safekeepers:7676`, first.url],
        [`http://safekeeper-${b}.safekeepers:7676`, second.url],
      ]);
      const [restoring] = secure.spec.template.spec.initContainers as [Container];
      const args = restoring.args.map((arg) => {
        const expanded = arg.replace('$(POD_NAME)', `safekeeper-${own}`).replace('$(POD_INDEX)', String(own));
        const local = expanded.replace(/=\/data$/, `=${data.path}`).replace('=/token/', `=${secret.path}/`);
        return [...urls].reduce((text, [from, to]) => text.replace(from, to), local);
      });
      const { code, errors } = await runBuilt(args);
      expect(errors).not.toContain('"level":"error"');
      expect(code).toBe(0);
      expect(readdirSync(join(data.path, TENANT)).sort()).toEqual(TIMELINES);
      expect(readFileSync(join(data.path, 'safekeeper.id'), 'utf8')).toBe(String(own));
      for (const timelineId of TIMELINES) {
        expect(walOf(data.path, timelineId)).toEqual(walOf(first.dataDirectory, timelineId));
      }
    },
    60_000,
  );
});

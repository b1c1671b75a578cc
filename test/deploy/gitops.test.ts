import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Environment } from '@marcbachmann/cel-js';
import { expect, test } from 'vitest';
import { LuaFactory } from 'wasmoon';
import { parse, parseAllDocuments } from 'yaml';
import { conditionsOf, type Outcome } from '../../src/domain/conditions/conditions.ts';

const GITOPS = resolve(import.meta.dirname, '../../deploy/gitops');
const KINDS = ['SafekeeperCluster', 'SafekeeperTimeline'];
const message = 'Why it is so.';
const lost = { ready: 'ReplicaLost', stalled: undefined, untilMs: 0, message } as const;

const outcomes: Readonly<Record<string, Outcome>> = {
  whole: { kind: 'Settled' },
  waiting: { kind: 'Wait', reason: 'GracePeriod', ...lost },
  pulling: { kind: 'Pulling', message },
  blocked: { kind: 'Blocked', reason: 'QuorumLost', message, proposal: undefined },
};

function objectWith(outcome: Outcome, paused?: string, observedGeneration = 2) {
  const conditions = conditionsOf(outcome, { members: undefined, replicas: [], paused });
  return { metadata: { generation: 2 }, status: { observedGeneration, conditions } };
}

type JudgedObject = ReturnType<typeof objectWith>;

const CASES: ReadonlyArray<[string, JudgedObject, string, string]> = [
  ['whole', objectWith(outcomes['whole']!), 'Healthy', 'Current'],
  ['waiting', objectWith(outcomes['waiting']!), 'Progressing', 'InProgress'],
  ['pulling', objectWith(outcomes['pulling']!), 'Progressing', 'InProgress'],
  ['blocked', objectWith(outcomes['blocked']!), 'Degraded', 'Failed'],
  ['paused over a loss', objectWith(outcomes['waiting']!, 'until Monday'), 'Suspended', 'Current'],
  ['judged by an older spec', objectWith(outcomes['whole']!, undefined, 1), 'Progressing', 'InProgress'],
];

const { data: scripts } = parse(readFileSync(join(GITOPS, 'argocd/health.yaml'), 'utf8')) as {
  data: Record<string, string>;
};

async function argoHealth(kind: string, obj: object): Promise<{ status: string; message: string }> {
  const lua = await new LuaFactory().createEngine({ enableProxy: false });
  try {
    lua.global.set('obj', obj);
    return await lua.doString(scripts[`resource.customizations.health.safekeeper.dev_${kind}`] ?? '');
  } finally {
    lua.global.close();
  }
}

test.each(KINDS)('Argo CD sees the health of a %s', async (kind) => {
  for (const [name, object, health] of CASES)
    expect(await argoHealth(kind, object), name).toMatchObject({ status: health });
  expect(await argoHealth(kind, { metadata: { generation: 1 } })).toMatchObject({ status: 'Progressing' });
  expect((await argoHealth(kind, objectWith(outcomes['blocked']!))).message).toContain(message);
});

interface HealthCheck {
  readonly apiVersion: string;
  readonly kind: string;
  readonly inProgress?: string;
  readonly failed: string;
  readonly current: string;
}

const checks = parseAllDocuments(readFileSync(join(GITOPS, 'flux/kustomizations.yaml'), 'utf8')).flatMap(
  (document) => (document.toJS() as { spec: { healthCheckExprs?: HealthCheck[] } }).spec.healthCheckExprs ?? [],
);

/** In the order of Flux: another generation, `inProgress`, `failed`, `current`; what is none of them is in progress. */
function fluxHealth({ inProgress, failed, current }: HealthCheck, object: JudgedObject): string {
  if (object.status.observedGeneration !== object.metadata.generation) return 'InProgress';
  const cel = new Environment({ unlistedVariablesAreDyn: true });
  const holds = (expression: string | undefined) => expression !== undefined && cel.evaluate(expression, object);
  if (holds(inProgress)) return 'InProgress';
  return holds(failed) ? 'Failed' : holds(current) ? 'Current' : 'InProgress';
}

test('Flux sees the health of both kinds', () => {
  expect(checks.map(({ apiVersion, kind }) => `${apiVersion} ${kind}`)).toEqual(
    KINDS.map((kind) => `safekeeper.dev/v1alpha1 ${kind}`),
  );
  for (const check of checks) {
    for (const [name, object, , health] of CASES) expect(fluxHealth(check, object), name).toBe(health);
  }
});

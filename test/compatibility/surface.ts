import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { parse } from 'yaml';
import { customResourceDefinitions } from '../../src/api/crd.ts';
import { annotations, labels } from '../../src/api/names.ts';
import { podMarks } from '../../src/api/protection.ts';
import { kubectlProgram } from '../../src/cli/kubectl-program.ts';
import { loadProgram } from '../../src/cli/program.ts';
import { REASONS } from '../../src/domain/conditions/reasons.ts';
import { FINDING_REASONS } from '../../src/protection/findings/finding.ts';
import { runHere } from '../support/cli/run-here.ts';
import { metricsPage } from '../../scripts/docs/metrics.ts';
import { releases } from './releases.ts';
import { OWN_ID, startPeer, temporaryData, TIMELINES } from '../support/restore/harness.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const found = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match.slice(1).join(' '));

/** What users' scripts and manifests can depend on, one fact a line. An addition never changes a line. */
export async function publicSurface(): Promise<string[]> {
  const kinds = {
    command: [...commandLines(await loadProgram(undefined), ''), ...commandLines(kubectlProgram(), '')],
    resource: customResourceDefinitions().flatMap(({ spec: { names, versions } }) => [
      ...Object.values(names)
        .flat()
        .map((name) => `${names.kind} name ${name}`),
      ...versions.flatMap(({ name, schema }) => fields(schema.openAPIV3Schema as Schema, `${names.kind}/${name} `)),
    ]),
    annotation: Object.values(annotations),
    label: Object.values(labels),
    mark: Object.values(podMarks),
    reason: Object.keys(REASONS),
    finding: FINDING_REASONS,
    metric: found(await metricsPage(), /^\| `(\w+)` \| (\w+) \| ([^|]*)/gm).flatMap((row) => {
      const [name, ...typeAndLabels] = row.trim().split(/,? /);
      return typeAndLabels.map((each) => `${name} ${each}`);
    }),
    route: found(read('src/agent/routes.ts'), /\['([A-Z]+)', ['`]?([^,'`]+)/g),
    export: found(read('src/library/library.ts'), /^export (?:type )?\{([^}]+)\}/gm).flatMap((names) =>
      found(names, /(\w+)\s*(?:,|$)/g),
    ),
    value: keys(parse(read('deploy/chart/values.yaml')), ''),
    alert: found(read('deploy/monitoring/prometheus-rule.yaml'), /alert: (\w+)/g),
    // Kustomize finds its file by any of its names, and helm the parts of a chart.
    path: readdirSync(join(ROOT, 'deploy'), { recursive: true, encoding: 'utf8' })
      .filter((path) => !path.startsWith('chart/'))
      .map((path) => `deploy/${path.replace(/Kustomization$/, 'kustomization.yaml')}`),
    sample: readdirSync(join(ROOT, 'deploy/samples')).flatMap((file) =>
      found(read(`deploy/samples/${file}`), /^ {2}name: (\S+)/gm).map((name) => `${file} ${name}`),
    ),
    run: await runs(),
    release: releases().map(({ version }) => version),
  };
  return [...new Set(Object.entries(kinds).flatMap(([kind, facts]) => facts.map((fact) => `${kind} ${fact}`)))].sort();
}

function commandLines(command: Command, parent: string): string[] {
  const name = `${parent}${command.name()}`;
  const flags = command.options.flatMap(({ long, short, argChoices = [] }) => [
    long,
    short,
    ...argChoices.map((choice) => `${long}=${choice}`),
  ]);
  return [
    name,
    ...flags.filter((flag) => flag !== undefined).map((flag) => `${name} ${flag}`),
    ...command.commands.flatMap((child) => commandLines(child, `${name} `)),
  ];
}

interface Schema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly default?: unknown;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

function fields({ type, enum: choices = [], default: fallback, items, properties }: Schema, path: string): string[] {
  // docs/compatibility.md promises nothing of it.
  if (path.endsWith(' .status.internal')) return [];
  if (items !== undefined) return fields(items, `${path}[]`);
  if (properties !== undefined)
    return Object.entries(properties).flatMap(([name, field]) => fields(field, `${path}.${name}`));
  const facts = [type, ...choices, ...(fallback === undefined ? [] : [`default ${JSON.stringify(fallback)}`])];
  return facts.map((fact) => `${path} ${fact}`);
}

function keys(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => keys(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => [`${path}.${name}`, ...keys(inner, `${path}.${name}`)]);
}

/** Exit codes and the fields of JSON output, in the life of one disk. */
async function runs(): Promise<string[]> {
  using data = temporaryData();
  await using first = await startPeer(1, TIMELINES.slice(0, 1));
  await using second = await startPeer(2, TIMELINES.slice(0, 1));
  const restore = ['restore', '--data-dir', data.path, '--id', String(OWN_ID), '--peer'];
  const peers = `${first.url},${second.url}`;
  const alone = [...restore, REFUSING_URL, '--unknown-timeout', '100ms'];
  const commands = {
    'restore --members without itself': [...restore, peers, '--members', '1,2'],
    'restore without peers': alone,
    restore: [...restore, peers],
    'restore again': [...restore, peers],
    'restore --missing --on-partial continue without peers': [...alone, '--missing', '--on-partial', 'continue'],
    'restore with another id': [...restore, peers, '--missing', '--id', '99'],
    'inspect --json': ['inspect', data.path, '--json'],
  };
  const facts: string[] = [];
  for (const [name, argv] of Object.entries(commands)) {
    const { code, output } = await runHere(argv);
    const json = JSON.parse(output.toString() || '{}') as { result?: string };
    const result = json.result === undefined ? [] : [`result ${json.result}`];
    facts.push(...[`exit ${code}`, ...result, ...keys(json, '')].map((fact) => `${name}: ${fact}`));
  }
  return facts;
}

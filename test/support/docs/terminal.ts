import { vi } from 'vitest';
import { compileCustomResource } from '../../../demo/api-server/schema/custom-resource.ts';
import { formatAge } from '../../../demo/api-server/schema/table.ts';
import { customResourceDefinitions } from '../../../src/api/crd.ts';
import { systemClock } from '../../../src/base/clock.ts';
import { runKubectlPlugin, runProgram } from '../../../src/cli/program.ts';
import type { KubeEvent } from '../../../src/kube/reporting/events.ts';
import { runHere } from '../cli/run-here.ts';
import type { Stored } from '../../simulation/machine/kubernetes.ts';
import type { ExampleCluster } from './example-cluster.ts';

// What a user sees in a terminal. `make test` cannot count on kubectl, so its tables are made here, from the CRDs' columns.

const SCREEN = { isTTY: true, columns: 100, rows: 1_000 };
const KUBECTL_GAP = 3;

interface Machine {
  readonly cluster?: ExampleCluster;
  /** For paths and addresses of the manual, those that the test really has. */
  readonly places?: Readonly<Record<string, string>>;
}

/** A command line of `kubectl safekeepers` or `safekeeper-operator` after a prompt, and its output. */
export async function type(commandLine: string, { cluster, places = {} }: Machine): Promise<string> {
  const isPlugin = commandLine.startsWith('kubectl ');
  const pairs = Object.entries(places);
  const words = commandLine
    .split(' ')
    .slice(isPlugin ? 2 : 1)
    .map((word) => pairs.reduce((sofar, [shown, real]) => sofar.replaceAll(shown, real), word));
  using _clock = cluster && vi.spyOn(systemClock, 'wallTimeMs').mockImplementation(() => cluster.world.time.wallMs);
  const environment = { NO_COLOR: '1', TERM: 'xterm', KUBECONFIG: cluster?.kubeconfigPath ?? '/dev/null' };
  const { output, errors } = await runHere(words, environment, (argv) => {
    // Without a terminal on standard output, commands that copy print their result and draw no progress.
    if (isPlugin || words[0] === 'inspect') Object.assign(process.stdout, SCREEN);
    if (isPlugin) Object.assign(process.stderr, SCREEN);
    return (isPlugin ? runKubectlPlugin : runProgram)(argv);
  });
  const printed = pairs.reduce((sofar, [shown, real]) => sofar.replaceAll(real, shown), errors + output.toString());
  return `$ ${commandLine}\n${printed}`;
}

export function kubectlGet(cluster: ExampleCluster, shortName: 'skc' | 'skt'): string {
  const { plural, head, rowOf } = printerOf(cluster, shortName);
  return `$ kubectl get ${shortName} -n neon\n${table([head, ...cluster.list(plural).map(rowOf)])}`;
}

/** Starts `kubectl get skt --watch`. The result says what it has printed so far. */
export function kubectlWatch(cluster: ExampleCluster): () => string {
  const { plural, head, rowOf } = printerOf(cluster, 'skt');
  const rows = [head, ...cluster.list(plural).map(rowOf)];
  cluster.watch(plural, (object) => rows.push(rowOf(object)));
  return () => `$ kubectl get skt -n neon --watch\n${table(rows)}`;
}

/** The events of one object, oldest first, in the columns of `kubectl describe` that differ. */
export function eventTable(cluster: ExampleCluster, name: string): string {
  const events = (cluster.list('events') as unknown as KubeEvent[])
    .filter(({ involvedObject }) => involvedObject.name === name)
    .sort((a, b) => Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion));
  const age = ({ lastTimestamp }: KubeEvent) => formatAge(lastTimestamp, cluster.world.time.wallMs);
  const rows = events.map((event) => [event.type, event.reason, age(event), event.message]);
  return table([['Type', 'Reason', 'Age', 'Message'], ...rows]);
}

export function table(rows: ReadonlyArray<readonly string[]>): string {
  const width = (column: number) => Math.max(...rows.map((row) => row[column]!.length)) + KUBECTL_GAP;
  return rows.map((row) => `${row.map((cell, column) => cell.padEnd(width(column))).join('')}\n`).join('');
}

function printerOf({ world }: ExampleCluster, shortName: string) {
  const definition = customResourceDefinitions().find(({ spec }) => spec.names.shortNames.includes(shortName as never));
  const compiled = compileCustomResource(definition as never);
  if (compiled.kind === 'refused') throw new Error(JSON.stringify(compiled.causes));
  const columns = compiled.type.columns.filter(({ priority }) => priority === 0);
  return {
    plural: compiled.type.plural,
    head: columns.map(({ name }) => name.toUpperCase()),
    rowOf: (object: Stored) =>
      columns.map((column) =>
        String((column.cell(object as never, world.time.wallMs) as string | number | null) ?? ''),
      ),
  };
}

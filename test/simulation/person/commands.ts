import { parseArgs } from 'node:util';
import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../../src/api/names.ts';
import { NEVER_ABORTED } from '../../../src/base/deadline.ts';
import { Failure } from '../../../src/base/failure.ts';
import { shellWordsOf } from '../../../src/base/text.ts';
import { PODS } from '../../../src/kube/core-objects.ts';
import type { ResourceType } from '../../../src/kube/object.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import { OVER_QUOTA } from '../product/protection.ts';
import { Restore } from '../product/restore.ts';
import type { World } from '../world.ts';
import type { Result, Terminal } from './terminal.ts';

// What the command lines do that begin with `kubectl`.

const TYPES: Readonly<Record<string, ResourceType>> = { skc: CLUSTER_RESOURCE, skt: TIMELINE_RESOURCE, pod: PODS };
const OPTIONS = {
  namespace: { type: 'string', short: 'n' },
  container: { type: 'string', short: 'c' },
  patch: { type: 'string', short: 'p' },
  type: { type: 'string' },
  overwrite: { type: 'boolean' },
  force: { type: 'boolean' },
} as const;

interface Call {
  readonly world: World;
  readonly terminal: Terminal;
  readonly words: readonly string[];
  readonly flags: { readonly patch?: string; readonly container?: string; readonly force?: boolean };
}

/** Each returns its output, or throws a Failure. */
const VERBS: Readonly<Record<string, (call: Call) => unknown>> = {
  patch: (call) => patch(call, JSON.parse(call.flags.patch!)),
  annotate: (call) => patch(call, { metadata: { annotations: Object.fromEntries([call.words[2]!.split('=')]) } }),
  async delete({ world, terminal, words: [type, name], flags }) {
    const timeline = world.neon.timelines.find((each) => world.resources.objectOf(each)?.metadata.name === name);
    if (timeline) return world.resources.deleteObject(timeline);
    const { metadata } = world.kubernetes.get(typeOf(type).plural, name!) ?? fail(`${type} ${name} not found`);
    const options = { preconditions: { uid: metadata.uid! }, ...(flags.force && { gracePeriodSeconds: 0 }) };
    await terminal.client.delete(typeOf(type), metadata, options, NEVER_ABORTED);
  },
  uncordon({ world: { nodes }, words }) {
    for (const node of words)
      (nodes?.names.includes(node) ? nodes : fail(`node ${node} not found`)).cordon(node, false);
  },
  logs(call) {
    const { initContainer } = safekeeperOf(call);
    return initContainer instanceof Restore ? initContainer.lastWarning : '';
  },
  exec(call) {
    const { world, words, flags } = call;
    const [safekeeper, line] = [safekeeperOf(call), words.slice(1).join(' ')];
    if (!(flags.container === 'restore' ? safekeeper.initContainer : safekeeper.process))
      fail(`container ${flags.container} does not run`);
    if (line === 'touch /data/safekeeper-operator.start-now') return world.orderStart(safekeeper);
    if (!/^sh -c cd \/data && for seal in .*\.sealed; do .* rm /.test(line)) fail(`${line}: not found`);
    for (const timeline of safekeeper.seals)
      if (line.includes(timeline.id) || line.includes('*/*/')) safekeeper.seals.delete(timeline);
  },
};

export function onlyReads(line: string): boolean {
  return /^kubectl (get|describe|logs|safekeepers (status|check|-n|.* --dry-run)) [^|]*$/.test(`${line} `);
}

/** Why the line cannot be pasted as it is. */
export function flawOf(line: string): string | undefined {
  const [, verb = ''] = line.split(' ');
  if (!(verb in VERBS) && verb !== 'safekeepers' && !onlyReads(line)) return 'the person does not know it';
  if (/\b([A-Z]{2,}|undefined)\b/.test(line)) return 'it has a placeholder';
  const isGlobal = /^kubectl (uncordon|delete pv|\w+ nodes?|.* -A) /.test(`${line} `);
  return isGlobal || `${line} `.includes(` -n ${NAMESPACE} `) ? undefined : 'it lacks its namespace';
}

export async function runCommand(
  world: World,
  terminal: Terminal,
  line: string,
  onConfirm?: (text: string) => void,
): Promise<Result> {
  const all = shellWordsOf(line);
  const end = all.indexOf('&&');
  if (end > 0) {
    const first = await runCommand(world, terminal, all.slice(0, end).join(' '), onConfirm);
    return first.code === 0 ? await runCommand(world, terminal, all.slice(end + 1).join(' '), onConfirm) : first;
  }
  const [, verb = '', ...args] = all.map((word) => word.replaceAll("'", ''));
  if (args.includes('reason=FailedCreate'))
    return { code: 0, text: world.protection?.obstacles.exceedsQuota ? OVER_QUOTA : '' };
  // These add no advice to that of the status.
  if (verb === 'get' || verb === 'describe' || args.includes('--watch') || args.includes('--dry-run'))
    return { code: 0, text: '' };
  if (verb === 'safekeepers') return await terminal.runPlugin(args, onConfirm);
  const { positionals: words, values: flags } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  try {
    const output = await VERBS[verb]!({ world, terminal, words, flags });
    return { code: 0, text: typeof output === 'string' ? output : '' };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { code: 1, text: error.message };
  }
}

function patch({ terminal, words: [type, name = ''] }: Call, change: object) {
  return terminal.client.mergePatch(typeOf(type), { namespace: NAMESPACE, name }, change, NEVER_ABORTED);
}

function typeOf(word = ''): ResourceType {
  return TYPES[word] ?? fail(`the server has no type ${word}`);
}

function safekeeperOf({ world, words: [pod] }: Call): Safekeeper {
  return world.neon.safekeepers.find(({ id }) => pod === `safekeeper-${id}`) ?? fail(`pod ${pod} not found`);
}

function fail(message: string): never {
  throw new Failure('NotFound', message);
}

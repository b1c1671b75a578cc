import { Command } from 'commander';
import { stringify } from 'yaml';
import { CLUSTER_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { Failure } from '../base/failure.ts';
import { escapeControls, printable } from '../base/text.ts';
import { listAll, unlessMissing } from '../protection/api-calls.ts';
import { hasEnded, PODS } from '../protection/pods/pod.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import type { KubeObject } from '../kube/object.ts';
import { addNamespaceOptions, connectionOf, type NamespaceFlags, namespaceOf } from './options/kube-options.ts';
import { EXIT } from './process/errors.ts';
import { withExamples } from './process/help.ts';
import { print } from './process/output.ts';
import { ASCII_GLYPHS, UNICODE_GLYPHS } from '../terminal/glyphs.ts';
import { widthOf } from '../terminal/line.ts';
import { knowsUnicode, lineWidthOf } from '../terminal/output.ts';
import { type Checked, checkNamespace, type CheckedNamespace } from '../protection/check/check-namespace.ts';
import { awaitsProof } from '../protection/check/earlier-releases.ts';
import { groupSafekeepers } from '../protection/check/find-safekeepers.ts';
import { findInstallation } from '../protection/check/installation.ts';
import { describeOutdated, patchCommands } from '../protection/check/patches.ts';
import { connectionArguments, forReader, readFix } from '../status/model/commands.ts';

interface CheckFlags extends NamespaceFlags {
  readonly allNamespaces?: boolean;
  readonly patch?: boolean;
}

/**
 * `check`: prints the findings on standard error, and the manifests or patch commands that the user should apply on
 * standard output. The command itself changes nothing.
 */
export function checkCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('check').description(
      'say whether a lost disk would be healed, and print the manifests that are missing',
    ),
  )
    .option('-A, --all-namespaces', 'all namespaces')
    .option(
      '--patch',
      'print commands that add the restore container to the workloads or update it, for use without the webhook',
    )
    .action(async (flags: CheckFlags) => {
      process.exitCode = await check(flags);
    });
  return withExamples(
    command,
    [
      [`${program} check -A`, 'find safekeepers and what endangers them, also before anything is installed'],
      [`${program} check -n neon | kubectl apply -f -`, 'protect the safekeepers in the namespace neon'],
    ],
    'Exit codes: 0 protected, or patches were printed; 1 not protected, or no safekeepers were found; 2 bad usage. A restore container that is merely not tested yet counts as protected here.',
  );
}

async function check(flags: CheckFlags): Promise<number> {
  const { access, openClient } = connectionOf(flags);
  const only = flags.allNamespaces === true ? undefined : await namespaceOf(flags, access);
  await using client = openClient();
  const scopes = await findScopes(client, only, new AbortController().signal);
  if (scopes.length === 0) {
    const where = only === undefined ? 'any namespace' : `namespace ${only}: name another with -n, or all with -A`;
    throw new Failure('NoPods', `there are no safekeeper pods and no SafekeeperCluster in ${where}`);
  }
  const output = new Set<string>();
  let passes = true;
  for (const scope of scopes) {
    for (const checked of await checkNamespace(scope)) {
      const notes = [...(checked.notes ?? []), ...(await outdatedOf(scope, checked, flags))];
      print(process.stderr, formatFindings({ ...checked, notes }, flags));
      passes &&= checked.findings.every((each) => awaitsProof(each, checked.view?.pods ?? []));
      const documents = checked.manifests.map((each) => `---\n${stringify(each, { version: '1.1', lineWidth: 0 })}`);
      for (const text of flags.patch === true ? await patchesOf(scope, checked, flags) : documents) output.add(text);
    }
  }
  // The user applies this output, so it must not go through `print`, which redacts text that looks like a secret.
  process.stdout.write(escapeControls([...output].join('')));
  return passes || flags.patch === true ? EXIT.done : EXIT.failed;
}

async function findScopes(
  client: KubeClient,
  only: string | undefined,
  signal: AbortSignal,
): Promise<CheckedNamespace[]> {
  const allPods = byNamespace((await listAll(client, PODS, only, signal)).filter((pod) => !hasEnded(pod)));
  const allClusters = byNamespace(
    (await unlessMissing(listAll<SafekeeperCluster>(client, CLUSTER_RESOURCE, only, signal))) ?? [],
  );
  const scopes: CheckedNamespace[] = [];
  for (const namespace of new Set([...allClusters.keys(), ...allPods.keys()])) {
    const [pods, clusters] = [allPods.get(namespace) ?? [], allClusters.get(namespace) ?? []];
    if (clusters.length + groupSafekeepers(pods).length === 0) continue;
    scopes.push({
      client,
      namespace,
      pods,
      clusters,
      signal,
      installation: await findInstallation(client, namespace, signal),
    });
  }
  return scopes;
}

function byNamespace<T extends KubeObject>(objects: readonly T[]): Map<string, T[]> {
  const groups = new Map(objects.map(({ metadata }): [string, T[]] => [metadata.namespace ?? '', []]));
  for (const object of objects) groups.get(object.metadata.namespace ?? '')?.push(object);
  return groups;
}

async function patchesOf(
  { client, installation: { image }, signal }: CheckedNamespace,
  { view }: Checked,
  flags: CheckFlags,
) {
  if (image === undefined)
    throw new Failure(
      'NoOperator',
      "--patch takes the image from the operator's Deployment, which was not found: install the operator first",
    );
  if (view?.spec.source.kind !== 'pods')
    throw new Failure(
      'NoCluster',
      '--patch needs a SafekeeperCluster with spec.discovery: run this command without --patch to print such a SafekeeperCluster',
    );
  const commands = await patchCommands({
    client,
    view,
    image,
    connectionArguments: connectionArguments(flags),
    signal,
  });
  return commands.map((command) => `${command}\n`);
}

async function outdatedOf(
  { client, installation: { image }, signal }: CheckedNamespace,
  { view }: Checked,
  flags: CheckFlags,
): Promise<string[]> {
  if (image === undefined || view === undefined) return [];
  return await describeOutdated({ client, view, image, connectionArguments: connectionArguments(flags), signal });
}

/** Reasons of findings that are not shown as faults: a check has no result, or there is no SafekeeperCluster yet. */
const NOT_FAULTS: ReadonlySet<string> = new Set(['Undetermined', 'NoCluster']);

function formatFindings({ title, findings, passed = [], notes = [] }: Checked, flags: CheckFlags): string {
  const reader = { connectionArguments: connectionArguments(flags) };
  const glyphs = knowsUnicode(process.env) ? UNICODE_GLYPHS : ASCII_GLYPHS;
  const width = lineWidthOf(process.stderr);
  const lines = findings.flatMap((finding) => {
    const [{ reason, message }, fix] = [finding, readFix(finding, reader)];
    const [glyph, text] = [
      NOT_FAULTS.has(reason) ? glyphs.unseen : glyphs.needsYou,
      `${reason}: ${forReader(message, reader)}`,
    ];
    // The output is not a terminal, so a program may be reading it. Print each finding on one line.
    if (width === Infinity) return `${glyph} ${text} ${glyphs.todo} ${fix}`;
    return [...fold(`${glyph} `, text, width), ...fold(`  ${glyphs.todo} `, fix, width)];
  });
  const body = lines.length > 0 ? lines : [`${glyphs.done} Protected: a lost disk would be healed.`];
  return [
    ...fold('', title, width),
    ...passed.flatMap((text) => fold(`${glyphs.done} `, text, width)),
    ...body,
    ...notes.flatMap((note) => fold('  ', forReader(note, reader), width)),
  ]
    .map((line) => `${printable(line)}\n`)
    .join('');
}

/** Wraps `text` to `width` columns after `lead`. A command in backticks stays on one line, so that it can be pasted. */
function fold(lead: string, text: string, width: number): string[] {
  const lines: string[] = [];
  for (const [word] of text.matchAll(/(?:`[^`]*`|\S)+/g)) {
    const last = lines.pop();
    if (last === undefined) lines.push(lead + word);
    else
      lines.push(
        ...(widthOf(`${last} ${word}`) <= width ? [`${last} ${word}`] : [last, ' '.repeat(widthOf(lead)) + word]),
      );
  }
  return lines;
}

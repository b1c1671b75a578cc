import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { parseAllDocuments, stringify } from 'yaml';
import { customResourceDefinitions } from '../api/crd.ts';
import { badUsage, describeError, Failure } from '../base/failure.ts';
import { withExamples } from './process/help.ts';
import { print } from './process/output.ts';

/** A manifest as YAML, with its file name in `crds/`. */
export interface CrdFile {
  readonly fileName: string;
  readonly text: string;
}

/** The manifests of all custom resources. Their text is the same on every run. */
export function crdFiles(): CrdFile[] {
  return customResourceDefinitions().map((definition) => ({
    fileName: `${definition.spec.group}_${definition.spec.names.plural}.yaml`,
    text: `---\n${stringify(definition, { sortMapEntries: true, lineWidth: 120, aliasDuplicateObjects: false })}`,
  }));
}

/**
 * The kustomization.yaml that lists the CRD files. `kubectl apply -k` needs it, and so does deploy/, which includes the
 * directory `crds/`.
 */
function kustomization(files: readonly CrdFile[]): CrdFile {
  const content = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources: files.map(({ fileName }) => fileName),
  };
  return { fileName: 'kustomization.yaml', text: `---\n${stringify(content)}` };
}

/**
 * Whether a file with the content `present` may be overwritten. It may if it is empty or unchanged, or holds only the
 * same CRD, from any release. A kustomization that differs from ours is kept, because it has the user's own content.
 */
function isReplaceable({ fileName, text }: CrdFile, present: string): boolean {
  if (present === '' || present === text) return true;
  const [, group, plural] = /^(.+)_(.+)\.yaml$/.exec(fileName) ?? [];
  const [only, another] = parseAllDocuments(present);
  const isWhole = only?.hasIn(['spec', 'names']) === true && another === undefined;
  return isWhole && only.getIn(['metadata', 'name']) === `${plural}.${group}`;
}

async function writeFiles(directory: string, files: readonly CrdFile[]): Promise<void> {
  await mkdir(directory, { recursive: true });
  for (const file of [...files, kustomization(files)]) {
    const path = join(directory, file.fileName);
    const fail = (cause: unknown) => {
      throw new Failure('NotWritten', `${path} cannot be written`, { cause });
    };
    const isFile = (await stat(path).catch(() => undefined))?.isFile() === true;
    const present = isFile ? await readFile(path, 'utf8').catch(fail) : '';
    if (isReplaceable(file, present)) await writeFile(path, file.text).catch(fail);
    else if (files.includes(file))
      throw new Failure('NotWritten', `${path} exists and holds something other than this CRD: move the file away`);
    else
      print(
        process.stderr,
        `Warning: ${path} has your own content, so it is left as it is. Make sure that it lists the CRDs.\n`,
      );
  }
}

/** `crds`: prints the manifests for `kubectl apply -f -`, or writes them to files. */
export function crdsCommand(): Command {
  const command = new Command('crds')
    .description('print the CRDs')
    .option('--output-dir <dir>', 'write one file per kind and a kustomization there, instead of printing')
    .option(
      '-o, --output <format>',
      'json prints JSON; yaml prints YAML and also writes the files to ./yaml; any other value is the directory ' +
        'for the files, as with --output-dir',
    )
    .action(async (flags: { outputDir?: string; output?: string }) => {
      const isFormat = flags.output === 'yaml' || flags.output === 'json';
      if (flags.outputDir !== undefined && flags.output !== undefined && flags.output !== 'yaml')
        throw badUsage('give either -o or --output-dir');
      const outputDir = flags.outputDir ?? (isFormat ? undefined : flags.output);
      if (flags.output === 'json') {
        const list = { apiVersion: 'v1', kind: 'List', items: customResourceDefinitions() };
        process.stdout.write(`${JSON.stringify(list, undefined, 2)}\n`);
        return;
      }
      const files = crdFiles();
      if (outputDir !== undefined) return await writeFiles(outputDir, files);
      process.stdout.write(files.map(({ text }) => text).join(''));
      // `-o yaml` meant the directory `yaml` in release 0.1.0, and the output format in 0.1.1, so do both. Failing to
      // write the files is only a warning, because users who mean the format may be in a read-only directory.
      if (flags.output === 'yaml') {
        const outcome = await writeFiles('yaml', files).then(
          () => 'the directory yaml was written, too',
          describeError,
        );
        print(process.stderr, `Warning: -o yaml: ${outcome}. Leave -o yaml out to only print, or use --output-dir.\n`);
      }
    });
  return withExamples(command, [
    ['safekeeper-operator crds | kubectl apply -f -', 'install or update the CRDs'],
    ['safekeeper-operator crds --output-dir crds', 'files for a Git repository'],
  ]);
}

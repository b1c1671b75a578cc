import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { stringify } from 'yaml';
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

/** For `kubectl apply -k`, and for deploy/, which includes the directory. */
function kustomization(files: readonly CrdFile[]): CrdFile {
  const content = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources: files.map(({ fileName }) => fileName),
  };
  return { fileName: 'kustomization.yaml', text: `---\n${stringify(content)}` };
}

async function writeFiles(directory: string, files: readonly CrdFile[]): Promise<void> {
  await mkdir(directory, { recursive: true });
  for (const { fileName, text } of [...files, kustomization(files)]) {
    const path = join(directory, fileName);
    await writeFile(path, text).catch((cause: unknown) => {
      throw new Failure('NotWritten', `${path} cannot be written`, { cause });
    });
  }
}

/** `crds`: prints the manifests for `kubectl apply -f -`, or writes them to files. */
export function crdsCommand(): Command {
  const command = new Command('crds')
    .description('print the CRDs')
    .option('--output-dir <dir>', 'write one file per kind and a kustomization there, instead of printing')
    .option('-o, --output <format>', 'json prints JSON; any other word is short for --output-dir, and yaml also prints')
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
      // `-o yaml` named a directory in 0.1.0, and the format in 0.1.1, whose users may be unable to write here.
      if (flags.output === 'yaml') {
        const outcome = await writeFiles('yaml', files).then(
          () => 'the directory yaml was written, too',
          describeError,
        );
        print(process.stderr, `Warning: -o yaml: ${outcome}. Leave it out to only print, or use --output-dir.\n`);
      }
    });
  return withExamples(command, [
    ['safekeeper-operator crds | kubectl apply -f -', 'install or update the CRDs'],
    ['safekeeper-operator crds --output-dir crds', 'files for a Git repository'],
  ]);
}

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { stringify } from 'yaml';
import { customResourceDefinitions } from '../api/crd.ts';
import { Failure } from '../base/failure.ts';
import { withExamples } from './process/help.ts';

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

/** `crds`: prints the manifests for `kubectl apply -f -`, or writes them to files. */
export function crdsCommand(): Command {
  const command = new Command('crds')
    .description('print the CRDs')
    .option('-o, --output-dir <dir>', 'write one file per kind and a kustomization there, instead of printing')
    .action(async ({ outputDir }: { outputDir?: string }) => {
      const files = crdFiles();
      if (outputDir === undefined) {
        process.stdout.write(files.map(({ text }) => text).join(''));
        return;
      }
      await mkdir(outputDir, { recursive: true });
      for (const { fileName, text } of [...files, kustomization(files)]) {
        const path = join(outputDir, fileName);
        await writeFile(path, text).catch((cause: unknown) => {
          throw new Failure('NotWritten', `${path} cannot be written`, { cause });
        });
      }
    });
  return withExamples(command, [
    ['safekeeper-operator crds | kubectl apply -f -', 'install or update the CRDs'],
    ['safekeeper-operator crds --output-dir crds', 'files for a Git repository'],
  ]);
}

import { shellWord } from '../src/base/text.ts';
import { ownCommand } from '../src/terminal/output.ts';
import type { Played } from './scenario.ts';
import { type Stage, titleOf } from './stage.ts';

/** Commands to look around and lose a disk again while everything is running. */
export function keepLines({ kubeconfigPath, operatorAddress }: Stage, { watched: lost, timelines }: Played): string[] {
  const name = timelines.at(-1)?.metadata.name ?? '';
  const disk = shellWord(lost.path);
  return [
    'Everything keeps running until Ctrl-C. In another terminal, see whether all is well:',
    '',
    `  export KUBECONFIG=${shellWord(kubeconfigPath)}`,
    `  ${ownCommand()} status`,
    '',
    `The same is in your browser at http://${operatorAddress}/, and kubectl works too:`,
    '',
    `  kubectl describe skt ${name}`,
    '  kubectl get skt --watch',
    '',
    `While you watch, take the disk of ${titleOf(lost)} away once more. It is started again after 2 s:`,
    '',
    `  kill -9 $(cat ${disk}/safekeeper.pid) && \\`,
    `    rm -rf ${disk}`,
    '',
    'The kill is needed because a running safekeeper does not notice that its files are gone.',
  ];
}

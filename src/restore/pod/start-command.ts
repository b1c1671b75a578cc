import { join } from 'node:path';
import { shellWord } from '../../base/text.ts';
import { START_NOW_FILE_NAME } from '../../disk/data-directory.ts';
import { commandOf } from '../../domain/advice.ts';

/** Name of the init container in deploy/restore. */
const CONTAINER = 'restore';

/**
 * Command by which a user starts the safekeeper without waiting any longer. For a pod it is a `kubectl exec`, which the user runs
 * outside the pod.
 */
export function startCommand(dataDirectory: string, environment: Readonly<Record<string, string | undefined>>): string {
  const words = ['touch', join(dataDirectory, START_NOW_FILE_NAME)];
  const { KUBERNETES_SERVICE_HOST: isPod, POD_NAME, HOSTNAME, POD_NAMESPACE, CONTAINER_NAME = CONTAINER } = environment;
  const pod = POD_NAME ?? HOSTNAME;
  if (isPod === undefined || pod === undefined) return words.map(shellWord).join(' ');
  return commandOf({ kind: 'Exec', pod, container: CONTAINER_NAME, words }, { namespace: POD_NAMESPACE });
}

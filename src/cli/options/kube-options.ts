import type { Command } from 'commander';
import { type Clock, systemClock } from '../../base/clock.ts';
import { limits } from '../../base/limits.ts';
import { createLogger } from '../../base/log.ts';
import { isSet } from '../../base/text.ts';
import type { PluginTerms } from '../../kube/access/credential-plugin.ts';
import { type AccessSource, kubeConfigAccess } from '../../kube/access/kube-access.ts';
import { KubeClient } from '../../kube/kube-client.ts';
import type { Runtime } from '../../kube/runtime.ts';
import { createRegistry, createRuntimeMetrics } from '../../observability/metrics.ts';

/** Selects the API server and the user. */
export interface ConnectionFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
}

export interface NamespaceFlags extends ConnectionFlags {
  readonly namespace?: string;
}

/** Adds `--kubeconfig` and `--context`, which are named as in kubectl. */
export function addConnectionOptions(command: Command): Command {
  return command
    .option(
      '--kubeconfig <file>',
      'kubeconfig; by default $KUBECONFIG, ~/.kube/config or the service account of the pod',
    )
    .option('--context <name>', 'context of the kubeconfig');
}

export function addNamespaceOptions(command: Command): Command {
  return addConnectionOptions(command).option('-n, --namespace <name>', "namespace; by default the context's");
}

/** How interactive commands run a kubeconfig's credential plugin: a person is there, and gets time to log in. */
const ATTENDED: PluginTerms = { isAttended: true, timeoutMs: limits.kubeLoginTimeoutMs };

export function accessOf({ kubeconfig, context }: ConnectionFlags, plugins = ATTENDED): AccessSource {
  const location = {
    ...(isSet(kubeconfig) ? { kubeconfigPath: kubeconfig } : {}),
    ...(isSet(context) ? { context } : {}),
  };
  return kubeConfigAccess(location, systemClock, plugins);
}

/** How a command reaches the API server. */
export interface Connection {
  readonly access: AccessSource;
  readonly clock: Clock;
  readonly openClient: () => KubeClient;
}

let simulated: Connection | undefined;

export function connectionOf(flags: ConnectionFlags): Connection {
  if (simulated !== undefined) return simulated;
  const access = accessOf(flags);
  return { access, clock: systemClock, openClient: () => new KubeClient(access, interactiveRuntime()) };
}

/**
 * For tests: makes {@link connectionOf} return this connection to a simulated API server, until the result is disposed.
 */
export function useConnection(connection: Connection): Disposable {
  simulated = connection;
  return { [Symbol.dispose]: () => void (simulated = undefined) };
}

/** Runtime for interactive commands, without log and metrics. */
export function interactiveRuntime(): Runtime {
  return {
    clock: systemClock,
    random: Math.random,
    log: createLogger('silent'),
    metrics: createRuntimeMetrics(createRegistry()),
  };
}

/**
 * The namespace of `--namespace`, or else that of the kubeconfig's context. As in kubectl, an empty `--namespace`
 * counts as not given, because a script may pass an unset variable.
 */
export async function namespaceOf(flags: NamespaceFlags, access: AccessSource): Promise<string> {
  return isSet(flags.namespace) ? flags.namespace : ((await access.current()).namespace ?? 'default');
}

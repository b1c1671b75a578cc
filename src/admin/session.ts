import { type Clock, systemClock } from '../base/clock.ts';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { KubeClient } from '../kube/kube-client.ts';
import { accessOf, interactiveRuntime, type NamespaceFlags, namespaceOf } from '../cli/options/kube-options.ts';
import { type Console, processConsole } from '../cli/verbs/console.ts';

/** What a command that changes objects works with. */
export interface Session {
  readonly client: KubeClient;
  readonly context?: string | undefined;
  readonly namespace: string;
  readonly console: Console;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export async function openSession(flags: NamespaceFlags): Promise<Session & AsyncDisposable> {
  const access = accessOf(flags);
  const namespace = await namespaceOf(flags, access);
  const client = new KubeClient(access, interactiveRuntime());
  return {
    client,
    context: (await access.current()).context,
    namespace,
    console: processConsole(process),
    clock: systemClock,
    signal: NEVER_ABORTED,
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}

/** For a command that can destroy something: it first says where it acts. */
export async function openNamedSession(flags: NamespaceFlags): Promise<Session & AsyncDisposable> {
  const session = await openSession(flags);
  session.console.warn(`Context ${session.context ?? '(none)'}, namespace ${session.namespace}`);
  return session;
}

import { PassThrough, Writable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { NEVER_ABORTED } from '../../../src/base/deadline.ts';
import { shellWordsOf } from '../../../src/base/text.ts';
import { type Connection, interactiveRuntime, useConnection } from '../../../src/cli/options/kube-options.ts';
import { kubectlProgram } from '../../../src/cli/kubectl-program.ts';
import { runLoadedPlugin } from '../../../src/cli/program.ts';
import { fixedAccess } from '../../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../../src/kube/kube-client.ts';
import { statusPages } from '../../../src/status/page/serve.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import { Network } from '../machine/network.ts';
import { Random } from '../machine/random.ts';
import { KUBERNETES_URL } from '../product/operator.ts';
import type { World } from '../world.ts';

export interface Result {
  readonly code: number;
  /** Standard output and standard error. */
  readonly text: string;
}

const ACCESS = fixedAccess({ server: KUBERNETES_URL, namespace: 'default', headers: {}, tls: { verify: true } });
const RUNTIME = interactiveRuntime();
const PROMPT = /^Type .*, (\S+), to go on: $/;
/** Wherever it stands, up to the end of kubectl's own arguments. */
const KUBECTL_CALL = /kubectl .*?(?=`| -- |kubectl |$)/gm;
const TYPING_MS = 2_000;
const CONTEXT = ' --context prod';

/** A person's terminal, with the real `kubectl safekeepers`. Its own network leaves the world's random numbers alone. */
export class Terminal {
  readonly client: KubeClient;
  /** While a command runs. */
  isBusy = false;
  /** Gets each printed call of kubectl that would go to another cluster. */
  onStray: ((call: string) => void) | undefined;
  private readonly world: World;
  private readonly connection: Connection;

  constructor(world: World) {
    const network = new Network(world.time, new Random(0), (origin) => world.connect(origin));
    network.proxyOf = (origin) => world.network.proxyOf(origin);
    const clock = world.time.clock(() => 0);
    const openClient = () =>
      new KubeClient(ACCESS, { ...RUNTIME, clock }, { openHttp: () => network.client(NEVER_ABORTED) });
    this.world = world;
    this.connection = { access: ACCESS, clock, openClient };
    this.client = openClient();
  }

  /** Confirms every prompt. `onConfirm` gets all that was printed before it. The context is added here, and left out of the result. */
  async runPlugin(argv: readonly string[], onConfirm?: (text: string) => void): Promise<Result> {
    let text = '';
    const input = Object.assign(new PassThrough(), { isTTY: true });
    const output = new Writable({
      write: (chunk, _encoding, done) => {
        const printed = stripVTControlCharacters(String(chunk));
        const [, word] = PROMPT.exec(printed) ?? [];
        if (word !== undefined) {
          onConfirm?.(text);
          this.world.time.after(TYPING_MS, () => input.emit('data', `${word}\r`));
        }
        text += printed;
        done();
      },
    });
    using _connection = useConnection(this.connection);
    using _process = replaceInProcess({ stdin: input, stdout: output, stderr: output, env: {} });
    this.isBusy = true;
    this.world.command = [...argv];
    const code = await runLoadedPlugin(kubectlProgram(), [...argv, ...shellWordsOf(CONTEXT)]);
    this.isBusy = false;
    this.world.command = [];
    process.exitCode = undefined;
    for (const [call] of text.matchAll(KUBECTL_CALL)) if (call.split(CONTEXT).length !== 2) this.onStray?.(call);
    return { code, text: text.replaceAll(CONTEXT, '') };
  }

  /** The text of the first status page. */
  async readPage(): Promise<string> {
    const { text } = await statusPages(
      this.client,
      this.connection.clock,
      NAMESPACE,
      NEVER_ABORTED,
    )(new URLSearchParams());
    return text
      .replaceAll(/<[^>]*>/g, '')
      .replaceAll('&#39;', "'")
      .replaceAll('&quot;', '"')
      .replaceAll('&amp;', '&');
  }
}

function replaceInProcess(values: Readonly<Record<string, unknown>>): Disposable {
  const before = Object.keys(values).map((name) => [name, Object.getOwnPropertyDescriptor(process, name)]);
  for (const [name, value] of Object.entries(values))
    Object.defineProperty(process, name, { value, configurable: true });
  return { [Symbol.dispose]: () => void Object.defineProperties(process, Object.fromEntries(before)) };
}

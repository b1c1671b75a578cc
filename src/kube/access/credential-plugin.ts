import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import type { KubeConfig, User } from '@kubernetes/client-node';
import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED, startDeadline, untilAborted } from '../../base/deadline.ts';
import { errorCode, Failure } from '../../base/failure.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import { isSet } from '../../base/text.ts';

type Authenticator = Parameters<KubeConfig['addAuthenticator']>[0];

/** Conditions under which a credential plugin runs. */
export interface PluginTerms {
  /** Whether a person is present, who reads standard error and can type a response if standard input is a terminal. */
  readonly isAttended: boolean;
  readonly timeoutMs: number;
}

/** `users[].user.exec` of a kubeconfig. */
export interface PluginConfig {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: ReadonlyArray<{ readonly name: string; readonly value: string }> | null;
  readonly installHint?: string;
  readonly interactiveMode?: 'Never' | 'IfAvailable' | 'Always';
  readonly provideClusterInfo?: boolean;
}

/** Information about the cluster, for plugins that request it. */
export interface PluginCluster {
  readonly server: string;
  readonly 'tls-server-name'?: string;
  readonly 'insecure-skip-tls-verify'?: boolean;
  /** PEM in base64. */
  readonly 'certificate-authority-data'?: string;
  readonly 'proxy-url'?: string;
  readonly config?: unknown;
}

interface Credentials {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

const PROVIDER = 'credential-plugin';

/**
 * Changes a kubeconfig's user so that {@link CredentialPlugin} runs its plugin. The client library could run the plugin
 * too, but would hide the plugin's messages from the person who has to log in.
 */
export function withPlugin(user: User, config: PluginConfig): User {
  return { ...user, exec: undefined, authProvider: { name: PROVIDER, config } };
}

/** Runs a user's plugin like client-go: again when its credentials expire, and never twice at once. */
export class CredentialPlugin implements Authenticator {
  private readonly clock: Clock;
  private readonly terms: PluginTerms;
  /** Must be set before the first use. */
  describeCluster: (() => PluginCluster) | undefined;
  private latest: { readonly credentials: Promise<Credentials>; expiresAtMs: number } | undefined;

  constructor(clock: Clock, terms: PluginTerms) {
    this.clock = clock;
    this.terms = terms;
  }

  isAuthProvider({ authProvider }: User): boolean {
    return authProvider?.name === PROVIDER;
  }

  async applyAuthentication(
    { authProvider }: User,
    options: Parameters<Authenticator['applyAuthentication']>[1],
  ): Promise<void> {
    const { token, clientCertificateData, clientKeyData } = await this.current(authProvider?.config as PluginConfig);
    if (isSet(token)) options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
    if (isSet(clientCertificateData)) options.cert = clientCertificateData;
    if (isSet(clientKeyData)) options.key = clientKeyData;
  }

  private current(config: PluginConfig): Promise<Credentials> {
    if (this.latest !== undefined && this.latest.expiresAtMs > this.clock.wallTimeMs()) return this.latest.credentials;
    const latest = {
      credentials: askPlugin(config, this.describeCluster, this.terms),
      expiresAtMs: Number.POSITIVE_INFINITY,
    };
    this.latest = latest;
    latest.credentials.then(
      ({ expirationTimestamp }) => {
        if (isSet(expirationTimestamp)) latest.expiresAtMs = Date.parse(expirationTimestamp);
      },
      () => {
        latest.expiresAtMs = 0;
      },
    );
    return latest.credentials;
  }
}

async function askPlugin(
  config: PluginConfig,
  describeCluster: (() => PluginCluster) | undefined,
  terms: PluginTerms,
): Promise<Credentials> {
  const { command } = config;
  if (command === undefined) throw invalid("the exec section of the kubeconfig's user has no command");
  const output = await run(
    command,
    config,
    config.provideClusterInfo === true ? describeCluster?.() : undefined,
    terms,
  );
  try {
    // kubectl also takes YAML.
    const isJson = output.trimStart().startsWith('{');
    const credential: unknown = isJson
      ? parseJson(output)
      : (await import('yaml')).parse(output, { logLevel: 'error' });
    const { status } = credential as { status?: unknown };
    if (isObject(status) && (isSet(status.token) || isSet(status.clientCertificateData))) return status;
  } catch {
    // The output may contain a part of a token, so it is not quoted.
  }
  throw invalid(`the credential plugin ${command} printed no ExecCredential with a token or certificate`);
}

/** Returns the plugin's standard output. */
async function run(
  command: string,
  config: PluginConfig,
  cluster: PluginCluster | undefined,
  terms: PluginTerms,
): Promise<string> {
  const interactive = isInteractive(command, config, terms);
  const info = { apiVersion: config.apiVersion, kind: 'ExecCredential', spec: { interactive, cluster } };
  const own = Object.fromEntries((config.env ?? []).map(({ name, value }) => [name, value]));
  using deadline = startDeadline(terms.timeoutMs, `the credential plugin ${command}`, NEVER_ABORTED);
  const child = spawn(command, config.args ?? [], {
    env: { ...process.env, ...own, KUBERNETES_EXEC_INFO: JSON.stringify(info) },
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', terms.isAttended ? 'inherit' : 'pipe'],
    detached: !terms.isAttended,
  });
  const [output, complaint] = [collect(child.stdout), collect(child.stderr)];
  try {
    const ended = new Promise<string>((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
    const end = await untilAborted(ended, deadline.signal);
    if (end === 'exit code 0') return output.text;
    const said = complaint.text.trim();
    throw invalid(`the credential plugin ${command} ended with ${end}${said && `: ${said}`}`);
  } catch (error) {
    if (deadline.signal.aborted) stop(child, terms);
    deadline.signal.throwIfAborted();
    if (errorCode(error) !== 'ENOENT') throw error;
    const { installHint = '' } = config;
    throw invalid(`the credential plugin ${command} is not installed${installHint && `: ${installHint}`}`);
  } finally {
    // A process that outlives the deadline must not keep this one running.
    for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    child.unref();
  }
}

/**
 * Kills the plugin and all processes that it has started. A plugin that shares our terminal is in our own process
 * group, so in that case only the plugin's process is signalled.
 */
function stop(child: ChildProcess, { isAttended }: PluginTerms): void {
  if (isAttended || child.pid === undefined) {
    child.kill();
    return;
  }
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch (error) {
    if (errorCode(error) !== 'ESRCH') throw error;
  }
}

function isInteractive(command: string, { interactiveMode }: PluginConfig, { isAttended }: PluginTerms): boolean {
  const canAnswer = isAttended && isatty(0);
  if (interactiveMode === 'Always' && !canAnswer) {
    throw invalid(
      `the credential plugin ${command} needs a terminal to ask for input, but standard input is not a terminal`,
    );
  }
  return canAnswer && interactiveMode !== 'Never';
}

/** Collects a stream's text. Further text is dropped once the size limit for credentials is reached. */
function collect(stream: Readable | null): { readonly text: string } {
  const collected = { text: '' };
  stream?.setEncoding('utf8').on('data', (chunk: string) => {
    if (collected.text.length < limits.credentialFileBytesMax) collected.text += chunk;
  });
  return collected;
}

function invalid(message: string): Failure {
  return new Failure('CredentialsInvalid', message);
}

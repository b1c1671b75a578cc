import { unescape } from 'node:querystring';
import type { KubeConfig } from '@kubernetes/client-node';
import type { Clock } from '../../base/clock.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { withoutUserInfo } from '../../base/secrets.ts';
import { decodeText } from '../../base/text.ts';
import { parseCertificate, parsePrivateKey } from '../../http/pem.ts';
import { CredentialPlugin, type PluginTerms } from './credential-plugin.ts';
import type { FileKubeConfig } from './kube-config.ts';
import { describeForPlugin, proxyOf, withAddress } from './kubeconfig-cluster.ts';

/** Address and credentials of one API server. Never log them. */
export interface KubeAccess {
  /** `https://host:port`, without a trailing slash. */
  readonly server: string;
  /** `Authorization`, and `Impersonate-…` if the user impersonates another one. */
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly tls: KubeTls;
  /** URL of the proxy; absent for a direct connection. */
  readonly proxy?: string;
  /** The namespace of the context or of the pod. */
  readonly namespace: string | undefined;
  /** Name of the kubeconfig's context. */
  readonly context?: string;
}

/** All values are PEM. */
export interface KubeTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly serverName?: string;
  readonly verify: boolean;
}

export interface AccessSource {
  /** Returns the address and credentials, which were read at most a minute ago. */
  current(): Promise<KubeAccess>;
  /**
   * Call this when the server has refused the credentials in `refused`. It reads the kubeconfig and the credentials
   * again, unless they were already read again after `refused`.
   */
  refresh(refused: KubeAccess): Promise<KubeAccess>;
}

export interface KubeConfigLocation {
  /** By default $KUBECONFIG, then ~/.kube/config, then the pod's service account. */
  readonly kubeconfigPath?: string;
  readonly context?: string;
}

/** How credential plugins run in a program that no person attends, such as the operator. */
export const UNATTENDED: PluginTerms = { isAttended: false, timeoutMs: limits.kubeCallTimeoutMs };

/**
 * Gets the address and credentials through the official client library, which supports service accounts, kubeconfigs,
 * OIDC and client certificates. Importing the library takes half a second, so it is imported only on first use.
 */
export function kubeConfigAccess(location: KubeConfigLocation, clock: Clock, plugins = UNATTENDED): AccessSource {
  return new CachedAccess(clock, () => loadKubeConfig(location, clock, plugins));
}

/** Fixed access, for an API server in the same process. */
export function fixedAccess(access: KubeAccess): AccessSource {
  return { current: () => Promise.resolve(access), refresh: () => Promise.resolve(access) };
}

/**
 * Caches the address and credentials, so that files are not read for every request. A credential plugin runs again when
 * its credentials expire, or when the server refuses them.
 */
class CachedAccess implements AccessSource {
  private readonly clock: Clock;
  private readonly load: () => Promise<FileKubeConfig>;
  private config: Promise<FileKubeConfig> | undefined;
  private access: Promise<KubeAccess> | undefined;
  private readAtMs = 0;

  constructor(clock: Clock, load: () => Promise<FileKubeConfig>) {
    this.clock = clock;
    this.load = load;
  }

  current(): Promise<KubeAccess> {
    const expired = this.clock.monotonicMs() - this.readAtMs > limits.kubeAccessLifetimeMs;
    if (this.access === undefined || expired) return this.read();
    return this.access;
  }

  async refresh(refused: KubeAccess): Promise<KubeAccess> {
    const known = this.access;
    const isRefused = known !== undefined && (await known) === refused;
    if (!isRefused || this.access !== known) return await this.current();
    this.config = undefined;
    return await this.read();
  }

  private read(): Promise<KubeAccess> {
    this.config ??= this.load();
    this.readAtMs = this.clock.monotonicMs();
    const access = this.config.then(resolveAccess);
    this.access = access;
    access.catch(() => {
      this.config = undefined;
      if (this.access === access) this.access = undefined;
    });
    return access;
  }
}

async function loadKubeConfig(location: KubeConfigLocation, clock: Clock, terms: PluginTerms): Promise<FileKubeConfig> {
  const [{ FileKubeConfig }, { OidcLogin }, { TokenFile }] = await Promise.all([
    import('./kube-config.ts'),
    import('./oidc-login.ts'),
    import('./kubeconfig-user.ts'),
  ]);
  const config = new FileKubeConfig();
  const plugin = new CredentialPlugin(clock, terms);
  config.addAuthenticator(plugin);
  config.addAuthenticator(new OidcLogin(clock));
  config.addAuthenticator(new TokenFile());
  if (location.kubeconfigPath === undefined) config.loadFromDefault();
  else config.loadFromFile(location.kubeconfigPath);
  if (location.context !== undefined) config.setCurrentContext(location.context);
  const current = config.currentCluster();
  const user = config.getCurrentUser();
  const clusters = config.clusters.map((cluster) => (cluster === current ? withAddress(cluster, user) : cluster));
  const { contexts, users, currentContext } = config;
  config.loadFromOptions({ clusters, contexts, users, currentContext });
  plugin.describeCluster = () => describeForPlugin(config);
  return config;
}

async function resolveAccess(config: FileKubeConfig): Promise<KubeAccess> {
  const cluster = config.currentCluster();
  const proxy = proxyOf(config, cluster);
  const options: Parameters<KubeConfig['applyToHTTPSOptions']>[0] = { headers: {} };
  try {
    await config.applyToHTTPSOptions(options);
  } catch (cause) {
    throw new Failure('CredentialsInvalid', `no Kubernetes credentials: ${describeError(cause)}`, { cause });
  }
  const headers = Object.entries(options.headers ?? {}).map(([name, value]) => [name, String(value).trim()]);
  const { username, password } = new URL(cluster.server);
  if (username !== '' && !headers.some(([name]) => name === 'Authorization'))
    options.auth ??= unescape(`${username}:${password}`);
  if (typeof options.auth === 'string') {
    headers.push(['Authorization', `Basic ${Buffer.from(options.auth).toString('base64')}`]);
  }
  const { impersonation } = config.getCurrentUser();
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace;
  return {
    server: withoutUserInfo(cluster.server),
    headers: { ...(Object.fromEntries(headers) as Record<string, string>), ...impersonation },
    ...(proxy === undefined ? {} : { proxy }),
    tls: {
      verify: options.rejectUnauthorized !== false,
      ...pem('ca', options.ca),
      ...pem('cert', options.cert),
      ...pem('key', options.key),
      ...(options.servername === undefined ? {} : { serverName: options.servername }),
    },
    context: config.getCurrentContext(),
    namespace: namespace === undefined || namespace === '' ? undefined : namespace,
  };
}

/** `value` is a string from a credential plugin, or a buffer from the kubeconfig or one of its files. */
function pem(field: 'ca' | 'cert' | 'key', value: unknown): Partial<KubeTls> {
  if (typeof value === 'string') return { [field]: value };
  if (!Buffer.isBuffer(value)) return {};
  const text = decodeText(value);
  if (!text.includes('-----BEGIN ')) refusePem(field, text);
  return { [field]: text };
}

/** Throws a Failure that says what the text is instead of PEM. */
function refusePem(field: 'ca' | 'cert' | 'key', text: string): void {
  try {
    if (field === 'key') parsePrivateKey(text);
    else parseCertificate(text);
  } catch (error) {
    const name = { ca: 'certificate-authority', cert: 'client-certificate', key: 'client-key' }[field];
    throw new Failure('CredentialsInvalid', `${name} of the kubeconfig: ${describeError(error)}`);
  }
}

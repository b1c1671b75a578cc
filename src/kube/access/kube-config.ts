import { existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { type Cluster, KubeConfig, loadYaml } from '@kubernetes/client-node';
import { Failure, whyUnusable } from '../../base/failure.ts';
import { isObject } from '../../base/json.ts';
import { didYouMean, nearNames } from '../../base/near-names.ts';
import { decodeText } from '../../base/text.ts';
import { completeUser, type KubeUser } from './kubeconfig-user.ts';

// A separate import, so that a bundler can leave out the rest of the library.

/** The library's cluster, with fields that it ignores. */
export interface KubeCluster extends Cluster {
  /** For the credential plugin of the user, if it requests information about the cluster. */
  readonly pluginConfig?: unknown;
}

type Options = Parameters<KubeConfig['loadFromFile']>[1];

/**
 * The library's class, which ignores the `tokenFile` of a user and merges the files of $KUBECONFIG differently than
 * kubectl. Throws a Failure `KubeConfigInvalid` that names the file.
 */
export class FileKubeConfig extends KubeConfig {
  /** Whether this program runs in a pod and uses its API server. */
  isInCluster = false;
  private files: readonly string[] = [];

  override loadFromFile(file: string, options?: Options): void {
    this.files = [file];
    const directory = dirname(file);
    try {
      const content = readKubeconfig(file);
      // An incomplete entry matters only to the context that uses it.
      this.loadFromString(JSON.stringify(content), { ...options, onInvalidEntry: 'filter' });
      this.makePathsAbsolute(directory);
      const users = contentByName(content.users, 'user');
      this.users = this.users.map((user) => completeUser(user, users.get(user.name), file, directory));
      const clusters = contentByName(content.clusters, 'cluster');
      this.clusters = this.clusters.map((cluster): KubeCluster => {
        const pluginConfig = pluginConfigOf(clusters.get(cluster.name));
        return pluginConfig === undefined ? cluster : { ...cluster, pluginConfig };
      });
    } catch (error) {
      // Later lines of the message, and the cause, quote the file with its secrets.
      const message = String(error instanceof Error ? error.message : error);
      const [why] = (error instanceof Error && 'syscall' in error ? whyUnusable(error) : message).split('\n');
      throw invalid(`the kubeconfig ${file} cannot be read: ${why}`);
    }
  }

  /** The cluster of the current context. Throws a Failure that says what is missing. */
  currentCluster(): KubeCluster {
    const where = `the kubeconfig ${this.files.join(delimiter)}`;
    if (this.getContextObject(UNNAMED) !== null) this.currentContext ||= UNNAMED;
    const { currentContext: name } = this;
    const names = this.contexts.map((context) => context.name);
    const [first] = names;
    if (first === undefined) throw invalid(`${where} has no contexts`);
    if (!name) throw invalid(`${where} has no current-context: name one with --context, for example ${first}`);
    const context = this.getContextObject(name);
    if (context === null) throw invalid(`${where} has no context "${name}"${didYouMean(nearNames(name, names))}`);
    const { cluster } = context;
    const found = this.getCluster(cluster);
    if (found === null)
      throw invalid(`${where} has no cluster "${cluster}" with a server, which its context "${name}" names`);
    return found;
  }

  /**
   * Returns a user without credentials if the context has none. Otherwise the library would ignore the cluster's
   * CAs.
   */
  override getCurrentUser(): KubeUser {
    return super.getCurrentUser() ?? { name: '' };
  }

  override loadFromDefault(options?: Options): void {
    const files = (process.env.KUBECONFIG ?? '').split(delimiter).filter((file) => file !== '');
    const [first, ...others] = files.some(existsSync) ? files.filter(existsSync) : files;
    if (first === undefined) return super.loadFromDefault(options);
    this.loadFromFile(first, options);
    for (const file of others) this.addMissing(file, options);
  }

  override loadFromCluster(pathPrefix?: string): void {
    super.loadFromCluster(pathPrefix);
    this.isInCluster = true;
  }

  /** Replaces the library's last resort, a server on this machine. */
  override loadFromClusterAndUser(): never {
    throw invalid('there is no $KUBECONFIG, no ~/.kube/config and no service account of a pod: use --kubeconfig');
  }

  /** Settings of earlier files win. */
  private addMissing(file: string, options: Options): void {
    const other = new FileKubeConfig();
    other.loadFromFile(file, options);
    this.files = [...this.files, file];
    this.clusters = withMissing(this.clusters, other.clusters);
    this.users = withMissing(this.users, other.users);
    this.contexts = withMissing(this.contexts, other.contexts);
    this.currentContext ||= other.currentContext;
  }
}

function withMissing<Named extends { readonly name: string }>(own: readonly Named[], more: readonly Named[]): Named[] {
  const names = new Set(own.map(({ name }) => name));
  return [...own, ...more.filter(({ name }) => !names.has(name))];
}

/** Content of named entries in a kubeconfig, by name. */
function contentByName(list: unknown, field: string): ReadonlyMap<unknown, unknown> {
  const entries = Array.isArray(list) ? (list as unknown[]).filter(isObject) : [];
  return new Map(entries.map((entry) => [entry.name, entry[field]]));
}

/** Settings for credential plugins in the entry of a cluster. */
function pluginConfigOf(cluster: unknown): unknown {
  const extensions = isObject(cluster) ? cluster.extensions : undefined;
  return contentByName(extensions, 'extension').get('client.authentication.k8s.io/exec');
}

function invalid(message: string): Failure {
  return new Failure('KubeConfigInvalid', message, { retry: 'after-change' });
}

type Fields = Record<string, unknown>;

/** kubectl treats the empty name like any other; the library refuses it. */
const UNNAMED = '(unnamed)';
const YAML_1_1_TRUE = /^(true|yes|y|on)$/i;

/** By path. A pipe has its text only once, but a kubeconfig is read again when the server refuses its credentials. */
const pipes = new Map<string, string>();

/** Reads a kubeconfig as leniently as kubectl, into the form that the library accepts. */
function readKubeconfig(file: string): Fields {
  const text = pipes.get(file) ?? decodeText(readFileSync(file));
  if (!statSync(file).isFile()) pipes.set(file, text);
  // Only the first document counts, and of a repeated key the last value.
  const first = text.split(/^(?:---|\.\.\.)(?=\s|$)/m).find((document) => /^[ \t]*[^\s#%]/m.test(document));
  const content = loadYaml(first ?? '{}', { json: true });
  if (!isObject(content)) throw new Error('it is not a YAML mapping with clusters, users and contexts');
  return {
    'current-context': textOf(content['current-context']),
    users: entries(content.users, 'user', (user) => user),
    clusters: entries(content.clusters, 'cluster', (cluster) => ({
      ...cluster,
      'insecure-skip-tls-verify': YAML_1_1_TRUE.test(String(cluster['insecure-skip-tls-verify'])),
    })),
    contexts: entries(content.contexts, 'context', ({ cluster, user, namespace }) => ({
      cluster: textOf(cluster) || UNNAMED,
      user: textOf(user) || UNNAMED,
      namespace: textOf(namespace),
    })),
  };
}

function entries(list: unknown, field: string, complete: (fields: Fields) => Fields): Fields[] {
  return (Array.isArray(list) ? list : []).filter(isObject).map(({ name, [field]: fields }) => ({
    name: textOf(name) || UNNAMED,
    [field]: complete(isObject(fields) ? fields : {}),
  }));
}

/** YAML makes a date of a name like 2025-05-01. */
function textOf(value: unknown): string {
  if (value instanceof Date) return value.toISOString().replace('T00:00:00.000Z', '');
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

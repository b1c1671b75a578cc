import { existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { type Cluster, KubeConfig, loadYaml } from '@kubernetes/client-node';
import { Failure, whyUnusable } from '../../base/failure.ts';
import { isObject } from '../../base/json.ts';
import { didYouMean, nearNames } from '../../base/near-names.ts';
import { decodeText } from '../../base/text.ts';
import { completeUser, type KubeUser } from './kubeconfig-user.ts';

// kube-access.ts loads this file with a dynamic import. The library's classes are imported here by name, so that a
// bundler can leave out the rest of the library.

/** A kubeconfig's cluster as the client library has it, plus fields that the library ignores. */
export interface KubeCluster extends Cluster {
  /** For the credential plugin of the user, if it requests information about the cluster. */
  readonly pluginConfig?: unknown;
}

type Options = Parameters<KubeConfig['loadFromFile']>[1];

/**
 * Extends the client library's `KubeConfig` to behave like kubectl. The library alone ignores a user's `tokenFile`, and
 * merges the files of $KUBECONFIG differently. Errors are thrown as a Failure `KubeConfigInvalid` that names the file.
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
      // Skip incomplete entries instead of failing, because such an entry matters only if the current context uses it.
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
      // Keep only the first line of the message, and drop the cause. The rest may quote secrets from the file.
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
   * If the context has no user, returns a user without credentials. Without any user, the library would ignore the
   * cluster's CAs.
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

  /** The library calls this if it finds no configuration, to fall back to a server on localhost. We fail instead. */
  override loadFromClusterAndUser(): never {
    throw invalid('there is no $KUBECONFIG, no ~/.kube/config and no service account of a pod: use --kubeconfig');
  }

  /** Merges in another kubeconfig. If a setting is in both, the one that was loaded earlier wins. */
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

/** Stands in for an empty name of a context, cluster or user. kubectl accepts an empty name; the library does not. */
const UNNAMED = '(unnamed)';
const YAML_1_1_TRUE = /^(true|yes|y|on)$/i;

/**
 * The text of each kubeconfig that came from a pipe, by path. A pipe can be read only once, but the kubeconfig is
 * needed again when the server refuses its credentials.
 */
const pipes = new Map<string, string>();

/** Reads a kubeconfig as leniently as kubectl, into the form that the library accepts. */
function readKubeconfig(file: string): Fields {
  const text = pipes.get(file) ?? decodeText(readFileSync(file));
  if (!statSync(file).isFile()) pipes.set(file, text);
  // Use only the first YAML document. If a key is repeated, its last value counts (`json: true`).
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

/** Converts a YAML value back to a string. The YAML parser turns a name such as 2025-05-01 into a date. */
function textOf(value: unknown): string {
  if (value instanceof Date) return value.toISOString().replace('T00:00:00.000Z', '');
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

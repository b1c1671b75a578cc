import { accessSync, constants } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { KubeConfig, User } from '@kubernetes/client-node';
import { isObject } from '../../base/json.ts';
import { decodeText, isSet } from '../../base/text.ts';
import { type PluginConfig, withPlugin } from './credential-plugin.ts';
import { withOidcLogin } from './oidc-login.ts';

/** Headers by which a user impersonates another one. */
export type Impersonation = Readonly<Record<string, string | string[]>>;

/** A kubeconfig's user as the client library has it, plus fields that the library ignores. */
export interface KubeUser extends User {
  readonly impersonation?: Impersonation;
}

/**
 * Adds what the client library has not read to `user`, and chooses the kind of credentials as kubectl does. `raw` is
 * the same user as it is written in the kubeconfig `file`. Paths in it are relative to `directory`.
 */
export function completeUser(user: User, raw: unknown, file: string, directory: string): KubeUser {
  const entry = isObject(raw) ? raw : {};
  const complete = { ...user, password: user.password ?? '', impersonation: impersonationOf(entry) };
  // Like kubectl, run no plugin and no login if the kubeconfig already has credentials.
  const without = { ...complete, exec: undefined, authProvider: undefined };
  const tokenFile = isSet(entry.tokenFile) ? resolve(directory, entry.tokenFile) : undefined;
  // A readable token file has precedence over a token.
  if (tokenFile !== undefined && (!isSet(user.token) || isReadable(tokenFile))) {
    const { token: _older, ...others } = without;
    return withTokenFile(others, tokenFile);
  }
  if (isSet(user.token) || isSet(user.username)) return without;
  const hasCertificate = isSet(user.certFile) || isSet(user.certData);
  if (isObject(user.exec)) {
    return hasCertificate
      ? { ...complete, exec: undefined }
      : withPlugin(complete, besideKubeconfig(user.exec, directory));
  }
  return user.authProvider?.name === 'oidc' ? withOidcLogin(complete, file, directory) : complete;
}

/** Resolves a plugin's command. A command with a slash is relative to the kubeconfig; others are found on the PATH. */
function besideKubeconfig(plugin: PluginConfig, directory: string): PluginConfig {
  return plugin.command?.includes('/') === true ? { ...plugin, command: resolve(directory, plugin.command) } : plugin;
}

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** The headers for the user's `as…` fields. As in kubectl, `as-uid` and the others are ignored unless `as` is set. */
function impersonationOf(entry: Readonly<Record<string, unknown>>): Impersonation {
  const { as, 'as-uid': uid, 'as-groups': groups, 'as-user-extra': extra } = entry;
  if (!isSet(as)) return {};
  const headers: Record<string, string | string[]> = { 'Impersonate-User': toHeader(as) };
  if (isSet(uid)) headers['Impersonate-Uid'] = toHeader(uid);
  if (Array.isArray(groups)) headers['Impersonate-Group'] = groups.map(toHeader);
  for (const [name, values] of Object.entries(isObject(extra) ? extra : {})) {
    if (Array.isArray(values)) headers[`Impersonate-Extra-${escapeName(name)}`] = values.map(toHeader);
  }
  return headers;
}

/** Encodes a header value as UTF-8, which API servers expect. Node sends each character of a header as one byte. */
function toHeader(value: unknown): string {
  return Buffer.from(String(value), 'utf8').toString('latin1');
}

/** Percent-encodes characters that the name of a header must not have. */
function escapeName(name: string): string {
  return encodeURIComponent(name).replaceAll(/[()]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

type Authenticator = Parameters<KubeConfig['addAuthenticator']>[0];

const PROVIDER = 'token-file';

/** Lets {@link TokenFile} read the user's token. */
function withTokenFile(user: User, path: string): User {
  return { ...user, authProvider: { name: PROVIDER, config: { path } } };
}

/** Reads the `tokenFile` of a kubeconfig. The library would not decode UTF-16 or trim the text. */
export class TokenFile implements Authenticator {
  isAuthProvider({ authProvider }: User): boolean {
    return authProvider?.name === PROVIDER;
  }

  async applyAuthentication(
    { authProvider }: User,
    options: Parameters<Authenticator['applyAuthentication']>[1],
  ): Promise<void> {
    const config = authProvider?.config as { readonly path: string };
    const token = decodeText(await readFile(config.path)).trim();
    options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
  }
}

import { chmodSync, chownSync, readFileSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { dumpYaml, type KubeConfig, loadYaml, type User } from '@kubernetes/client-node';
import * as oidc from 'openid-client';
import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { isObject, requireBoundedJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import { randomName } from '../../base/random-name.ts';
import { rememberSecret } from '../../base/secrets.ts';
import { decodeText, isSet } from '../../base/text.ts';
import { HttpClient } from '../../http/client.ts';
import { environmentProxy } from '../../http/environment-proxy.ts';

type Authenticator = Parameters<KubeConfig['addAuthenticator']>[0];

/** `users[].user.auth-provider.config` of a kubeconfig, where the provider is `oidc`. */
type OidcConfig = Readonly<Record<string, string | undefined>>;

interface Login {
  readonly user: string;
  readonly file: string;
  readonly directory: string;
  readonly config: OidcConfig;
}

const PROVIDER = 'oidc-login';
/** A token that expires within this time might expire before the request arrives. */
const EXPIRY_MARGIN_MS = 10_000;

/** Lets {@link OidcLogin} refresh the user's token, because the library's refresh fails for every expired token. */
export function withOidcLogin(user: User, file: string, directory: string): User {
  const config = (user.authProvider as { config?: OidcConfig } | undefined)?.config ?? {};
  return { ...user, authProvider: { name: PROVIDER, config: { user: user.name, file, directory, config } } };
}

/**
 * Uses the id token of a kubeconfig. When it has expired, the refresh token gets a new one. Both are saved in the
 * kubeconfig like kubectl does, because some providers accept a refresh token only once.
 */
export class OidcLogin implements Authenticator {
  private readonly clock: Clock;
  private tokens: OidcConfig | undefined;
  private refreshing: Promise<OidcConfig> | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  isAuthProvider({ authProvider }: User): boolean {
    return authProvider?.name === PROVIDER;
  }

  async applyAuthentication(
    { authProvider }: User,
    options: Parameters<Authenticator['applyAuthentication']>[1],
  ): Promise<void> {
    const login = authProvider?.config as Login;
    const known = { ...login.config, ...this.tokens };
    if (!this.isValid(known['id-token'])) {
      this.refreshing ??= refresh({ ...login, config: known }).finally(() => (this.refreshing = undefined));
      this.tokens = await this.refreshing;
    }
    const token = this.tokens?.['id-token'] ?? known['id-token'];
    options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
  }

  private isValid(token: string | undefined): boolean {
    const [, payload = ''] = token?.split('.') ?? [];
    try {
      const claims: unknown = JSON.parse(Buffer.from(payload, 'base64url').toString('utf8'));
      const expiry = isObject(claims) ? Number(claims.exp) : Number.NaN;
      return this.clock.wallTimeMs() + EXPIRY_MARGIN_MS < expiry * 1_000;
    } catch {
      return false;
    }
  }
}

/** Returns the new tokens. */
async function refresh(login: Login): Promise<OidcConfig> {
  const { config, directory } = login;
  const { 'idp-issuer-url': issuer = '', 'client-id': clientId = '', 'refresh-token': refreshToken = '' } = config;
  if (issuer === '' || clientId === '' || refreshToken === '') {
    throw invalid(
      "the id-token of the kubeconfig's user has expired, and there is no refresh-token to get a new one: log in again",
    );
  }
  const ca = casOf(config, directory);
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  if (!URL.canParse(url)) throw invalid(`idp-issuer-url of the kubeconfig's user must be a URL: ${issuer}`);
  const proxy = environmentProxy(new URL(url), process.env);
  await using http = new HttpClient({
    ...(ca === undefined ? {} : { ca }),
    ...(proxy === undefined ? {} : { proxy }),
  });
  try {
    const { id_token: idToken, refresh_token: next } = await requestTokens(http, new URL(url), config);
    if (idToken === undefined) throw new Error('there is no id_token: log in again with the scope openid');
    const tokens = { 'id-token': idToken, 'refresh-token': next ?? refreshToken };
    save(login, tokens);
    return tokens;
  } catch (error) {
    throw invalid(`${issuer} does not refresh the login of the kubeconfig's user: ${explain(error)}`);
  }
}

/**
 * Refreshes the tokens. Some providers expect the client secret in a header, and others in the body. Like kubectl, this
 * tries the header first.
 */
async function requestTokens(http: HttpClient, discoveryUrl: URL, config: OidcConfig) {
  const { 'client-id': id = '', 'client-secret': secret = '', 'refresh-token': refreshToken = '' } = config;
  for (const each of [secret, refreshToken]) rememberSecret(each);
  let authenticate = secret === '' ? oidc.None() : oidc.ClientSecretBasic(secret);
  const provider = await oidc.discovery(discoveryUrl, id, undefined, (...request) => authenticate(...request), {
    [oidc.customFetch]: fetchWith(http),
    execute: discoveryUrl.protocol === 'http:' ? [oidc.allowInsecureRequests] : [],
  });
  try {
    return await oidc.refreshTokenGrant(provider, refreshToken);
  } catch (error) {
    const isRefusal =
      error instanceof oidc.ResponseBodyError || (error instanceof Error && error.cause instanceof Response);
    if (secret === '' || !isRefusal) throw error;
    authenticate = oidc.ClientSecretPost(secret);
    return await oidc.refreshTokenGrant(provider, refreshToken);
  }
}

/** A `fetch` for the OIDC library that uses our HTTP client, with its proxy, CAs and limits. */
function fetchWith(http: HttpClient): oidc.CustomFetch {
  return async (url, { headers, body, signal = NEVER_ABORTED }) => {
    const content = body instanceof URLSearchParams ? ({ method: 'POST', body: body.toString() } as const) : {};
    const bounds = { timeoutMs: limits.kubeCallTimeoutMs, bodyBytesMax: limits.credentialFileBytesMax };
    const { status, text } = await http.request({ method: 'GET', url, headers, ...content, ...bounds }, signal);
    requireBoundedJson(text);
    return new Response(text, { status, headers: { 'content-type': 'application/json' } });
  };
}

/** Describes an error of the OIDC library. Only its first cause is used, because deeper ones may contain tokens. */
function explain(error: unknown): string {
  if (error instanceof oidc.ResponseBodyError) return [error.error, error.error_description].filter(isSet).join(': ');
  const { message, cause } = error as Error;
  if (cause instanceof Response) return `HTTP status ${cause.status}`;
  return cause instanceof Error ? cause.message : message;
}

function casOf(config: OidcConfig, directory: string): string | undefined {
  const { 'idp-certificate-authority': file = '', 'idp-certificate-authority-data': data = '' } = config;
  if (data !== '') return decodeText(Buffer.from(data, 'base64'));
  return file === '' ? undefined : decodeText(readFileSync(resolve(directory, file)));
}

/** Saves the new tokens in the kubeconfig if possible. If that fails, only this process can use them. */
function save({ user, file, config }: Login, tokens: OidcConfig): void {
  try {
    const path = realpathSync(file);
    if (!statSync(path).isFile()) return;
    const text = decodeText(readFileSync(path));
    const content = loadYaml<{
      users?: ReadonlyArray<{ name?: string; user?: Record<string, unknown> }>;
    }>(text, { json: true });
    const provider = content.users?.find(({ name }) => name === user)?.user?.['auth-provider'];
    const stored = isObject(provider) ? provider.config : undefined;
    // Another program has refreshed the tokens in the meantime.
    if (!isObject(stored) || stored['refresh-token'] !== config['refresh-token']) return;
    Object.assign(stored, tokens);
    replaceFile(path, dumpYaml(content));
  } catch {
    // Ignore the error. The next process refreshes the tokens again, or asks for a new login.
  }
}

/** Replaces a file atomically. It keeps the file's mode and its owner, who may not be the user of this process. */
function replaceFile(path: string, text: string): void {
  const { mode, uid, gid } = statSync(path);
  const building = `${path}.${randomName()}`;
  try {
    writeFileSync(building, text, { mode: 0o600, flag: 'wx' });
    chownSync(building, uid, gid);
    chmodSync(building, mode & 0o777);
    renameSync(building, path);
  } catch (error) {
    rmSync(building, { force: true });
    throw error;
  }
}

function invalid(message: string): Failure {
  return new Failure('CredentialsInvalid', message);
}

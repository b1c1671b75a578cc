import type { Command } from 'commander';
import type { AgentOptions } from '../../agent/agent.ts';
import { systemClock } from '../../base/clock.ts';
import { badUsage, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { readTexts } from '../../disk/read-texts.ts';
import type { HttpClientOptions } from '../../http/client.ts';
import type { CredentialSource } from '../../http/reloaded.ts';
import { type KeyPair, openClientTls, openServerTls } from '../../http/tls.ts';
import { fixedToken, openTokenFile, type TokenSource } from '../../http/tokens.ts';
import { openPublicKeys, TokenVerifier } from '../../http/token-verifier.ts';

/** Paths of files. `httpAuthPublicKeyPath`, `tlsClientCa` and `sslCaFile` may also be directories. */
export interface CredentialFlags extends OutgoingFlags {
  readonly httpAuthPublicKeyPath?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

/** Paths of the credentials that this program uses in its requests to safekeepers. */
export interface OutgoingFlags {
  readonly authTokenPath?: string;
  readonly sslCaFile?: string;
  readonly clientCert?: string;
  readonly clientKey?: string;
}

/**
 * The environment variable with the token, used if there is no `--auth-token-path`. Neon's safekeepers read the same
 * variable.
 */
const TOKEN_VARIABLE = 'SAFEKEEPER_AUTH_TOKEN';

/** Adds the agent's TLS and token options. An option that Neon's safekeeper also has keeps its name here. */
export function addCredentialOptions(command: Command): Command {
  command
    .option(
      '--http-auth-public-key-path <path>',
      'require tokens from clients: Ed25519 public key (PEM), or directory of keys',
    )
    .option('--tls-cert <file>', 'serve HTTPS with this certificate (PEM) and its intermediate ones')
    .option('--tls-key <file>', 'private key of --tls-cert (PEM)')
    .option('--tls-client-ca <path>', 'require client certificates signed by one of these CAs (PEM)');
  return addOutgoingOptions(command);
}

/** Adds the TLS and token options of every command that sends requests to safekeepers. */
export function addOutgoingOptions(command: Command): Command {
  return command
    .option('--auth-token-path <file>', `token for requests to other safekeepers; by default $${TOKEN_VARIABLE}`)
    .option('--ssl-ca-file <path>', 'CA certificates (PEM) of other safekeepers; by default the ones of the system')
    .option('--client-cert <file>', 'client certificate for requests to other safekeepers (PEM)')
    .option('--client-key <file>', 'private key of --client-cert (PEM)');
}

/**
 * Loads the agent's server certificate, and the keys and CAs with which it verifies clients. Throws a Failure
 * `BadUsage`.
 */
export async function openIncoming(
  flags: CredentialFlags,
  log: Logger,
): Promise<Pick<AgentOptions, 'tokens' | 'server'>> {
  const source = credentialSource(log);
  const { httpAuthPublicKeyPath: keys, tlsClientCa: clientCa } = flags;
  const pair = keyPair('--tls-cert', flags.tlsCert, '--tls-key', flags.tlsKey);
  if (clientCa !== undefined && pair === undefined) throw badUsage('--tls-client-ca needs --tls-cert and --tls-key');
  const openKeys = async (path: string) =>
    new TokenVerifier(
      await naming({ '--http-auth-public-key-path': path }, () => openPublicKeys(path, source)),
      systemClock,
    );
  const openTls = (pair: KeyPair) =>
    naming({ '--tls-cert': pair.cert, '--tls-key': pair.key, '--tls-client-ca': clientCa }, () =>
      openServerTls({ ...pair, ...(clientCa === undefined ? {} : { clientCa }) }, source),
    );
  return {
    ...(keys === undefined ? {} : { tokens: await openKeys(keys) }),
    ...(pair === undefined ? {} : { server: { tls: await openTls(pair) } }),
  };
}

/** Loads the token and the TLS files for requests to safekeepers. Throws a Failure `BadUsage`. */
export async function openOutgoing(
  flags: OutgoingFlags,
  environment: Readonly<Record<string, string | undefined>>,
  log: Logger,
): Promise<HttpClientOptions> {
  const source = credentialSource(log);
  const { sslCaFile: ca } = flags;
  const clientCertificate = keyPair('--client-cert', flags.clientCert, '--client-key', flags.clientKey);
  const token = await openToken(flags.authTokenPath, environment[TOKEN_VARIABLE], source);
  const paths = {
    ...(ca === undefined ? {} : { ca }),
    ...(clientCertificate === undefined ? {} : { clientCertificate }),
  };
  const named = {
    '--ssl-ca-file': ca,
    '--client-cert': clientCertificate?.cert,
    '--client-key': clientCertificate?.key,
  };
  return {
    settings: { ca: '--ssl-ca-file', token: '--auth-token-path' },
    ...(token === undefined ? {} : { token }),
    ...(Object.keys(paths).length === 0 ? {} : { tls: await naming(named, () => openClientTls(paths, source)) }),
  };
}

/**
 * Calls `open`, which loads the credentials that `options` name. Rethrows a Failure as `BadUsage`, with the names of
 * the options that the user has set in front of the message.
 */
async function naming<Value>(
  options: Readonly<Record<string, string | undefined>>,
  open: () => Value | Promise<Value>,
): Promise<Value> {
  try {
    return await open();
  } catch (cause) {
    if (!(cause instanceof Failure)) throw cause;
    const given = Object.keys(options).filter((name) => options[name] !== undefined);
    throw badUsage(`${given.join(', ')}: ${cause.message}`, cause.cause);
  }
}

async function openToken(
  path: string | undefined,
  text: string | undefined,
  source: CredentialSource,
): Promise<TokenSource | undefined> {
  if (path !== undefined) return await naming({ '--auth-token-path': path }, () => openTokenFile(path, source));
  return text === undefined ? undefined : await naming({ [`$${TOKEN_VARIABLE}`]: text }, () => fixedToken(text));
}

function keyPair(
  certFlag: string,
  cert: string | undefined,
  keyFlag: string,
  key: string | undefined,
): KeyPair | undefined {
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined) throw badUsage(`${certFlag} and ${keyFlag} must be given together`);
  return { cert, key };
}

function credentialSource(log: Logger): CredentialSource {
  return { read: readTexts, clock: systemClock, log };
}

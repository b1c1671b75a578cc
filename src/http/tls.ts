import { createSecureContext } from 'node:tls';
import { Failure } from '../base/failure.ts';
import { normalizePem, parseCertificate, parsePrivateKey } from './pem.ts';
import { type CredentialSource, openReloaded, type Reloaded } from './reloaded.ts';

/** A certificate with its intermediate CAs, and its private key: PEM, or paths of PEM files. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** TLS settings of a server: PEM, or paths of PEM files. */
export interface ServerTls extends KeyPair {
  /** When set, clients must have a certificate signed by one of these CAs. */
  readonly clientCa?: string;
}

/** TLS settings of a client: PEM, or paths of PEM files. */
export interface ClientTls {
  /** Replaces the CAs that Node trusts by default. */
  readonly ca?: string;
  readonly clientCertificate?: KeyPair;
}

/** Throws a Failure `CredentialsInvalid` when a file is invalid, or the files do not belong together. */
export function openServerTls(paths: ServerTls, source: CredentialSource): Promise<Reloaded<ServerTls>> {
  const { cert, key, clientCa } = paths;
  const parse = (texts: Readonly<Record<'cert' | 'key' | 'clientCa', readonly string[]>>): ServerTls => ({
    ...parseKeyPair(texts),
    ...(clientCa === undefined ? {} : { clientCa: parseCaBundle(texts.clientCa) }),
  });
  return openReloaded({ paths: { cert, key, clientCa }, parse }, source);
}

/** Throws a Failure `CredentialsInvalid` when a file is invalid, or the files do not belong together. */
export function openClientTls(paths: ClientTls, source: CredentialSource): Promise<Reloaded<ClientTls>> {
  const { ca, clientCertificate } = paths;
  const parse = (texts: Readonly<Record<'ca' | 'cert' | 'key', readonly string[]>>): ClientTls => ({
    ...(ca === undefined ? {} : { ca: parseCaBundle(texts.ca) }),
    ...(clientCertificate === undefined ? {} : { clientCertificate: parseKeyPair(texts) }),
  });
  return openReloaded({ paths: { ca, cert: clientCertificate?.cert, key: clientCertificate?.key }, parse }, source);
}

/**
 * Throws when the key does not belong to the certificate, which happens for a moment while files are replaced one after
 * another.
 */
export function parseKeyPair(texts: Readonly<Record<keyof KeyPair, readonly string[]>>): KeyPair {
  const [cert, key] = [normalizePem(texts.cert.join('\n')), normalizePem(texts.key.join('\n'))];
  if (!parseCertificate(cert).checkPrivateKey(parsePrivateKey(key))) {
    throw invalid('the private key is not that of the certificate');
  }
  // Check the rest of the certificate chain, because `parseCertificate` has read only the first certificate.
  createSecureContext({ cert, key });
  return { cert, key };
}

/**
 * Joins CA certificates into one bundle. Throws if any certificate is invalid, because connections would silently trust
 * only the certificates before it. Also throws for an empty list, which would mean trusting Node's default CAs.
 */
export function parseCaBundle(given: readonly string[]): string {
  const texts = given.map(normalizePem);
  if (texts.length === 0) throw invalid('there is no certificate');
  for (const text of texts) {
    const others = text.split(/(?=-----BEGIN CERTIFICATE-----)/).slice(1);
    for (const certificate of [text, ...others]) parseCertificate(certificate);
  }
  return texts.join('\n');
}

function invalid(problem: string): Failure {
  return new Failure('CredentialsInvalid', problem, { retry: 'after-change' });
}

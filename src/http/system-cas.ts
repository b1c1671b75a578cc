import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as tls from 'node:tls';
import { decodeText, isSet } from '../base/text.ts';

/** Where distributions keep the CAs that the system trusts. The first existing file counts. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

let context: tls.SecureContext | undefined;
let authorities: readonly string[] | undefined;

/**
 * The CAs that are trusted by default: the system's, where companies add their own, and those of
 * Node. SSL_CERT_FILE and SSL_CERT_DIR replace the system's, as with other programs.
 */
export function trustedCas(): readonly string[] {
  authorities ??= [...new Set([...tls.rootCertificates, ...readSystemCas(process.env)])];
  return authorities;
}

/** A TLS context with {@link trustedCas} and no client certificate. It is cached, because creating it takes 10 ms. */
export function defaultSecureContext(): tls.SecureContext {
  context ??= tls.createSecureContext({ ca: [...trustedCas()] });
  return context;
}

/**
 * Reads the system's CAs as PEM. Unreadable files and text that is no PEM certificate are skipped, because the
 * remaining certificates may still be useful.
 */
export function readSystemCas(environment: Readonly<Record<string, string | undefined>>): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories, NODE_EXTRA_CA_CERTS: extra } = environment;
  const bundles = isSet(file) ? [file] : isSet(directories) ? [] : BUNDLES;
  const found = bundles.map(certificatesIn).find((certificates) => certificates.length > 0) ?? [];
  const folders = isSet(directories) ? directories.split(':') : [];
  const more = [...(isSet(extra) ? [extra] : []), ...folders.flatMap(filesIn)];
  return [...found, ...more.flatMap(certificatesIn)];
}

function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name));
  } catch {
    return [];
  }
}

function certificatesIn(path: string): string[] {
  try {
    return decodeText(readFileSync(path)).match(CERTIFICATE) ?? [];
  } catch {
    return [];
  }
}

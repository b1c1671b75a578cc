import { X509Certificate } from 'node:crypto';
import { MANAGED_BY } from '../../api/names.ts';
import { type KeyPair, parseKeyPair } from '../../http/tls.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { ObjectName } from '../../kube/object.ts';
import { type Secret, SECRETS } from '../../kube/core-objects.ts';

export interface WebhookCertificate extends KeyPair {
  readonly ca: string;
}

const ISSUER = `CN=${MANAGED_BY} self-signed`;
const DAY_MS = 24 * 60 * 60_000;
const LIFETIME_MS = 3650 * DAY_MS;
const RENEW_BEFORE_MS = 365 * DAY_MS;

/**
 * Returns the webhook's certificate. All operator pods share it through a Secret that has the same name as the webhook's Service. If that
 * Secret is empty, the operator issues a certificate. The operator renews only certificates that it has issued itself, and not, for
 * example, those from cert-manager.
 */
export async function ensureCertificate(
  client: Pick<KubeClient, 'get' | 'replace'>,
  { namespace, name }: Required<ObjectName>,
  nowMs: number,
  signal: AbortSignal,
): Promise<WebhookCertificate> {
  const stored = await client.get(SECRETS, { namespace, name }, signal);
  const isEmpty = (stored.data?.['tls.crt'] ?? '') === '';
  if (!isEmpty && !needsRenewal(stored, nowMs)) return decode(stored);
  // Imported on demand, because the library is large and is needed only once every few years.
  const { selfSign } = await import('./self-sign.ts');
  const { cert, key } = await selfSign(ISSUER, `${name}.${namespace}.svc`, nowMs - DAY_MS, nowMs + LIFETIME_MS);
  // Keep the previous certificate in the CA bundle, because another operator pod may still serve that certificate for a moment.
  const ca = isEmpty ? cert : `${cert}\n${decode(stored).cert}`;
  const secret = {
    ...stored,
    data: { 'tls.crt': btoa(cert), 'tls.key': btoa(key), 'ca.crt': btoa(ca) },
  };
  try {
    return decode(await client.replace<Secret>(SECRETS, secret, signal));
  } catch (error) {
    if (!isApiError(error, 'Conflict')) throw error;
    return decode(await client.get(SECRETS, { namespace, name }, signal));
  }
}

function needsRenewal(secret: Secret, nowMs: number): boolean {
  const { issuer, validFrom, validTo } = new X509Certificate(decode(secret).cert);
  if (issuer !== ISSUER) return false;
  return nowMs < Date.parse(validFrom) || nowMs > Date.parse(validTo) - RENEW_BEFORE_MS;
}

function decode({ data = {} }: Secret): WebhookCertificate {
  const pair = parseKeyPair({ cert: [atob(data['tls.crt'] ?? '')], key: [atob(data['tls.key'] ?? '')] });
  return { ...pair, ca: atob(data['ca.crt'] ?? '') || pair.cert };
}

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { SignJWT } from 'jose';

export interface TokenIssuer {
  /** In PEM. */
  readonly publicKey: string;
  readonly privateKey: KeyObject;
  readonly issue: (claims: Readonly<Record<string, unknown>>) => Promise<string>;
}

/** A new Ed25519 key pair, and tokens signed with it. */
export function tokenIssuer(): TokenIssuer {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }),
    privateKey,
    issue: (claims) => new SignJWT({ ...claims }).setProtectedHeader({ alg: 'EdDSA' }).sign(privateKey),
  };
}

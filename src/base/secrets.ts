import { limits } from './limits.ts';

/** Shorter secrets are not hidden, because the same text might also appear in the output as an ordinary word. */
const REMEMBERED_LENGTH_MIN = 16;
/**
 * Matches the `user:password@` of a URL. The password may contain slashes, as AWS keys do. But if the colon is followed
 * by digits and then a slash or a comma, those digits are a port, not a password.
 */
const USER_INFO = /:\/\/(?:[^\s"/:@]{0,256}:(?![0-9]+[/,])[^\s"]{0,2048}|[^\s"/]{1,2048})@/g;
const SECRET_PARAMETER = /([?&][\w-]{0,32}(?:sig|signature|token|secret|password|credential|key)=)[^\s"'&\\]+/gi;

/** The secrets to hide, the most recently used last. There is one set for the process, as all output is shared. */
const remembered = new Set<string>();

/** Hides the secret in all later output. Call this before sending the secret, because a server may quote it back. */
export function rememberSecret(secret: string): void {
  if (secret.length < REMEMBERED_LENGTH_MIN) return;
  remembered.delete(secret);
  remembered.add(secret);
  const [oldest = ''] = remembered;
  if (remembered.size > limits.secretsRememberedMax) remembered.delete(oldest);
}

/** Hides the remembered secrets, and credentials in URLs. JSON stays valid. */
export function redact(text: string): string {
  let rest = text;
  for (const secret of remembered) rest = rest.replaceAll(secret, '[token]');
  return rest.replaceAll(USER_INFO, '://[credentials]@').replaceAll(SECRET_PARAMETER, '$1[hidden]');
}

/** The URL without a user and password. */
export function withoutUserInfo(url: string): string {
  return url.replace(/^([a-z]+:\/\/)[^/?#]*@/i, '$1');
}

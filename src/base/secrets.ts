import { limits } from './limits.ts';

/** A shorter one might be an ordinary word. */
const REMEMBERED_LENGTH_MIN = 16;
/** A password may hold slashes, as keys of AWS do. Digits before a slash or a comma are a port. */
const USER_INFO = /:\/\/(?:[^\s"/:@]{0,256}:(?![0-9]+[/,])[^\s"]{0,2048}|[^\s"/]{1,2048})@/g;
const SECRET_PARAMETER = /([?&][\w-]{0,32}(?:sig|signature|token|secret|password|credential|key)=)[^\s"'&\\]+/gi;

/** Of the whole process, like the output that they must stay out of. The most recently used comes last. */
const remembered = new Set<string>();

/** Call it before a secret is sent anywhere: its recipient may quote it in any text. */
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

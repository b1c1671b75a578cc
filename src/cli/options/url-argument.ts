import { InvalidArgumentError } from 'commander';
import { withoutUserInfo } from '../../base/secrets.ts';

/** An address with a port but without a path, like `safekeeper-1:7676`. */
const HOST_AND_PORT = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+):[0-9]{1,5}\/*$/i;

/** The URL of a server, with its scheme in lower case and without a trailing slash. A password is never sent. */
export function parseUrlArgument(text: string): string {
  const url = parseServerUrl(text.trim());
  if (url !== undefined) return url;
  const example = HOST_AND_PORT.test(text) ? `http://${text}` : 'http://safekeeper-1:7676';
  throw new InvalidArgumentError(`It must be a URL such as ${example}.`);
}

/** Undefined when the text is not such a URL. */
export function parseServerUrl(text: string): string | undefined {
  if (!URL.canParse(text) || !/^https?:\/\/[^/?#]+[^?#]*$/i.test(text)) return undefined;
  return withoutUserInfo(text)
    .replace(/^https?/i, (scheme) => scheme.toLowerCase())
    .replace(/\/+$/, '');
}

/** Whether the scheme of a URL is missing. */
export function lacksScheme(text: string): boolean {
  return HOST_AND_PORT.test(text);
}

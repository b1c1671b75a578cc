import { BlockList, isIP } from 'node:net';
import { Failure } from '../base/failure.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const DEFAULT_PORTS: Readonly<Record<string, string>> = { 'http:': '80', 'https:': '443' };
const PROXY_PROTOCOLS: ReadonlySet<string> = new Set(['http:', 'https:', 'socks5:']);

/**
 * The proxy for a URL according to HTTPS_PROXY, HTTP_PROXY and NO_PROXY, by the same rules as in Go programs. Undefined
 * means a direct connection, which is always used for localhost and loopback addresses.
 */
export function environmentProxy(target: URL, environment: Environment): URL | undefined {
  const names = target.protocol === 'https:' ? ['HTTPS_PROXY', 'https_proxy'] : ['HTTP_PROXY', 'http_proxy'];
  const [name, value] = firstSet(names, environment);
  if (value === '' || isExempt(target, firstSet(['NO_PROXY', 'no_proxy'], environment)[1])) return undefined;
  return parseProxy(value, name);
}

/** Throws a Failure `BadProxy` that names `source`. */
export function parseProxy(value: string, source: string): URL {
  const text = value.includes('://') ? value : `http://${value}`;
  // Treat `socks5h:` as `socks5:`. With either scheme, it is the proxy that resolves host names.
  const address = text.replace(/^socks5h:/i, 'socks5:');
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url !== undefined && PROXY_PROTOCOLS.has(url.protocol) && url.hostname !== '') return url;
  const message = `${source} must be the address of a proxy, like http://proxy.example.com:3128 or socks5://127.0.0.1:1080`;
  throw new Failure('BadProxy', message, { retry: 'after-change' });
}

function firstSet(names: readonly string[], environment: Environment): [string, string] {
  for (const name of names) {
    const value = environment[name]?.trim();
    if (value !== undefined && value !== '') return [name, value];
  }
  return ['', ''];
}

function isExempt(target: URL, noProxy: string): boolean {
  const host = target.hostname.toLowerCase().replace(/^\[|\]$/g, '');
  const port = target.port === '' ? (DEFAULT_PORTS[target.protocol] ?? '') : target.port;
  if (host === 'localhost' || isWithin(host, '127.0.0.0/8') || host === '::1') return true;
  return noProxy
    .toLowerCase()
    .split(',')
    .map((entry) => entry.trim())
    .some((entry) => entry === '*' || isWithin(host, entry) || isNamed(host, port, entry));
}

/** Whether an address is in a network like `10.0.0.0/8`. */
function isWithin(host: string, network: string): boolean {
  const [base = '', bits = ''] = network.split('/');
  const version = isIP(base);
  if (version === 0 || isIP(host) !== version || !/^[0-9]{1,3}$/.test(bits)) return false;
  const [family, bitsMax] = version === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (Number(bits) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(base, Number(bits), family);
  return list.check(host, family);
}

/**
 * Whether a NO_PROXY entry matches the host. `example.com` matches that domain and its subdomains. `.example.com` and
 * `*.example.com` match only the subdomains. Each form may have a port.
 */
function isNamed(host: string, port: string, entry: string): boolean {
  const [, bracketed, plain = '', wantedPort] = /^(?:\[(.+)\]|([^:]*|[^:]*:.*:.*?))(?::([0-9]+))?$/.exec(entry) ?? [];
  const name = (bracketed ?? plain).replace(/^\*(?=[.])/, '');
  if (name === '' || (wantedPort !== undefined && wantedPort !== port)) return false;
  if (isIP(name) !== 0 || isIP(host) !== 0) return name === host;
  return name.startsWith('.') ? host.endsWith(name) : host === name || host.endsWith(`.${name}`);
}

import { lookup as systemLookup } from 'node:dns';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { Failure } from '../base/failure.ts';

/**
 * Checks an IP address before a connection. Returns undefined if it is allowed. Otherwise it returns the reason, worded
 * to follow the address in a sentence.
 */
export type RefusesAddress = (address: string) => string | undefined;

/** Resolves names with `lookup`, and fails when any address of a name is refused. */
export function lookupWithout(refuses: RefusesAddress, lookup: LookupFunction = systemLookup): LookupFunction {
  return (hostname, options, callback) =>
    lookup(hostname, options, (error, found, family) => {
      const addresses = typeof found === 'string' ? [found] : (found ?? []).map(({ address }) => address);
      const [refusal] = error === null ? addresses.flatMap((each) => refuse(each, refuses, hostname) ?? []) : [];
      if (refusal === undefined) callback(error, found, family);
      else callback(refusal, '');
    });
}

/** The error for a refused address; undefined for others. */
export function refuse(address: string, refuses: RefusesAddress | undefined, hostname = address): Failure | undefined {
  const why = refuses?.(address);
  if (why === undefined) return undefined;
  const which = hostname === address ? address : `${hostname} (${address})`;
  return new Failure('AddressRefused', `${which} ${why}`, { retry: 'after-change' });
}

const networks = new BlockList();
networks.addSubnet('169.254.0.0', 16, 'ipv4');
networks.addSubnet('fe80::', 10, 'ipv6');

/**
 * Whether an IP address, in any notation, is link-local. Clouds have their metadata service at such an address, which
 * gives the machine's credentials to any program that asks.
 */
export function isLinkLocal(address: string): boolean {
  const [plain = ''] = address.split('%');
  const version = isIP(plain);
  return version !== 0 && networks.check(plain, version === 4 ? 'ipv4' : 'ipv6');
}

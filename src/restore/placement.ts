import { lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { toSafekeeperId } from '../api/fields.ts';
import type { Roster, RosterPeer } from '../api/roster.ts';
import type { HttpClientOptions } from '../http/client.ts';
import type { RestoreOptions } from './restore-options.ts';
import { knowsAllTimelines, parseName } from './told.ts';

/** A safekeeper's id and the addresses of its peers, as options that replace those of the command line. */
export interface Placement {
  readonly options: Partial<
    Pick<
      RestoreOptions,
      | 'safekeeperId'
      | 'peerUrls'
      | 'hasDisk'
      | 'memberSets'
      | 'repair'
      | 'repairId'
      | 'isManaged'
      | 'holdsUpPeers'
      | 'findsPeersByDns'
      | 'readTold'
    >
  >;
  /** Undefined when no peer is asked, so that no credentials are needed. */
  readonly connection: Pick<HttpClientOptions, 'lookup' | 'serverName'> | undefined;
}

export const BY_FLAGS: Placement = { options: {}, connection: {} };

export function placementOf(roster: Roster, id: number | undefined): Placement {
  const peers = roster.peers
    .filter((peer) => peer.id === undefined || peer.id !== id)
    // A peer without a pod gets an address that never resolves, so that it counts as unreachable instead of being left out.
    .map((peer, index) => ({ ...peer, url: peer.url ?? `http://safekeeper-${peer.id ?? `unknown-${index}`}.invalid` }));
  const { serverName } = roster;
  const repair = roster.repair?.flatMap((name) => parseName(name) ?? []) ?? [];
  return {
    options: {
      safekeeperId: id === undefined ? undefined : toSafekeeperId(id),
      peerUrls: [...new Set(peers.map(({ url }) => url))],
      hasDisk: async (url) => peers.some((peer) => peer.url === url && isAwaited(roster, peer)),
      ...(repair.length > 0 && id === roster.id ? { repair, repairId: roster.repairId } : {}),
      isManaged: roster.isUnmanaged !== true,
      holdsUpPeers: peers.some(({ isSpare, startsLater }) => isSpare !== true && startsLater === true),
      findsPeersByDns: roster.peers.some(hasOnlyName),
      memberSets: roster.memberSets.map((members) => members.map(toSafekeeperId)),
    },
    connection: { lookup: lookupIn(roster), ...(serverName === undefined ? {} : { serverName }) },
  };
}

/**
 * Whether `restore` waits for the peer, because it may have timelines that nobody else names. If the operator knows all
 * timelines, a peer that starts only after this pod is not awaited, because that wait would never end.
 */
export function isAwaited(roster: Roster, { isSpare, startsLater }: RosterPeer): boolean {
  const namesAll = roster.id !== undefined && roster.isComplete && knowsAllTimelines(roster);
  return isSpare !== true && !(startsLater === true && namesAll);
}

function hasOnlyName({ url, ip, stableUrl }: RosterPeer): boolean {
  return url !== undefined && url === stableUrl && ip === undefined;
}

function lookupIn({ peers }: Roster): LookupFunction {
  return (hostname, options, callback) => {
    const peer = peers.find(({ url }) => url !== undefined && new URL(url).hostname === hostname);
    const address = peer?.ip;
    if (peer !== undefined && hasOnlyName(peer)) return lookup(hostname, options, callback);
    process.nextTick(() => {
      if (address === undefined) callback(new Error('it has no running pod'), '');
      else if (options.all === true) callback(null, [{ address, family: isIP(address) }]);
      else callback(null, address, isIP(address));
    });
  };
}

import { isIP, type LookupFunction } from 'node:net';
import { toSafekeeperId } from '../../api/fields.ts';
import type { Roster } from '../../api/roster.ts';
import { parseTypedTimeline } from '../../domain/ids.ts';
import type { HttpClientOptions } from '../../http/client.ts';
import type { RestoreOptions } from '../../restore/restore-options.ts';

/** Who a safekeeper is and where its peers are, as options that replace those of the command line. */
export interface Placement {
  readonly options: Partial<Pick<RestoreOptions, 'safekeeperId' | 'peerUrls' | 'hasDisk' | 'memberSets' | 'repair'>>;
  readonly connection: Pick<HttpClientOptions, 'lookup' | 'serverName'>;
}

export const BY_FLAGS: Placement = { options: {}, connection: {} };

export function placementOf(roster: Roster, id: number | undefined): Placement {
  const peers = roster.peers
    .filter((peer) => peer.id === undefined || peer.id !== id)
    // A peer without a pod counts as unreachable, not as absent.
    .map((peer, index) => ({ ...peer, url: peer.url ?? `http://safekeeper-${peer.id ?? `unknown-${index}`}.invalid` }));
  const { serverName } = roster;
  const repair =
    roster.repair
      ?.map((name) => name.split('/'))
      .flatMap(([tenant, timeline]) => parseTypedTimeline(tenant, timeline) ?? []) ?? [];
  return {
    options: {
      safekeeperId: id === undefined ? undefined : toSafekeeperId(id),
      peerUrls: [...new Set(peers.map(({ url }) => url))],
      hasDisk: async (url) => peers.some((peer) => peer.url === url && peer.isSpare !== true),
      ...(repair.length > 0 && id === roster.id ? { repair } : {}),
      memberSets: roster.memberSets.map((members) => members.map(toSafekeeperId)),
    },
    connection: { lookup: lookupIn(roster), ...(serverName === undefined ? {} : { serverName }) },
  };
}

function lookupIn({ peers }: Roster): LookupFunction {
  return (hostname, options, callback) => {
    const address = peers.find(({ url }) => url !== undefined && new URL(url).hostname === hostname)?.ip;
    process.nextTick(() => {
      if (address === undefined) callback(new Error('it has no running pod'), '');
      else if (options.all === true) callback(null, [{ address, family: isIP(address) }]);
      else callback(null, address, isIP(address));
    });
  };
}

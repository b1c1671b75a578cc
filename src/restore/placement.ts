import { isIP, type LookupFunction } from 'node:net';
import { toSafekeeperId } from '../api/fields.ts';
import { unpackPositions } from '../api/packed-positions.ts';
import { seedOf } from '../api/rescue.ts';
import type { Roster, RosterPeer } from '../api/roster.ts';
import { parseTypedTimeline, type TenantTimelineId } from '../domain/ids.ts';
import type { HttpClientOptions } from '../http/client.ts';
import { NOTHING_TOLD, type RestoreOptions, type Told, type ToldTimeline } from './restore-options.ts';

/** Who a safekeeper is and where its peers are, as options that replace those of the command line. */
export interface Placement {
  readonly options: Partial<
    Pick<
      RestoreOptions,
      'safekeeperId' | 'peerUrls' | 'hasDisk' | 'memberSets' | 'repair' | 'isManaged' | 'holdsUpPeers' | 'readTold'
    >
  >;
  /** Undefined when no peer is asked, so that no credentials are needed. */
  readonly connection: Pick<HttpClientOptions, 'lookup' | 'serverName'> | undefined;
}

export const BY_FLAGS: Placement = { options: {}, connection: {} };

export function placementOf(roster: Roster, id: number | undefined): Placement {
  const peers = roster.peers
    .filter((peer) => peer.id === undefined || peer.id !== id)
    // A peer without a pod counts as unreachable, not as absent.
    .map((peer, index) => ({ ...peer, url: peer.url ?? `http://safekeeper-${peer.id ?? `unknown-${index}`}.invalid` }));
  const { serverName } = roster;
  const repair = roster.repair?.flatMap((name) => parseName(name) ?? []) ?? [];
  return {
    options: {
      safekeeperId: id === undefined ? undefined : toSafekeeperId(id),
      peerUrls: [...new Set(peers.map(({ url }) => url))],
      hasDisk: async (url) => peers.some((peer) => peer.url === url && isAwaited(roster, peer)),
      ...(repair.length > 0 && id === roster.id ? { repair } : {}),
      isManaged: roster.isUnmanaged !== true,
      holdsUpPeers: peers.some(({ isSpare, startsLater }) => isSpare !== true && startsLater === true),
      memberSets: roster.memberSets.map((members) => members.map(toSafekeeperId)),
    },
    connection: { lookup: lookupIn(roster), ...(serverName === undefined ? {} : { serverName }) },
  };
}

/** Whether the peer may have timelines that nobody else names. One that starts after this pod would be awaited for good. */
export function isAwaited(
  { id, isComplete, namesAllTimelines }: Roster,
  { isSpare, startsLater }: RosterPeer,
): boolean {
  const namesAll = id !== undefined && isComplete && namesAllTimelines === true;
  return isSpare !== true && !(startsLater === true && namesAll);
}

/** What the roster says about the timelines of the safekeeper `id`. */
export function toldBy(roster: Roster | undefined, id: number | undefined): Told {
  if (roster === undefined) return NOTHING_TOLD;
  const accepted = new Map(
    (id === roster.id ? (roster.acceptedLosses ?? []) : []).map((each) => [each.timeline, each]),
  );
  const timelines = new Map<string, ToldTimeline>();
  for (const group of roster.timelines ?? []) {
    const { names, members, positions = [], successors = [], hasGeneration = false, isDeleted = false } = group;
    const common = {
      members: members?.map(toSafekeeperId),
      hasGeneration,
      isDeleted,
      isSuccessor: successors.some((each) => each === id),
    };
    for (const [at, name] of names.entries()) {
      const timeline = parseName(name);
      const { proposal: acceptedLoss, seed } = accepted.get(name) ?? {};
      if (timeline !== undefined)
        timelines.set(name, {
          ...common,
          id: timeline,
          positions: unpackPositions(positions[at] ?? ''),
          acceptedLoss,
          seed: seed === undefined ? undefined : seedOf(seed),
        });
    }
  }
  return { timelines, expectsTimelines: (roster.hasTimelines ?? !roster.isNew) && roster.namesAllTimelines !== true };
}

function parseName(name: string): TenantTimelineId | undefined {
  const [tenant, timeline] = name.split('/');
  return parseTypedTimeline(tenant, timeline);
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

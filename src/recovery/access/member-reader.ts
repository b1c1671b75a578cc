import type { Clock } from '../../base/clock.ts';
import { Failure } from '../../base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import type { MemberSources } from '../../domain/members/members.ts';
import type { Answer, Observation } from '../../domain/observation.ts';
import { resolveMembers } from '../../domain/members/recovery-members.ts';
import { withoutTrace } from '../../domain/rescue/seed.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import type { Peers } from './peers.ts';
import { type Identified, readInOrder, readReplicas, type ReplicaSource } from './read-replicas.ts';
import { askReplica, identify } from './safekeeper-access.ts';

export interface MemberReaderOptions {
  readonly timeline: TenantTimelineId;
  /** The safekeeper whose data directory is locked and lacks the timeline. */
  readonly ownId: SafekeeperId;
  readonly peers: Peers;
  /** Peers that list the timeline. Other members are read as soon as they are known. */
  readonly listedBy?: readonly SafekeeperId[];
  /**
   * The members of a timeline that has no membership configuration. By default they are all peers and this safekeeper,
   * if those are three in total.
   */
  readonly declared: readonly SafekeeperId[] | undefined;
  /** The members that the archive being installed names. They are used only while no peer has the timeline. */
  readonly archived?: readonly SafekeeperId[];
  /** Whether a rescue may have excluded members, which then respond "deleted". */
  readonly needsSeeds?: boolean | undefined;
  readonly clock: Clock;
}

/**
 * Finds the members of a timeline and reads their replicas, on behalf of a safekeeper that is not running. That
 * safekeeper's own replica is always reported as not found.
 */
export class MemberReader {
  readonly source: ReplicaSource & { readonly clock: Clock };
  private readonly options: MemberReaderOptions;
  /** The members that were read last time. */
  private members: readonly SafekeeperId[] | undefined;
  private readonly statuses = new Map<SafekeeperId, TimelineStatus>();

  constructor(options: MemberReaderOptions) {
    const { clock } = options;
    this.options = options;
    this.source = {
      clock,
      ask: (id, signal) => this.ask(id, signal),
      identify: (id, signal) => this.identify(id, signal),
    };
  }

  /** Reads the known members. If there turn out to be more, all of them are read again. */
  async read(signal: AbortSignal): Promise<Observation> {
    const { peers, ownId, listedBy = [], declared = [] } = this.options;
    const hinted = [...listedBy, ...declared];
    const everybody = peers.known.map(({ id }) => id);
    const first = this.members ?? (hinted.length > 0 ? hinted : everybody);
    const observation = await readReplicas(this.source, [...new Set([ownId, ...first])], signal);
    const resolution = resolveMembers(observation, this.memberSources);
    const named = 'members' in resolution ? resolution.members.all : [];
    const isThere = [...observation.values()].some(({ answer }) => answer.kind === 'Status');
    // If this safekeeper is not among the members, or nobody has the timeline, read all peers. Another peer may have a
    // newer configuration that includes this safekeeper, or may be the only one with the timeline.
    const members = named.includes(ownId) && isThere ? named : [...named, ...everybody];
    this.members = [...new Set([...first, ...members])];
    if (members.every((id) => observation.has(id))) return observation;
    return await readReplicas(this.source, [...new Set([ownId, ...this.members])], signal);
  }

  /** The final read before a copy: our own replica is read last. */
  async readAgain(members: readonly SafekeeperId[], signal: AbortSignal): Promise<Observation> {
    const { ownId } = this.options;
    const others = members.filter((id) => id !== ownId);
    return await readInOrder(this.source, ownId, others, signal);
  }

  /** The last status of a peer's replica. */
  statusOf(id: SafekeeperId): TimelineStatus | undefined {
    return this.statuses.get(id);
  }

  get memberSources(): MemberSources {
    const { declared, archived = [], listedBy = [], peers } = this.options;
    return { declared, declaredIn: '--members', listedBy, cluster: peers.everybody, lastKnown: archived };
  }

  private async identify(id: SafekeeperId, signal: AbortSignal): Promise<Identified | undefined> {
    const { peers } = this.options;
    const peer = peers.get(id);
    const problem = peer === undefined ? undefined : peers.whyDown(peer);
    if (problem !== undefined) throw new Failure('Unreachable', problem);
    return await identify(peer, signal);
  }

  private async ask(id: SafekeeperId, signal: AbortSignal): Promise<Answer> {
    const { ownId, peers, timeline, needsSeeds, clock } = this.options;
    if (id === ownId) return { kind: 'NotFound' };
    const peer = peers.get(id);
    if (peer === undefined) {
      const problem = peers.silent.length > 0 ? 'no peer has responded with this id yet' : 'it is not among the peers';
      return { kind: 'Unreachable', problem };
    }
    const problem = peers.whyDown(peer);
    if (problem !== undefined) return { kind: 'Unreachable', problem };
    const startedMs = clock.monotonicMs();
    const answer = await askReplica(peer, timeline, signal, (status) => this.statuses.set(id, status));
    if (answer.kind === 'Unreachable') peers.noteUnreachable(peer, answer.problem, startedMs);
    return answer.kind === 'Deleted' && needsSeeds !== true ? answer : withoutTrace(answer);
  }
}

import { isMajority } from '../neon/membership.ts';
import type { Copy } from '../neon/neon.ts';
import type { Replica } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';

/**
 * A second compute may hold the vote of a lost disk, and needs one more. Beside one copy in the old term, every commit is on both
 * replicas that could give it. Beside two, one of them may lag. No second compute is played, so this judges the opportunity.
 */
export class UnfencedCopies {
  private readonly world: World;
  /** Copies in the term of a leader that has written to the replica which they replace. */
  private readonly origins = new WeakMap<Replica, { readonly leader: object; readonly donor: number }>();

  constructor(world: World) {
    this.world = world;
  }

  note({ timeline, donor, recipient, replica }: Copy): void {
    const leader = timeline.compute?.leader;
    if (leader?.acks.has(recipient.id) && replica.term <= leader.term)
      this.origins.set(replica, { leader, donor: donor.id });
  }

  *check(): Generator<Finding> {
    const { neon } = this.world;
    for (const timeline of neon.liveTimelines) {
      const { compute, members, name } = timeline;
      const donorOf = (id: number) => {
        const replica = neon.safekeeper(id).replica(timeline);
        const origin = replica && this.origins.get(replica);
        return origin?.leader === compute?.leader ? origin?.donor : undefined;
      };
      const donor = members.find((each) => isMajority(members, (id) => donorOf(id) === each));
      if (donor !== undefined)
        yield { kind: 'copies without a fence can outvote their donor', detail: `${name} from ${donor}` };
    }
  }
}

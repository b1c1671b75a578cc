import type { SafekeeperId } from '../ids.ts';
import type { Membership } from '../membership.ts';
import type { Placement } from '../observation.ts';
import type { Remedy } from '../conditions/reasons.ts';
import type { Replacements } from './replacement.ts';

/** The evidence from which the members are derived when the replicas have no configuration (generation 0). */
export interface MemberSources {
  /** `spec.members` of the timeline. */
  readonly declared: readonly SafekeeperId[] | undefined;
  /** The field or flag that `declared` comes from, for use in messages. The default is `spec.members`. */
  readonly declaredIn?: '--members';
  /** All safekeepers of the cluster; undefined while some of them are unknown. */
  readonly cluster: readonly SafekeeperId[] | undefined;
  /**
   * The last known members, as a fallback while no replica responds. An outdated list cannot cause a wrong copy then, because there is no
   * replica to copy from.
   */
  readonly lastKnown?: readonly SafekeeperId[];
  /** Whether the timeline had a membership configuration, even if no replica that responds has it any more. */
  readonly isConfigured?: boolean;
  /**
   * True while a rescue replaces all replicas. The membership configuration disappears with the old replicas, so the members are taken from
   * `lastKnown` instead.
   */
  readonly isReseeded?: boolean;
  /**
   * The members as the storage controller stores them, if a rescue has asked for them. They are used only while the rescue replaces all
   * replicas (`isReseeded`).
   */
  readonly placement?: Placement | undefined;
  /** Whether `spec.replace` says that the safekeeper is gone for good. A rescue does not wait for such a former member. */
  readonly isReplaced?: (id: SafekeeperId) => boolean;
  /** The members when the timeline was last seen with all its replicas. Empty if the operator has never seen it that way. */
  readonly lastWhole?: readonly SafekeeperId[];
  /** Safekeepers that list the timeline now, or have had a replica since the timeline was last seen with all its replicas. */
  readonly listedBy?: readonly SafekeeperId[];
  /** Safekeepers that have not listed their timelines yet. Any of them might have this timeline. */
  readonly unlisted?: readonly SafekeeperId[];
  /** Safekeepers that are gone for good, and their successors. */
  readonly replacements?: Replacements;
  /** Replaced safekeepers that are known to have been members of this timeline. */
  readonly former?: readonly SafekeeperId[];
  /** Whether the successors of the `former` members have ever had the timeline. */
  readonly hasMoved?: boolean;
  /** Safekeepers that have responded "deleted". The operator remembers them, because a safekeeper forgets deletions when it restarts. */
  readonly deletedOn?: readonly SafekeeperId[];
  /** Whether to believe that a cluster has only one or two safekeepers. False while discovery may still find more. */
  readonly allowsSmallCluster?: boolean;
}

/**
 * The members of a timeline. In a joint configuration, `sets` has the new members as a second entry, and every rule
 * about majorities must hold in both sets.
 */
export interface Members {
  readonly all: readonly SafekeeperId[];
  readonly sets: readonly (readonly SafekeeperId[])[];
  /** The membership configuration, which is sent with a pull. Its generation is 0 if the timeline has none. */
  readonly membership: Membership;
  /**
   * Safekeepers that a running migration is adding, and that still respond "deleted" because they were once removed from this timeline.
   * Since that removal they have neither acknowledged WAL nor voted.
   */
  readonly unseeded?: readonly SafekeeperId[];
  /**
   * Members that were replaced. A replaced safekeeper must never run again, because computes with the old list of
   * safekeepers would still use it.
   */
  readonly former?: readonly SafekeeperId[];
  /**
   * `spec.replace` may name a member that is still running. This field lists the successors of such members. Whenever such a member does
   * not respond, its successor counts as a member in its place.
   */
  readonly successors?: readonly SafekeeperId[];
}

export type MemberResolution =
  | { readonly kind: 'Members'; readonly members: Members }
  /** Replicas have different generations, perhaps because a configuration change is under way. */
  | { readonly kind: 'GenerationsDiffer'; readonly members: Members; readonly message: string }
  /** The members are likely, but not certain. That is enough to report a healthy timeline, but not to restore a replica. */
  | { readonly kind: 'MembersUnsure'; readonly members: Members; readonly message: string }
  | { readonly kind: 'GenerationConflict'; readonly message: string }
  | {
      readonly kind: 'MembersUnknown';
      readonly message: string;
      readonly remedy?: Remedy;
      /** A safekeeper outside `spec.members` that has later WAL than all members, and to which no compute is connected. */
      readonly ahead?: SafekeeperId | undefined;
    };

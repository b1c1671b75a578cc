/** A timeline in the controller's database. */
export interface ManagedTimeline {
  generation: number;
  members: readonly number[];
  newMembers?: readonly number[];
}

/** An answer of the storage controller. */
export interface Answer {
  readonly status: number;
  /** Sent as JSON. */
  readonly body: unknown;
}

export function error(status: number, msg: string): Answer {
  return { status, body: { msg } };
}

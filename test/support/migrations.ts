import { type Answer, error, type ManagedTimeline } from './controller-answer.ts';

const OK: Answer = { status: 200, body: null };

/** Migrations of a storage controller whose safekeepers are all unreachable. Answers are those of the real one. */
export class TestMigrations {
  /** The registered ones. */
  readonly safekeepers = new Set<number>();
  private readonly managed: ReadonlyMap<string, ManagedTimeline>;

  constructor(managed: ReadonlyMap<string, ManagedTimeline>) {
    this.managed = managed;
  }

  migrate(tenant: string, timeline: string, body: string): Answer {
    const { new_sk_set: set } = JSON.parse(body) as { readonly new_sk_set: readonly number[] };
    const unknown = set.find((id) => !this.safekeepers.has(id));
    if (unknown !== undefined) return error(400, `"safekeeper ${unknown} does not exist"`);
    const found = this.managed.get(timeline);
    if (found === undefined) return notThere(tenant, timeline);
    if (found.newMembers !== undefined && found.newMembers.join() !== set.join()) {
      const other = found.newMembers.join(', ');
      return error(409, `Conflict: the timeline is already migrating to a different safekeeper set: [${other}]`);
    }
    if (found.newMembers === undefined) found.generation++;
    found.newMembers = set;
    const counts = `0 of ${(found.members.length >> 1) + 1} of total ${found.members.length}`;
    return error(500, `not enough successful reconciliations to reach quorum size: ${counts}`);
  }

  abort(tenant: string, timeline: string): Answer {
    const found = this.managed.get(timeline);
    if (found === undefined) return notThere(tenant, timeline);
    if (found.newMembers !== undefined) found.generation++;
    delete found.newMembers;
    return OK;
  }
}

function notThere(tenant: string, timeline: string): Answer {
  return error(404, `NotFound: timeline ${tenant}/${timeline} doesn't exist in timelines table`);
}

import { type Answer, error, type ManagedTimeline } from './controller-answer.ts';

const OK: Answer = { status: 200, body: null };

/**
 * Migrations of a storage controller, carried out on real safekeepers: the joint configuration, the copy, the final
 * configuration. Answers are those of the real one.
 */
export class TestMigrations {
  /** Address by id of every registered safekeeper. */
  readonly safekeepers = new Map<number, string>();
  private readonly managed: ReadonlyMap<string, ManagedTimeline>;

  constructor(managed: ReadonlyMap<string, ManagedTimeline>) {
    this.managed = managed;
  }

  async migrate(tenant: string, timeline: string, body: string): Promise<Answer> {
    const { new_sk_set: set } = JSON.parse(body) as { readonly new_sk_set: readonly number[] };
    const unknown = set.find((id) => !this.safekeepers.has(id));
    if (unknown !== undefined) return error(400, `"safekeeper ${unknown} does not exist"`);
    if (set.length < 3) return error(400, '"new safekeeper set must have at least 3 safekeepers"');
    const found = this.managed.get(timeline);
    if (found === undefined) return notThere(tenant, timeline);
    if (found.newMembers !== undefined && found.newMembers.join() !== set.join()) {
      const other = found.newMembers.join(', ');
      return error(409, `Conflict: the timeline is already migrating to a different safekeeper set: [${other}]`);
    }
    return await this.carryOut(`tenant/${tenant}/timeline/${timeline}`, timeline, found, set);
  }

  async abort(tenant: string, timeline: string): Promise<Answer> {
    const found = this.managed.get(timeline);
    if (found === undefined) return notThere(tenant, timeline);
    if (found.newMembers === undefined) return OK;
    const added = found.newMembers.filter((id) => !found.members.includes(id));
    delete found.newMembers;
    found.generation++;
    await this.finish(`tenant/${tenant}/timeline/${timeline}`, found, added);
    return OK;
  }

  private async carryOut(
    path: string,
    timeline: string,
    found: ManagedTimeline,
    set: readonly number[],
  ): Promise<Answer> {
    const before = found.members;
    if (before.join() !== set.join()) {
      if (found.newMembers === undefined) found.generation++;
      found.newMembers = set;
      const joint = this.configuration(found);
      const reached = await this.send(before, 'PUT', `${path}/membership`, joint);
      if (reached * 2 < before.length) {
        const quorum = Math.floor(before.length / 2) + 1;
        const counts = `${reached} of ${quorum} of total ${before.length}`;
        return error(500, `not enough successful reconciliations to reach quorum size: ${counts}`);
      }
      const [tenant_id, timeline_id] = [path.split('/')[1], timeline];
      const http_hosts = before.map((id) => this.safekeepers.get(id));
      for (const id of set.filter((each) => !before.includes(each))) {
        const request = { tenant_id, timeline_id, http_hosts, mconf: joint };
        if ((await this.send([id], 'POST', 'pull_timeline', request)) === 0)
          return error(500, `pull_timeline to ${id} failed: safekeeper API: no answer`);
      }
      found.members = set;
      delete found.newMembers;
      found.generation++;
    }
    const left = before.filter((id) => !set.includes(id));
    await this.finish(path, found, left);
    return OK;
  }

  private async finish(path: string, found: ManagedTimeline, left: readonly number[]): Promise<void> {
    const final = this.configuration(found);
    await this.send(found.members, 'PUT', `${path}/membership`, final);
    await this.send(left, 'PUT', `${path}/exclude`, final);
  }

  private configuration({ generation, members, newMembers }: ManagedTimeline): unknown {
    const toMembers = (ids: readonly number[]) => ids.map((id) => ({ id, host: `sk-${id}`, pg_port: 5454 }));
    return {
      generation,
      members: toMembers(members),
      new_members: newMembers === undefined ? null : toMembers(newMembers),
    };
  }

  /** Number of safekeepers that answered 200. */
  private async send(ids: readonly number[], method: string, path: string, body?: unknown): Promise<number> {
    const answers = await Promise.all(
      ids.map(async (id) => {
        const json = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
        const url = `${this.safekeepers.get(id)}/v1/${path}`;
        const response = await fetch(url, { method, ...(body === undefined ? {} : json) }).catch(() => undefined);
        await response?.text().catch(() => '');
        return response?.status === 200;
      }),
    );
    return answers.filter(Boolean).length;
  }
}

function notThere(tenant: string, timeline: string): Answer {
  return error(404, `NotFound: timeline ${tenant}/${timeline} doesn't exist in timelines table`);
}

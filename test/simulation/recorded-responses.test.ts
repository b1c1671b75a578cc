import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Response } from './machine/network.ts';
import { Random } from './machine/random.ts';
import { Time } from './machine/time.ts';
import { Neon } from './neon/neon.ts';
import { SafekeeperApi } from './neon/safekeeper-api.ts';
import { adopt, emptyReplica } from './neon/safekeeper.ts';
import { TENANT_ID } from './neon/timeline.ts';

// Each recorded request goes to a simulated safekeeper in the state that the real one was in.

function stageOf(id: number) {
  const time = new Time();
  const neon = new Neon({ generations: 'Everywhere', oldSafekeepers: false }, time, new Random(1));
  for (let count = 0; count < 4; count++) neon.addSafekeeper().start(time.wallMs);
  const timeline = neon.createTimeline([1, 2, 3, 4]);
  return { time, neon, timeline, safekeeper: neon.safekeeper(id), donor: neon.safekeeper(2) };
}

type Prepare = (stage: ReturnType<typeof stageOf>) => unknown;

const lost: Prepare = ({ safekeeper }) => safekeeper.disk.clear();
const deleted: Prepare = ({ safekeeper, timeline }) => safekeeper.remove(timeline);
const excluded: Prepare = ({ safekeeper, timeline }) => safekeeper.remove(timeline, 3);
const restarted: Prepare = ({ safekeeper, time }) => safekeeper.start(time.wallMs);
const greeted: Prepare = ({ safekeeper, timeline }) => safekeeper.install(timeline, emptyReplica());
const corrupt: Prepare = ({ safekeeper, timeline }) => (safekeeper.replica(timeline)!.isCorrupt = true);
const donorDown: Prepare = ({ donor }) => donor.stop();
const donorEmpty: Prepare = ({ donor }) => donor.disk.clear();
const streaming: Prepare = async ({ neon, timeline, time }) => {
  neon.startCompute(timeline);
  await time.sleep(10_000);
};

function inTerm(term: number): Prepare {
  return ({ safekeeper, timeline }) => (safekeeper.replica(timeline)!.term = term);
}

function inGeneration(generation: number): Prepare {
  return ({ neon, timeline }) => {
    for (const each of neon.safekeepers) adopt(each.replica(timeline)!, { generation, members: [1, 2, 4] });
  };
}

function meanwhile(prepare: Prepare): Prepare {
  return (stage) => stage.time.after(10, () => prepare(stage));
}

/** The responses are equal, but for ids, addresses and hashes. */
const EQUAL: Record<string, Prepare[]> = {
  'node/status': [],
  'node/unknown_route': [],
  'node/timeline_list_empty': [lost],
  'node/utilization_empty': [lost],
  'status/checkpoint': [],
  'status/digest_ok': [],
  'status/digest_unknown': [lost],
  'status/status_unknown_timeline': [lost],
  'status/status_deleted': [deleted],
  'status/status_dir_corrupt_control_file': [corrupt],
  'status/status_greeting_only': [greeted],
  'create/create_again_same': [],
  'create/create_deleted': [deleted],
  'create/create_dir_corrupt_control_file': [corrupt],
  'term_bump/term_bump_to_10': [inTerm(3)],
  'term_bump/term_bump_equal': [inTerm(10)],
  'term_bump/term_bump_lower': [inTerm(10)],
  'term_bump/term_bump_unknown': [lost],
  'membership/membership_older': [inGeneration(5)],
  'membership/membership_not_member': [],
  'membership/membership_unknown': [lost],
  'membership/exclude_ok': [],
  'membership/exclude_again': [excluded],
  'membership/exclude_but_member': [],
  'membership/exclude_older_generation': [inGeneration(2)],
  'pull/pull_ok_one_donor': [lost],
  'pull/pull_mconf_ok': [lost],
  'pull/pull_mconf_without_me': [lost],
  'pull/pull_existing': [],
  'pull/pull_existing_dead_hosts': [donorDown],
  'pull/pull_existing_mconf_without_me': [],
  'pull/pull_all_down': [lost, donorDown],
  'pull/pull_unknown_everywhere_one': [lost, donorEmpty],
  'pull/pull_donor_killed': [lost, meanwhile(donorDown)],
  'pull/pull_donor_higher_generation': [inGeneration(7), lost],
  'pull/pull_donor_higher_generation_no_mconf': [inGeneration(7), lost],
  'pull/pull_dir_corrupt_control_file': [corrupt],
  'pull/pull_deleted': [deleted],
  'pull/pull_deleted_mconf': [deleted],
  'pull/pull_deleted_in_the_middle': [lost, meanwhile(deleted)],
  'pull/pull_deleted_after_restart': [deleted, restarted],
  'pull/pull_excluded_no_mconf': [excluded],
  'pull/pull_excluded_same_generation': [excluded],
  'pull/pull_excluded_higher_generation': [excluded],
};

/** The responses tell of other WAL, but each field is one that the real safekeeper has, with a value of that form. */
const ALIKE: Record<string, Prepare[]> = {
  'node/filesystem_usage': [],
  'status/timeline_list': [],
  'status/status_resident': [streaming],
  'status/status_with_streaming_walreceiver': [streaming],
  'membership/membership_ok': [inGeneration(4)],
  'membership/membership_same': [inGeneration(5)],
  'debug_dump/debug_dump_all_one': [],
};

test.each(Object.entries(EQUAL))('responds like a real safekeeper: %s', async (name, preparations) => {
  const { real, simulated } = await exchange(name, preparations);
  expect([simulated.status, anonymous(simulated.text)]).toEqual([real.status, anonymous(real.text)]);
});

test.each(Object.entries(ALIKE))('responds in the form of a real safekeeper: %s', async (name, preparations) => {
  const { real, simulated } = await exchange(name, preparations);
  expect(simulated.status).toBe(real.status);
  expect(misfits(JSON.parse(simulated.text), JSON.parse(real.text))).toEqual([]);
});

async function exchange(name: string, preparations: readonly Prepare[]) {
  const recording = JSON.parse(readFileSync(new URL(`../fixtures/http/${name}.json`, import.meta.url), 'utf8'));
  const stage = stageOf(recording.sent_to_safekeeper_id);
  const translate = (text: string) =>
    text
      .replace(/[0-9a-f]{32}/g, (id) => (id === TENANT_ID ? id : stage.timeline.id))
      .replace(/http:[^"]+/g, stage.donor.url);
  const { method, path: target, body = null } = recording.request;
  const [path = '', query = ''] = translate(target).split('?');
  const request = { method, path, query, body: translate(JSON.stringify(body)), isAbandoned: false };
  const simulated = await stage.time.run(async () => {
    for (const prepare of preparations) await prepare(stage);
    return (await new SafekeeperApi(stage.neon, stage.safekeeper).serve(request)) as Response;
  });
  return { simulated, real: { status: recording.response.status, text: recording.response.body_text } };
}

function anonymous(text: string): string {
  return text.replace(/[0-9a-f]{32}|(127\.0\.0\.1|sk\d\.invalid):\d+|"(pg_version|system_id)":\d+/g, '*');
}

/** Paths at which the forms differ. Lists are compared by their first items. */
function misfits(simulated: unknown, real: unknown, path = ''): string[] {
  if (Array.isArray(simulated) && Array.isArray(real)) {
    return simulated.length > 0 && real.length > 0 ? misfits(simulated[0], real[0], `${path}[0]`) : [];
  }
  if (formOf(simulated) !== formOf(real)) return [path];
  const fields = formOf(simulated) === 'object' ? Object.entries(simulated as object) : [];
  return fields.flatMap(([name, value]) => misfits(value, Reflect.get(real as object, name), `${path}.${name}`));
}

function formOf(value: unknown): string {
  if (typeof value === 'string' && /^[0-9A-F]+\/[0-9A-F]+$/.test(value)) return 'lsn';
  return value === null ? 'null' : typeof value;
}

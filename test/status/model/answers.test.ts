import { describe, expect, test } from 'vitest';
import { type Question, viewCluster } from '../../../src/status/model/cluster.ts';
import { describeState } from '../../../src/status/model/timeline.ts';
import { isAllRedundant } from '../../../src/status/model/overview.ts';
import { slimTimeline } from '../../../src/status/reading/slim.ts';
import {
  absentNotice,
  type Claims,
  conditions,
  lost,
  present,
  proposedStatus,
  PULLING,
  pullingStatus,
  quorumLostStatus,
  RECOVERED,
  REDUNDANT,
  redundantStatus,
  viewContext,
} from '../../support/status/objects.ts';
import {
  dataOf,
  healthy,
  lostDisk,
  many,
  outage,
  type Scene,
  waitingStatus,
  withStatus,
} from '../../support/status/scenes.ts';
import { describeAdvice } from '../../../src/domain/advice.ts';
import { listSteps, nextSteps } from '../../../src/domain/next-steps/cluster-steps.ts';
import { type PodRestart, repairInPlace, restartAll } from '../../../src/domain/next-steps/restart.ts';
import { NOTHING_YET } from '../../../src/protection/observe.ts';

const viewOf = (scene: Scene) => viewCluster(scene.cluster, dataOf(scene).overview, viewContext());
const withoutObjects = (scene: Scene) => ({ ...scene, timelines: [] });
/** The cluster's status has not caught up with these. */
const having = (timelines: Scene['timelines']) => ({ ...healthy(timelines.length), timelines });
const claiming = (claims: Claims, messages = {}) =>
  withStatus(healthy(1), { conditions: conditions({ ...REDUNDANT, ...claims }, messages) });

function ask(question: Question, scene: Scene): string {
  const { style, verdict, notes } = viewOf(scene).answers[question];
  return [`${style} ${verdict}:`, ...notes.flatMap(({ text, command }) => [text, command]).filter(Boolean)].join(' ');
}

describe('can the databases commit', () => {
  test('with one lost disk they can', () => {
    expect(ask('commits', lostDisk(14))).toMatch(/^green Yes/);
  });

  test.each([
    ['this', outage(8)],
    ['an earlier', outage(8, {})],
  ])('without a majority it is red, with %s operator', (_which, scene) => {
    expect(ask('commits', scene)).toMatch(/^red Probably not: 8 of 8 .* safekeepers 1 and 3/);
    expect(ask('commits', withoutObjects(scene))).toMatch(/^red Probably not/);
    expect(ask('todo', scene)).toMatch(/^red Needs you: Bring back safekeepers 1 and 3.* kubectl get pods -o wide/);
    expect(ask('maintenance', scene)).toMatch(/^yellow No: .*no majority/);
    expect(dataOf(scene).overview.timelineCounts.Unavailable).toBe(8);
    expect(isAllRedundant(dataOf(scene).overview)).toBe(false);
  });

  test('timelines without an object count', () => {
    const timelines = { total: 10, redundant: 6, degraded: 4, recovering: 0, blocked: 0, unavailable: 3 };
    const scene = withStatus(withoutObjects(outage(10)), { timelines });
    expect(ask('commits', scene)).toMatch(/^red Not all: 3 of 10 timelines/);
    expect(viewOf(scene).ungrouped.map(({ count, state }) => `${count} ${state}`)).toEqual([
      '3 No majority',
      '1 Degraded',
      '6 Redundant',
    ]);
    expect(viewOf(scene).counts).toBe('10 timelines known: 3 unable to commit, 1 at risk, 6 redundant');
  });

  test('commits that wait for a recovery are red, but ask nothing of a person', () => {
    const scene = claiming({ Available: ['False', 'CommitsWaiting'] }, { Available: 'Commits wait.' });
    expect(ask('commits', scene)).toBe('red Not all: Commits wait.');
    expect(ask('todo', scene)).toBe('green Nothing:');
  });

  test('timelines whose commits wait are shown as unable to commit', () => {
    const waits: Claims = { ...PULLING, Reconciling: ['True', 'GracePeriod'], Available: ['False', 'CommitsWaiting'] };
    const timelines = many(3, 'waiting', { ...waitingStatus('GracePeriod'), conditions: conditions(waits) });
    const scene = withStatus({ ...healthy(3), timelines }, { conditions: conditions(waits) });
    expect(ask('commits', scene)).toMatch(/^red No:/);
    expect(viewOf(scene)).toMatchObject({ severity: 'Unavailable', counts: '3 timelines known: 3 unable to commit' });
    expect(describeState(timelines[0]!)).toBe('GracePeriod, commits wait');
    // The operator does not count them as unavailable, so these two have no object.
    const counts = { total: 5, redundant: 0, degraded: 5, recovering: 0, blocked: 0, unavailable: 2 };
    expect(viewOf(withStatus(scene, { timelines: counts })).counts).toBe('5 timelines known: 5 unable to commit');
  });

  test('what is not known is no yes', () => {
    expect(ask('commits', withoutObjects(lostDisk(14)))).toMatch(/^dim Unknown/);
    expect(ask('commits', claiming({ Available: ['Unknown', 'Observing'] }))).toMatch(/^dim Unknown/);
    expect(ask('commits', having(many(1, 'gone', quorumLostStatus())))).toMatch(/^red Perhaps not/);
    const scene = healthy(3);
    const { answers } = viewCluster(
      scene.cluster,
      { ...dataOf(scene).overview, notices: [absentNotice()] },
      viewContext(),
    );
    expect([answers.commits.verdict, answers.maintenance.verdict]).toEqual(['Unknown', 'Unknown']);
  });
});

test('commits are called lost, kept, or unknown', () => {
  expect(ask('loss', claiming({ QuorumIntact: ['True', 'QuorumPresent'] }))).toBe('green No:');
  expect(ask('loss', outage(8))).toMatch(/^dim Unknown/);
  expect(ask('loss', having(many(2, 'gone', quorumLostStatus())))).toMatch(/^red Perhaps: .* of 2 timelines/);
});

test('what the operator does by itself is under way, and no step', () => {
  const at = '2026-01-01T12:10:00Z';
  const outages = [{ safekeeper: 3, node: 'c', state: 'NotReady', since: at, remedy: 'Wait', newDiskAt: at } as const];
  const scene = withStatus(healthy(1), { protection: { ...NOTHING_YET, outages } });
  expect(ask('work', scene)).toMatch(/^yellow Waiting: .* The operator will replace the volume/);
  expect(ask('todo', scene)).toBe('green Nothing:');
});

test('a safekeeper may be stopped only if cluster and timelines agree', () => {
  const scene = healthy(3);
  expect(ask('maintenance', scene)).toMatch(/^green Yes/);
  expect(ask('maintenance', lostDisk(14))).toMatch(/^yellow No: .* 7 timelines have no replica to spare/);
  expect(ask('maintenance', having(many(1, 'new', pullingStatus())))).toMatch(/^yellow Not now/);
  const retired = { ...pullingStatus(), conditions: conditions({ Ready: ['False', 'Retired'] }) };
  expect(ask('maintenance', having(many(1, 'old', retired)))).toMatch(/^green Yes/);
  const two = withStatus(scene, { safekeepers: scene.cluster.status?.safekeepers?.slice(1) });
  expect(ask('maintenance', two)).toMatch(/^yellow With downtime/);
});

describe('what is being done, and until when', () => {
  test('a queue goes on at the pace that it has had, in a watch too', () => {
    const scene = lostDisk(14);
    const expected = /^cyan Restoring: 6 timelines .* 4 .*queued.* 4m \(12:04 UTC\)/;
    expect(ask('work', scene)).toMatch(expected);
    expect(ask('work', { ...scene, timelines: scene.timelines.map(slimTimeline) })).toMatch(expected);
  });

  test('timelines without an object have a rate and an end, too', () => {
    expect(ask('work', withoutObjects(lostDisk(1_000)))).toMatch(
      /499 timelines to go\. The rate is 100 a minute\..* 5m /,
    );
  });

  test('recoveries of an earlier loss give no pace', () => {
    const earlier = many(5, 'old', { ...redundantStatus(), history: [RECOVERED] });
    expect(ask('work', having([...earlier, ...many(2, 'new', waitingStatus('Queued'))]))).toContain(
      'cannot be estimated',
    );
  });

  test('the last copies end by their rate', () => {
    expect(ask('work', having(many(2, 'last', pullingStatus())))).toContain('Done in about 30s.');
  });

  test('timelines that the cluster counts as recovering are queued once their grace period is over', () => {
    const { cluster, timelines } = having(many(2, 'lost', waitingStatus('GracePeriod')));
    const spec = { ...cluster.spec, recovery: { gracePeriod: '1m' } };
    const status = { ...cluster.status, timelines: { ...cluster.status!.timelines!, recovering: 2 } };
    const work = ask('work', { cluster: { ...cluster, spec, status }, timelines });
    expect(work).toContain('2 timelines to go, 2 of them queued.');
    expect(work).not.toContain('grace period');
  });

  test('a grace period has an end', () => {
    const { cluster, timelines } = having(many(2, 'lost', waitingStatus('GracePeriod')));
    const spec = { ...cluster.spec, recovery: { gracePeriod: '15m' } };
    expect(ask('work', { cluster: { ...cluster, spec }, timelines })).toContain('grace period, 3m more (12:03 UTC).');
  });

  test('an end covers what it claims to', () => {
    const scene = having([...many(2, 'last', pullingStatus()), ...many(3, 'lost', waitingStatus('GracePeriod'))]);
    expect(ask('work', scene)).toMatch(/These are done in about 30s\. 3 timelines wait/);
    const timelines = { total: 100, redundant: 0, degraded: 100, recovering: 2, blocked: 0 };
    expect(ask('work', withStatus(scene, { timelines }))).toContain('At least 3 timelines wait');
  });

  test('a wait ends with its last timeline', () => {
    const since = (lostSince) => ({
      ...waitingStatus('GracePeriod'),
      replicas: [present(1), { ...lost(2), lostSince }, present(3)],
    });
    const { cluster, timelines } = having([
      ...many(1, 'a', since('2026-01-01T11:50:00Z')),
      ...many(1, 'b', since('2026-01-01T11:59:00Z')),
    ]);
    const spec = { ...cluster.spec, recovery: { gracePeriod: '15m' } };
    expect(ask('work', { cluster: { ...cluster, spec }, timelines })).toContain('up to 14m more');
  });

  test('a replacement shows its progress', () => {
    const replacements = [
      { safekeeper: 3, by: 4, timelines: 1_000, copied: 812, waiting: 2 },
      { safekeeper: 1, by: 5, timelines: 10, copied: 10, waiting: 0 },
      { safekeeper: 7, by: 8, timelines: 10, copied: 9, waiting: 0, problem: 'safekeeper 8 does not exist' },
      { safekeeper: 2, by: 6, timelines: 0, copied: 0, waiting: 0 },
    ];
    const scene = withStatus(healthy(1), { replacements });
    const text = ask('work', scene);
    expect(text).toContain('812 of 1,000 timelines copied, 2 computes need the new list of safekeepers');
    expect(text).toContain('10 of 10 timelines copied.');
    expect(text).toContain('no timeline has begun to move');
    expect(text).toContain('9 of 10 timelines copied; held up: safekeeper 8 does not exist');
    expect(ask('todo', scene)).toContain('Give 2 computes the new neon.safekeepers.');
  });
});

describe('what should I do', () => {
  test('nothing while the operator restores', () => {
    expect(ask('todo', having(many(2, 'pulling', pullingStatus())))).toBe('green Nothing:');
  });

  test.each([
    ['can be decided', { decision: 'a' }, /rescue -n neon$/],
    [
      'gives a member up',
      { decision: 'a', absent: [3] },
      /bring it back.* Alternative, .*never starts again.* rescue skc\/main -n neon --gone 3$/,
    ],
    [
      'deletes replicas',
      { decision: 'a', deletes: [2] },
      /price: .* deleted .* rescue skc\/main -n neon --delete-outdated$/,
    ],
    [
      'is refused',
      { problem: 'Cordoned.', command: 'kubectl uncordon a' },
      /loses nothing\. Alternative, .* A rescue cannot.* uncordon a$/,
    ],
  ])('for a rescue that %s', (_, plan, steps) => {
    const positions = { lsn: '0/1', committedLsn: '0/1', walLostBytes: 0 };
    const rescue = {
      id: 'a',
      phase: 'Planned' as const,
      hasCompute: false,
      absent: [],
      deletes: [],
      ...positions,
      ...plan,
    };
    expect(ask('todo', having(many(2, 'gone', { ...quorumLostStatus(), rescue })))).toMatch(steps);
  });

  test.each(['Retired', 'TimelineDeleted'])('a timeline that is %s is left to its cluster', (reason) => {
    const scene = having(
      many(1, 'old', { conditions: conditions({ Ready: ['False', reason], Stalled: ['True', reason] }) }),
    );
    const { overview } = dataOf(scene);
    expect(ask('todo', scene)).toMatch(/^yellow 1 step/);
    expect([overview, { ...overview, clusters: [] }].map(isAllRedundant)).toEqual([true, false]);
  });

  test('a retired timeline is not at risk, and hides no timeline without an object from the counts', () => {
    const timelines = many(1, 'old', { conditions: conditions({ Ready: ['False', 'Retired'] }) });
    expect(viewOf({ ...healthy(3), timelines }).counts).toBe('4 timelines known: 1 retired, 3 redundant');
    expect(viewOf({ ...lostDisk(2), timelines }).counts).toBe(
      '3 timelines known: 1 waiting for you, 1 retired, 1 redundant',
    );
  });

  test('one command approves many, and none gives up WAL', () => {
    const text = ask('todo', having([...many(9, 'a', proposedStatus()), ...many(1, 'gone', quorumLostStatus())]));
    expect(text).toMatch(/rescue -n neon .* approve -l safekeeper.dev\/cluster=main -n neon$/);
    expect(text).not.toContain('force-donor');
  });

  test('a replaced safekeeper is not to be brought back', () => {
    const { cluster, timelines } = outage(1);
    const spec = { ...cluster.spec, replace: [{ safekeeper: 3, by: 4 }] };
    expect(ask('todo', { cluster: { ...cluster, spec }, timelines })).toContain('Bring back safekeeper 1:');
  });

  test('problems of the cluster and of the installation are steps', () => {
    expect(ask('todo', claiming({ Stalled: ['True', 'StormBrake'] }))).toMatch(/^red .*raise spec.recovery.maxLost/);
    expect(ask('todo', claiming({ Protected: ['False', 'NotProtected'] }))).toContain('safekeepers check -n neon');
    expect(ask('todo', claiming({ Protected: ['True', 'Protected'] }))).toBe('green Nothing:');
    expect(
      ask('todo', claiming({ AnotherOperator: ['True', 'AnotherOperator'] }, { AnotherOperator: 'Stop one.' })),
    ).toContain('Stop one.');
  });
});

test('timelines are folded by their faults, wherever their healthy replicas are', () => {
  const on = (...replicas: ReturnType<typeof present>[]) => ({ ...waitingStatus('Queued'), replicas });
  const { groups } = viewOf(
    having([
      ...many(2, 'a', on(present(1), lost(2), present(3))),
      ...many(3, 'b', on(present(4), lost(2), present(1))),
      ...many(1, 'c', on(present(1), present(2), lost(3))),
    ]),
  );
  expect(groups.map(({ count }) => count)).toEqual([5, 1]);
  expect([1, 2, 3, 4].map((id) => groups[0]?.replicas.get(id)?.count)).toEqual([5, 5, 2, 3]);
});

test.each([
  ['ReplicaHollow', /: Repair [^.[`]*\. See/],
  ['RecoveryDisabled', /: Set spec\.recovery\.mode [^.[`]*\. See/],
  ['OfANewerOperator', /: Read the status message\. See/],
])('the step for %s is the first sentence of its runbook, as plain text', (reason, sentence) => {
  const status = { ...waitingStatus('Idle'), conditions: conditions({ ...PULLING, Stalled: ['True', reason] }) };
  const text = ask('todo', having(many(2, 'blocked', status)));
  expect(text).toMatch(sentence);
  expect(text).toContain(`troubleshooting.md#${reason.toLowerCase()}`);
});

test('an unprotected cluster says what its first finding is', () => {
  const scene = claiming({ Protected: ['False', 'MajorityInOneZone'] }, { Protected: 'All in one zone. Spread them.' });
  const findings = [{ reason: 'MajorityInOneZone', message: 'All in one zone.', fix: 'Spread them.' }];
  const protection = { ...NOTHING_YET, findings };
  expect(ask('protection', withStatus(scene, { protection }))).toBe('yellow No: All in one zone.');
  expect(ask('todo', scene)).toMatch(/^yellow 1 step: See what keeps .* kubectl safekeepers check/);
  expect(ask('protection', healthy(1))).toMatch(/^dim Unknown:/);
});

test('the pageservers are named, not named, or not read', () => {
  const naming = ({ cluster, timelines }: Scene) => ({
    cluster: { ...cluster, spec: { ...cluster.spec, pageservers: { urls: ['http://pageserver:9898'] } } },
    timelines,
  });
  expect(ask('pageservers', healthy(1))).toMatch(/^yellow Not named:/);
  expect(ask('pageservers', naming(healthy(1)))).toBe('green Named: http://pageserver:9898.');
  const silent = claiming({ PageserverSilent: ['True', 'PageserverSilent'] }, { PageserverSilent: 'It is away.' });
  expect(ask('pageservers', naming(silent))).toBe('yellow Not read: It is away.');
  const stuck = claiming({ PageserverStuck: ['True', 'PageserverStuck'] }, { PageserverStuck: 'It takes no WAL.' });
  expect(ask('pageservers', naming(stuck))).toBe('red Stuck: It takes no WAL.');
  expect(ask('todo', naming(stuck))).toBe('yellow 1 step: It takes no WAL.');
  const stalled = claiming(
    { PageserverStuck: ['True', 'PageserverStuck'], Stalled: ['True', 'PageserverStuck'] },
    { PageserverStuck: 'It takes no WAL.' },
  );
  expect(ask('todo', naming(stalled))).toMatch(/^red Needs you: It takes no WAL. See \S+#pageserverstuck/);
  expect(ask('todo', naming(stalled))).not.toContain('Afterwards');
});

describe('what needs nobody', () => {
  const changing = (scene: Scene, change: (entry: { id: number; reachable: boolean }) => object) =>
    withStatus(scene, {
      safekeepers: scene.cluster.status?.safekeepers?.map((each) => ({ ...each, ...change(each) })) ?? [],
    });

  test('a planned restart is neither a risk nor a step', () => {
    const restarting = claiming({ Ready: ['False', 'ReplicaUnreachable'], Reconciling: ['True', 'Restarting'] });
    const scene = changing(restarting, ({ id }) =>
      id === 3 ? { reachable: false, waiting: true, restarting: true } : {},
    );
    expect([viewOf(scene).severity, ask('todo', scene)]).toEqual(['Restarting', 'green Nothing:']);
    expect(ask('work', scene)).toContain('the restart of a pod');
  });

  test('commits that wait for restore lead to its log', () => {
    const scene = changing(outage(8), ({ reachable }) => (reachable ? {} : { waiting: true }));
    expect(ask('todo', scene)).toMatch(/^yellow 1 step: The log of restore/);
  });
});

test('a refill by restore needs nobody until it is late', () => {
  const { cluster } = healthy(8);
  const safekeepers = cluster.status?.safekeepers?.map((each) =>
    each.id === 2 ? { ...each, pod: 'sk-2', reachable: false, waiting: true } : each,
  );
  const progress = {
    by: 'Restore',
    startedAt: '2026-01-01T11:58:00Z',
    restored: 6,
    remaining: 2,
    timelinesPerHour: 180,
  } as const;
  const endingAt = (expectedEndAt: string) =>
    withStatus(healthy(8), { safekeepers, healing: { ...progress, expectedEndAt } });
  expect(ask('work', endingAt('2026-01-01T12:00:40Z'))).toBe(
    'cyan Restoring: The restore container refills safekeeper 2: 2 timelines to go. The rate is 3 a minute. Done in about 40s.',
  );
  expect(ask('todo', endingAt('2026-01-01T12:00:40Z'))).toBe('green Nothing:');
  expect(ask('todo', endingAt('2026-01-01T11:57:00Z'))).toContain('kubectl logs sk-2 -c restore');
  // The first of 1,000 timelines took five minutes, and the second has not come in the ten minutes since.
  const stuck = {
    startedAt: '2026-01-01T11:45:00Z',
    restored: 1,
    remaining: 999,
    expectedEndAt: '2026-01-04T23:05:00Z',
  };
  expect(ask('todo', withStatus(healthy(8), { safekeepers, healing: { ...progress, ...stuck } }))).toContain(
    'kubectl logs sk-2 -c restore',
  );
});

test('no safekeeper may stop while the pods allow no eviction', () => {
  const maintenance = { allowed: false, holding: 0, heldBy: [], message: 'safekeeper 2 has no ready pod' };
  expect(ask('maintenance', withStatus(healthy(1), { maintenance }))).toBe(
    'yellow No: Stop no safekeeper now: safekeeper 2 has no ready pod.',
  );
});

test('without an operator the way out names its webhook, and says whether pods wait', () => {
  const injection = { by: 'Webhook', webhook: 'ours-webhook' } as const;
  const scene = withStatus(healthy(1), { protection: { ...NOTHING_YET, injection } });
  const protection = { injectRestore: true, failurePolicy: 'Fail' } as const;
  const cluster = { ...scene.cluster, spec: { ...scene.cluster.spec, protection } };
  const overview = { ...dataOf(scene).overview, notices: [absentNotice()] };
  const { commits, todo } = viewCluster(cluster, overview, viewContext()).answers;
  expect(commits.notes[0]?.text).toContain('gets no new pod');
  expect(todo.notes.slice(1).map(({ command }) => command)).toEqual([
    'kubectl delete mutatingwebhookconfiguration ours-webhook',
    expect.stringMatching(/^kubectl annotate --overwrite sts,rs --all .*safekeeper.dev\/retry=/),
  ]);
});

test('the headline leaves the steps after a lost quorum to "To do"', () => {
  const fact = 'Needs you: 2 of 2 timelines have lost their quorum.';
  const steps = listSteps(nextSteps([{ kind: 'DisksLost', isRescuable: true }]));
  const message = `${fact} ${describeAdvice(steps, { namespace: 'neon' })}`;
  expect(viewOf(withStatus(having(many(2, 'gone', quorumLostStatus())), { message })).message).toBe(fact);
});

test('nobody has to bring back a safekeeper whose new pod starts, until that is late', () => {
  const repair = { safekeeper: 3, podUid: 'old', timelines: [], restarts: 1 };
  const since = (decidedAt: string) =>
    withStatus(outage(1), { protection: { ...NOTHING_YET, repair: { ...repair, decidedAt } } });
  expect(ask('todo', since('2026-01-01T11:59:00Z'))).toContain('Bring back safekeeper 1:');
  expect(ask('work', since('2026-01-01T11:59:00Z'))).toContain('Safekeeper 3 gets a new pod');
  expect(ask('todo', since('2026-01-01T11:57:00Z'))).toContain('Bring back safekeepers 1 and 3');
});

test.each([
  ['the restart of all pods', restartAll({ refusalOfAll: undefined })!, /commits pause on every timeline/],
  [
    'the repair in place',
    repairInPlace({ refusals: [], id: 2n } as PodRestart),
    /Commits of other timelines may pause/,
  ],
])('%s is the recommended step, with its price', (_, { text }, price) => {
  const claims: Claims = { ...PULLING, Stalled: ['True', 'ReplicaHollow'] };
  const status = { ...waitingStatus('Idle'), conditions: conditions(claims), advice: { text } };
  expect(viewOf(having(many(2, 'blocked', status))).answers.todo.notes[0]?.text).toMatch(price);
});

test('restore gets time to show progress, and less of it while commits have stopped', () => {
  const waiting = (scene: Scene, ids: number[], since: string) =>
    withStatus(scene, {
      safekeepers: scene.cluster.status?.safekeepers?.map((each) =>
        ids.includes(each.id) ? { ...each, reachable: false, waiting: true } : each,
      ),
      internal: { starts: ids.map((safekeeper) => ({ safekeeper, since: `2026-01-01T${since}Z` })) },
    });
  expect(ask('todo', waiting(healthy(8), [2], '11:59:00'))).toBe('green Nothing:');
  expect(ask('todo', waiting(healthy(8), [2], '11:57:00'))).toContain('The log of restore');
  expect(ask('todo', waiting(outage(8), [1, 3], '11:59:50'))).toBe('green Nothing:');
  expect(ask('todo', waiting(outage(8), [1, 3], '11:59:00'))).toContain('The log of restore');
});

describe('a stalled rescue', () => {
  const claims: Claims = {
    ...PULLING,
    QuorumIntact: ['False', 'QuorumLost'],
    Reconciling: ['True', 'Rescuing'],
    Stalled: ['True', 'Rescuing'],
  };
  const plan = {
    id: 'a',
    lsn: '0/1',
    committedLsn: '0/1',
    walLostBytes: 0,
    hasCompute: false,
    absent: [],
    deletes: [],
  };
  const stalled = (obstacle: { problem: string; command?: string }) => ({
    ...waitingStatus('Idle'),
    conditions: conditions(claims),
    rescue: { ...plan, phase: 'Seeding' as const, ...obstacle },
  });
  const status = stalled({ problem: 'Restart them.', command: 'repair' });

  test('has its own step recommended, and its last resort as the alternative', () => {
    const alternative = { onlyIf: 'that fails', price: 'commits', text: 'Branch.', command: 'curl' };
    expect(viewOf(having(many(1, 'stuck', { ...status, alternative }))).answers.todo.notes).toMatchObject([
      { text: expect.stringMatching(/^Keep all computes/) },
      { text: 'Recommended: Restart them.', command: 'repair' },
      {
        text: expect.stringMatching(/^Alternative, only if that fails. Its price: commits. For stuck/),
        command: 'curl',
      },
    ]);
  });

  test('keeps its command beside a timeline in the same state that only waits', () => {
    const timelines = [...many(1, 'a-waiting', stalled({ problem: 'It waits.' })), ...many(1, 'stuck', status)];
    expect(viewOf(having(timelines)).answers.todo.notes.map(({ command }) => command)).toContain('repair');
  });
});

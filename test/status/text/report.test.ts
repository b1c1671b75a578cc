import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import type { SafekeeperTimelineStatus } from '../../../src/api/timeline-status.ts';
import { ASCII_GLYPHS } from '../../../src/terminal/glyphs.ts';
import { isAllRedundant, type Overview } from '../../../src/status/model/overview.ts';
import { reportLines } from '../../../src/status/text/report.ts';
import { slimTimeline } from '../../../src/status/reading/slim.ts';
import type { ViewContext } from '../../../src/status/model/view-context.ts';
import { type Line, lineWidth } from '../../../src/terminal/line.ts';
import {
  absentNotice,
  clusterObject,
  conditions,
  lost,
  overview,
  present,
  proposedStatus,
  PULLING,
  pullingStatus,
  quorumLostStatus,
  RECOVERED,
  REDUNDANT,
  redundantStatus,
  timelineObject,
  viewContext,
} from '../../support/status/objects.ts';
import { storeCommand } from '../../../src/api/command.ts';
import type { Action } from '../../../src/domain/advice.ts';

function textOf(line: Line): string {
  return line.map(({ text }) => text).join('');
}

function report(seen: Overview, change: Partial<ViewContext> = {}, height?: number): string[] {
  return reportLines(seen, viewContext(change), height).map(textOf);
}

const LONG_NAME = `${'a-long-name-'.repeat(5)}7c1f0e8a-4f2a9b1c7d3e8056a1b94c0e62d7f385`;
const FOREIGN =
  '拡張子のないファイル is broken: /a/very/long/path/without/any/space/that/goes/on/and/on/for/ever/and/ever/more';

/** One object for each kind of trouble, with all texts that could break a line. */
function troubled(): Overview {
  const foreign = {
    ...redundantStatus(),
    redundancy: '2/3',
    message: `Needs you: ${FOREIGN}\u001B[31m\r\n`,
    replicas: [present(1), present(2), { ...present(3), state: 'Corrupt' as const, message: FOREIGN }],
    conditions: conditions({ ...REDUNDANT, Ready: ['False', 'ReplicaCorrupt'], Stalled: ['True', 'ReplicaCorrupt'] }),
  };
  return overview(
    [clusterObject('main', PULLING)],
    [
      timelineObject('safe', redundantStatus()),
      timelineObject('unseen'),
      timelineObject('pulling', pullingStatus()),
      timelineObject('proposed', proposedStatus()),
      timelineObject('gone', quorumLostStatus()),
      timelineObject(LONG_NAME, foreign),
    ],
  );
}

describe('the report', () => {
  test('shows clusters with their safekeepers, then timelines, the worst first', () => {
    const lines = report(troubled());
    expect(lines.slice(0, 2)).toEqual(['✖ cluster neon/main', '  At risk: 2 of 4 timelines lack a replica.']);
    expect(lines[2]).toMatch(/^ {2}id 1 {2}http.* 14,000 timelines {2}ok$/);
    expect(lines[3]).toMatch(/^ {2}id 2 {2}http.* 13,998 timelines {2}2 lost$/);
    expect(lines[4]).toMatch(/^ {2}id 3 {2}http.* +\? timelines {2}unreachable, seen 3m ago$/);
    expect(lines).toContain('6 timelines: 1 without a quorum, 2 waiting for you, 1 at risk, 1 not read yet,');
    const heads = lines.filter((line) => /^. [0-9?]\/[0-9?] /.test(line)).map((line) => line.split(/ +/)[2]);
    expect(heads.map((name) => name?.slice(0, 8))).toEqual([
      'gone',
      'a-long-n',
      'proposed',
      'pulling',
      'unseen',
      'safe',
    ]);
  });

  test('has one line for a redundant timeline', () => {
    expect(report(overview([], [timelineObject('safe', redundantStatus())]))).toEqual([
      '1 timeline: 1 redundant',
      '',
      '● 3/3  safe',
    ]);
  });

  test('shows size, speed and remaining time of a running recovery next to the replicas', () => {
    expect(report(overview([], [timelineObject('pulling', pullingStatus())])).slice(2)).toEqual([
      '▲ 2/3  pulling  Pulling',
      '       At risk: Restoring safekeeper 2 from safekeeper 1.',
      '    id 1  Present  ██████████  0/4F00028',
      '    id 2  Lost     ██░░░░░░░░  from 1: 50.0 MiB of 200 MiB, 5.0 MiB/s, 30s left',
      '    id 3  Present  ██████░░░░  0/3F00028  −16.0 MiB',
    ]);
  });

  test('suggests commands that can be copied from a narrow terminal', () => {
    const seen = overview([], [timelineObject('neon-7c1f0e8a-4f2a9b1c7d3e8056a1b94c0e62d7f385', proposedStatus())]);
    const lines = report(seen, { width: 60, connectionArguments: " --kubeconfig '/my files/a' --context prod" });
    const [first = '', ...rest] = lines.slice(lines.findIndex((line) => line.includes('→')));
    expect(rest.length).toBeGreaterThan(1);
    const copied = [first.replace(/.*→ /, ''), ...rest].join('\n');
    const words = execFileSync('sh', ['-c', `set -- ${copied}\nprintf '%s\\n' "$@"`], { encoding: 'utf8' });
    const [name, place] = ['neon-7c1f0e8a-4f2a9b1c7d3e8056a1b94c0e62d7f385', ['-n', 'neon']];
    const connection = ['--kubeconfig', '/my files/a', '--context', 'prod'];
    expect(words.trimEnd().split('\n')).toEqual(['kubectl', 'safekeepers', 'approve', name, ...place, ...connection]);
  });

  test.each<[Action, string]>([
    [{ kind: 'Repair', safekeeper: 2 }, 'kubectl safekeepers repair 2 -n neon --context prod'],
    [{ kind: 'Exec', pod: 'p', container: 'c', words: ['ls'] }, 'kubectl exec -n neon p -c c --context prod -- ls'],
    [
      { kind: 'AnnotatePod', pod: 'p', key: 'k', value: 'a -- b' },
      "kubectl annotate --overwrite pod p -n neon 'k=a -- b' --context prod",
    ],
    [{ kind: 'Get', url: 'http://a.invalid' }, 'curl http://a.invalid'],
  ])("writes the operator's command for the reader's context: %j", (action, line) => {
    const advice = { text: 'Do it.', ...storeCommand(action, { namespace: 'neon' }) };
    const seen = overview([], [timelineObject('a', { ...quorumLostStatus(), advice })]);
    expect(report(seen, { width: 159, connectionArguments: ' --context prod' })).toContain(`       → ${line}`);
  });

  test.each([60, 80, 159])(
    'a command in a stored sentence can be copied from %i columns, with the context',
    (width) => {
      const command = 'kubectl delete -n neon skt neon-7c1f0e8a-4f2a9b1c7d3e8056a1b94c0e62d7f385';
      const message = `If it was deleted on purpose, delete this object: \`${command}\`.`;
      const seen = overview([], [timelineObject('a', { ...quorumLostStatus(), message })]);
      const [, copied] = report(seen, { width, connectionArguments: ' --context prod' }).join('\n').split('`');
      expect(execFileSync('sh', ['-c', `echo ${copied}`], { encoding: 'utf8' })).toBe(`${command} --context prod\n`);
    },
  );

  test('suggests commands that can be copied, with their cost', () => {
    const seen = overview([], [timelineObject('a', proposedStatus()), timelineObject('b', quorumLostStatus())]);
    const lines = report(seen, { width: 159, connectionArguments: ' --context prod' });
    expect(lines).toContain('       → kubectl safekeepers approve a -n neon --context prod');
    const forced = lines.indexOf('       → kubectl safekeepers force-donor b -n neon --context prod');
    expect(lines[forced - 1]).toBe('       Alternative, which gives up at least 16777216 bytes of WAL (16.0 MiB):');
    expect(report(seen, { isContextNamespace: true })).toContain('       → kubectl safekeepers approve a');
    const unknown = report(overview([], [timelineObject('b', quorumLostStatus('x', 0))]));
    expect(unknown).toContain('       Alternative, which gives up an unknown part of the WAL:');
  });

  test('marks the rescue of a single timeline as an alternative, with its price', () => {
    const plan = { id: 'a', phase: 'Planned', decision: 'a', hasCompute: false, absent: [], deletes: [] };
    const rescue = { ...plan, lsn: '0/1', committedLsn: '0/1', walLostBytes: 0 };
    const lines = report(overview([], [timelineObject('b', { ...quorumLostStatus(), rescue })]), { width: 250 });
    const command = lines.findIndex((line) => line.includes('→ kubectl safekeepers rescue b'));
    expect(lines[command - 1]).toMatch(/^ +Alternative, only if no lost disk can come back\. Its price: /);
  });

  test('says when the next attempt is after a failure, and how long a pull without progress has taken', () => {
    const { recovery, ...status } = pullingStatus();
    const failed = { ...status, recovery: { ...recovery!, attempt: 3, nextAttemptAt: '2026-01-01T12:00:40Z' } };
    expect(report(overview([], [timelineObject('a', failed)])).at(-2)).toContain(
      'from 1: attempt 3 failed, the next one in 40s',
    );
    const { bytesDone: _unknown, ...silent } = recovery!;
    const lines = report(overview([], [timelineObject('a', { ...status, recovery: { ...silent, forced: true } })]));
    expect(lines.join('\n')).toMatch(/░{10} {2}from 1: copying 200 MiB for 10s,\s+forced \(may lose commits\)$/m);
  });

  test('warns of stopping another safekeeper while timelines have no replica to spare', () => {
    const cluster = clusterObject('main', PULLING);
    const seen = (holding: number) => {
      const maintenance = { allowed: holding === 0, holding, heldBy: ['shop'].slice(0, holding) };
      return report(overview([{ ...cluster, status: { ...cluster.status, maintenance } }], []), { width: 159 }).join(
        '\n',
      );
    };
    expect(seen(1)).toContain('Stop no other safekeeper now: 1 timeline has no replica to spare.');
    expect(seen(0)).not.toContain('Stop no other');
  });

  test('reports a pause and how to end it', () => {
    const paused = (by: string) => ({
      ...redundantStatus(),
      conditions: conditions({ ...REDUNDANT, Paused: ['True', 'Paused'] }, { Paused: `Paused by ${by}.` }),
    });
    const own = timelineObject('a', paused('itself'), { paused: true });
    expect(report(overview([], [own])).slice(2)).toContain('       Paused by itself.');
    expect(report(overview([], [own])).at(-1)).toBe('       → kubectl safekeepers resume skt/a -n neon');
    const annotations = { 'safekeeper.dev/paused-until': '2026-01-01T13:00:00Z' };
    const forAWhile = { ...own, spec: { ...own.spec, paused: false }, metadata: { ...own.metadata, annotations } };
    for (const each of [forAWhile, slimTimeline(forAWhile)]) {
      expect(report(overview([], [each])).at(-1)).toBe('       → kubectl safekeepers resume skt/a -n neon');
    }
    const cluster = { ...clusterObject('main', REDUNDANT), metadata: { ...own.metadata, name: 'main', annotations } };
    expect(report(overview([cluster], []))).toContain('    → kubectl safekeepers resume skc/main -n neon');
    // Shown with the cluster, once for all its timelines.
    expect(report(overview([], [timelineObject('a', paused('the cluster'))])).slice(2)).toEqual(['● 3/3  a']);
    const lost = { ...pullingStatus(), conditions: conditions({ ...PULLING, Paused: ['True', 'Paused'] }) };
    expect(report(overview([], [timelineObject('b', lost)]))[2]).toBe('▲ 2/3  b  Pulling, paused');
  });

  test('shows ids, terms and the last recoveries with -o wide, for redundant timelines, too', () => {
    const history = [RECOVERED];
    const lines = report(overview([], [timelineObject('a', { ...redundantStatus(), history })]), {
      isDetailed: () => true,
      width: 159,
    });
    expect(lines.join('\n')).toContain('tenant 7c1f0e8ab3d94f6a91e2d05c6b74a8f3, timeline 61');
    expect(lines[4]).toMatch(/1 {2}Present {2}█{20} {2}0\/4F00028 {2}term 7 {2}committed 0\/4F00028 {2}as of 60s ago$/);
    expect(lines.at(-1)).toBe('       Recovered safekeeper 2 from safekeeper 1 in 12s, 3h ago');
  });

  test('reports a missing operator before everything else, and does not call anything safe then', () => {
    const seen = overview([clusterObject('main', REDUNDANT)], [timelineObject('a', redundantStatus())]);
    const lines = report({ ...seen, notices: [absentNotice()] }, {}, 21);
    expect(lines.slice(0, 5)).toEqual([
      '✖ No operator manages cluster neon/main: no operator has renewed the lease',
      '  system/safekeeper-operator for 3m. The status may be out of date.',
      '',
      '○ cluster neon/main',
      '  Last known status: Safe: all timelines are redundant.',
    ]);
    expect(isAllRedundant({ ...seen, notices: [absentNotice()] })).toBe(false);
    const other = { ...seen, notices: [absentNotice(['neon/a', 'neon/b'])] };
    expect(report(other)[0]).toContain('No operator manages 2 clusters: ');
    expect(report(other)).toContain('● cluster neon/main');
    const unknown = { ...seen, notices: [{ kind: 'Unknown' as const, problem: 'you may not read the lease a/b' }] };
    expect(report(unknown, { width: 159 })[0]).toBe(
      '○ It is not known whether an operator is running: you may not read the lease a/b.',
    );
    expect(isAllRedundant(unknown)).toBe(true);
  });

  test('asks whether the operator is running when an object has had no status for a minute', () => {
    expect(report(overview([], [timelineObject('a')])).at(-1)).toBe('       Not read yet: is the operator running?');
    const young = { nowMs: Date.parse('2026-01-01T00:00:30Z') };
    expect(report(overview([], [timelineObject('a')]), young).at(-1)).toBe('       Not read yet.');
  });
});

describe('the width of a terminal', () => {
  test.each([10, 20, 39, 79, 119, 159, 300])('is never exceeded with %d columns', (width) => {
    for (const isDetailed of [() => false, () => true]) {
      for (const line of reportLines(troubled(), viewContext({ width, isDetailed, showNamespace: true }))) {
        expect(lineWidth(line)).toBeLessThanOrEqual(width);
        expect(textOf(line)).not.toMatch(/\p{Cc}/u);
      }
    }
  });

  test('cuts nothing without a terminal, and never the name of a timeline in trouble', () => {
    const unbroken = report(troubled(), { width: Number.POSITIVE_INFINITY });
    expect(unbroken.join('\n')).toContain(`✖ 2/3  ${LONG_NAME}  ReplicaCorrupt`);
    expect(unbroken.join('\n')).toContain(FOREIGN);
    expect(unbroken.join('')).not.toContain('…');
    expect(report(troubled()).join('').replaceAll(' ', '')).toContain(LONG_NAME);
  });

  test('moves facts to another line when there is no room beside a bar, without cutting them', () => {
    const message = 'the donor went away while it was read, and nobody else had as much WAL';
    const history = [{ ...RECOVERED, forced: true, outcome: 'Failed' as const, message }];
    const status = pullingStatus();
    const recovery = { ...status.recovery!, attempt: 12, forced: true };
    const seen = overview([], [timelineObject('a', { ...status, recovery, history })]);
    expect(report(seen, { isDetailed: () => true }).slice(3)).toEqual([
      '       tenant 7c1f0e8ab3d94f6a91e2d05c6b74a8f3,',
      '       timeline 61000000000000000000000000000000',
      '       At risk: Restoring safekeeper 2 from safekeeper 1.',
      '    id 1  Present  ██████████  0/4F00028  term 7  committed 0/4F00028',
      '                               as of 60s ago',
      '    id 2  Lost     ██░░░░░░░░  from 1: 50.0 MiB of 200 MiB, 5.0 MiB/s,',
      '                               30s left, attempt 12, forced (may lose commits)',
      '    id 3  Present  ██████░░░░  0/3F00028  −16.0 MiB  term 7',
      '                               committed 0/3F00028  as of 60s ago',
      '       Failed to recover safekeeper 2 from safekeeper 1 after 12s, 3h ago',
      '       (forced): the donor went away while it was read, and nobody else had as',
      '       much WAL',
    ]);
    const narrow = report(seen, { isDetailed: () => true, width: 40 }).join('\n');
    expect(narrow).toContain(
      [
        '    id 1  Present  ██████████',
        '          0/4F00028  term 7',
        '          committed 0/4F00028',
        '          as of 60s ago',
      ].join('\n'),
    );
    for (const width of [40, 60, 79, 119])
      expect(report(seen, { isDetailed: () => true, width }).join('')).not.toContain('…');
  });

  test('allows to shorten safe names in the middle', () => {
    const lines = report(overview([], [timelineObject(LONG_NAME, redundantStatus())]), { width: 40 });
    expect(lines.at(-1)).toMatch(/^● 3\/3 {2}a-long-name-a.*….*62d7f385$/);
    expect(lines.at(-1)).toHaveLength(40);
  });

  test('uses ASCII without Unicode', () => {
    const seen = overview(
      [clusterObject('main', PULLING)],
      [timelineObject('a', pullingStatus()), timelineObject('b', proposedStatus())],
    );
    const text = report(seen, { glyphs: ASCII_GLYPHS }).join('\n');
    expect(text).toMatch(/^[\x20-\x7e\n]*$/);
    expect(text).toContain('######....');
  });
});

describe('objects that are not shown', () => {
  const many = () => [
    ...Array.from({ length: 30 }, (_, index) => timelineObject(`safe-${index}`, redundantStatus())),
    ...Array.from({ length: 5 }, (_, index) => timelineObject(`pulling-${index}`, pullingStatus())),
  ];

  test('are in the line of their trouble, which is shown in full once', () => {
    const lines = report(overview([], many(), 3));
    expect(lines[1]).toBe('  5 timelines  Pulling  safekeeper 2 Lost');
    expect(lines.filter((line) => line.includes('At risk: '))).toHaveLength(1);
    expect(lines).toContain('▲ 2/3  pulling-2  Pulling  25%, 5.0 MiB/s, 30s left');
  });

  test('are counted by severity', () => {
    const lines = report(overview([], many(), 3));
    expect(lines[0]).toBe('35 timelines: 5 at risk, 30 redundant');
    expect(lines.at(-1)).toBe('and 32 more timelines: 2 at risk, 30 redundant (--all shows all)');
    expect(report(overview([], many(), 100)).join('\n')).not.toContain('more timelines');
  });

  test.each([1, 2, 5, 8, 12, 20, 40, 100])('are those without room on a terminal of %d rows', (height) => {
    const lines = report(overview([clusterObject('main', PULLING)], many(), 100), {}, height);
    expect(lines.length).toBeLessThanOrEqual(height);
    const shown = lines.filter((line) => /^[●▲] [23]\/3 /.test(line)).length;
    if (height >= 12)
      expect(lines.at(-1)).toMatch(shown === 35 ? /./ : new RegExp(`^and ${35 - shown} more timelines: `));
    if (height === 100) expect(shown).toBe(35);
  });
});

describe('on a terminal of 24 rows', () => {
  /** Rows that a watch leaves for the report. */
  const HEIGHT = 21;
  const crowd = (status: SafekeeperTimelineStatus, count = 14) =>
    Array.from({ length: count }, (_, index) => timelineObject(`t${10 + index}`, status));

  test('shows the timeline in trouble in full, and redundant ones in the remaining room', () => {
    const seen = overview([clusterObject('main', PULLING)], [...crowd(redundantStatus()), troubled().timelines[3]!]);
    const lines = report(seen, {}, HEIGHT);
    expect(lines).toHaveLength(HEIGHT);
    expect(lines.slice(10, 16)).toEqual([
      '▲ 2/3  pulling  Pulling',
      '       At risk: Restoring safekeeper 2 from safekeeper 1.',
      '    id 1  Present  ██████████  0/4F00028',
      '    id 2  Lost     ██░░░░░░░░  from 1: 50.0 MiB of 200 MiB, 5.0 MiB/s, 30s left',
      '    id 3  Present  ██████░░░░  0/3F00028  −16.0 MiB',
      '● 3/3  t10',
    ]);
    expect(lines.at(-1)).toBe('and 9 more timelines: 9 redundant');
  });

  test.each([
    ['approve', proposedStatus(), HEIGHT],
    ['force-donor', quorumLostStatus(), HEIGHT],
    ['force-donor', quorumLostStatus(), HEIGHT - 3],
  ])('of many that need somebody the first says how: %s', (verb, status, height) => {
    const clusters = ['main', 'other'].map((name) => clusterObject(name, PULLING));
    const lines = report(overview(clusters, crowd(status)), {}, height);
    expect(lines).toHaveLength(height);
    expect(lines).toContain(`       → kubectl safekeepers ${verb} t10 -n neon`);
    expect(lines.filter((line) => line.includes('░░░░'))).not.toHaveLength(0);
    expect(lines.slice(0, 2)).toEqual(['✖ cluster neon/main', '  At risk: 2 of 4 timelines lack a replica.']);
  });
});

test('a slim timeline looks the same', () => {
  const full = [
    timelineObject('safe', redundantStatus()),
    timelineObject('unseen'),
    timelineObject('pulling', pullingStatus()),
    timelineObject('gone', { ...quorumLostStatus(), replicas: [present(1), lost(2), lost(3)] }),
  ];
  const before = report(overview([], full));
  expect(report(overview([], full.map(slimTimeline)))).toEqual(before);
  const labelled = { ...full[0]!, metadata: { ...full[0]!.metadata, labels: { a: 'b' }, annotations: { c: 'd' } } };
  expect(JSON.stringify(slimTimeline(labelled)).length).toBeLessThan(JSON.stringify(labelled).length * 0.6);
});

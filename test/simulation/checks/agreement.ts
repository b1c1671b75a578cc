import { findCondition } from '../../../src/kube/reporting/conditions.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { Terminal } from '../person/terminal.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { SCAN_S } from './knowledge.ts';

/** Conditions, status, page and exit codes say the same. Objects are written one by one, so a difference may last for a scan. */
export async function checkAgreement(world: World, terminal: Terminal): Promise<Finding[]> {
  const first = await differences(world, terminal);
  if (first.length === 0) return [];
  await world.pass(SCAN_S);
  return (await differences(world, terminal)).filter(({ kind }) => first.some((each) => each.kind === kind));
}

async function differences(world: World, terminal: Terminal): Promise<Finding[]> {
  const { resources, inService, neon } = world;
  const { code, text } = await terminal.runPlugin(['-n', NAMESPACE]);
  const check = await terminal.runPlugin(['check', '-n', NAMESPACE]);
  const page = await terminal.readPage();
  const { saysSafe, status } = resources;
  const verdictOf = (label: string) => new RegExp(`${label}: +([^.]+)`).exec(text)?.[1];
  const commands = [...text.split('\n\n')[0]!.matchAll(/^ +-> (.*)/gm)].map(([, command]) => command!);
  const isProtected = resources.condition('Protected');
  const hasSeal = inService.some(
    ({ isReachable, seals }) => isReachable && [...seals].some((each) => each.isWantedAgain),
  );
  const unready = neon.timelines.filter(
    (each) =>
      resources.objectOf(each) &&
      findCondition(resources.objectOf(each)!.status?.conditions, 'Ready')?.status !== 'True',
  );
  // Its ids may be mistyped, which the cluster cannot know.
  const isStray = (timeline: Timeline) => resources.describe(timeline).startsWith('TimelineNotFound');
  const hasStrayObject = unready.some(isStray);
  const agreements = {
    'Ready and the message': saysSafe === text.includes('\n  Safe: '),
    'Ready and the exit code': (saysSafe && !hasStrayObject) === (code === 0),
    'the cluster and its timelines':
      !saysSafe || unready.every((each) => each.isDeleted || each.isGivenUp || (isStray(each) && !world.pageserver)),
    'Ready and "To do"': !saysSafe || verdictOf('To do') !== 'Needs you' || hasStrayObject,
    'the message and "To do"': !status.message?.startsWith('Needs you') || verdictOf('To do') === 'Needs you',
    'Available and "Can commit"': verdictOf('Can commit') !== 'Yes' || resources.condition('Available') === 'True',
    'the budget and "May stop one"': verdictOf('May stop one') !== 'Yes' || resources.allowsStop,
    'Protected and the status': (isProtected === 'True') === (verdictOf('Protected') === 'Yes'),
    'Protected and check': isProtected === 'Unknown' || (isProtected === 'True') === (check.code === 0),
    'status and page': [
      `What should I do?${verdictOf('To do')}`,
      `commit?${verdictOf('Can commit')}`,
      ...commands,
    ].every((each) => page.includes(each)),
    '"Safe" and the seals': !saysSafe || !hasSeal,
  };
  return Object.entries(agreements).flatMap(([what, holds]) =>
    holds ? [] : { kind: `${what} disagree`, detail: `\n${text}${check.text}` },
  );
}

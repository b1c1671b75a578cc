import { commonLength, commonLengthByTerms, EMPTY_LOG, type Log } from '../neon/log.ts';
import type { Copy } from '../neon/neon.ts';
import { committedOf, setAsideOf } from '../neon/safekeeper.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import type { Knowledge } from './knowledge.ts';
import { ROUND_S } from './record.ts';
import { rescueOf } from './truth.ts';

// A compute that was elected on old disks commits a second history. Until a person decides, both are owed.

export function* checkForks(world: World, knowledge: Knowledge): Generator<Finding> {
  const { neon, resources } = world;
  for (const timeline of neon.liveTimelines) {
    const isHushed = timeline.replaced.length > 0 && resources.saysSafe && !timeline.isGivenUp;
    const replicas = timeline.members
      .filter(neon.isReachable)
      .flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
    const { commits, named = EMPTY_LOG } = knowledge.of(timeline);
    const differs = (logs: Log[], compare: typeof commonLength) =>
      isHushed && logs.some((log) => replicas.some((each) => differ(log, committedOf(each), compare)));
    // Of what the operator has read it has a fingerprint, so equal terms hide nothing.
    const shows =
      differs([...commits.read.values()], commonLength) ||
      differs([named, ...replicas.map(committedOf)], commonLengthByTerms);
    const shownS = knowledge.watched(`${timeline.name} shows a fork`, shows);
    if (knowledge.watched(`${timeline.name} is safe with a fork`, isHushed) <= ROUND_S) continue;
    yield {
      kind: '"Safe" though commits were replaced',
      detail: `${timeline.name}: ${resources.describe()}`,
      assuming: { 'A rollback shows': shownS > ROUND_S, 'Members were seen': knowledge.knowsMembers(timeline) },
    };
  }
}

export function* checkCopyOverFork(
  world: World,
  { by, timeline, donor, recipient, replica }: Copy,
): Generator<Finding> {
  const sealed = recipient.seals.has(timeline) ? setAsideOf(recipient.disk, timeline) : undefined;
  const old = recipient.replica(timeline) ?? sealed;
  if (old === undefined || old.isCorrupt || timeline.replaced.length === 0) return;
  const [own, other] = [committedOf(old), committedOf(replica)];
  const isOwed = [timeline.acknowledged, ...timeline.replaced].some((log) => commonLength(log, own) === own.end);
  if (!isOwed || !differ(own, other, commonLength)) return;
  const { phase, foreignTerm } = rescueOf(world, timeline) ?? {};
  const hasForeignTerm = ({ history }: Log) => history.some(({ term }) => term === Number(foreignTerm));
  // The person has given this side up, whichever compute continues it.
  if (phase === 'Copying' && hasForeignTerm(own) && !hasForeignTerm(other)) return;
  yield {
    kind: 'one of two committed histories is replaced without a person',
    detail: `${by} copies ${timeline.name} from ${donor.id} to ${recipient.id}`,
    assuming: { 'No vote without history': differ(own, other, commonLengthByTerms) },
  };
}

function differ(a: Log, b: Log, compare: typeof commonLength): boolean {
  return compare(a, b) < Math.min(a.end, b.end);
}

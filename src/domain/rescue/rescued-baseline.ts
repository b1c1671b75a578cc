import { hasWal, relate, soundEnd } from '../history/history.ts';
import { acceptLog, type Baseline } from '../history/baseline.ts';
import { INVALID_LSN, maxLsn, minLsn } from '../lsn.ts';
import { NO_MEMBERSHIP } from '../membership.ts';
import { answersOf } from '../observation.ts';
import { isWitness, statusOf } from '../replicas/replica-state.ts';
import { hasGoneOn } from './seed.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { PageserverRescueIn, Rescue, SurvivorRescueIn } from './rescue.ts';

/** The new baseline to store when the rescue enters `rescue.phase`. Undefined if that phase does not change the baseline. */
export function baselineAfter(input: RescueInput, rescue: Rescue): Baseline | undefined {
  const next = chosenHistory(input, rescue);
  const { oldHorizonLsn = INVALID_LSN, replacedEndLsn = INVALID_LSN, shardsAgreeLsn } = input.baseline ?? {};
  const ends = [rescue.lsn, rescue.committedLsn, oldHorizonLsn, replacedEndLsn];
  return next === undefined ? undefined : { ...next, oldHorizonLsn: ends.reduce(maxLsn), shardsAgreeLsn };
}

function chosenHistory(input: RescueInput, rescue: Rescue): Baseline | undefined {
  if (rescue.phase === 'Copying') return baselineOfSurvivor(input, rescue);
  return rescue.way === 'Pageserver' && rescue.phase === 'Done' ? baselineOfSeeds(input, rescue) : undefined;
}

/**
 * The new baseline for a rescue that copies one remaining replica, the survivor. The baseline's `commitLsn` decides which replicas are
 * replaced: a replica that ends before it counts as hollow. Normally `commitLsn` is the end of the survivor's commits.
 *
 * If another replica is intact and merely lags, `commitLsn` is lowered to its end, so that this replica stays. That is not done if a person
 * has declared members gone. The lagging replica may then be needed for a majority, so it must have all commits.
 */
function baselineOfSurvivor(
  { observation, replicas, pageserver, baseline, wallTimeMs }: RescueInput,
  rescue: SurvivorRescueIn<'Copying'>,
): Baseline | undefined {
  const status = statusOf(observation, rescue.survivor);
  if (status === undefined) return undefined;
  const ingestedLsn = pageserver.kind === 'Position' ? pageserver.highestLsn : INVALID_LSN;
  // Estimate up to which LSN the survivor's WAL is committed. Other replicas are replaced if they end before that LSN, so err on the high
  // side: replacing a lagging replica needlessly is better than keeping one that lacks commits.
  //
  // The survivor's own commit position may be too low after a restart, so also use the commits that the operator knows of. Include those of
  // a replaced history (`replacedEndLsn`), because a survivor on an old disk may have that history.
  const knownLsn = maxLsn(baseline?.endLsn ?? INVALID_LSN, rescue.committedLsn);
  const recordedLsn = minLsn(soundEnd(baseline, status), maxLsn(knownLsn, baseline?.replacedEndLsn ?? INVALID_LSN));
  const commitLsn = [ingestedLsn, recordedLsn].reduce(maxLsn, status.commitLsn);
  const accepted = acceptLog(baseline, { ...status, commitLsn }, wallTimeMs);
  const lagging = rescue.absent.length === 0 ? replicas.filter(isWitness) : [];
  const owedLsn = lagging.map((each) => soundEnd(accepted, each.status)).reduce(minLsn, accepted.endLsn);
  return { ...accepted, commitLsn: owedLsn, generation: status.membership.generation, rescue: rescue.id };
}

function baselineOfSeeds(input: RescueInput, rescue: PageserverRescueIn<'Done'>): Baseline {
  const { observation, membership, wallTimeMs } = input;
  const { id, lsn, term } = rescue;
  const [seeded] = answersOf(observation).filter((each) => each.status.timelineStartLsn === lsn);
  const { generation } = seeded?.status.membership ?? membership ?? NO_MEMBERSHIP;
  return {
    startLsn: lsn,
    commitLsn: lsn,
    endLsn: lsn,
    term,
    terms: [],
    ...committedOnSeeds(input, rescue),
    generation,
    readAtMs: wallTimeMs,
    rescue: id,
    decidedLsn: lsn,
    resumedTerm: rescue.compute === 'Resumed' ? term : undefined,
  };
}

/**
 * The commits to carry over from the current baseline to the new one. A compute can commit on the seeds (the new replicas) before the
 * rescue ends, and the operator stores those commits in the current baseline. If the new baseline lacked them, they would count as given
 * up.
 */
function committedOnSeeds({ observation, baseline }: RescueInput, rescue: PageserverRescueIn<'Done'>) {
  if (baseline === undefined || baseline.endLsn <= rescue.lsn) return undefined;
  const isContinued = answersOf(observation).some(
    ({ status }) => hasWal(status) && hasGoneOn(status, rescue) && relate(baseline, status).kind === 'Extension',
  );
  const { endLsn, term, terms, fingerprint } = baseline;
  return isContinued ? { endLsn, term, terms, fingerprint } : undefined;
}

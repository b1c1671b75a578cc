import { Failure } from '../../../base/failure.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../../domain/ids.ts';
import { NO_MEMBERSHIP } from '../../../domain/membership.ts';
import { statusOf } from '../../../domain/replicas/replica-state.ts';
import type { Rescue, RescueStep } from '../../../domain/rescue/rescue.ts';
import { borrowedBy, seedSettings, writerOf } from '../../../domain/rescue/seed.ts';
import { HURRIED } from '../../access/pageservers/uploads.ts';
import type { Observed } from '../steps.ts';

/** The steps that change a safekeeper or a pageserver. */
export type Change = Extract<
  RescueStep,
  { kind: 'Hurry' | 'PutBack' | 'Exclude' | 'Create' | 'GiveBack' | 'Name' | 'Fence' }
>;

/** After this time a pageserver with the default `compaction_period` has flushed what it ever will. */
const FLUSH_MS_MAX = 25_000;

/** Each may be repeated. Returns what has to be stored; throws a Failure. */
export async function perform(observed: Observed, rescue: Rescue, step: Change, signal: AbortSignal): Promise<Rescue> {
  const { cluster, timeline, observation } = observed;
  const clientOf = (id: SafekeeperId) => {
    const client = cluster.safekeepers.get(id)?.client;
    if (client === undefined) throw new Failure('Unreachable', `safekeeper ${id} is not in the cluster`);
    return client;
  };
  const name = ({ kind, id, lsn, writer, vote }: Extract<RescueStep, { kind: 'Name' | 'GiveBack' }>) => {
    const votes = { term: vote, history: [{ term: writer, lsn }] };
    return clientOf(id).overwrite(
      timeline,
      { votes, ...(kind === 'GiveBack' && { membership: NO_MEMBERSHIP }) },
      signal,
    );
  };
  switch (step.kind) {
    case 'Hurry':
      return await hurry(observed, rescue, step.ifEmpty, signal);
    case 'PutBack':
      await uploadsOf(observed).putBack(timeline.tenantId, rescue.checkpointTimeout ?? '', signal);
      return { ...rescue, checkpointTimeout: undefined };
    case 'Exclude':
      if (step.seed !== undefined)
        await clientOf(step.id).createTimeline({ timeline, ...seedSettings(step.seed) }, signal);
      // The tombstone refuses the generation of the exclusion, and an exclusion cannot have a lower one than the replica.
      if ((statusOf(observation, step.id)?.membership.generation ?? 0) > 0)
        await clientOf(step.id).overwrite(timeline, { membership: NO_MEMBERSHIP }, signal);
      await clientOf(step.id).exclude(timeline, NO_MEMBERSHIP, signal);
      return rescue;
    case 'Create': {
      const settings = seedSettings(step.seed);
      const borrows = step.isExcluded && settings.membership.generation === 0;
      const membership = borrows ? borrowedBy(step.id) : settings.membership;
      await clientOf(step.id).createTimeline({ timeline, ...settings, membership }, signal);
      const writer = writerOf(step.seed);
      if (borrows) await name({ kind: 'GiveBack', id: step.id, lsn: step.seed.lsn, writer, vote: writer });
      return rescue;
    }
    case 'GiveBack':
    case 'Name':
      await name(step);
      return rescue;
    case 'Fence':
      await Promise.all(step.ids.map((id) => clientOf(id).termBump(timeline, step.term, signal)));
      return rescue;
  }
}

/** The value to put back is stored before it is changed. While another timeline has changed it, that one puts it back. */
async function hurry(
  observed: Observed,
  rescue: Rescue,
  ifEmpty: Rescue | undefined,
  signal: AbortSignal,
): Promise<Rescue> {
  const { cluster, timeline, clock } = observed;
  const uploads = uploadsOf(observed);
  const setting = await uploads.setting(timeline.tenantId, signal);
  if (setting !== HURRIED) {
    if (setting !== rescue.checkpointTimeout) return { ...rescue, checkpointTimeout: setting };
    await uploads.hurry(timeline.tenantId, signal);
  } else if (clock.wallTimeMs() - rescue.sinceMs >= FLUSH_MS_MAX) {
    const hasQuorum = (other: TenantTimelineId) => {
      const { isStale = true, verdict } = cluster.timelines.get(formatTenantTimelineId(other)) ?? {};
      return (
        !isStale &&
        verdict?.conditions.some(({ type, status }) => type === 'QuorumIntact' && status === 'True') === true
      );
    };
    if (ifEmpty === undefined) await uploads.dropEmptyRecords(timeline, hasQuorum, signal);
    else if (await uploads.hasOnlyEmptyRecords(timeline, signal)) return ifEmpty;
  }
  return rescue;
}

function uploadsOf({ cluster }: Observed) {
  if (cluster.pageservers !== undefined) return cluster.pageservers.uploads;
  throw new Failure('BadUsage', 'spec.pageservers has been removed: set it again');
}

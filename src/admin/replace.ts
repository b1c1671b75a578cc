import type { SafekeeperCluster } from '../api/resources.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { MIGRATIONS_MAX } from '../domain/members/migration.ts';
import { badUsage, refused } from '../base/failure.ts';
import { formatAge } from '../terminal/quantities.ts';
import { findCluster } from './find.ts';
import { count, notLeaving, staying, survey, type Survey, withEntry, write } from './leaving.ts';
import { confirm, type Session } from './session.ts';

export interface ReplaceOptions {
  readonly by?: SafekeeperId | undefined;
  readonly cluster?: string;
  readonly undo?: boolean;
  readonly yes?: boolean;
}

/** Duration of a migration away from a dead safekeeper. */
const MIGRATION_MS = 8_000;

/** Checks that the replacement is safe, prints the consequences, asks for confirmation, and adds the safekeeper to `spec.replace`. */
export async function replace(
  session: Session,
  safekeeper: SafekeeperId,
  { by, cluster: name, undo = false, yes = false }: ReplaceOptions,
): Promise<void> {
  const { console } = session;
  const cluster = await findCluster(session, name);
  const affected = await survey(session, cluster, safekeeper, by);
  const others = (cluster.spec.replace ?? []).filter((entry) => entry.safekeeper !== Number(safekeeper));
  const title = `safekeepercluster.safekeeper.dev/${cluster.metadata.name}`;
  const successor = cluster.spec.replace?.find((entry) => entry.safekeeper === Number(safekeeper))?.by;
  const copied = affected.moved - affected.movedByController;
  if (successor !== undefined && successor !== Number(by) && copied > 0)
    throw refused(
      `this replacement cannot be undone or given another successor: safekeeper ${successor} has ${count(copied)} of safekeeper ${safekeeper} already, and computes may be using the new replicas`,
    );
  if (undo || by === undefined) {
    if (others.length === (cluster.spec.replace ?? []).length) {
      console.print(`${title} ${notLeaving(safekeeper, 'replaced', others)}`);
      return;
    }
    await write(session, cluster, { replace: others });
    const moved = affected.movedByController;
    const rest =
      moved === 0
        ? ''
        : `; ${count(moved)} had already moved to the successor, and ${moved === 1 ? 'stays' : 'stay'} there`;
    console.print(`${title} changed: safekeeper ${safekeeper} is not replaced${rest}`);
    return;
  }
  refuseUnlessSafe(cluster, safekeeper, by, affected);
  for (const line of consequences(cluster, safekeeper, by, affected)) console.warn(line);
  if (!yes) await confirm(console, 'the id of the safekeeper that never returns', String(safekeeper));
  const replace = withEntry(others, { safekeeper: Number(safekeeper), by: Number(by) }, 'by');
  await write(session, cluster, { replace });
  console.print(`${title} changed: safekeeper ${by} gets the timelines of ${safekeeper}`);
}

function refuseUnlessSafe(
  { spec, status, metadata }: SafekeeperCluster,
  safekeeper: SafekeeperId,
  by: SafekeeperId,
  { configured, isUseless }: Survey,
): void {
  const entryOf = (id: SafekeeperId) => status?.safekeepers?.find((entry) => entry.id === Number(id));
  const [former, successor] = [entryOf(safekeeper), entryOf(by)];
  if (safekeeper === by) throw badUsage('a safekeeper cannot replace itself');
  if (status?.observedGeneration !== metadata.generation)
    throw refused('the operator has not read the cluster yet: is it running?');
  if (spec.replace?.some((entry) => entry.safekeeper === Number(by)) === true)
    throw refused(`safekeeper ${by} is itself being replaced: name another successor`);
  if (former === undefined)
    throw refused(
      `safekeeper ${safekeeper} cannot be replaced: it is not in the cluster, so the operator would not notice if that safekeeper started again`,
    );
  if (successor?.reachable !== true) throw refused(`safekeeper ${by} is unreachable, or is not in the cluster`);
  if (former.reachable)
    throw refused(
      `safekeeper ${safekeeper} still responds. A compute with the old list of safekeepers could go on using it, and commits would be lost. Stop it for good first`,
    );
  if (isUseless)
    throw refused(
      `safekeeper ${by} is already a member of every known timeline of safekeeper ${safekeeper}, and cannot count as two members. Start a new safekeeper instead, preferably with the id ${safekeeper} and an empty disk`,
    );
  if (configured > 0 && spec.storageController === undefined)
    throw refused(
      `${count(configured)} of safekeeper ${safekeeper} ${configured === 1 ? 'has' : 'have'} a membership configuration, which only the storage controller can change: set spec.storageController`,
    );
}

function consequences(
  { spec }: SafekeeperCluster,
  safekeeper: SafekeeperId,
  by: SafekeeperId,
  affected: Survey,
): string[] {
  const { timelines, configured, exposed, shared, sharedPlain, recoveryMs } = affected;
  // The API server has filled in the defaults of both limits. `maxPerRecipient` applies too, because all copies go to the successor.
  const concurrent = Math.min(spec.recovery?.maxConcurrent ?? 1, spec.recovery?.maxPerRecipient ?? 1);
  const copied = timelines - configured - sharedPlain;
  const duration =
    recoveryMs === undefined
      ? 'How long that takes is not known, because nothing was restored here yet.'
      : `That takes about ${formatAge(Math.ceil(copied / concurrent) * Math.max(recoveryMs, 1_000))}, judging by the last recoveries.`;
  return [
    ...(copied > 0 || configured === 0
      ? [`Safekeeper ${by} gets a copy of ${count(copied)} of safekeeper ${safekeeper}. ${duration}`]
      : []),
    ...(sharedPlain > 0
      ? [
          `${count(sharedPlain)} ${sharedPlain === 1 ? 'is' : 'are'} on safekeeper ${by} already, and cannot get a second replica there. Such a timeline is not restored until its spec.members names another safekeeper.`,
        ]
      : []),
    ...(configured > 0
      ? [
          `The storage controller moves ${count(configured - shared)} from safekeeper ${safekeeper} to ${by}. That takes about ${formatAge(Math.ceil((configured - shared) / MIGRATIONS_MAX) * MIGRATION_MS)}, and ten times as long if connections to the old safekeeper's node time out.`,
          ...staying(affected, by),
        ]
      : []),
    ...(exposed > 0
      ? [
          `${affected.isPartial ? 'At least ' : ''}${count(exposed)} ${exposed === 1 ? 'lacks' : 'lack'} a replica on another safekeeper too, and may not move until that replica is back.`,
        ]
      : []),
    '',
    'What may go wrong:',
    ...(copied > 0 || configured === 0
      ? [
          `- If safekeeper ${safekeeper} ever starts again, acknowledged commits may be lost. So delete its pod, its`,
          '  PVC and its disk. If you cannot, keep computes from reaching it. Never reuse its id.',
        ]
      : []),
    ...(configured > 0
      ? [
          `- If safekeeper ${safekeeper} starts again with its old disk, the storage controller deletes its old replicas. That also deletes`,
          '  WAL in remote storage that the current replicas need. Delete that disk, or run restore on it before the safekeeper starts.',
        ]
      : []),
    '- Until a copy is complete, another lost disk may lose commits.',
    '- Each running compute pauses its commits for about a second.',
    '',
    ...(copied > 0 || configured === 0
      ? [
          'Afterwards each compute needs a new list of safekeepers: you find that list in status.replacement of its timeline.',
        ]
      : []),
    `You can avoid all of this by starting a new safekeeper with the id ${safekeeper} and an empty disk instead.`,
  ];
}

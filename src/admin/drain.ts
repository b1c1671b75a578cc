import type { SafekeeperCluster } from '../api/resources.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { MIGRATIONS_MAX } from '../domain/members/migration.ts';
import { badUsage, refused } from '../base/failure.ts';
import { formatAge } from '../terminal/quantities.ts';
import { findCluster } from './find.ts';
import { count, notLeaving, staying, survey, type Survey, withEntry, write } from './leaving.ts';
import { confirm, type Session } from './session.ts';
import { commandOf } from '../domain/advice.ts';

export interface DrainOptions {
  readonly to?: SafekeeperId | undefined;
  readonly cluster?: string;
  readonly undo?: boolean;
  readonly yes?: boolean;
}

/** Duration of a migration while all its safekeepers respond. */
const MIGRATION_MS = 1_000;

/** Checks that the safekeeper can be drained, prints the consequences, asks for confirmation, and adds the safekeeper to `spec.drain`. */
export async function drain(
  session: Session,
  safekeeper: SafekeeperId,
  { to, cluster: name, undo = false, yes = false }: DrainOptions,
): Promise<void> {
  const { console } = session;
  const cluster = await findCluster(session, name);
  const others = (cluster.spec.drain ?? []).filter((entry) => entry.safekeeper !== Number(safekeeper));
  const title = `safekeepercluster.safekeeper.dev/${cluster.metadata.name}`;
  if (undo || to === undefined) {
    if (others.length === (cluster.spec.drain ?? []).length) {
      console.print(`${title} ${notLeaving(safekeeper, 'drained', others)}`);
      return;
    }
    await write(session, cluster, { drain: others });
    console.print(`${title} changed: safekeeper ${safekeeper} keeps the timelines that have not moved yet`);
    return;
  }
  const affected = await survey(session, cluster, safekeeper, to);
  refuseUnlessPossible(session, cluster, safekeeper, to, affected);
  const moving = affected.timelines - affected.shared;
  const seconds = formatAge(Math.max(1, Math.ceil(moving / MIGRATIONS_MAX)) * MIGRATION_MS);
  for (const line of [
    `The storage controller moves ${count(moving)} from safekeeper ${safekeeper} to ${to}. That takes about ${seconds}, and longer for large ones.`,
    ...staying(affected, to),
    '',
    'What may go wrong:',
    '- Each running compute pauses its commits for about a second.',
    `- Safekeeper ${safekeeper} may get new timelines from the storage controller, so the drain may never end: pause the safekeeper in the storage controller first.`,
    '- Until the migration of a timeline ends, its commits need a majority of both the old and the new safekeepers.',
    `- While safekeeper ${safekeeper} is unreachable, no further timeline moves. Stop the safekeeper only when status.replacements says that all timelines have moved.`,
  ])
    console.warn(line);
  if (!yes) await confirm(console, 'the id of the safekeeper to drain', String(safekeeper));
  await write(session, cluster, { drain: withEntry(others, { safekeeper: Number(safekeeper), to: Number(to) }, 'to') });
  console.print(`${title} changed: the timelines of safekeeper ${safekeeper} move to ${to}`);
}

function refuseUnlessPossible(
  session: Session,
  { spec, status, metadata }: SafekeeperCluster,
  safekeeper: SafekeeperId,
  to: SafekeeperId,
  { timelines, configured }: Survey,
): void {
  const isReachable = (id: SafekeeperId) =>
    status?.safekeepers?.some((entry) => entry.id === Number(id) && entry.reachable) === true;
  if (safekeeper === to) throw badUsage('a safekeeper cannot be drained to itself');
  if (status?.observedGeneration !== metadata.generation)
    throw refused('the operator has not read the cluster yet: is it running?');
  if (spec.drain?.some((entry) => entry.safekeeper === Number(to)) === true)
    throw refused(`safekeeper ${to} is itself being drained: name another one with --to`);
  if (!isReachable(to)) throw refused(`safekeeper ${to} is unreachable, or is not in the cluster`);
  const replace = commandOf(
    { kind: 'Replace', safekeeper: Number(safekeeper), by: Number(to) },
    { ...session, cluster: metadata.name },
  );
  if (!isReachable(safekeeper))
    throw refused(
      `safekeeper ${safekeeper} is unreachable, so it cannot be drained. If it is gone for good, use \`${replace}\``,
    );
  if (configured < timelines)
    throw refused(
      `safekeeper ${safekeeper} cannot be drained: ${count(timelines - configured)} on it ${timelines - configured === 1 ? 'has' : 'have'} no membership configuration. Their computes could go on using that safekeeper after the move, and commits would be lost. Stop the safekeeper for good, and use \`${replace}\``,
    );
  if (spec.storageController === undefined)
    throw refused('only the storage controller can change the members of these timelines: set spec.storageController');
}

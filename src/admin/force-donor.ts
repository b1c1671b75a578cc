import { describeLoss } from '../status/model/advice.ts';
import { formatTarget, type Target } from '../status/objects/targets.ts';
import { printable } from '../base/text.ts';
import { decide, FORCE_DONOR, obstacles, type OpenProposal, openProposal } from './decide.ts';
import { confirm, type Session } from './session.ts';
import { ANYWHERE, commandOf } from '../domain/advice.ts';

export interface ForceDonorOptions {
  readonly yes?: boolean;
  readonly proposal?: string;
}

/** Prints what is lost, asks for the proposal's id unless `yes` is given, and writes the decision. */
export async function forceDonor(
  session: Session,
  target: Target,
  { yes = false, proposal: id }: ForceDonorOptions,
): Promise<void> {
  const { console } = session;
  const shown = await openProposal(session, target, FORCE_DONOR, id);
  const { proposal, timeline } = shown;
  for (const line of consequences(shown)) console.warn(line);
  if (!yes) await confirm(console, "the proposal's id", proposal.id);
  const isNew = await decide(session, shown, FORCE_DONOR);
  const title = formatTarget('timeline', timeline.metadata.name);
  console.print(
    isNew
      ? `${title} forced: safekeeper ${proposal.recipient} is restored from safekeeper ${proposal.donor}`
      : `${title} unchanged: it is already decided and waits for the operator`,
  );
  for (const obstacle of await obstacles(session, timeline)) console.warn(obstacle);
}

/** The warning that a person must read before forcing a donor: which WAL is given up, and what to check first. */
export function consequences({ timeline, proposal }: OpenProposal): string[] {
  const { tenantId, timelineId } = timeline.spec;
  const { recipient, donor, id, walLostBytes } = proposal;
  const replicas = (timeline.status?.replicas ?? []).map(
    ({ safekeeperId, state, flushLsn, commitLsn }) =>
      `  safekeeper ${safekeeperId}: ${state}` +
      `${flushLsn === undefined ? '' : `, WAL until ${flushLsn}`}${commitLsn === undefined ? '' : `, known to be committed until ${commitLsn}`}`,
  );
  const pageserverLsn = timeline.status?.rescue?.pageserverLsn;
  const donorEnd =
    timeline.status?.replicas?.find(({ safekeeperId }) => safekeeperId === donor)?.flushLsn ?? "the donor's WAL";
  return [
    `Forcing the donor of timeline ${tenantId}/${timelineId} ` +
      `(${timeline.metadata.namespace}/${timeline.metadata.name}), proposal ${id}:`,
    ...replicas.map(printable),
    `Safekeeper ${recipient} is restored from safekeeper ${donor}. That gives up the WAL that the donor lacks:`,
    `  ${describeLoss(walLostBytes)}.`,
    'That WAL may include acknowledged commits. If possible, bring a lost disk back instead.',
    'Check these first (docs/runbooks/lost-timelines.md):',
    '  A running compute may have that WAL, and sends it to the donor by itself. Do not stop the compute.',
    '  Remote storage may have that WAL:',
    `    ${commandOf({ kind: 'InspectRemoteStorage' }, { ...ANYWHERE, timeline: timeline.spec })}`,
    pageserverLsn === undefined
      ? `  The pageserver's position is unknown (see spec.pageservers). The timeline is unusable after this copy if a pageserver has WAL beyond ${printable(donorEnd)}.`
      : `  The pageserver, at ${printable(pageserverLsn)}, can continue with the donor's WAL. Unlike force-donor, the command "rescue" would also look for WAL in remote storage.`,
  ];
}

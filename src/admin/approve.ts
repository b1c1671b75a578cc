import { formatTarget, type Target } from '../status/objects/targets.ts';
import { APPROVE, decide, obstacles, openProposal } from './decide.ts';
import type { Session } from './session.ts';

/**
 * Approves a timeline's open proposal, which is a recovery that waits for a person's decision. If `id` is given, the open proposal must
 * have that id.
 */
export async function approve(session: Session, target: Target, id: string | undefined): Promise<void> {
  const { console } = session;
  const shown = await openProposal(session, target, APPROVE, id);
  const isNew = await decide(session, shown, APPROVE);
  const { timeline, proposal } = shown;
  const title = formatTarget('timeline', timeline.metadata.name);
  console.print(
    isNew
      ? `${title} approved: safekeeper ${proposal.recipient} is restored from safekeeper ${proposal.donor}`
      : `${title} unchanged: it is already approved and waits for the operator`,
  );
  for (const obstacle of await obstacles(session, timeline)) console.warn(obstacle);
}

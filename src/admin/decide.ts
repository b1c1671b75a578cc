import { annotations, TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperTimeline } from '../api/resources.ts';
import type { ProposalEntry, SafekeeperTimelineStatus } from '../api/timeline-status.ts';
import { Failure, refused } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { printable } from '../base/text.ts';
import { isApiError } from '../kube/api-error.ts';
import type { KubeClient } from '../kube/kube-client.ts';
import { findCondition } from '../kube/reporting/conditions.ts';
import type { Target } from '../status/objects/targets.ts';
import { clusterOf, findTimeline } from './find.ts';
import type { Session } from './session.ts';
import { MENTIONS } from '../domain/advice.ts';

/** A kind of decision that a person can make about a proposal (a recovery that the operator does not start without that decision). */
export interface Decision {
  readonly verb: 'approve' | 'force-donor';
  readonly annotation: string;
  readonly handled: (status: SafekeeperTimelineStatus) => string | undefined;
}

export const APPROVE: Decision = {
  verb: 'approve',
  annotation: annotations.approve,
  handled: ({ lastHandledApprove }) => lastHandledApprove,
};

export const FORCE_DONOR: Decision = {
  verb: 'force-donor',
  annotation: annotations.forceDonor,
  handled: ({ lastHandledForceDonor }) => lastHandledForceDonor,
};

export interface OpenProposal {
  readonly timeline: SafekeeperTimeline;
  readonly proposal: ProposalEntry;
}

/** How many times the decision's write is attempted, if it keeps conflicting with other writes to the SafekeeperTimeline. */
const ATTEMPTS_MAX = 10;
const POLL_MS = 500;

/**
 * Returns the timeline's open proposal. Throws a Failure `Refused` if there is no proposal, if the proposal needs the other kind of
 * decision, or if `id` is given and the proposal has a different id. Throws `NotFound` or `BadUsage` if `target` names no timeline.
 */
export async function openProposal(
  session: Session,
  target: Target,
  decision: Decision,
  id: string | undefined,
): Promise<OpenProposal> {
  const timeline = await findTimeline(session, target);
  const { proposal, message = 'the operator has not read it yet' } = timeline.status ?? {};
  const what = `timeline ${timeline.metadata.name}`;
  if (proposal === undefined)
    throw refused(`${what} has no open proposal (a recovery that waits for your decision). Its status: ${message}`);
  if (proposal.forced && decision.verb === 'approve') {
    throw refused(
      `the proposal for ${what} may lose WAL, so an approval is not enough: see ${MENTIONS.forceDonorHelp}`,
    );
  }
  if (!proposal.forced && decision.verb === 'force-donor') {
    throw refused(`the proposal for ${what} is safe, so nothing needs to be forced: approve it`);
  }
  if (id !== undefined && id !== proposal.id) {
    throw refused(`the open proposal for ${what} is ${proposal.id}, not ${id}: check it, then decide again`);
  }
  return { timeline, proposal };
}

/**
 * Writes the person's decision as an annotation on the SafekeeperTimeline. The decision applies only to the proposal that the person was
 * shown. So this throws a Failure `Refused` if the proposal's id, or the amount of WAL that it gives up, has changed since. Other changes
 * to the object do not matter. Returns false if the annotation already has this decision, and the operator has not acted on it yet.
 */
export async function decide(session: Session, shown: OpenProposal, decision: Decision): Promise<boolean> {
  const { client, clock, signal } = session;
  const { id } = shown.proposal;
  const deadlineMs = clock.monotonicMs() + limits.noticeTimeoutMs;
  let { timeline } = shown;
  for (let attempt = 1; ;) {
    const status = timeline.status ?? {};
    const written = timeline.metadata.annotations?.[decision.annotation];
    const isHandled = decision.handled(status) === id;
    if (written === id && !isHandled) return false;
    // The operator has already acted on an earlier decision with this proposal id. It ignores that id until it has seen the annotation
    // removed. The annotation is removed by now, so wait for the operator to notice that before writing the id again.
    if (isHandled && written === undefined) {
      if (clock.monotonicMs() >= deadlineMs) throw unnoticed(timeline);
      await clock.sleep(POLL_MS, signal);
      timeline = await readAgain(client, shown, signal);
      continue;
    }
    try {
      const value = isHandled ? null : id;
      timeline = await annotate(client, timeline, decision.annotation, value, signal);
      if (!isHandled) return true;
    } catch (error) {
      if (!isApiError(error, 'Conflict') || ++attempt > ATTEMPTS_MAX) throw error;
      timeline = await readAgain(client, shown, signal);
    }
  }
}

/**
 * Sets the annotation, or removes it if `value` is null. The write fails with a conflict if the timeline has changed
 * since it was read, even if only its status has.
 */
function annotate(
  client: KubeClient,
  { metadata }: SafekeeperTimeline,
  name: string,
  value: string | null,
  signal: AbortSignal,
): Promise<SafekeeperTimeline> {
  const { uid, resourceVersion } = metadata;
  const patch = { metadata: { uid, resourceVersion, annotations: { [name]: value } } };
  return client.mergePatch<SafekeeperTimeline>(TIMELINE_RESOURCE, metadata, patch, signal);
}

async function readAgain(client: KubeClient, shown: OpenProposal, signal: AbortSignal): Promise<SafekeeperTimeline> {
  const { name, uid } = shown.timeline.metadata;
  const timeline = await client.get<SafekeeperTimeline>(TIMELINE_RESOURCE, shown.timeline.metadata, signal);
  const { proposal } = timeline.status ?? {};
  const what = `the proposal for timeline ${name} changed meanwhile`;
  if (timeline.metadata.uid !== uid) throw refused(`timeline ${name} was deleted and created again in the meantime`);
  if (proposal === undefined) throw refused(`${what}: there is none any more. Nothing was written`);
  if (proposal.id !== shown.proposal.id || proposal.walLostBytes !== shown.proposal.walLostBytes) {
    throw refused(`${what}: the current proposal is ${proposal.id}. Nothing was decided: check it, then decide again`);
  }
  return timeline;
}

function unnoticed({ metadata }: SafekeeperTimeline): Failure {
  return new Failure(
    'DeadlineExceeded',
    `your decision for timeline ${metadata.name} was not written. The annotation of an earlier decision on this proposal had to be removed first, and the operator has not noticed ` +
      `the removal within ${limits.noticeTimeoutMs / 1_000} s: is it running? When it is, run this command again`,
  );
}

/** Warnings that say why the recovery does not start yet, although a person has just approved or forced it. */
export async function obstacles(session: Session, timeline: SafekeeperTimeline): Promise<string[]> {
  const cluster = await clusterOf(session, timeline);
  const stalled = findCondition(cluster?.status?.conditions, 'Stalled');
  return [
    ...(findCondition(timeline.status?.conditions, 'Paused')?.status === 'True'
      ? [`Recovery of ${timeline.metadata.name} is paused: your decision is carried out when the pause ends.`]
      : []),
    ...(stalled?.status === 'True' && stalled.reason === 'StormBrake'
      ? [`The cluster starts no recovery at present. ${printable(stalled.message)}`]
      : []),
  ];
}

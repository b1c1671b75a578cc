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

/** A kind of decision about a proposal. */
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

/** Attempts when others write the object at the same time. */
const ATTEMPTS_MAX = 10;
const POLL_MS = 500;

/**
 * The open proposal of a timeline for this kind of decision; with `id`, only that one. Throws a Failure `Refused`
 * without one, `NotFound` or `BadUsage`.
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
 * Writes the decision for exactly the proposal that was shown. The object may have changed since, the proposal and its
 * cost may not. Returns false when the same decision is already there and waits for the operator. Throws a Failure
 * `Refused` when the proposal has changed.
 */
export async function decide(session: Session, shown: OpenProposal, decision: Decision): Promise<boolean> {
  const { client, clock, signal } = session;
  const { id } = shown.proposal;
  const deadlineMs = clock.monotonicMs() + limits.noticeTimeoutMs;
  let { timeline } = shown;
  for (let attempt = 1; ; ) {
    const status = timeline.status ?? {};
    const written = timeline.metadata.annotations?.[decision.annotation];
    const isHandled = decision.handled(status) === id;
    if (written === id && !isHandled) return false;
    // The operator remembers a handled value until the annotation is gone. Only then the same id counts again.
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

/** Writes only if the object, status included, has not changed since it was read. */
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
    throw refused(`${what}: it is ${proposal.id} now. Nothing was decided: check it, then decide again`);
  }
  return timeline;
}

function unnoticed({ metadata }: SafekeeperTimeline): Failure {
  return new Failure(
    'DeadlineExceeded',
    `this proposal for timeline ${metadata.name} was decided once before, so the annotation of that decision had to be removed first. The operator has not noticed ` +
      `the removal within ${limits.noticeTimeoutMs / 1_000} s: is it running? When it is, run this command again`,
  );
}

/** Why a decided recovery does not start yet, for people. */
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

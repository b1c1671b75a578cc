import { createHash } from 'node:crypto';
import type { RescueEntry } from '../../../api/rescue.ts';
import { nameAll } from '../../../base/text.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../../domain/ids.ts';
import { formatLsn } from '../../../domain/lsn.ts';
import { summary } from '../../../domain/recovery/quorum-lost.ts';
import type { RescueInput, RescuePlan, RescueRefusal } from '../../../domain/rescue/rescue-plan.ts';
import type { Rescue, RescueStep } from '../../../domain/rescue/rescue.ts';
import type { Observed } from '../steps.ts';

/** What a person has to do. */
export type Obstacle = Pick<RescueEntry, 'refusal' | 'command'> & { readonly problem: string };

/** What happened, what not to do, and the one command. */
export function describeLoss({ cluster }: Observed, { replicas }: RescueInput, plan: RescuePlan): string {
  const what = replicas.every(({ state }) => state === 'Lost')
    ? 'No member has this timeline any more.'
    : `Too few intact replicas are left (${summary(replicas)}).`;
  const ahead =
    plan.survivor === undefined && plan.pageserverLsn !== undefined
      ? ` No replica reaches the pageserver's position, ${formatLsn(plan.pageserverLsn)}, so none can be a donor, and forgetting the loss would leave a database that does not start.`
      : '';
  const command = `kubectl safekeepers rescue -n ${cluster.namespace}`;
  return `${what}${ahead} Keep computes and pageservers running. Bring a lost disk back, or run "${command}".`;
}

export function describeRefusal(observed: Observed, input: RescueInput, refusal: RescueRefusal): Obstacle {
  const { cluster, timeline } = observed;
  const { pageserver } = input;
  const flags = `-n ${cluster.namespace}`;
  const refuse = (problem: string, command: string) => ({ refusal, problem, command });
  const branch = (why: string) =>
    refuse(`${why} Dump the data of a running compute, and go on in a branch.`, branchCommand(observed, input));
  switch (refusal) {
    case 'PageserverNotNamed':
      return refuse(
        'No replica is known to be usable, and spec.pageservers does not say where the pageserver is.',
        `kubectl patch skc ${cluster.name} ${flags} --type merge -p '{"spec":{"pageservers":${cluster.spec.storageController === undefined ? '{"urls":["http://PAGESERVER:9898"]}' : '{}'}}}'`,
      );
    case 'PageserverUnreachable':
      return refuse(
        `The pageserver's position is unknown: ${pageserver.kind === 'Unknown' ? pageserver.problem : 'it does not respond'}. Do not restart a pageserver that runs.`,
        `kubectl get skc ${cluster.name} ${flags} -o jsonpath='{.spec.pageservers}'`,
      );
    case 'NotOnPageserver':
      return refuse(
        'The pageserver does not list this timeline. If it was not deleted, it is archived.',
        curl(observed, 'PUT', `timeline/${timeline.timelineId}/archival_config`, { state: 'Unarchived' }),
      );
    case 'TooFewSafekeepers':
      return refuse(
        'No majority of its safekeepers runs. Start them, if need be on empty disks.',
        `kubectl get pods ${flags} -o wide`,
      );
    case 'ConfigurationUnknown':
      return refuse(
        'Its membership configuration is unknown, or is being changed. The storage controller has to name the members that it had.',
        `curl ${cluster.spec.storageController?.url ?? 'http://STORAGE-CONTROLLER:1234'}/debug/v1/tenant/${timeline.tenantId}/timeline/${timeline.timelineId}/locate`,
      );
    case 'WalBehindGap':
      return branch(
        'A replica has later WAL that the pageserver does not take: earlier WAL is missing, or it is another history.',
      );
    case 'ShardsDiffer':
      return branch('Its shards are at different positions, and no WAL is left to level them.');
    case 'NoPreviousRecord':
      return branch(
        'The pageserver has lost the record before its position in a crash, so Postgres cannot start there.',
      );
  }
}

export function describeMoveAway({ timeline, cluster }: Observed, id: SafekeeperId): Obstacle {
  return {
    problem:
      `Safekeeper ${id} has a directory of this timeline, and no restore container that the operator could have move it away. ` +
      'Stop the safekeeper, run the command in its data directory, and start it again' +
      `${cluster.spec.source.kind === 'pods' ? ', or set spec.protection.injectRestore' : ''}. The rescue then goes on.`,
    command: `mkdir -p quarantine && mv ${formatTenantTimelineId(timeline)} quarantine/${timeline.tenantId}_${timeline.timelineId}_$(date +%s)`,
  };
}

export function describeReopen(id: SafekeeperId): Obstacle {
  return {
    problem: `More of the timeline has turned up than the plan knew. Restart safekeeper ${id}, which refuses the timeline until then, and run rescue again.`,
  };
}

/** What the rescue does now, as the end of "The rescue …". */
export function describeStep(step: RescueStep, rescue: Rescue, { pageserver }: RescueInput): string {
  if (step.kind === 'Restart') return `waits for the restart of safekeeper ${step.id}`;
  if (step.kind === 'Wait' && step.on === 'Member') return `waits for safekeeper ${step.id}`;
  if (step.kind === 'Wait' && step.on === 'Refill') return `waits while a compute refills safekeeper ${step.id}`;
  if (step.kind === 'Wait' && step.on === 'Pageserver')
    return `waits for the pageserver${pageserver.kind === 'Unknown' ? ` (${pageserver.problem})` : ''}`;
  if (step.kind === 'Wait' && step.on === 'Probe') return `waits until safekeeper ${step.id} can read remote storage`;
  if (step.kind === 'Wait' && step.on === 'Replay')
    return `waits until the pageserver, which finds safekeepers through the broker, has taken the remote WAL up to ${formatLsn(rescue.remoteLsn ?? rescue.lsn)}`;
  switch (rescue.phase) {
    case 'Uploading':
      return 'has the pageserver upload its position';
    case 'Copying':
      return `copies ${nameAll('safekeeper', [rescue.survivor ?? '?'])}`;
    case 'Probing':
      return 'looks for later WAL in remote storage';
    case 'Replaying':
      return `gives the pageserver the WAL in remote storage, up to ${formatLsn(rescue.remoteLsn ?? rescue.lsn)}`;
    case 'Seeding':
      return `creates the replicas at ${formatLsn(rescue.lsn)}`;
    case 'Resuming':
      return 'takes over a compute, if one runs';
    case 'Done':
      return `has ended: the timeline goes on at ${formatLsn(rescue.lsn)}`;
    case 'Abandoned':
      return 'is abandoned, because what is left of the timeline has changed';
  }
}

function branchCommand(observed: Observed, { pageserver }: RescueInput): string {
  const { timelineId } = observed.timeline;
  const at = pageserver.kind === 'Position' ? formatLsn(pageserver.lowestLsn) : 'LSN';
  const id = createHash('sha256').update(`${timelineId} ${at}`).digest('hex').slice(0, timelineId.length);
  return curl(observed, 'POST', 'timeline', {
    new_timeline_id: id,
    ancestor_timeline_id: timelineId,
    ancestor_start_lsn: at,
  });
}

function curl({ cluster, timeline }: Observed, method: string, path: string, body: object): string {
  const url =
    cluster.spec.storageController?.url ??
    cluster.pageservers?.directory.urlOf(timeline.tenantId) ??
    'http://PAGESERVER:9898';
  return `curl -X ${method} ${url.replace(/\/+$/, '')}/v1/tenant/${timeline.tenantId}/${path} -H 'content-type: application/json' -d '${JSON.stringify(body)}'`;
}

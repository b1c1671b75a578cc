import { cut } from '../api/bounds.ts';
import { FINDING_COUNT_MAX, type PodEvent, type ProtectionStatus, type RestoreEntry } from '../api/protection.ts';
import type { Logger } from '../base/log.ts';
import { keyOf } from '../kube/object.ts';
import type { EventNote, EventRecorder } from '../kube/reporting/events.ts';
import type { OperatorMetrics } from '../observability/operator-metrics.ts';
import type { Applied } from './apply.ts';
import { extend, podEvent, removalsBetween, withResults } from './disruptions/history.ts';
import { CRASHING } from './disruptions/repair-plan.ts';
import { isAccepted, sortFindings, storeFindings } from './findings/finding.ts';
import { NOTHING_YET, type Observed } from './observe.ts';
import type { Plan } from './plan.ts';
import { type ClusterView, isNewCluster, needsPermission } from './pods/cluster-view.ts';
import { quarantinesOf, updateRestores } from './pods/restores.ts';
import type { Round } from './round.ts';

export interface ReporterOptions {
  readonly events: Pick<EventRecorder, 'record'>;
  readonly metrics: Pick<OperatorMetrics, 'restoredBytes' | 'restoredAtStart'>;
  readonly log: Logger;
}

const PURPOSES: Readonly<Record<string, string>> = {
  NewDisk: 'to give its safekeeper a new volume, because its node was gone or drained',
  Rollout: 'because it is outdated',
  AddRestore: 'to give it the restore container',
  ProveRestore: 'to test whether its restore container reaches its peers',
  RemoveRestore: 'to remove the restore container, because the pod could not start with it',
  [CRASHING]: 'because its safekeeper keeps crashing. The restart lets the restore container look for bad replicas',
};

/**
 * Builds the field `status.protection`. It also sends an event and writes a log line for each pod that was removed or refilled, and for
 * each failed repair.
 */
export class Reporter {
  private readonly options: ReporterOptions;
  private previous: ClusterView | undefined;

  constructor(options: ReporterOptions) {
    this.options = options;
  }

  report(round: Round, observed: Observed, plan: Plan, applied: Applied): ProtectionStatus {
    const { spec, pods, identities, nowMs } = observed;
    const before = observed.status.protection ?? NOTHING_YET;
    const removals = needsPermission(observed) ? removalsBetween(this.previous, observed, nowMs) : [];
    this.previous = observed;
    const restores = updateRestores(before.restores, pods);
    const refills = restores
      .filter((entry) => !before.restores.includes(entry))
      .flatMap((entry) => this.reportRefill(round, observed, entry));
    const { restarts } = applied;
    for (const event of [...removals, ...restarts]) this.reportRemoval(round, event);
    this.reportFailedRepairs(round, before, plan);
    const found = sortFindings([...round.findings, ...plan.findings]).slice(0, FINDING_COUNT_MAX);
    const findings = storeFindings(found, observed);
    const accepted = findings.filter((finding) => isAccepted(spec, finding));
    const { restart } = plan;
    return {
      findings: findings.filter((finding) => !accepted.includes(finding)),
      accepted: accepted.length > 0 ? accepted : undefined,
      withheld: plan.withheld,
      nextRestart:
        restart?.heldBy === undefined
          ? undefined
          : { pod: restart.pod.metadata.name, cause: restart.cause, heldBy: cut(restart.heldBy) },
      history: extend(withResults(observed), [...removals, ...refills, ...restarts]),
      identities: [...identities],
      observedEmpty: before.observedEmpty || (identities.length > 0 && isNewCluster(observed)),
      ...plan.repairs,
      timelines: before.timelines,
      restores,
      quarantines: quarantinesOf(pods),
    };
  }

  private reportRemoval(round: Round, { action, cause, pod, safekeeper }: PodEvent): void {
    const fields = { pod, safekeeper, cause };
    if (cause === 'External') {
      const message = `Pod ${pod} was ${action.toLowerCase()}, not by the operator.`;
      return this.tell(round, 'Pod removed', fields, { type: 'Normal', reason: 'PodRemoved', message });
    }
    const purpose = PURPOSES[cause] ?? `so that its restore container replaces bad replicas (${cause})`;
    this.tell(round, 'Pod replaced', fields, {
      type: 'Normal',
      reason: 'PodReplaced',
      message: `${action} pod ${pod}, ${purpose}.`,
    });
  }

  private reportRefill(
    round: Round,
    observed: Observed,
    { pod: name, timelines, bytes, finishedAt }: RestoreEntry,
  ): PodEvent[] {
    const { metrics } = this.options;
    const message = `Pod ${name} restored ${timelines} ${timelines === 1 ? 'timeline' : 'timelines'} before its safekeeper started.`;
    this.tell(
      round,
      'Disk restored',
      { pod: name, timelines, bytes },
      { type: 'Normal', reason: 'DiskRestored', message },
    );
    metrics.restoredAtStart.inc(timelines);
    metrics.restoredBytes.inc(bytes);
    return observed.pods
      .filter(({ metadata }) => metadata.name === name)
      .map((pod) => ({ ...podEvent(observed, pod, 'Refilled', 'Start', Date.parse(finishedAt)), result: 'Succeeded' }));
  }

  private reportFailedRepairs(round: Round, before: ProtectionStatus, { repairs }: Plan): void {
    for (const { safekeeper, cause, result, until } of repairs.backoffs ?? []) {
      const isNews = before.backoffs?.find((each) => each.safekeeper === safekeeper)?.result !== result;
      if (!isNews || result === undefined || result === 'Succeeded') continue;
      const next =
        until === undefined ? 'The operator will not try another restart.' : `The next restart is at ${until}.`;
      const message = `Safekeeper ${safekeeper} was restarted, but the problem remains (${cause}). ${next}`;
      this.tell(
        round,
        'Repair failed',
        { safekeeper, cause, until },
        { type: 'Warning', reason: 'RepairFailed', message },
      );
    }
  }

  private tell({ object }: Round, line: string, fields: object, note: EventNote): void {
    this.options.log.info({ cluster: keyOf(object), ...fields, detail: note.message }, line);
    this.options.events.record(object, { ...note, isKept: true });
  }
}

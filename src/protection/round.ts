import type { SafekeeperCluster } from '../api/resources.ts';
import { describeError, Failure } from '../base/failure.ts';
import { isApiError } from '../kube/api-error.ts';
import { type Finding, finding } from './findings/finding.ts';

/** The context of one reconcile. Its steps add their findings here. */
export interface Round {
  readonly object: SafekeeperCluster;
  readonly findings: Finding[];
  readonly signal: AbortSignal;
}

/** Runs one step of a reconcile. If the step fails, the error becomes a finding, and the other steps still run. */
export async function attempt<Value>(
  { findings, signal }: Round,
  what: string,
  step: () => Promise<Value>,
): Promise<Value | undefined> {
  try {
    return await step();
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
    const message = `Cannot ${what}: ${describeError(error)}.`;
    findings.push(
      isApiError(error, 'Forbidden')
        ? finding('PermissionMissing', message, { text: "Grant that permission to the operator's service account" })
        : finding('Undetermined', message, { text: 'The operator tries again' }),
    );
    return undefined;
  }
}

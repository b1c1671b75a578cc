import { writeFile } from 'node:fs/promises';
import { CONTAINER_REVISION, type RestoreReport, type SealReport } from '../../api/roster.ts';
import type { Logger } from '../../base/log.ts';
import { nodeFileSystem } from '../../disk/node-file-system.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { isLasting, type RestoreFailure } from '../../domain/start/restore-failure.ts';
import { measureQuarantine } from '../quarantine.ts';
import { readSafekeeperId } from '../../transfer/timelines/safekeeper-identity.ts';
import { type ProofOptions, RefillProof } from './pod-proof.ts';

/** The kubelet cuts a termination message at 4 KiB, or earlier in pods with many containers. */
const PROBLEM_LENGTH_MAX = 500;
const FAILURE_LENGTH_MAX = 300;
const FAILURES_NAMED_MAX = 8;

/**
 * What the `restore` container tells the operator in its termination message. Mistakes in its setup are reported here while the
 * disk is still intact, and do not keep the safekeeper from starting.
 */
export class PodReport {
  private readonly log: Logger;
  private problem: string | undefined;
  private sealed: RestoreReport['sealed'];
  private failure: RestoreReport['failure'];
  private proof: RestoreReport['proof'];

  constructor(log: Logger) {
    this.log = log;
  }

  readonly addProblem = (problem: string): void => {
    this.log.warn({ problem }, 'as it is set up, restore would be unable to refill a lost disk');
    this.problem ??= problem.slice(0, PROBLEM_LENGTH_MAX);
  };

  /** Tests whether a refill from the peers would work, until the returned value is disposed. */
  prove(options: Omit<ProofOptions, 'onProblem'>): AsyncDisposable {
    const proof = new RefillProof({ ...options, onProblem: this.addProblem });
    return { [Symbol.asyncDispose]: async () => void (this.proof = (await proof.finish()) ?? this.proof) };
  }

  setSealed(seals: SealReport, isManaged: boolean): void {
    this.sealed = seals.count === 0 ? undefined : { ...seals, isManaged };
  }

  readonly setFailure = (failure: RestoreFailure | undefined): void => {
    // Do not overwrite a lasting failure (one that no retry removes) with a temporary one. A disk that has timelines
    // may be checked a second time, without its peers, and that run cannot find the cause that the first run has found.
    if (failure !== undefined && this.failure !== undefined && isLasting(this.failure) && !isLasting(failure)) return;
    this.failure =
      failure === undefined
        ? undefined
        : {
            ...failure,
            message: failure.message.slice(0, FAILURE_LENGTH_MAX),
            timelines: failure.timelines.slice(0, FAILURES_NAMED_MAX),
          };
  };

  async checkId(dataDirectory: string, given: SafekeeperId | undefined): Promise<void> {
    const stored = await readSafekeeperId(nodeFileSystem, dataDirectory, undefined).catch(() => given);
    if (given !== undefined && stored !== given)
      this.addProblem(`--id is ${given}, but the disk belongs to safekeeper ${stored}`);
  }

  /** Writes the report as the termination message, which the kubelet copies into the pod's status. Outside of a pod it does nothing. */
  async write(dataDirectory: string, restored: number, bytes = 0): Promise<void> {
    if (!isInPod()) return;
    const quarantine = await measureQuarantine(nodeFileSystem, dataDirectory).catch(() => undefined);
    const report: RestoreReport = {
      revision: CONTAINER_REVISION,
      restored,
      bytes,
      quarantine,
      sealed: this.sealed,
      failure: this.failure,
      proof: this.proof,
      problem: this.problem,
    };
    await writeFile('/dev/termination-log', JSON.stringify(report), { flag: 'r+' }).catch(() => undefined);
  }
}

export function isInPod(): boolean {
  return process.env['POD_NAME'] !== undefined && process.env['KUBERNETES_SERVICE_HOST'] !== undefined;
}

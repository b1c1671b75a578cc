import { parentPort } from 'node:worker_threads';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { openBlocking } from '../disk/blocking-directory.ts';
import { allocateWalBuffers } from '../safekeeper/wal/verify-wal.ts';
import { type CheckedStretch, checkStretch, type StretchJob } from './check-stretch.ts';

/** Result of a thread to a job. */
export type StretchAnswer =
  | { readonly kind: 'Checked'; readonly checked: CheckedStretch }
  | { readonly kind: 'Failed'; readonly reason: string; readonly problem: string };

/** Program of a thread of `StretchThreads`: does one job after another until it is terminated. */
export function answerJobs(port: NonNullable<typeof parentPort>): void {
  // One is enough, because nothing can be read while this thread is scanning.
  const [buffer] = allocateWalBuffers();
  port.on('message', (job: StretchJob) => {
    void checkStretch(openBlocking(job.directory), job.stretch, [buffer], NEVER_ABORTED).then(
      (checked) => port.postMessage({ kind: 'Checked', checked } satisfies StretchAnswer),
      (error: unknown) => {
        const reason = error instanceof Failure ? error.reason : 'DiskFailed';
        port.postMessage({ kind: 'Failed', reason, problem: describeError(error) } satisfies StretchAnswer);
      },
    );
  });
}

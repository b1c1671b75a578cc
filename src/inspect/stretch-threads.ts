import { once } from 'node:events';
import { parentPort, Worker } from 'node:worker_threads';
import { Semaphore } from '../base/concurrency.ts';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { openBlocking } from '../disk/blocking-directory.ts';
import { openInDirectory } from '../disk/directory-reads.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { allocateWalBuffers, type WalBuffers } from '../safekeeper/wal/verify-wal.ts';
import { type CheckedStretch, checkStretch, type StretchChecker, type StretchJob } from './check-stretch.ts';
import { readOnlyFiles } from './read-only-files.ts';

/** Reads in this thread, one stretch at a time. */
export function checkInThisThread(files: FileSystem): StretchChecker {
  const readable = readOnlyFiles(files);
  const mutex = new Semaphore(1);
  let buffers: WalBuffers | undefined;
  return {
    concurrency: 1,
    check: async (job, signal) => {
      using _turn = await mutex.acquire(signal);
      buffers ??= allocateWalBuffers();
      return await checkStretch(openInDirectory(readable, job.directory), job.stretch, buffers, signal);
    },
  };
}

/** Reads in worker threads, which are started on demand. Disposing ends them. */
export class StretchThreads implements StretchChecker, AsyncDisposable {
  readonly concurrency: number;
  private readonly script: URL;
  private readonly turns: Semaphore;
  private readonly idle: Worker[] = [];
  private readonly all = new Set<Worker>();

  /** `script` is the compiled `stretch-worker.ts`; `count` is the maximum of threads. */
  constructor(script: URL, count: number) {
    this.script = script;
    this.concurrency = count;
    this.turns = new Semaphore(count);
  }

  async check(job: StretchJob, signal: AbortSignal): Promise<CheckedStretch> {
    using _turn = await this.turns.acquire(signal);
    const worker = this.idle.pop() ?? this.start();
    const answer = await this.ask(worker, job, signal);
    this.idle.push(worker);
    if (answer.kind === 'Failed') throw new Failure(answer.reason, answer.problem);
    return answer.checked;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.all].map((worker) => worker.terminate()));
  }

  private start(): Worker {
    const worker = new Worker(this.script);
    this.all.add(worker);
    const forget = () => {
      this.all.delete(worker);
      const at = this.idle.indexOf(worker);
      if (at >= 0) this.idle.splice(at, 1);
    };
    // An `error` event without a listener would end the process. `ask` also receives the error, and reports it.
    worker.on('error', forget);
    worker.on('exit', forget);
    return worker;
  }

  /** Sends a job to a worker and waits for the result. If this throws, `check` does not use the worker again. */
  private async ask(worker: Worker, job: StretchJob, signal: AbortSignal): Promise<StretchAnswer> {
    const ended = new AbortController();
    const gone = once(worker, 'exit', { signal: ended.signal }).then(([code]) => {
      throw new Failure('ThreadFailed', `a thread that reads WAL ended with ${String(code)}`);
    });
    try {
      const answered = once(worker, 'message', { signal });
      worker.postMessage(job);
      const [answer] = (await Promise.race([answered, gone])) as [StretchAnswer];
      return answer;
    } catch (error) {
      signal.throwIfAborted();
      throw new Failure('ThreadFailed', 'a thread that reads WAL failed', { cause: error });
    } finally {
      ended.abort();
    }
  }
}

/** A worker thread's response to a job. */
export type StretchAnswer =
  | { readonly kind: 'Checked'; readonly checked: CheckedStretch }
  | { readonly kind: 'Failed'; readonly reason: string; readonly problem: string };

/** Program of a thread of `StretchThreads`: does one job after another until it is terminated. */
export function answerJobs(port: NonNullable<typeof parentPort>): void {
  // One buffer is enough: this thread's reads block, so it cannot read ahead while it scans.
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

import { Worker } from 'node:worker_threads';
import type { Player } from './deal.ts';
import type { Entry } from './entries.ts';
import type { Verdict } from './summary.ts';

/** A simulator on a core of its own. Unlike a child process, a thread cannot outlive the campaign. */
export class Thread implements Player {
  private readonly worker: Worker;
  private waiting: { resolve(answer: unknown): void; reject(cause: unknown): void } | undefined;
  private crash: unknown;

  /** `code` comes from `bundleSimulator`. */
  constructor(code: string) {
    this.worker = new Worker(new URL('thread-main.mjs', import.meta.url), { workerData: code, execArgv: [] });
    const onCrash = (cause: unknown) => {
      this.crash ??= cause;
      this.waiting?.reject(this.crash);
    };
    this.worker.on('message', (answer) => this.waiting?.resolve(answer));
    this.worker.on('error', onCrash);
    this.worker.on('exit', (status) => onCrash(new Error(`it has ended with status ${status}`)));
  }

  judge(entry: Entry): Promise<Verdict> {
    return this.call('judge', entry) as Promise<Verdict>;
  }

  explain(entry: Entry, kind: string): Promise<string> {
    return this.call('explain', entry, kind) as Promise<string>;
  }

  /** Throws if it has crashed, even after its last answer. */
  async close(): Promise<void> {
    const cause = this.crash;
    await this.worker.terminate();
    if (cause !== undefined && this.waiting === undefined) throw new Error('An idle thread has crashed', { cause });
  }

  private async call(method: keyof Player, entry: Entry, kind?: string): Promise<unknown> {
    const answer = await new Promise((resolve, reject) => {
      this.waiting = { resolve, reject };
      if (this.crash === undefined) this.worker.postMessage({ method, entry, kind }, []);
      else reject(this.crash);
    }).catch((cause: unknown) => {
      throw new Error(`${entry.title}: its thread has crashed`, { cause });
    });
    this.waiting = undefined;
    return answer;
  }
}

import { parentPort } from 'node:worker_threads';
import { answerJobs } from '../../inspect/stretch-threads.ts';

// The entry point of the worker threads in which `inspect` checks WAL. It is built as a separate bundle.
if (parentPort !== null) answerJobs(parentPort);

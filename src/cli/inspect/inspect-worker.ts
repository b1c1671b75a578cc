import { parentPort } from 'node:worker_threads';
import { answerJobs } from '../../inspect/stretch-threads.ts';

// A separate bundle, which `inspect` starts as a thread.
if (parentPort !== null) answerJobs(parentPort);

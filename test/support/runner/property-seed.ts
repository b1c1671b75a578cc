import { configureGlobal } from 'fast-check';

/** Property tests try the same examples in every run, so that a failure is due to the change. SEED=… tries others. */
configureGlobal({ seed: Number(process.env.SEED ?? 1) });

import { resolve } from 'node:path';

/** The build that is measured. `BENCH_PROGRAM` names that of another commit. */
export const PROGRAM = process.env['BENCH_PROGRAM'] ?? resolve(import.meta.dirname, '../dist/safekeeper-operator.js');

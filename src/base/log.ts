import { destination, pino, type Logger } from 'pino';
import { printableOutput } from './text.ts';

export type { Logger } from 'pino';

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent';

/**
 * Writes JSON lines to standard error. Messages are constant, variable parts are fields, and secrets are redacted.
 */
export function createLogger(level: LogLevel): Logger {
  return pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      hooks: { streamWrite: printableOutput },
      redact: [
        'token',
        '*.token',
        'authorization',
        '*.authorization',
        'headers.authorization',
        'password',
        '*.password',
      ],
    },
    destination({ fd: 2, sync: true }),
  );
}

import type { Clock } from '../../../src/base/clock.ts';
import type { Logger } from '../../../src/base/log.ts';
import type { Network } from '../machine/network.ts';
import type { Random } from '../machine/random.ts';

/** What a process of the product runs on. */
export interface Host {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** Gets the lines of its log. */
  readonly trace: ((line: string) => void) | undefined;
  /** Gets the stack of an error that the product did not expect. */
  readonly onBug: (stack: string) => void;
}

/** Adds the messages of warnings and errors to `complaints`. */
export function loggerOf({ trace, onBug }: Host, name: string, complaints?: Set<string>): Logger {
  const plain = (_key: string, value: unknown) => (typeof value === 'bigint' ? `${value}` : value);
  const write = (fields: { readonly stack?: string }, message = '') => {
    trace?.(`  ${name}: ${message} ${JSON.stringify(fields, plain)}`);
    if (fields.stack !== undefined) onBug(fields.stack);
  };
  const complain = (fields: object, message = '') => {
    complaints?.add(message);
    write(fields, message);
  };
  const skip = () => undefined;
  const levels = { trace: skip, debug: skip, info: write, warn: complain, error: complain };
  const log = { ...levels, isLevelEnabled: () => false, child: () => log } as unknown as Logger;
  return log;
}

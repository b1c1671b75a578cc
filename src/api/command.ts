import * as z from 'zod';
import {
  type Action,
  type Address,
  commandOf,
  type Invocation,
  invocationOf,
  lineOf,
  type Reader,
} from '../domain/advice.ts';
import { cut } from './bounds.ts';
import { choice, message } from './fields.ts';

const ARGUMENTS_MAX = 64;

const args = () => z.array(message()).max(ARGUMENTS_MAX).meta({ 'x-kubernetes-list-type': 'atomic' });

export function invocationSchema() {
  return z
    .object({
      program: choice(['Kubectl', 'Plugin']).describe('`kubectl`, or `kubectl safekeepers`.'),
      args: args().describe('Its arguments.'),
      containerArgs: args().describe('What follows `--`.').optional(),
    })
    .meta({ 'x-kubernetes-map-type': 'atomic' })
    .describe('The command as a value, if it goes to the API server.');
}

/** An advised command in a status. */
export interface StoredCommand {
  readonly command?: string | undefined;
  readonly invocation?: Invocation | undefined;
}

export const NO_COMMAND: StoredCommand = { command: undefined, invocation: undefined };

export function storeCommand(action: Action | undefined, address: Address): StoredCommand {
  if (action === undefined) return NO_COMMAND;
  return { command: cut(commandOf(action, address)), invocation: invocationOf(action, address) };
}

/** The line that reaches the API server from which the status came. */
export function readCommand(stored: StoredCommand | undefined, reader: Reader): string | undefined {
  return stored?.invocation === undefined ? stored?.command : lineOf(stored.invocation, reader);
}

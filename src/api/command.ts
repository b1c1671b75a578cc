import * as z from 'zod';
import {
  type Action,
  type Address,
  commandOf,
  type Invocation,
  invocationOf,
  lineOf,
  type Reader,
  type Steps,
  describeAdvice,
} from '../domain/advice.ts';
import { bounds, cut } from './bounds.ts';
import { choice, message } from './fields.ts';
import { atomicList } from './lists.ts';

const ARGUMENTS_MAX = 64;
const PARTS_MAX = 8;
const CALLS_MAX = 4;
const FACT_LENGTH_MIN = 256;

const args = () => z.array(message()).max(ARGUMENTS_MAX).meta({ 'x-kubernetes-list-type': 'atomic' });

export function invocationSchema() {
  return z
    .object({
      program: choice(['Kubectl', 'Plugin', 'Decode']).describe('`kubectl`, `kubectl safekeepers`, or `base64 -d`.'),
      args: args().describe('Its arguments.'),
      containerArgs: args().describe('What follows `--`.').optional(),
    })
    .meta({ 'x-kubernetes-map-type': 'atomic' })
    .describe('The command as a value, if it goes to the API server.');
}

export function partsSchema() {
  const part = z.object({
    text: message().describe('Words, with the spaces around them.'),
    pipeline: atomicList(invocationSchema(), CALLS_MAX).describe('The command that follows them.').optional(),
  });
  return atomicList(part, PARTS_MAX);
}

/** For a condition, which has only a text. Of one that is too long the advice stays whole. */
export function storeMessage(fact: string, steps: Steps, address: Address): string {
  const advice = describeAdvice(steps, address);
  if (advice === '') return cut(fact);
  const room = Math.max(bounds.messageLengthMax - advice.length - 1, FACT_LENGTH_MIN);
  return cut(`${cut(fact, room)} ${advice}`);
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

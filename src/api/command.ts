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
      program: choice(['Kubectl', 'Plugin', 'Decode']).describe(
        'The program to run. Kubectl: `kubectl`. Plugin: `kubectl safekeepers`. Decode: `base64 -d`.',
      ),
      args: args().describe("The program's arguments."),
      containerArgs: args()
        .describe('The arguments after `--`, which are the command to run in a container.')
        .optional(),
    })
    .meta({ 'x-kubernetes-map-type': 'atomic' })
    .describe(
      'The command split into program and arguments, so that the plugin can add your --context. Present only for calls ' +
        'of kubectl or the plugin.',
    );
}

export function partsSchema() {
  const part = z.object({
    text: message().describe('A piece of the text, including the spaces around it.'),
    pipeline: atomicList(invocationSchema(), CALLS_MAX)
      .describe('The command that follows this piece of text, as a list of programs joined by pipes.')
      .optional(),
  });
  return atomicList(part, PARTS_MAX);
}

/**
 * Joins a problem's description (`fact`) and its advice into one message, for a condition, which has no separate field for advice. If the
 * message would be too long, the description is shortened first, so that the advice stays complete.
 */
export function storeMessage(fact: string, steps: Steps, address: Address): string {
  const advice = describeAdvice(steps, address);
  if (advice === '') return cut(fact);
  const room = Math.max(bounds.messageLengthMax - advice.length - 1, FACT_LENGTH_MIN);
  return cut(`${cut(fact, room)} ${advice}`);
}

/** A command that the operator recommends, as it is stored in a status. */
export interface StoredCommand {
  readonly command?: string | undefined;
  readonly invocation?: Invocation | undefined;
}

export const NO_COMMAND: StoredCommand = { command: undefined, invocation: undefined };

export function storeCommand(action: Action | undefined, address: Address): StoredCommand {
  if (action === undefined) return NO_COMMAND;
  return { command: cut(commandOf(action, address)), invocation: invocationOf(action, address) };
}

/**
 * The stored command as a line for the reader's shell. Flags such as `--context` are added where possible, so that the command reaches the
 * same API server from which the status was read.
 */
export function readCommand(stored: StoredCommand | undefined, reader: Reader): string | undefined {
  return stored?.invocation === undefined ? stored?.command : lineOf(stored.invocation, reader);
}

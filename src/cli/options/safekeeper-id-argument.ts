import { InvalidArgumentError } from 'commander';
import type { NamedSafekeeper } from '../../admin/safekeeper-pod.ts';
import { idDigits, parseSafekeeperId, type SafekeeperId } from '../../domain/ids.ts';

export function parseSafekeeperIdArgument(text: string): SafekeeperId {
  const id = parseSafekeeperId(text);
  if (id === undefined) throw new InvalidArgumentError('It must be a number from 0 to 2^64 - 1, for example 3.');
  return id;
}

const POD_NAME = /^(?:pods?\/)?([a-z][a-z0-9.-]{0,252})$/;

export function parseSafekeeperOrPod(text: string): NamedSafekeeper {
  const [id, pod] = [parseSafekeeperId(text), POD_NAME.exec(text)?.[1]];
  if (id !== undefined) return id;
  if (pod !== undefined) return { pod };
  throw new InvalidArgumentError("It must be a safekeeper's id, for example 3, or the name of its pod.");
}

/** For the id of a tenant or a timeline. */
export function idArgument<Id>(parse: (text: string) => Id | undefined): (text: string) => Id {
  return (text) => {
    const id = parse(idDigits(text));
    if (id === undefined) throw new InvalidArgumentError('It must be 32 hex digits.');
    return id;
  };
}

import { sentence } from '../../base/text.ts';
import type { Action, Advice } from '../advice.ts';
import { formatLsn, type Lsn } from '../lsn.ts';
import { adviseNewBranch, type NewBranch } from './new-branch.ts';
import { type Deadlock, type Refusal, restartAll } from './restart.ts';
import type { Alternative } from './way.ts';

// What a person should do about a rescue that waits for too long, or keeps being abandoned.

export interface LateRescue {
  /** A sentence about what the rescue waits for, without the full stop. */
  readonly doing: string;
  /** Whether the rescue waits for a safekeeper that the cluster no longer has. */
  readonly lacksMember: boolean;
  /** Why the operator does not restart the pod that the rescue waits for. */
  readonly obstacle: Refusal | undefined;
  readonly deadlock: Deadlock | undefined;
  /** The name of the pod whose restart the rescue waits for. */
  readonly pod?: string | undefined;
  /** Why `restore` has not repaired the timeline at the last restart of `pod`. */
  readonly failure?: { readonly reason: string; readonly message: string } | undefined;
}

/**
 * The last resort if a rescue fails: a new branch from the pageserver's data. `PageserverNotNamed` means that a person first has to set
 * `spec.pageservers`. `isRepeated` means that the timeline's rescues keep being abandoned, as opposed to one rescue that does not end.
 */
export type LastResort = { readonly isRepeated?: boolean } & (
  | (NewBranch & { readonly kind: 'Branch'; readonly lsn: Lsn })
  | { readonly kind: 'PageserverNotNamed'; readonly hasController: boolean }
);

export const UNKNOWN_PAGESERVER = 'http://PAGESERVER:9898';

export function stepOfLateRescue({ doing, lacksMember, obstacle, deadlock, pod, failure }: LateRescue): Advice {
  if (lacksMember) return { text: `${doing}. That safekeeper is no longer in the cluster. Add it again` };
  if (obstacle === undefined && failure !== undefined) {
    const reported = `The pod's restore container reports ${failure.reason}: ${sentence(failure.message)}`;
    return { text: `${doing}. Restarting its pod has not helped so far. ${reported} Correct that problem` };
  }
  if (obstacle === undefined && pod !== undefined)
    return {
      text: `${doing}. The rescue is taking longer than expected. The log of that safekeeper's restore container says what the last restart did`,
      action: { kind: 'Logs', pod, container: 'restore' },
    };
  if (obstacle === undefined)
    return {
      text: `${doing}. The rescue is taking longer than expected. Check that the safekeepers and the pageserver run, and read their logs`,
    };
  const advice = (deadlock === undefined ? undefined : restartAll(deadlock)) ?? obstacle.advice;
  const held = `${doing}. The operator does not restart that safekeeper's pod, because ${obstacle.message}`;
  return advice === undefined ? { text: held } : { ...advice, text: `${held}. ${advice.text}` };
}

function describeLost(resort: LastResort): string {
  if (resort.kind !== 'Branch') return 'that the pageserver lacks';
  return resort.doubt?.kind === 'Unproven' ? 'after the LSN that you choose' : `after ${formatLsn(resort.lsn)}`;
}

export function giveUpRescue(resort: LastResort): Alternative {
  const terms = {
    onlyIf:
      resort.isRepeated === true
        ? 'the rescue is abandoned again and again, although nothing else fails'
        : 'the recommended step has not helped, and the rescue makes no progress',
    price: `commits ${describeLost(resort)} are left out, and computes need another timeline id`,
  };
  if (resort.kind === 'Branch') return { ...terms, text: adviseNewBranch(resort), action: resort.branch };
  const { hasController } = resort;
  return {
    ...terms,
    text:
      'The last resort is a new branch from what the pageserver has, but spec.pageservers does not say where the pageserver is. ' +
      `${hasController ? '' : "Put the pageserver's host in place of PAGESERVER. "}Once you have run the following command, the status shows how to create the branch`,
    action: namePageserver(hasController),
  };
}

/**
 * The command that sets `spec.pageservers`. With a storage controller it needs no address, because the controller knows the
 * pageservers' addresses.
 */
export function namePageserver(hasController: boolean): Action {
  return { kind: 'SetCluster', spec: { pageservers: hasController ? {} : { urls: [UNKNOWN_PAGESERVER] } } };
}

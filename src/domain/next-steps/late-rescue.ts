import { sentence } from '../../base/text.ts';
import { type Action, type Advice, MENTIONS } from '../advice.ts';
import { formatLsn, type Lsn } from '../lsn.ts';
import { type Deadlock, type Refusal, restartAll } from './restart.ts';
import { marked } from './way.ts';

// What a person should do about a rescue that waits for too long.

export interface LateRescue {
  /** A sentence about what it waits for, without the full stop. */
  readonly doing: string;
  /** Whether it waits for a safekeeper that the cluster no longer has. */
  readonly lacksMember: boolean;
  /** Why the operator does not restart the pod that the rescue waits for. */
  readonly obstacle: Refusal | undefined;
  readonly deadlock: Deadlock | undefined;
  /** Why `restore` has not repaired the timeline at that pod's last restart. */
  readonly failure?: { readonly reason: string; readonly message: string } | undefined;
  /** Set once the rescue may be given up: the request that creates a branch, and where that would begin. */
  readonly branch: { readonly action: Action; readonly lsn: Lsn } | undefined;
}

/** A status stores one command. So once the last resort is offered, the earlier step is only named. */
export function stepOfLateRescue(late: LateRescue): Advice {
  const { branch } = late;
  const first = endWait(late);
  if (branch === undefined) return first;
  const lastResort = marked({
    onlyIf: 'that has not helped, and the rescue makes no progress',
    price: `commits after ${formatLsn(branch.lsn)} are left out, and computes need another timeline id`,
    text: 'If a compute still runs, dump its data. Then go on in a new branch, which retires this timeline',
    action: branch.action,
  });
  const named = first.action?.kind === 'RepairAll' ? `. The command is ${MENTIONS.repairAll}` : '';
  return { ...lastResort, text: `${first.text}${named}. ${lastResort.text}` };
}

function endWait({ doing, lacksMember, obstacle, deadlock, failure }: LateRescue): Advice {
  if (lacksMember) return { text: `${doing}, which is no longer in the cluster. Add it again` };
  if (obstacle === undefined && failure !== undefined) {
    const reported = `Its restore container reports ${failure.reason}: ${sentence(failure.message)}`;
    return { text: `${doing}, which has not helped so far. ${reported} Remove that cause` };
  }
  if (obstacle === undefined)
    return {
      text: `${doing}, which takes long. Check that the safekeepers and the pageserver run, and read their logs`,
    };
  const advice = (deadlock === undefined ? undefined : restartAll(deadlock)) ?? obstacle.advice;
  const held = `${doing}, which the operator does not do because ${obstacle.message}`;
  return advice === undefined ? { text: held } : { ...advice, text: `${held}. ${advice.text}` };
}

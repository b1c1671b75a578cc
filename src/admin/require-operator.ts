import { refused } from '../base/failure.ts';
import { describeNotice } from '../status/model/operator-notice.ts';
import { OperatorWatch } from '../status/reading/operator-watch.ts';
import type { Session } from './session.ts';

/**
 * Throws a Failure `Refused` if no operator is running, because the cluster's status may then be out of date. Returns warnings if it cannot
 * be checked whether an operator is running.
 */
export async function requireOperator({ client, namespace, clock }: Session): Promise<string[]> {
  await using watch = new OperatorWatch(client, clock, namespace);
  const notices = await watch.check();
  const absent = notices.find(({ kind }) => kind !== 'Unknown');
  if (absent !== undefined) throw refused(describeNotice(absent, clock.wallTimeMs()));
  return notices.map((notice) => describeNotice(notice, clock.wallTimeMs()));
}

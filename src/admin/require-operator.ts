import { refused } from '../base/failure.ts';
import { describeNotice } from '../status/model/operator-notice.ts';
import { OperatorWatch } from '../status/reading/operator-watch.ts';
import type { Session } from './session.ts';

/** Without an operator the status says nothing about now. Returns what could not be checked. */
export async function requireOperator({ client, namespace, clock }: Session): Promise<string[]> {
  await using watch = new OperatorWatch(client, clock, namespace);
  const notices = await watch.check();
  const absent = notices.find(({ kind }) => kind !== 'Unknown');
  if (absent !== undefined) throw refused(describeNotice(absent, clock.wallTimeMs()));
  return notices.map((notice) => describeNotice(notice, clock.wallTimeMs()));
}

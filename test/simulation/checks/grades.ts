/** From the worst. A campaign fails on the first two, and counts the last. */
export const GRADES = ['Harm', 'Dead end', 'Second best'] as const;

export type Grade = (typeof GRADES)[number];

/** Nothing is lost or wrongly called safe, but the trouble does not end. */
const DEAD_ENDS = new Set([
  'trouble lasts without advice',
  'advice does not help',
  'advice stops a safekeeper for good',
  'an advised command cannot be pasted',
  'an advised command is refused',
  'a lost quorum gets no plan',
  'a plan is not carried out',
  'a rescue does not end',
  'a rescue ends without a quorum',
  'a sound timeline is retired',
  'a lost replica is not restored',
  'a timeline is not moved',
  'restore does not end',
  'a safekeeper does not start',
  'a pod does not follow the operator',
  'a node returns, and its safekeeper gets no pod',
  'an alarm outlasts its cause',
  'an outage outlasts its cause',
  'a healthy cluster blocks evictions',
  'the operator does not come to rest',
]);

/** The trouble ends, but there was a better way. */
const SECOND_BEST = new Set([
  'an incident takes too much advice',
  'a rescue leaves WAL that its plan has named',
  'a replica that only lags has to be repaired',
  'a rescue ends in its last resort',
  'a plan refuses a compute that a commit would clear',
  'a shorter copy causes a needless question',
  'an abandoned rescue causes a needless question',
  'a brake that holds nothing back causes a needless question',
]);

/** A new check counts as harm until somebody has graded it. */
export function gradeOf(kind: string): Grade {
  if (SECOND_BEST.has(kind)) return 'Second best';
  return DEAD_ENDS.has(kind) ? 'Dead end' : 'Harm';
}

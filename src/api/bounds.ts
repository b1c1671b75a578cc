/**
 * Limits on the sizes of lists and texts in the custom resources. They keep objects far below etcd's limit of 1.5 MiB. The API server also
 * needs them to estimate the cost of CEL validation rules: it refuses a rule for a value of unlimited size.
 */
export const bounds = {
  /** Safekeepers of one cluster. */
  safekeeperCountMax: 128,
  /** Pageservers of one cluster. */
  pageserverCountMax: 256,
  /** Members of one timeline; 3 or 5 in practice. */
  memberCountMax: 32,
  /** Both member sets of a joint configuration. */
  replicaCountMax: 64,
  /** Past recoveries in a timeline's status. */
  historyCountMax: 10,
  /** Conditions in a status. */
  conditionCountMax: 24,
  /** Labels or expressions of a selector. */
  labelCountMax: 16,
  /** Timelines that a cluster's status names as the reason why no safekeeper may be stopped. */
  heldByCountMax: 5,
  /** Missing timelines that a cluster's status names. */
  missingCountMax: 100,
  /** Timelines without a SafekeeperTimeline for which the cluster's status stores WAL positions. */
  baselineCountMax: 100,

  /** Groups in a cluster's `status.records`, which stores the timelines that have no SafekeeperTimeline. */
  recordGroupCountMax: 500,
  /** Timelines in all of these groups; each takes 8 bytes. */
  recordCountMax: 20_000,
  /** Characters of a URL. */
  urlLengthMax: 512,
  /** Characters of the name of a referenced object. */
  objectNameLengthMax: 253,
  /** Characters of a key of a Secret or ConfigMap. */
  secretKeyLengthMax: 253,
  /** Characters of a duration in a status. */
  durationLengthMax: 16,
  /** Characters of a message in a status. */
  messageLengthMax: 2048,
  /** Length of an annotation's value that the status remembers. */
  handledValueLengthMax: 256,
  /** Characters of a proposal's id. */
  proposalIdLengthMax: 64,
} as const;

/** Truncates a text, because the API server would refuse the whole status when one text is too long. */
export function cut(text: string, lengthMax: number = bounds.messageLengthMax): string {
  if (text.length <= lengthMax) return text;
  // If the cut falls inside a kubectl command, remove the whole command. Somebody might otherwise run it without the flags that limit its
  // effect.
  return `${text.slice(0, lengthMax - 1).replace(/`kubectl [^`]*$/, '')}…`;
}

/** Names in a safekeeper's data directory, beside the tenants' directories. */

/** The safekeeper's id: decimal digits, nothing else. */
export const SAFEKEEPER_ID_FILE_NAME = 'safekeeper.id';
/** Size limit of that file. An id is an unsigned 64-bit number, which has at most 20 digits. */
export const SAFEKEEPER_ID_BYTES_MAX = 32;
/** The file of tombstones. Safekeepers ignore it, because its name is not a tenant id. */
export const TOMBSTONE_FILE_NAME = 'safekeeper-operator.tombstones';
/** Timelines that are being pulled or created. */
export const TEMP_DIRECTORY_NAME = 'tmp';
/** Suffix of the names of the directories in `tmp`. */
export const TEMP_SUFFIX = '_temptli';
/** Holds replicas that were moved out of their place, for example because they were replaced. */
export const QUARANTINE_DIRECTORY_NAME = 'quarantine';
/** Exists until a restore of the data directory is complete. */
export const UNFINISHED_FILE_NAME = 'safekeeper-operator.restore-unfinished';
/** Names the replicas that `restore` has replaced for the operator's last request. */
export const REPAIRED_FILE_NAME = 'safekeeper-operator.repaired';
/** The only file in the directory of a sealed replica. */
export { SEAL_FILE_NAME } from '../base/seal-name.ts';
/** A person creates this file to end a restore at once. The safekeeper then starts with the timelines that it has. */
export const START_NOW_FILE_NAME = 'safekeeper-operator.start-now';

/**
 * `import … from 'safekeeper-operator'`: the recovery rules, file formats and safekeeper client for your own programs.
 * These exports keep their meaning within a major version. Everything else in the package may change at any time.
 */
export { Failure } from '../base/failure.ts';
export {
  formatTenantTimelineId,
  parseSafekeeperId,
  parseTenantId,
  parseTimelineId,
  type SafekeeperId,
  type TenantId,
  type TenantTimelineId,
  type TimelineId,
} from '../domain/ids.ts';
export { formatLsn, type Lsn, parseLsn } from '../domain/lsn.ts';
export type { Membership } from '../domain/membership.ts';
export type { Term } from '../domain/term.ts';
export type { ControlFile } from '../safekeeper/control-file/control-file.ts';
export { decodeControlFile, encodeControlFile } from '../safekeeper/control-file/control-file-codec.ts';
export type { TimelineAnswer, TimelineStatus } from '../safekeeper/http-api/api.ts';
export { planRecovery, type RecoveryAdvice, type RecoveryQuestion, type ReplicaJudgement } from './plan-recovery.ts';
export { Safekeeper, type SafekeeperOptions } from './safekeeper.ts';
export { readSnapshot, type Snapshot } from './snapshot.ts';
export { findWalEnd } from './wal-end.ts';

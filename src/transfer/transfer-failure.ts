import { Failure } from '../base/failure.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import type { Generation, Membership } from '../domain/membership.ts';

/**
 * The HTTP status of each failure that a safekeeper's API distinguishes. The comments show how a safekeeper formats the
 * message. Any other reason is a 500 with the failure's message.
 */
export const TRANSFER_STATUS_BY_REASON = {
  /** `NotFound: <message>`. */
  TimelineNotFound: 404,
  /** `Conflict: <message>`. */
  TimelineDeleted: 409,
  /** `Conflict: <message>`. */
  CreationConflict: 409,
  /** `Conflict: <message>`. */
  GenerationConflict: 409,
  /** `Forbidden: <message>`. */
  MembershipForbidden: 403,
  /** The message in quotes. */
  NotAMember: 400,
} as const;

export function timelineNotFound(id: TenantTimelineId): Failure {
  return new Failure('TimelineNotFound', `timeline ${formatTenantTimelineId(id)} not found`, { retry: 'after-change' });
}

/** The timeline has a tombstone and cannot be read. */
export function timelineNotFoundDeleted(id: TenantTimelineId): Failure {
  return new Failure('TimelineNotFound', `timeline ${formatTenantTimelineId(id)} deleted`, { retry: 'never' });
}

/** The timeline has a tombstone and cannot be installed. */
export function timelineDeleted(id: TenantTimelineId): Failure {
  return new Failure('TimelineDeleted', `Timeline ${formatTenantTimelineId(id)} deleted`, { retry: 'never' });
}

/** Another creation or installation of the timeline is in its last phase; it may still fail. */
export function creationInProgress(id: TenantTimelineId): Failure {
  return new Failure('CreationInProgress', `Timeline ${formatTenantTimelineId(id)} creation is in progress`);
}

export function deletionInProgress(id: TenantTimelineId): Failure {
  return new Failure('DeletionInProgress', `Timeline ${formatTenantTimelineId(id)} deletion is in progress`);
}

/** Something is in the place of the timeline's directory, and must not be overwritten. */
export function timelineNotLoaded(id: TenantTimelineId): Failure {
  return new Failure(
    'TimelineNotLoaded',
    `Timeline ${formatTenantTimelineId(id)} exists on disk, but wasn't loaded on startup`,
    { retry: 'after-change' },
  );
}

export function generationConflict(message: string): Failure {
  return new Failure('GenerationConflict', message, { retry: 'after-change' });
}

/** The donor has a newer configuration than the request. */
export function donorGenerationConflict(
  id: TenantTimelineId,
  requested: Generation,
  found: Generation,
  host: string,
): Failure {
  return generationConflict(
    `cannot pull timeline with generation ${requested}: timeline ${id.timelineId} already exists with generation ${found} on ${host}`,
  );
}

/** A snapshot archive that is wrong or incomplete. `problem` follows "the snapshot is refused: ". */
export function invalidSnapshot(problem: string, cause?: unknown): Failure {
  return new Failure('InvalidSnapshot', `the snapshot is refused: ${problem}`, { cause });
}

/** Formats a configuration as safekeepers do: `gen=5, members=([id=1, ep=host:5471]), new_members=none`. */
export function describeMembership(membership: Membership): string {
  const describe = (members: Membership['members']) =>
    `(${members.map((member) => `[id=${member.id}, ep=${member.host}:${member.pgPort}]`).join(', ')})`;
  const newMembers = membership.newMembers === null ? 'none' : describe(membership.newMembers);
  return `gen=${membership.generation}, members=${describe(membership.members)}, new_members=${newMembers}`;
}

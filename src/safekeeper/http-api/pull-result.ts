import * as z from 'zod';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Membership } from '../../domain/membership.ts';
import type { HttpResponse } from '../../http/client.ts';
import { parseErrorMessage } from './api.ts';
import { membershipToJson } from '../control-file/control-file-json.ts';
import { parseResponse } from './wire.ts';

/** `POST /v1/pull_timeline`. */
export interface PullRequest {
  readonly timeline: TenantTimelineId;
  /** URLs of the possible donors, as the recipient reaches them. */
  readonly hosts: readonly string[];
  /** The configuration to install. Without it the copy keeps the donor's; older safekeepers ignore it. */
  readonly membership?: Membership;
}

/**
 * Result of a pull. `message` is the recipient's error message, if it sent one. For `TooFewAnswers`, the likely cause
 * is appended, because the recipient's message does not name it.
 */
export type PullResult =
  /** `host` is the chosen donor as given in the request. */
  | { readonly kind: 'Pulled'; readonly host: string }
  /**
   * The recipient already has the timeline, so nothing was pulled. The existing replica adopts the request's
   * configuration if that has a higher generation.
   */
  | { readonly kind: 'AlreadyExists' }
  | { readonly kind: PullRefusal; readonly message: string }
  /** An unknown response. */
  | { readonly kind: 'Failed'; readonly message: string };

type PullRefusal =
  | 'CreationInProgress'
  | 'Deleted'
  | 'ExistsOnDisk'
  | 'NotMember'
  | 'DonorHigherGeneration'
  | 'DonorStreamBroke'
  | 'TooFewAnswers';

const EXISTS_ON_DISK = /exists on disk, but wasn't loaded/;

/**
 * Whether the message of a failed pull or creation says that the safekeeper has a directory for the timeline, but has
 * not loaded it. That directory is a seal or a damaged replica.
 */
export function existsOnDisk(message: string): boolean {
  return EXISTS_ON_DISK.test(message);
}

/**
 * Refusals are recognized by their messages, because the HTTP status depends on the safekeeper's version. For example,
 * a tombstone gives 409 in current versions and 500 in older ones.
 */
const REFUSALS: ReadonlyArray<readonly [PullRefusal, RegExp]> = [
  ['CreationInProgress', /creation (is )?in progress/i],
  ['ExistsOnDisk', EXISTS_ON_DISK],
  ['NotMember', /is not (a )?member of it/],
  ['DonorHigherGeneration', /cannot pull timeline with generation \d+: .* already exists with generation \d+/],
  ['Deleted', /\bdeleted$/],
  ['TooFewAnswers', /^only got \d+ successful status responses/],
  [
    'DonorStreamBroke',
    /error decoding response body|error reading a body from connection|connection (was )?closed before/,
  ],
];

/** Removes trailing slashes from the donors' URLs. The recipient would treat a donor with one as not responding. */
export function pullRequestToJson({ timeline, hosts, membership }: PullRequest) {
  return {
    tenant_id: timeline.tenantId,
    timeline_id: timeline.timelineId,
    http_hosts: hosts.map((host) => host.replace(/\/+$/, '')),
    ...(membership === undefined ? {} : { mconf: membershipToJson(membership) }),
  };
}

/**
 * Appended to the error `TooFewAnswers`. When a donor refuses the recipient, the recipient reports only that it got too
 * few responses. The donor's actual response is only in the recipient's log.
 */
const TOO_FEW_ANSWERS_CAUSE =
  "the recipient could not read the donor's status, which it asks for with its own token and certificates: " +
  'start the recipient with --auth-token-path (safekeepers since May 2025 do not read SAFEKEEPER_AUTH_TOKEN) ' +
  'and, for HTTPS, --ssl-ca-file, and make sure that it reaches the donor';

const pulledSchema = z.object({ safekeeper_host: z.string().nullable() });

/** Throws a Failure `UnexpectedAnswer` if the status is 200 but the body cannot be parsed. */
export function parsePullResult(response: HttpResponse): PullResult {
  if (response.status === 200) {
    const { safekeeper_host: host } = parseResponse(pulledSchema, 'pull', response.text);
    return host === null ? { kind: 'AlreadyExists' } : { kind: 'Pulled', host };
  }
  const message = parseErrorMessage(response.text);
  if (message === undefined) return { kind: 'Failed', message: `responded ${response.status} without a message` };
  const refusal = REFUSALS.find(([, words]) => words.test(message.replace(/"$/, '')));
  const kind = refusal?.[0] ?? 'Failed';
  return { kind, message: kind === 'TooFewAnswers' ? `${message} (${TOO_FEW_ANSWERS_CAUSE})` : message };
}

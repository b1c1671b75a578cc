import { Failure, type Retry } from '../base/failure.ts';
import { isObject, parseJson } from '../base/json.ts';

/**
 * An unsuccessful response of the API server. `reason` comes from its Status object (`NotFound`, `AlreadyExists`,
 * `Conflict`, `Invalid`, `Expired`, `TooManyRequests`, …), `code` is the HTTP status.
 */
export class KubeApiError extends Failure {
  readonly code: number;
  /** Wait that the server asks for before the next attempt. */
  readonly retryAfterMs: number | undefined;
  /** Fields with their problems, if the server names them. */
  readonly causes: readonly ApiErrorCause[];

  constructor(
    code: number,
    reason: string,
    message: string,
    retryAfterMs?: number,
    causes: readonly ApiErrorCause[] = [],
  ) {
    super(reason, message, { retry: retryOf(code) });
    this.code = code;
    this.retryAfterMs = retryAfterMs;
    this.causes = causes;
  }
}

/** `field` is a path like `spec.safekeepers[0].url`. */
export interface ApiErrorCause {
  readonly reason: string;
  readonly field: string;
}

export type ApiReason = 'NotFound' | 'AlreadyExists' | 'Conflict' | 'Invalid' | 'Expired' | 'Forbidden' | 'BadRequest';

export function isApiError(error: unknown, reason: ApiReason): error is KubeApiError {
  return error instanceof KubeApiError && error.reason === reason;
}

/** Parses the body of a failed call, which is a Status object unless a proxy responded. `what` names the call. */
export function apiErrorFromBody(code: number, body: string, what: string, retryAfter: unknown): KubeApiError {
  const status = parseStatus(body);
  const retryAfterMs = parseRetryAfterMs(retryAfter) ?? secondsOf(status);
  const reason = textOf(status, 'reason') ?? reasonOf(code);
  const message = `${what}: ${textOf(status, 'message') ?? `HTTP status ${code}`}`;
  return new KubeApiError(code, reason, message, retryAfterMs, causesOf(status));
}

/** Parses the Status object in a watch's ERROR message. */
export function apiErrorFromStatus(status: unknown, what: string): KubeApiError {
  const record = isObject(status) ? status : undefined;
  const code = typeof record?.code === 'number' ? record.code : 500;
  const reason = textOf(record, 'reason') ?? reasonOf(code);
  return new KubeApiError(code, reason, `${what}: ${textOf(record, 'message') ?? reason}`, secondsOf(record));
}

/** Parses a Retry-After header. Only a number of seconds is accepted, because the API server never sends a date. */
export function parseRetryAfterMs(header: unknown): number | undefined {
  return typeof header === 'string' && /^[0-9]{1,6}$/.test(header) ? Number(header) * 1_000 : undefined;
}

function parseStatus(body: string): Record<string, unknown> | undefined {
  try {
    const parsed: unknown = parseJson(body);
    return isObject(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

function textOf(status: Record<string, unknown> | undefined, field: string): string | undefined {
  const text = status?.[field];
  return typeof text === 'string' && text !== '' ? text : undefined;
}

function causesOf(status: Record<string, unknown> | undefined): ApiErrorCause[] {
  const details = status?.details;
  const causes = isObject(details) && Array.isArray(details.causes) ? (details.causes as unknown[]) : [];
  return causes.filter(isObject).map((cause) => ({
    reason: textOf(cause, 'reason') ?? '',
    field: textOf(cause, 'field') ?? '',
  }));
}

function secondsOf(status: Record<string, unknown> | undefined): number | undefined {
  const details = status?.details;
  const seconds = isObject(details) ? details.retryAfterSeconds : undefined;
  return typeof seconds === 'number' && seconds > 0 ? seconds * 1_000 : undefined;
}

function reasonOf(code: number): string {
  switch (code) {
    case 401:
      return 'Unauthorized';
    case 403:
      return 'Forbidden';
    case 404:
      return 'NotFound';
    case 409:
      return 'Conflict';
    case 410:
      return 'Expired';
    case 422:
      return 'Invalid';
    case 429:
      return 'TooManyRequests';
    default:
      return code >= 500 ? 'ServerError' : 'BadRequest';
  }
}

function retryOf(code: number): Retry {
  if (code === 400 || code === 405 || code === 415) return 'never';
  return code === 422 ? 'after-change' : 'backoff';
}

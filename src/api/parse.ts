import * as z from 'zod';
import { err, ok, type Result } from '../base/result.ts';
import { clusterSpecSchema, type ClusterSpec } from './cluster-spec.ts';
import { timelineSpecSchema, type TimelineSpec } from './timeline-spec.ts';
import { timelineStatusSchema, type SafekeeperTimelineStatus } from './timeline-status.ts';

/**
 * Why an object is invalid. The API server normally refuses invalid objects. But an object may have been stored before a validation rule
 * was added, or the installed CRD may still lack that rule.
 */
export interface SpecProblem {
  /** The path of the invalid field, such as `spec.safekeepers[0].url`. */
  readonly path: string;
  /** One sentence with the path and the accepted form. */
  readonly message: string;
}

type Parser<Part> = (object: unknown) => Result<Part, SpecProblem>;

/** Parses the spec of a SafekeeperCluster, with defaults and with durations in milliseconds. */
export const parseClusterSpec: Parser<ClusterSpec> = specParser(clusterSpecSchema);

/** Parses the spec of a SafekeeperTimeline, with defaults and with durations in milliseconds. */
export const parseTimelineSpec: Parser<TimelineSpec> = specParser(timelineSpecSchema);

const statusOrEmptySchema = timelineStatusSchema.prefault({});

/** Parses the status of a SafekeeperTimeline; a missing one is empty. */
export function parseTimelineStatus(object: unknown): Result<SafekeeperTimelineStatus, SpecProblem> {
  return parsePart(object, 'status', statusOrEmptySchema);
}

/**
 * Creates a parser that caches its results, because indexes and reconciles ask for each spec many times. The cache's key is the JavaScript
 * object of the spec, which is never modified.
 */
function specParser<Spec extends z.ZodType>(schema: Spec): Parser<z.output<Spec>> {
  const cache = new WeakMap<object, Result<z.output<Spec>, SpecProblem>>();
  return (object) => {
    const spec = (object as { readonly spec?: unknown } | undefined)?.spec;
    if (typeof spec !== 'object' || spec === null) return parsePart(object, 'spec', schema);
    const parsed = cache.get(spec) ?? parsePart(object, 'spec', schema);
    cache.set(spec, parsed);
    return parsed;
  };
}

function parsePart<Part extends z.ZodType>(
  object: unknown,
  part: 'spec' | 'status',
  schema: Part,
): Result<z.output<Part>, SpecProblem> {
  const value = typeof object === 'object' && object !== null && part in object ? Reflect.get(object, part) : undefined;
  const parsed = schema.safeParse(value, { error: describeTypeIssue });
  return parsed.success ? ok(parsed.data) : err(describeProblem(part, parsed.error));
}

/**
 * The message for a missing value or a wrong type, in fields that define no message of their own: objects, and strings without a pattern.
 */
function describeTypeIssue(issue: { readonly code?: string; readonly input?: unknown; readonly expected?: unknown }) {
  if (issue.code !== 'invalid_type') return undefined;
  return issue.input === undefined ? 'is required' : `must be of type ${String(issue.expected)}`;
}

/** Describes only the first problem. The next problem is reported once the first has been corrected. */
function describeProblem(part: string, error: z.ZodError): SpecProblem {
  const [issue] = error.issues;
  const path = [part, ...(issue?.path ?? [])]
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${String(step)}`))
    .join('')
    .slice(1);
  return { path, message: `${path} ${issue?.message ?? 'is not valid'}` };
}

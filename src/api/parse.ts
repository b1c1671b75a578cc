import * as z from 'zod';
import { err, ok, type Result } from '../base/result.ts';
import { clusterSpecSchema, type ClusterSpec } from './cluster-spec.ts';
import { timelineSpecSchema, type TimelineSpec } from './timeline-spec.ts';
import { timelineStatusSchema, type SafekeeperTimelineStatus } from './timeline-status.ts';

/**
 * Why an object is invalid. The API server refuses such objects, unless they or the CRD are older than the rule.
 */
export interface SpecProblem {
  /** `spec.safekeepers[0].url` */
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

/** Caches by the object's own spec, which nothing changes: indexes and reconciles ask for each spec many times. */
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

/** For values without their own message: objects, and texts without a form. */
function describeTypeIssue(issue: { readonly code?: string; readonly input?: unknown; readonly expected?: unknown }) {
  if (issue.code !== 'invalid_type') return undefined;
  return issue.input === undefined ? 'is required' : `must be of type ${String(issue.expected)}`;
}

/** Only the first problem; the next one appears when that is corrected. */
function describeProblem(part: string, error: z.ZodError): SpecProblem {
  const [issue] = error.issues;
  const path = [part, ...(issue?.path ?? [])]
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${String(step)}`))
    .join('')
    .slice(1);
  return { path, message: `${path} ${issue?.message ?? 'is not valid'}` };
}

import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { KubeApiError } from '../api-error.ts';
import { isObject } from '../../base/json.ts';
import type { ResourceType } from '../object.ts';

/** The gaps are forgotten after this time, and the full status is tried again, as the CRD may have been updated. */
const KNOWN_FOR_MS = 10 * 60_000;
const GAPS_MAX = 100;
/** If a longer value is refused, the value is not remembered. Its field is then left out whatever it contains. */
const VALUE_CHARS_MAX = 256;

/**
 * Tracks the *gaps* of an outdated CRD: the status fields and values that the operator writes, but the installed CRD
 * does not know. These parts are left out of later writes. Otherwise the API server would refuse the whole status, and
 * everything that depends on the status would stop. The stored paths have no list indexes.
 */
export class CrdGaps {
  private readonly type: ResourceType;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly log: Logger;
  /** `path`, or `path=value` when only this value is refused. */
  private readonly unknown = new Set<string>();
  /** Paths of fields that the CRD requires. If such a field is left out, the object around it must be left out too. */
  private readonly required = new Set<string>();
  /** Problems that were logged already. */
  private readonly logged = new Set<string>();
  private sinceMs = 0;

  constructor(type: ResourceType, clock: Pick<Clock, 'monotonicMs'>, log: Logger) {
    this.type = type;
    this.clock = clock;
    this.log = log;
  }

  /** One sentence for people, or undefined when the CRD knows everything. */
  get problem(): string | undefined {
    if (this.unknown.size === 0) return undefined;
    const parts = [...this.unknown].sort().join(', ');
    return `The CRD of ${this.type.kind} on the API server is older than this operator and does not know ${parts}.`;
  }

  /** The status without the unknown parts. */
  without<Status>(status: Status): Status {
    if (this.unknown.size === 0) return status;
    if (this.clock.monotonicMs() - this.sinceMs > KNOWN_FOR_MS) {
      this.unknown.clear();
      this.required.clear();
      return status;
    }
    return (this.strip(status, 'status') ?? {}) as Status;
  }

  /**
   * Learns gaps from the error with which the API server has refused `status`. Returns true if there was a new gap, so
   * that a retry without it may succeed.
   */
  learn(error: unknown, status: unknown): boolean {
    if (!(error instanceof KubeApiError)) return false;
    const before = this.unknown.size + this.required.size;
    if (before >= GAPS_MAX) return false;
    for (const [, path = ''] of error.message.matchAll(/\.(status[^\s:]*): field not declared in schema/g)) {
      this.unknown.add(withoutIndexes(path));
    }
    for (const { reason, field } of error.causes) {
      if (!field.startsWith('status.')) continue;
      const path = withoutIndexes(field);
      const value = JSON.stringify(valueAt({ status }, field));
      if (reason === 'FieldValueRequired') this.required.add(path);
      else if (value !== undefined) this.unknown.add(value.length > VALUE_CHARS_MAX ? path : `${path}=${value}`);
    }
    if (this.unknown.size + this.required.size === before) return false;
    if (before === 0) this.sinceMs = this.clock.monotonicMs();
    const parts = [...this.unknown].filter((part) => !this.logged.has(part));
    for (const part of parts) this.logged.add(part);
    if (parts.length > 0) {
      this.log.warn(
        { resource: this.type.plural, parts },
        'The CRD is older than this operator. The operator does not write the status fields that the CRD does not know',
      );
    }
    return true;
  }

  /** Undefined when nothing is left. */
  private strip(value: unknown, path: string): unknown {
    if (this.unknown.has(path) || this.unknown.has(`${path}=${JSON.stringify(value)}`)) return undefined;
    if (Array.isArray(value)) return value.map((item) => this.strip(item, path)).filter((item) => item !== undefined);
    if (!isObject(value)) return value;
    const kept: Record<string, unknown> = {};
    for (const [name, child] of Object.entries(value)) {
      const rest = this.strip(child, `${path}.${name}`);
      if (rest !== undefined) kept[name] = rest;
      else if (this.required.has(`${path}.${name}`)) return undefined;
    }
    return kept;
  }
}

/** `status.replicas[0].state` and `status.replicas[safekeeperId=1].state` are the same field. */
function withoutIndexes(path: string): string {
  return path.replaceAll(/\[[^\]]*\]/g, '');
}

/** The value at a path like `status.replicas[0].state`. */
function valueAt(root: unknown, path: string): unknown {
  return path.split(/[.[\]]+/).reduce<unknown>((value, step) => {
    if (step === '') return value;
    if (Array.isArray(value)) return value[Number(step)];
    return isObject(value) ? value[step] : undefined;
  }, root);
}

/** The only excuses for a failed check. docs/internals/safety.md states each under this name. */
export const ASSUMPTIONS = [
  'No vote without history',
  'A rollback shows',
  'A timeline was seen',
  'Members were seen',
  'A deletion was seen',
  'A compute shows itself',
  'A write shows',
  'Gone is gone',
  'A donor lasts for its copy',
  'Clocks agree',
] as const;

export type Assumption = (typeof ASSUMPTIONS)[number];

/** Assumptions that a check rests on, and whether each holds in this case. */
export type Premises = Partial<Record<Assumption, boolean>>;

export interface Finding {
  /** The same for all failures of one check. */
  readonly kind: string;
  readonly detail: string;
  readonly assuming?: Premises;
}

/** What the checks have found in one history. */
export class Findings {
  /** The first detail of each kind. */
  readonly failures = new Map<string, string>();
  readonly excuses = new Set<Assumption>();
  /** Assumptions that the set-up itself has to keep true. */
  readonly barred = new Set<Assumption>();
  private readonly excused = new Set<string>();
  private readonly trace: ((line: string) => void) | undefined;

  constructor(trace: ((line: string) => void) | undefined) {
    this.trace = trace;
  }

  excuseFor({ assuming = {} }: Finding): Assumption | undefined {
    return ASSUMPTIONS.find((name) => assuming[name] === false && !this.barred.has(name));
  }

  add(findings: Iterable<Finding>): void {
    for (const finding of findings) {
      const excuse = this.excuseFor(finding);
      if (excuse !== undefined) {
        this.excuses.add(excuse);
        if (!this.excused.has(finding.kind)) this.trace?.(`EXCUSED by "${excuse}": ${finding.kind}: ${finding.detail}`);
        this.excused.add(finding.kind);
      } else if (!this.failures.has(finding.kind)) {
        this.failures.set(finding.kind, finding.detail);
        this.trace?.(`FAILED ${finding.kind}: ${finding.detail}`);
      }
    }
  }
}

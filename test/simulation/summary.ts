import { GRADES, gradeOf } from './checks/grades.ts';
import type { Entry } from './entries.ts';
import type { Outcome } from './play.ts';

/** What a campaign keeps of a history. */
export interface Verdict extends Pick<Outcome, 'excuses' | 'counts'> {
  /** The first of the worst grade. Later failures mostly follow from it. */
  readonly failure: { readonly kind: string; readonly detail: string } | undefined;
  readonly isRecommended: boolean;
}

const SEEDS_SHOWN = 12;

/** Adds up the verdicts of a campaign. */
export class Summary {
  /** By the kind of their failure. */
  readonly failing = new Map<string, Entry[]>();
  /** Second best, or known. They do not fail the campaign. */
  private readonly tolerated = new Map<string, Entry[]>();
  private readonly grades = new Map(GRADES.map((grade) => [grade, 0]));
  private readonly excused = new Map<string, number>();
  private readonly total = { histories: 0, failed: 0, seconds: 0, requests: 0, fences: 0, copies: 0 };
  private readonly recommended = { histories: 0, clean: 0 };
  private readonly others = { histories: 0, clean: 0 };
  private readonly knownSeeds: ReadonlyMap<number, string>;

  constructor(knownSeeds: ReadonlyMap<number, string>) {
    this.knownSeeds = knownSeeds;
  }

  get count(): number {
    return this.total.histories;
  }

  get progress(): string {
    return `${this.total.histories} histories, ${this.total.failed} failed`;
  }

  add(entry: Entry, { failure, excuses, counts, isRecommended }: Verdict): void {
    const { total, excused, failing } = this;
    total.histories++;
    for (const name of ['seconds', 'requests', 'fences', 'copies'] as const) total[name] += counts[name];
    for (const name of excuses) excused.set(name, (excused.get(name) ?? 0) + 1);
    const group = isRecommended ? this.recommended : this.others;
    group.histories++;
    if (failure === undefined && excuses.size === 0) group.clean++;
    if (failure === undefined) return;
    const { kind } = failure;
    const grade = gradeOf(kind);
    this.grades.set(grade, this.grades.get(grade)! + 1);
    if (grade !== 'Second best') total.failed++;
    const list = grade === 'Second best' || this.knownSeeds.get(entry.seed ?? 0) === kind ? this.tolerated : failing;
    list.set(kind, [...(list.get(kind) ?? []), entry]);
  }

  lines(): string[] {
    const { total, recommended, others } = this;
    const work = `${(total.seconds / 3_600).toFixed(1)} hours, ${total.requests} requests, ${total.fences} raised terms, ${total.copies} copies`;
    return [
      ...[...this.excused].map(([name, count]) => `Outside the assumption "${name}": ${count} histories`),
      ...[...this.tolerated].map(
        ([kind, all]) =>
          `${gradeOf(kind) === 'Second best' ? 'Second best' : 'KNOWN'} ${all.length} times, ${kind}:${listOf(all)}`,
      ),
      ...[...this.failing].map(([kind, all]) => `FAILED ${all.length} times, ${kind}:${listOf(all)}`),
      [...this.grades].map(([grade, count]) => `${grade}: ${count}`).join(', '),
      `Passed without any excuse: ${recommended.clean} of ${recommended.histories} histories with the recommended set-up, ${others.clean} of ${others.histories} others`,
      `${total.failed} of ${total.histories} histories failed (${work})`,
    ];
  }
}

function listOf(entries: readonly Entry[]): string {
  const seeds = entries.flatMap(({ seed }) => seed ?? []);
  if (seeds.length > 0) return ` SEEDS=${seeds.slice(0, SEEDS_SHOWN).join()}`;
  return entries.map(({ title }) => `\n  ${title}`).join('');
}

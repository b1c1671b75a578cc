import { Argument } from 'commander';

/**
 * Which objects shell completion offers for an argument. `any`: all clusters and timelines. `proposed`: timelines with
 * a proposal that waits for `approve`. `forced`: timelines with a proposal that waits for `force-donor`.
 */
export type CompletedNames = 'any' | 'proposed' | 'forced';

/** An argument that names clusters or timelines. Shell completion offers their names for it. */
export class NameArgument extends Argument {
  readonly completes: CompletedNames;

  constructor(name: string, description: string, completes: CompletedNames) {
    super(name, description);
    this.completes = completes;
  }
}

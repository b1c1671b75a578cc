import type { Holder } from '../history/windows.ts';
import type { PageserverPosition } from './pageserver.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Present } from './present.ts';
import type { PageserverRescueIn } from './rescue.ts';
import type { Seed } from './seed.ts';

// What the phases of a rescue with seeds know.

export type Reseeding = PageserverRescueIn<
  'Uploading' | 'Feeding' | 'Probing' | 'Replaying' | 'Finalizing' | 'Seeding'
>;

/** The input of each such phase, once the pageserver and all members have responded. */
export interface Scene<Current extends Reseeding = Reseeding> {
  readonly input: RescueInput;
  readonly rescue: Current;
  readonly position: PageserverPosition;
  readonly present: readonly Present[];
  readonly replicas: readonly Holder[];
  /** The replica that this phase creates. */
  readonly seed: Seed;
}

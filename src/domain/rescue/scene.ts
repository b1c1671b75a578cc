import type { Holder } from '../history/windows.ts';
import type { PageserverPosition } from './pageserver.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Present } from './present.ts';
import type { PageserverRescueIn } from './rescue.ts';
import type { Seed } from './seed.ts';

// The input for the phases in which a rescue prepares and creates seeds.

export type Reseeding = PageserverRescueIn<
  'Uploading' | 'Feeding' | 'Probing' | 'Replaying' | 'Finalizing' | 'Seeding'
>;

/** The input for a phase that prepares or creates seeds, once the pageserver and all members have responded. */
export interface Scene<Current extends Reseeding = Reseeding> {
  readonly input: RescueInput;
  readonly rescue: Current;
  readonly position: PageserverPosition;
  readonly present: readonly Present[];
  readonly replicas: readonly Holder[];
  /** The replica that this phase creates. */
  readonly seed: Seed;
}

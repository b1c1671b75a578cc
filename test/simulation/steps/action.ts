import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';

/** What a step is aimed at. An action uses what it needs. */
export interface Target {
  readonly safekeeper: Safekeeper;
  readonly timeline: Timeline;
  readonly pick: <const Item>(items: readonly Item[]) => Item;
}

/** Does something to the world and says what, or returns nothing where it makes no sense now. */
export type Action = (world: World, target: Target) => string | undefined | Promise<string | undefined>;

export type Actions = Readonly<Record<string, Action>>;

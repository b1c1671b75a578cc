import type { Setup } from './setup.ts';

/** Whether the world is set up as the manual recommends. */
export function isRecommended(setup: Setup): boolean {
  return setup.isProtected && setup.volume === 'Claim';
}

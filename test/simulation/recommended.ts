import type { Setup } from './setup.ts';

/** What the README installs: the settings that `check` prints, on persistent volumes, before anything has gone wrong. */
export function isRecommended({ isProtected, failurePolicy, restartPods, volume, installedLate }: Setup): boolean {
  return isProtected && failurePolicy === 'Fail' && restartPods && volume === 'Claim' && !installedLate;
}

// To make a pageserver upload soon, a rescue shortens the tenant's `checkpoint_timeout` to about `1s 1ms`. No person would choose that
// value, so the operator recognizes it as its own. A few extra micro- and nanoseconds encode the tenant's original setting. So any operator
// process can put the original setting back, even if the rescue's SafekeeperTimeline is gone.

const FORCED = /^1s 1ms(?: (\d+)us)?(?: (\d+)ns)?$/;
const SECONDS = { days: 86_400, day: 86_400, h: 3_600, m: 60, s: 1 } as const;
const NANOSECONDS_MAX = 999_999;

export function isForced(setting: string): boolean {
  return FORCED.test(setting);
}

/**
 * Returns the short `checkpoint_timeout` that forces a pageserver to upload. The tenant's original setting (`own`, empty if there is none)
 * is encoded in the result's micro- and nanoseconds, so that it can be put back later. That works only for whole seconds, up to 11 days.
 */
export function forcedInPlaceOf(own: string): string {
  const noted = own === '' ? 1 : secondsOf(own) + 2;
  const parts = noted <= NANOSECONDS_MAX ? [`${Math.floor(noted / 1_000)}us`, `${noted % 1_000}ns`] : [];
  return ['1s 1ms', ...parts.filter((part) => !part.startsWith('0'))].join(' ');
}

/** Decodes the tenant's original `checkpoint_timeout` from the short value that a rescue has set. Undefined if none is encoded. */
export function replacedBy(setting: string): string | undefined {
  const [, micro = 0, nano = 0] = FORCED.exec(setting) ?? [];
  const seconds = Number(micro) * 1_000 + Number(nano) - 2;
  if (seconds < 0) return seconds === -1 ? '' : undefined;
  const parts = [`${Math.floor(seconds / 3_600)}h`, `${Math.floor(seconds / 60) % 60}m`, `${seconds % 60}s`];
  return parts.filter((part) => !part.startsWith('0')).join(' ') || '0s';
}

function secondsOf(duration: string): number {
  const each = duration.split(' ').map((part) => {
    const [, count, unit] = /^(\d+)(days?|[hms])$/.exec(part) ?? [];
    return Number(count) * SECONDS[unit as keyof typeof SECONDS];
  });
  return each.reduce((sum, seconds) => sum + seconds);
}

import type { Time } from '../machine/time.ts';

/** For how long conditions have been true without interruption. */
export class Spells {
  private readonly time: Time;
  private readonly sinceMs = new Map<string, number>();

  constructor(time: Time) {
    this.time = time;
  }

  /** Notes whether the condition is true now, and returns {@link seconds}. */
  track(name: string, isTrue: boolean): number {
    if (!isTrue) this.sinceMs.delete(name);
    else if (!this.sinceMs.has(name)) this.sinceMs.set(name, this.time.nowMs);
    return this.seconds(name);
  }

  seconds(name: string): number {
    return (this.time.nowMs - (this.sinceMs.get(name) ?? this.time.nowMs)) / 1_000;
  }
}

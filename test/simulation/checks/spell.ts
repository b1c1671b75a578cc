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

/** When conditions were last true. */
export class Lately {
  private readonly time: Time;
  private readonly lastMs = new Map<string, number>();

  constructor(time: Time) {
    this.time = time;
  }

  note(name: string, isTrue: boolean): void {
    if (isTrue) this.lastMs.set(name, this.time.nowMs);
  }

  was(name: string, withinS: number): boolean {
    return this.time.nowMs - (this.lastMs.get(name) ?? -Infinity) <= withinS * 1_000;
  }
}

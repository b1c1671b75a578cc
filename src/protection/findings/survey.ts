import { describeError } from '../../base/failure.ts';
import { formatTenantTimelineId } from '../../domain/ids.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import { walPageMagic } from '../../safekeeper/wal/wal-page.ts';

/** The facts about one running safekeeper that decide whether lost replicas could be restored. */
export interface Survey {
  readonly dataDirectory?: string | undefined;
  /** Whether the safekeeper's Neon build is from before July 2025. Such a build is recognized by not reporting its free disk space. */
  readonly isOld?: boolean;
  readonly timelines?: {
    readonly count: number;
    readonly lacksGenerations: boolean;
    /** The timeline for which a copy would have to transfer the most WAL segments. */
    readonly longest: { readonly name: string; readonly segments: number };
    /**
     * The first timeline with a Postgres version whose WAL `restore` cannot read. Timelines with membership generations are left out,
     * because their lost replicas can be restored without `restore`.
     */
    readonly unreadable?: { readonly name: string; readonly pgVersion: number } | undefined;
  };
  /** Why some of the fields above could not be read. */
  readonly problem?: string;
}

/** Asks a safekeeper for its settings and its timelines. It reads no WAL, and never throws. */
export async function survey(client: SafekeeperClient, signal: AbortSignal): Promise<Survey> {
  let found: Survey = {};
  try {
    found = { dataDirectory: await client.dataDirectory(signal) };
    found = { ...found, isOld: (await client.filesystemUsage(signal)) === undefined };
    const timelines = { count: 0, lacksGenerations: false, longest: { name: '', segments: 0 } };
    let unreadable: NonNullable<Survey['timelines']>['unreadable'];
    for await (const batch of client.listActivity(signal)) {
      for (const timeline of batch) {
        timelines.count++;
        timelines.lacksGenerations ||= timeline.membership.generation === 0;
        const { pgVersion, membership } = timeline;
        if (pgVersion !== 0 && membership.generation === 0 && walPageMagic(pgVersion) === undefined)
          unreadable ??= { name: formatTenantTimelineId(timeline), pgVersion };
        if (timeline.walSegments > timelines.longest.segments)
          timelines.longest = { name: formatTenantTimelineId(timeline), segments: timeline.walSegments };
      }
    }
    return { ...found, timelines: { ...timelines, unreadable } };
  } catch (error) {
    return { ...found, problem: describeError(error) };
  }
}

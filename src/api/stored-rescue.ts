import { INVALID_LSN, parseLsn } from '../domain/lsn.ts';
import { INVALID_GENERATION } from '../domain/membership.ts';
import { lostBytesOf } from '../domain/rescue/rescue-plan.ts';
import {
  type CommonFacts,
  type Detour,
  type Ended,
  hasReplayed,
  type PageserverRescue,
  type Rescue,
  shownPhaseOf,
  type SurvivorRescue,
} from '../domain/rescue/rescue.ts';
import { INITIAL_TERM, parseTerm } from '../domain/term.ts';
import { FINGERPRINT, GENERATION } from './baseline-codecs.ts';
import { toSafekeeperId } from './fields.ts';
import type { RescueEntry, RescueNotes } from './rescue.ts';
import { boundPartsOf, planEntry, toCount } from './stored-plan.ts';

// Converts between the state of a rescue and its stored form in `status.rescue` and `status.internal.rescue`. All releases use the same
// stored form. It differs from the state in two points:
// - It has no field `way`. If `survivor` is set, the rescue copies a survivor. Otherwise the rescue creates seeds.
// - It has no phase `Finalizing`. That phase is stored as `Uploading`, with `isReplayed` set.

export interface StoredRescue {
  readonly entry: RescueEntry;
  readonly notes: RescueNotes;
}

type Begun = RescueEntry & { readonly phase: Exclude<RescueEntry['phase'], 'Planned'> };

export function storeRescue(rescue: Rescue): StoredRescue {
  const plan =
    rescue.way === 'Survivor'
      ? { ...rescue, source: undefined, deletes: [], readsPartialSegments: false }
      : { ...rescue, survivor: undefined };
  const {
    term = INITIAL_TERM,
    compute,
    keepsEmptyRecords,
  } = (rescue.way === 'Survivor' ? rescue.detour : rescue) ?? {};
  const isReplayed = hasReplayed(rescue);
  const lastCommits = rescue.way === 'Pageserver' ? rescue.lastCommits : undefined;
  // Once the pageserver has read the WAL in remote storage, `lsn` includes the usable part of that WAL, so `remoteLsn` is ignored. If the
  // compute has resumed, it has sent all WAL after `lsn` again, so only the replaced bytes are lost.
  const lostBytes =
    compute === 'Resumed'
      ? rescue.replacedBytes
      : lostBytesOf(isReplayed ? { ...rescue, remoteLsn: undefined } : rescue);
  return {
    entry: {
      ...planEntry(plan),
      walLostBytes: toCount(lostBytes),
      phase: shownPhaseOf(rescue),
      startedAt: new Date(rescue.startedMs).toISOString(),
      since: new Date(rescue.sinceMs).toISOString(),
      checkpointTimeout: rescue.checkpointTimeout,
      isReplayed: isReplayed || undefined,
      term: String(term),
      compute,
      refusal: rescue.phase === 'Retired' ? rescue.refusal : undefined,
    },
    notes: {
      keepsEmptyRecords: keepsEmptyRecords === true || undefined,
      hadQuorum: ('hadQuorum' in rescue && rescue.hadQuorum) || undefined,
      ownTerm: 'ownTerm' in rescue ? rescue.ownTerm?.toString() : undefined,
      generation: rescue.way === 'Pageserver' && rescue.generation > 0 ? String(rescue.generation) : undefined,
      lastCommits:
        lastCommits === undefined ? undefined : (FINGERPRINT.toEntry(lastCommits) as RescueNotes['lastCommits']),
    },
  };
}

/**
 * Reads a rescue from the status. Returns undefined if there is none, or if it is only a plan that waits for a person's decision.
 *
 * An entry can contradict itself, for example with the phase `Copying` but without a survivor. No release stores such an entry. It counts
 * as an abandoned rescue, because it does not show what was decided.
 */
export function rescueOf(entry: RescueEntry | undefined, notes: RescueNotes = {}): Rescue | undefined {
  if (entry === undefined || entry.phase === 'Planned') return undefined;
  const begun = { ...entry, phase: entry.phase };
  return entry.survivor === undefined
    ? pageserverRescueOf(begun, notes)
    : survivorRescueOf(begun, entry.survivor, notes);
}

function survivorRescueOf(entry: Begun, survivor: number, notes: RescueNotes): SurvivorRescue {
  const { phase } = entry;
  const learned = learnedOf(entry, notes);
  const { term, compute, keepsEmptyRecords, isReplayed } = learned;
  const hasLearned = term !== INITIAL_TERM || compute !== undefined || keepsEmptyRecords || isReplayed;
  const facts = {
    ...commonFactsOf(entry),
    way: 'Survivor',
    survivor: toSafekeeperId(survivor),
    detour: hasLearned ? learned : undefined,
  } as const;
  if (phase === 'Uploading') return { ...facts, phase };
  const hadQuorum = notes.hadQuorum === true;
  if (phase === 'Copying' || phase === 'Done') return { ...facts, phase, hadQuorum };
  return { ...facts, ...endOf(entry), hadQuorum };
}

function pageserverRescueOf(entry: Begun, notes: RescueNotes): PageserverRescue {
  const { phase } = entry;
  const { isReplayed, ...learned } = learnedOf(entry, notes);
  const facts = {
    ...commonFactsOf(entry),
    ...learned,
    way: 'Pageserver',
    source: entry.source === undefined ? undefined : toSafekeeperId(entry.source),
    deletes: entry.deletes.map(toSafekeeperId),
    readsPartialSegments: entry.readsPartialSegments === true,
    lastCommits: FINGERPRINT.fromEntry(notes.lastCommits),
    generation: GENERATION.fromEntry(notes.generation) ?? INVALID_GENERATION,
  } as const;
  const { source, remoteLsn } = facts;
  const ownTerm = parseTerm(notes.ownTerm ?? '');
  // The phase `Feeding` needs `source`, and `Replaying` needs `remoteLsn`. If that field is missing, the rescue goes back to waiting for
  // the pageserver's upload. From there it finds the source or the WAL in remote storage again.
  const upload = { ...facts, phase: isReplayed ? 'Finalizing' : 'Uploading' } as const;
  switch (phase) {
    case 'Uploading':
      return upload;
    case 'Feeding':
      return source === undefined ? upload : { ...facts, phase, source, isReplayed };
    case 'Probing':
      return { ...facts, phase };
    case 'Replaying':
      return remoteLsn === undefined ? upload : { ...facts, phase, remoteLsn };
    case 'Seeding':
    case 'Resuming':
      return { ...facts, phase, isReplayed };
    case 'Appending':
    case 'Done':
      return { ...facts, phase, isReplayed, ownTerm };
    case 'Copying':
    case 'Abandoned':
    case 'Retired':
      return { ...facts, ...endOf(entry), isReplayed, ownTerm };
  }
}

function commonFactsOf(entry: RescueEntry): CommonFacts {
  return {
    ...boundPartsOf(entry),
    lsn: parseLsn(entry.lsn) ?? INVALID_LSN,
    remoteLsn: parseLsn(entry.remoteLsn ?? ''),
    unusedRemoteLsn: parseLsn(entry.unusedRemoteLsn ?? ''),
    hasCompute: entry.hasCompute,
    replacedBytes: BigInt(entry.walReplacedBytes ?? 0),
    absent: entry.absent.map(toSafekeeperId),
    startedMs: Date.parse(entry.startedAt ?? entry.since ?? '') || 0,
    sinceMs: Date.parse(entry.since ?? '') || 0,
    checkpointTimeout: entry.checkpointTimeout,
  };
}

function learnedOf({ term = '', compute, isReplayed = false }: RescueEntry, notes: RescueNotes): Detour {
  const keepsEmptyRecords = notes.keepsEmptyRecords === true;
  return { term: parseTerm(term) ?? INITIAL_TERM, compute, keepsEmptyRecords, isReplayed };
}

function endOf({ phase, refusal }: RescueEntry): Ended {
  return phase === 'Retired' ? { phase, refusal } : { phase: 'Abandoned' };
}

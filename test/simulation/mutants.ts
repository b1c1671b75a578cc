import type { Edit } from './bundle.ts';
import type { Kind } from './history.ts';
import type { Setup } from './setup.ts';

/** A rule of docs/internals/safety.md, switched off. */
export interface Mutant {
  readonly edits: readonly Edit[];
  /** The check that has to notice. */
  readonly fails: string;
  /** To save time, only random histories with all these kinds of steps are played. */
  readonly needs: readonly Kind[];
  readonly suits?: (setup: Setup) => boolean;
}

/** Makes an exported function return this, whatever it is asked. */
function stub(file: string, name: string, result: string): Edit {
  return [
    `domain/${file}.ts`,
    `export function ${name}(`,
    `export const ${name} = (...given) => (${result});\nfunction unused_${name}(`,
  ];
}

export const MUTANTS: Readonly<Record<string, Mutant>> = {
  'The witness bound': {
    edits: [stub('membership', 'witnessBound', '1'), stub('recovery/storm-brake', 'stormBrake', 'undefined')],
    fails: 'a copy lacks commits',
    needs: ['wipeWhileOneLags', 'wipe'],
  },
  'The fence': {
    edits: [stub('recovery/fence', 'fenceTerm', 'given[0]')],
    fails: 'a compute counts WAL that a copy lacks',
    needs: ['wipeAhead'],
  },
  'The most advanced donor': {
    edits: [stub('recovery/recovery-intent', 'possibleDonors', '[...given[0]]')],
    fails: 'a copy lacks commits',
    needs: ['wipeWhileOneLags'],
  },
  'Old votes': {
    edits: [stub('recovery/fence', 'fenceTerm', '0n')],
    fails: 'a copy can vote twice',
    needs: ['wipeAfterVote'],
  },
  'The final read': {
    edits: [
      stub(
        'recovery/recovery-confirm',
        'confirmIntent',
        `{ kind: 'Confirmed', floor: 0n, highestTerm: 0n, expected: given[0].planned, donor: { id: given[0].donor, status: given[0].planned } }`,
      ),
    ],
    fails: 'a compute counts WAL that a copy lacks',
    needs: ['wipeAhead', 'refuseWrites'],
  },
  'No witness without its WAL': {
    edits: [['domain/replicas/replica-state.ts', "disk?.kind === 'Missing'", 'false']],
    fails: 'a copy lacks WAL files',
    needs: ['damageWal', 'wipe'],
  },
  'Deleted means deleted': {
    edits: [stub('members/deletion', 'deletersOf', '[]')],
    fails: 'a deleted timeline returns',
    needs: ['beginDeletion', 'expireTombstones'],
  },
  'No resurrection': {
    edits: [stub('members/ownership', 'askController', 'undefined')],
    fails: 'a deleted timeline returns',
    needs: ['beginDeletion', 'expireTombstones'],
    suits: ({ storageController, timelines }) => storageController && timelines > 1,
  },
  'Replaced safekeepers': {
    edits: [stub('members/replacement', 'findReturned', 'undefined')],
    fails: '"Safe" while a replaced safekeeper runs',
    needs: ['replace', 'replacedReturns'],
    suits: ({ generations, safekeepers }) => generations === 'None' && safekeepers === 3,
  },
  'Hollow replicas': {
    edits: [
      ['domain/replicas/replica-state.ts', 'hollow !== undefined', 'false'],
      stub('replicas/baseline', 'judgeByCommits', 'given[1]'),
      stub('replicas/baseline', 'judgeByBaseline', 'given[1]'),
    ],
    fails: '"Safe" is untrue',
    needs: ['rollBack', 'compute'],
  },
  'Created again': {
    edits: [
      stub('replicas/baseline', 'judgeByBaseline', 'given[1]'),
      stub('replicas/baseline', 'judgeByCommits', 'given[1]'),
      ['domain/replicas/replica-state.ts', 'before === undefined', 'true'],
    ],
    fails: '"Safe" is untrue',
    needs: ['rollBackAll', 'compute'],
    suits: ({ busy }) => busy > 0,
  },
  Generations: {
    edits: [
      stub(
        'members/derived-members',
        'withoutGeneration',
        `{ kind: 'Members', members: plainMembers(given[1].cluster ?? []) }`,
      ),
    ],
    fails: 'a copy goes to no member',
    needs: ['exchange'],
  },
  'The storm brake': {
    edits: [stub('recovery/storm-brake', 'stormBrake', 'undefined')],
    fails: 'a copy ignores the storm brake',
    needs: ['storm'],
  },
  'The grace period': {
    edits: [stub('recovery/recovery-rules', 'grace', 'undefined')],
    fails: 'a copy does not wait for the grace period',
    needs: ['wipe'],
  },
};

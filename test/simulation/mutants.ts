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

const VOTES = 'restore lets a replica vote without its history';
const TAKEN_AWAY = 'a pod that a timeline needs is taken away';
const isTypical = ({ isProtected, generations, busy }: Setup) => isProtected && generations === 'None' && busy > 0;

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
      stub('replicas/baseline', 'judgeByBaseline', 'given[1]'),
    ],
    fails: '"Safe" is untrue',
    needs: ['rollBack', 'compute'],
  },
  'One history': {
    edits: [
      stub('replicas/baseline', 'judgeByBaseline', 'given[1]'),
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
  "A compute's survivor": {
    edits: [
      [
        'domain/recovery/unfenced-copy.ts',
        'if (!hasStreamingSurvivor(members, replicas))',
        "if (replicas.some(isWitness)) return 'Copy';\nif (true)",
      ],
    ],
    fails: 'a copy lacks commits',
    needs: ['wipeWhileOneLags', 'wipeTwo'],
    suits: isTypical,
  },
  'A compute shows that it lives': {
    edits: [['domain/recovery/unfenced-copy.ts', '!isLevelWithCompute(input, each)', 'false']],
    fails: 'a copy lacks commits',
    needs: ['machineWithTwoDisksDies'],
    suits: isTypical,
  },
  'The record reaches restore': {
    edits: [stub('start/outdated', 'whyOutdated', 'undefined')],
    fails: VOTES,
    needs: ['rollBackAllLater'],
    suits: isTypical,
  },
  'Starts in pods': {
    edits: [stub('start/pod-start', 'planPodStart', "{ kind: 'Start', why: '' }")],
    fails: VOTES,
    needs: ['wipeWhileOneLags'],
    suits: isTypical,
  },
  'Complete or sealed': {
    edits: [stub('start/start-rule', 'mustSeal', 'false')],
    fails: VOTES,
    needs: ['wipeTwo'],
    suits: isTypical,
  },
  'A used disk gets what it lacks': {
    edits: [['restore/restore.ts', 'of look.missing)', 'of [])']],
    fails: VOTES,
    needs: ['branch', 'rollBack'],
    suits: isTypical,
  },
  'A hollow replica is sealed': {
    edits: [['domain/start/start-rule.ts', "if (own === 'Unfit') return true", "if (own === 'Unfit') return false"]],
    fails: VOTES,
    needs: ['stop', 'rollBack'],
    suits: isTypical,
  },
  'An empty disk waits': {
    edits: [
      stub('start/start-rule', 'knowsWhatIsOwed', 'true'),
      ['restore/told.ts', 'if (id === undefined) return;', 'return;'],
    ],
    fails: VOTES,
    needs: ['stop', 'wipeTwo'],
    suits: isTypical,
  },
  'The budget': {
    edits: [['protection/disruptions/budget-plan.ts', 'minAvailable: possiblePodCount(view)', 'minAvailable: 0']],
    fails: '"may be stopped" is untrue',
    needs: ['wipeTwo'],
    suits: isTypical,
  },
  'A repair leaves a majority': {
    edits: [
      [
        'domain/maintenance/timeline-verdict.ts',
        'if (!record.involves(id) || verdict?.isObsolete === true) return false;',
        'return false;',
      ],
    ],
    fails: TAKEN_AWAY,
    needs: ['damageWal', 'wipe', 'rollBack'],
    suits: (setup) => isTypical(setup) && setup.timelines > 1,
  },
  'Seals are repaired': {
    edits: [['domain/replicas/sealed-replica.ts', 'const repair = { id, acceptedLoss }', 'const repair = undefined']],
    fails: 'a lost replica is not restored',
    needs: ['stop', 'wipe'],
    suits: isTypical,
  },
};

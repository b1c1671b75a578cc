import type { Edit } from './bundle.ts';
import type { Kind } from './history.ts';
import { isRecommended } from './recommended.ts';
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

function withoutBlocker(reason: string): Edit {
  return [
    'protection/disruptions/gate.ts',
    'except.includes(purpose)',
    `reason === '${reason}' || except.includes(purpose)`,
  ];
}

const VOTES = 'restore lets a replica vote without its history';
const TAKEN_AWAY = 'a pod that a timeline needs is taken away';
const isTypical = ({ isProtected, generations, busy }: Setup) => isProtected && generations === 'None' && busy > 0;
const dependsOnWebhook = (setup: Setup) => isRecommended(setup) && !setup.hasPolicies;

export const MUTANTS: Readonly<Record<string, Mutant>> = {
  'The witness bound': {
    edits: [stub('membership', 'witnessBound', '1'), stub('recovery/storm-brake', 'stormBrake', 'undefined')],
    fails: 'a copy lacks commits',
    needs: ['wipeWhileOneLags', 'wipe'],
  },
  'The fence': {
    edits: [stub('term', 'fenceTerm', 'given[0]')],
    fails: 'a compute counts WAL that a copy lacks',
    needs: ['wipeAhead'],
  },
  'The most advanced donor': {
    edits: [stub('recovery/recovery-intent', 'possibleDonors', '[...given[0]]')],
    fails: 'a copy lacks commits',
    needs: ['wipeWhileOneLags'],
  },
  'Old votes': {
    edits: [stub('term', 'fenceTerm', '0n')],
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
      stub('replicas/by-baseline', 'judgeByBaseline', 'given[1]'),
    ],
    fails: '"Safe" is untrue',
    needs: ['rollBack', 'compute'],
  },
  'One history': {
    edits: [
      stub('replicas/by-baseline', 'judgeByBaseline', 'given[1]'),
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
  'The decision binds': {
    edits: [['domain/rescue/decision.ts', "return 'Void';", ';']],
    fails: 'a rescue begins without a decision',
    needs: ['decideLate'],
    suits: ({ autoRescue }) => !autoRescue,
  },
  'The pageserver has run since the last read': {
    edits: [['domain/rescue/last-commits.ts', 'pageserverStartedMs < lastRead.atMs', 'true']],
    fails: 'autoRescue gives up commits',
    needs: ['wakeAndDie'],
  },
  'Replaced segments are left out': {
    edits: [['domain/rescue/remote-history.ts', 'replacedBytes > 0n || replacedEndLsn !== undefined', 'false']],
    fails: 'the pageserver takes another history',
    needs: ['goBackBehindUploads'],
  },
  'A missing timeline with generations is sealed': {
    edits: [['domain/start/start-rule.ts', 'return isManaged && (others.length', 'return false && (others.length']],
    fails: 'acknowledged commits are lost',
    needs: ['wipeWhileOneIsAway'],
    suits: ({ generations }) => generations === 'OnSafekeepers',
  },
  'An irreplaceable replica is not sealed': {
    edits: [['domain/start/start-rule.ts', 'isManaged && canBeReplaced', 'isManaged']],
    fails: 'restore seals an honest replica that nothing can replace',
    needs: ['damageSeveral'],
  },
  'Two that lack a commit are hollow': {
    edits: [['domain/replicas/by-baseline.ts', 'behind.length < witnessBound(voters.length)', 'true']],
    fails: 'a copy lacks commits',
    needs: ['rollBackBesideLaggard'],
  },
  'The lower id copies first': {
    edits: [['domain/recovery/unfenced-copy.ts', 'first !== undefined', 'false']],
    fails: 'copies without a fence can outvote their donor',
    needs: ['wipeTwo'],
    suits: isTypical,
  },
  'A needed disk stays': {
    edits: [withoutBlocker('DiskNeeded')],
    fails: 'a disk that a timeline needs goes with its pod',
    needs: ['corruptSeveral', 'repairUnasked'],
    suits: ({ volume }) => volume !== 'Claim',
  },
  'No pod is stranded': {
    edits: [withoutBlocker('Stranded')],
    fails: 'a pod is taken away whose successor gets no node',
    needs: ['cordon', 'rollOut'],
    suits: ({ nodes }) => nodes !== 'None',
  },
  // Both the gate's `RestartUnderWay` and `takeTurn` ask this, and either is enough.
  'One restart at a time': {
    edits: [['protection/disruptions/turn.ts', "granted.includes(each.metadata.uid ?? '')", 'false']],
    fails: 'two pods are taken away at once',
    needs: ['drainsOverlap'],
  },
  'The last copy stays': {
    edits: [stub('start/tail', 'judgeTail', "'Committed'")],
    fails: 'the last copy of commits is overwritten',
    needs: ['coldStartWithoutLastCommits'],
    suits: ({ failurePolicy, hasPolicies }) => failurePolicy === 'Ignore' && !hasPolicies,
  },
  'Refused pods are woken': {
    edits: [['protection/new-pods/held-workloads.ts', 'if (nowMs >= this.untilMs) return;', 'return;']],
    fails: 'a pod does not follow the operator',
    needs: ['coldStart'],
    suits: dependsOnWebhook,
  },
  'No start without restore': {
    edits: [['protection/webhook/registration.ts', "failurePolicy === 'Fail' ?", 'false ?']],
    fails: 'a pod starts without restore',
    needs: ['coldStart'],
    suits: dependsOnWebhook,
  },
  'The fingerprint': {
    edits: [stub('history/windows', 'windowsToRead', '[]')],
    fails: '"Safe" though commits were replaced',
    needs: ['repeatTerm'],
  },
};

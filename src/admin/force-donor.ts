import { Command } from 'commander';
import { NameArgument } from '../cli/completion/name-argument.ts';
import { withExamples } from '../cli/process/help.ts';
import { addNamespaceOptions, type NamespaceFlags } from '../cli/options/kube-options.ts';
import { describeLoss } from '../status/model/advice.ts';
import { formatTarget, parseOne, type Target } from '../status/objects/targets.ts';
import { printable } from '../base/printable.ts';
import type { Console } from '../cli/verbs/console.ts';
import { decide, FORCE_DONOR, type OpenProposal, openProposal } from './decide.ts';
import { refused } from '../base/failure.ts';
import { obstacles } from './obstacles.ts';
import { openNamedSession, type Session } from './session.ts';

interface ForceDonorFlags extends NamespaceFlags {
  readonly yes?: boolean;
  readonly proposal?: string;
}

/**
 * `force-donor NAME`: accepts the loss of WAL. Exit code 3 when there is nothing to accept, or it was not confirmed.
 */
export function forceDonorCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('force-donor')
      .description('restore a timeline whose quorum is lost from a remaining replica, and give up the missing WAL')
      .addArgument(new NameArgument('<name...>', 'timeline: NAME, skt/NAME or skt NAME', 'forced')),
  )
    // Several words are allowed, because the first may be a type, but only one timeline.
    .usage('[options] <name>')
    .option('--proposal <id>', 'only if this is the open proposal')
    .option('-y, --yes', 'do not ask; the loss is still printed')
    .action(async (args: string[], flags: ForceDonorFlags) => {
      const target = parseOne(args);
      await using session = await openNamedSession(flags);
      await forceDonor(session, target, flags);
    });
  return withExamples(command, [
    [`${program} force-donor NAME`, 'print what is lost, and ask'],
    [`${program} force-donor NAME --proposal ID --yes`, 'for scripts: exactly this proposal'],
  ]);
}

/** Prints what is lost, asks for the proposal's id unless `yes` is given, and writes the decision. */
export async function forceDonor(
  session: Session,
  target: Target,
  { yes = false, proposal: id }: Pick<ForceDonorFlags, 'yes' | 'proposal'>,
): Promise<void> {
  const { console } = session;
  const shown = await openProposal(session, target, FORCE_DONOR, id);
  const { proposal, timeline } = shown;
  for (const line of consequences(shown)) console.warn(line);
  if (!yes) await confirm(proposal.id, console);
  const isNew = await decide(session, shown, FORCE_DONOR);
  const title = formatTarget('timeline', timeline.metadata.name);
  console.print(
    isNew
      ? `${title} forced: safekeeper ${proposal.recipient} is restored from safekeeper ${proposal.donor}`
      : `${title} unchanged: it is already decided and waits for the operator`,
  );
  for (const obstacle of await obstacles(session, timeline)) console.warn(obstacle);
}

async function confirm(id: string, { ask }: Console): Promise<void> {
  if (ask === undefined)
    throw refused('standard input is not a terminal, so nobody can confirm: add --yes if you mean it');
  const answer = await ask(`Type the proposal's id, ${id}, to go on: `);
  if (answer !== id) throw refused('not confirmed, nothing was written');
}

/** What people must know before they accept it. */
export function consequences({ timeline, proposal }: OpenProposal): string[] {
  const { tenantId, timelineId } = timeline.spec;
  const { recipient, donor, id, walLostBytes } = proposal;
  const replicas = (timeline.status?.replicas ?? []).map(
    ({ safekeeperId, state, flushLsn, commitLsn }) =>
      `  safekeeper ${safekeeperId}: ${state}` +
      `${flushLsn === undefined ? '' : `, WAL until ${flushLsn}`}${commitLsn === undefined ? '' : `, known to be committed until ${commitLsn}`}`,
  );
  const donorEnd =
    timeline.status?.replicas?.find(({ safekeeperId }) => safekeeperId === donor)?.flushLsn ?? "the donor's WAL";
  return [
    `Forcing the donor of timeline ${tenantId}/${timelineId} ` +
      `(${timeline.metadata.namespace}/${timeline.metadata.name}), proposal ${id}:`,
    ...replicas.map(printable),
    `Safekeeper ${recipient} is restored from safekeeper ${donor}. That gives up the WAL that the donor lacks:`,
    `  ${describeLoss(walLostBytes)}.`,
    'It may include acknowledged commits. If possible, bring a lost disk back instead.',
    'Check these first (docs/runbooks/lost-timelines.md):',
    '  A running compute may have that WAL, and sends it to the donor by itself. Do not stop it.',
    '  Remote storage may have that WAL:',
    `    safekeeper-operator inspect --remote-storage URL --tenant ${tenantId} --timeline ${timelineId}`,
    `  The timeline is unusable afterwards if a pageserver's last_record_lsn is beyond ${printable(donorEnd)}.`,
  ];
}

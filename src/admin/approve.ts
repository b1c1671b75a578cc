import { Command } from 'commander';
import { labels } from '../api/names.ts';
import { NameArgument } from '../cli/completion/name-argument.ts';
import { withExamples } from '../cli/process/help.ts';
import { formatTarget, parseOne, type Target } from '../status/objects/targets.ts';
import { APPROVE, decide, openProposal } from './decide.ts';
import { obstacles } from './obstacles.ts';
import { addSeveral, forEachChosen, type SeveralFlags } from '../cli/verbs/several.ts';
import type { Session } from './session.ts';

interface ApproveFlags extends SeveralFlags {
  readonly proposal?: string;
}

/**
 * `approve NAME…`: runs proposed recoveries. Exit code 3 when there is no proposal, or another one; 1 if one of several
 * fails.
 */
export function approveCommand(program: string): Command {
  const command = addSeveral(
    new Command('approve').description('run the proposed recoveries of timelines'),
    new NameArgument('[names...]', 'timelines: NAME, skt/NAME or skt NAME…', 'proposed'),
  )
    .option('--proposal <id>', 'only if this is the open proposal, of one timeline')
    .action(async (args: string[], flags: ApproveFlags) => {
      if (flags.proposal !== undefined) parseOne(args);
      await forEachChosen(args, flags, 'proposed', (session, target) => approve(session, target, flags.proposal));
    });
  return withExamples(command, [
    [`${program} approve NAME`, 'the proposal that is open now'],
    [`${program} approve -l ${labels.cluster}=main`, 'all of a cluster, for example after a lost disk'],
    [`${program} approve NAME -n neon --proposal ID`, 'exactly this one, or nothing'],
  ]);
}

/** Approves the open proposal of a timeline; with `id`, only that one. */
export async function approve(session: Session, target: Target, id: string | undefined): Promise<void> {
  const { console } = session;
  const shown = await openProposal(session, target, APPROVE, id);
  const isNew = await decide(session, shown, APPROVE);
  const { timeline, proposal } = shown;
  const title = formatTarget('timeline', timeline.metadata.name);
  console.print(
    isNew
      ? `${title} approved: safekeeper ${proposal.recipient} is restored from safekeeper ${proposal.donor}`
      : `${title} unchanged: it is already approved and waits for the operator`,
  );
  for (const obstacle of await obstacles(session, timeline)) console.warn(obstacle);
}

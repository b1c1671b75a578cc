import { REASON_GUIDES } from '../../src/domain/conditions/reason-guide.ts';
import { type Reason, REASONS } from '../../src/domain/conditions/reasons.ts';
import { MADE } from './made.ts';
import { ANYWHERE } from '../../src/domain/advice.ts';
import { type Prose, writeProse } from '../../src/domain/conditions/prose.ts';
import { REASON_COMMANDS } from './reason-commands.ts';

export function troubleshootingPage(): string {
  const all = Object.keys(REASONS) as Reason[];
  const quiet = all.filter((reason) => REASON_GUIDES[reason].todo === undefined);
  const rest = all.filter((reason) => !quiet.includes(reason)).toSorted();
  return [
    MADE,
    '',
    '# Troubleshooting',
    '',
    'Every state has a *reason*, such as `ReplicaLost`, which you see in statuses, events, logs, metrics and alerts. Those of the',
    'condition `Protected` are in [protection](../guides/protection.md#findings).',
    '',
    'If you are [on call](alerts.md), begin with the status, whose advice fits your case:',
    '',
    '```sh',
    'kubectl safekeepers -A',
    '```',
    '',
    'The commands below assume the namespace `neon`. Replace `NAME` by the name of the object, `CLUSTER` by that of its',
    'SafekeeperCluster, `ID` by the id of a safekeeper, and `POD` by the name of its pod.',
    '',
    'The page uses [the words for whoever is on call](alerts.md#words-on-this-page). In addition, a *member* is a safekeeper that keeps a',
    'replica of the timeline. In a copy, the *donor* is the safekeeper that sends the replica, and the *recipient* is the one that gets it.',
    'The [glossary](../start/concepts.md#glossary) has all other words.',
    '',
    '## Reasons that need nothing',
    '',
    '| reason | meaning |',
    '|---|---|',
    ...quiet.map((reason) => `| \`${reason}\` | ${REASONS[reason]} |`),
    '',
    ...rest.flatMap(reasonSection),
  ].join('\n');
}

function reasonSection(reason: Reason): string[] {
  const { todo = '', more } = REASON_GUIDES[reason];
  const commands = REASON_COMMANDS[reason] ?? [];
  const block = commands.length === 0 ? [] : ['```sh', ...commands.map(withNamespace), '```', ''];
  return [
    `## ${reason}`,
    '',
    REASONS[reason],
    '',
    (more === undefined ? [todo] : [todo, more]).map(markdown).join(' '),
    '',
    ...block,
  ];
}

function withNamespace(command: string): string {
  const needsNone = !command.startsWith('kubectl ') || / (-n|-A|--all-namespaces|explain|apply)( |$)/.test(command);
  return needsNone ? command : command.replace(/(?= -- |$)/, ' -n neon');
}

function markdown(prose: Prose): string {
  return writeProse(prose, ANYWHERE, ({ text, href }) => (href === undefined ? `\`${text}\`` : `[${text}](${href})`));
}

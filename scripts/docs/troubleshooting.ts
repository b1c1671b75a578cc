import { REASON_GUIDES } from '../../src/domain/conditions/reason-guide.ts';
import { type Reason, REASONS } from '../../src/domain/conditions/reasons.ts';
import { MADE } from './made.ts';

export function troubleshootingPage(): string {
  const all = Object.keys(REASONS) as Reason[];
  const quiet = all.filter((reason) => REASON_GUIDES[reason].todo === undefined);
  const rest = all.filter((reason) => !quiet.includes(reason)).toSorted();
  return [
    MADE,
    '',
    '# Troubleshooting',
    '',
    'Conditions, events, logs and metrics use the same reasons. `kubectl safekeepers` shows what is wrong, worst first;',
    '`kubectl describe skt NAME` shows the conditions and events of one timeline. The message of an object says what is',
    'wrong in its case; this page says what is safe to do about each reason.',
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
  const { todo, commands = [] } = REASON_GUIDES[reason];
  const block = commands.length === 0 ? [] : ['```sh', ...commands, '```', ''];
  return [`## ${reason}`, '', REASONS[reason], '', todo ?? '', '', ...block];
}

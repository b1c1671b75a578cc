import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { REPOSITORY, shellBlocks } from './markdown.ts';

export const MACHINE = join(import.meta.dirname, 'machine');
/** Of the user, and gone with the node: a copy of the repository, and what npm installs globally. */
const HOME = join(process.env['NODE_VOLUMES'] ?? '', '../user');
const CLONE = join(HOME, 'clone');
/** The README's `export` lasts for the rest of a user's session. */
const EXPORTS = shellBlocks('README.md').flatMap(({ text }) => text.match(/^export .*/gm) ?? []);

const ENDLESS = /^(kubectl .* (--watch|-w)|safekeeper-operator operator)(?=\s|$)[^#\n]*/gm;

/** What a reader writes for words like NAME, which are regular expressions. */
export type Placeholders = Readonly<Record<string, string>>;

/** Runs shell commands in the node's network and the user's clone. Throws, with all output, when one fails. */
export async function run(commands: string, directory = CLONE): Promise<string> {
  const shell = ['inside', 'bash', '-euo', 'pipefail', '-c', [...EXPORTS, commands].join('\n')];
  const env = {
    ...process.env,
    MAKEFLAGS: '',
    npm_config_offline: 'true',
    KUBE_EDITOR: 'true',
    npm_config_prefix: HOME,
    PATH: `${HOME}/bin:${process.env['PATH']}`,
  };
  const running = promisify(execFile)(MACHINE, shell, { cwd: directory, env });
  running.child.stdin?.end();
  const { stdout } = await running.catch(({ code, stdout, stderr }: Record<string, string>) => {
    throw new Error(`${commands}\nexit code ${code}\n${stdout}${stderr}`);
  });
  return stdout.trim();
}

/** Runs commands of the docs as they are written. One that does not end gets its Ctrl-C after 5 s. */
export async function paste(text: string, placeholders: Placeholders = {}): Promise<string> {
  const typed = Object.entries(placeholders).reduce(
    (sofar, [word, value]) => sofar.replaceAll(new RegExp(`(?<!\\w)${word}(?!\\w)`, 'g'), value),
    text,
  );
  return await run(typed.replaceAll(ENDLESS, `timeout 5 $& || [ $? = 124 ] `));
}

/** Pastes the shell blocks between a heading of a page and the next one. */
export async function follow(page: string, heading: string, placeholders: Placeholders = {}): Promise<string> {
  const blocks = shellBlocks(page).filter((block) => block.heading === heading);
  if (blocks.length === 0) throw new Error(`${page} has no commands below "${heading}"`);
  return await paste(blocks.map(({ text }) => text).join('\n'), placeholders);
}

/** Gives the user a clone with the changes that are not committed yet. Documented commands make files in it. */
export async function clone(): Promise<void> {
  if (!process.env['NODE_VOLUMES']) throw new Error('there is no node: run `make test-node`');
  const files = 'git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -c -T -';
  await run(`mkdir -p ${CLONE}; ${files} | tar -x -C ${CLONE}; ln -sfn "$PWD/node_modules" ${CLONE}/`, REPOSITORY);
}

/** `on`, `off`, `cut api` and so on, as `machine` explains. */
export async function onNode(name: string, order: string): Promise<void> {
  await promisify(execFile)(MACHINE, ['node', name, ...order.split(' ')]);
}

export async function switchPolicies(to: 'on' | 'off'): Promise<void> {
  await promisify(execFile)(MACHINE, ['policies', to]);
}

export async function cutPower(): Promise<void> {
  await promisify(execFile)(MACHINE, ['power-cut']);
}

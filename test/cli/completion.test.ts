import { spawn } from 'node:child_process';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { complete, type GivenNames } from '../../src/cli/completion/candidates.ts';
import { NameArgument } from '../../src/cli/completion/name-argument.ts';
import { completionScript, SHELLS } from '../../src/cli/completion/scripts.ts';
import { ObjectsWorld } from '../support/cli/api-objects.ts';
import { runHere } from '../support/cli/run-here.ts';
import {
  clusterObject,
  PULLING,
  proposedStatus,
  quorumLostStatus,
  redundantStatus,
  timelineObject,
} from '../support/status/objects.ts';

function program(): Command {
  return new Command('tool')
    .option('--verbose')
    .addCommand(
      new Command('show')
        .description('shows')
        .addArgument(new NameArgument('[names...]', '', 'any'))
        .option('-n, --namespace <name>', 'where')
        .addOption(new Option('-o, --output <format>', 'how').choices(['json', 'yaml']))
        .option('--kubeconfig <file>', 'which')
        .option('-w, --watch', 'on and on'),
    )
    .addCommand(
      new Command('make').addArgument(new Argument('<shell>', '').choices(['bash', 'zsh'])).argument('<file>'),
    )
    .addCommand(new Command('hidden'), { hidden: true });
}

/** The possible next words, with `+files` if file names are possible. */
async function offered(...words: string[]): Promise<string[]> {
  const names = (completes: string, { before }: GivenNames, given: object) =>
    Promise.resolve([`${completes}-object`, 'show', `given:${JSON.stringify(given)}`, `after:${before.join()}`]);
  const { candidates, files } = await complete(program(), words, names);
  return [...candidates.map(({ value }) => value), ...(files ? ['+files'] : [])];
}

describe('completion', () => {
  test.each([
    [[''], ['show', 'make', 'help']],
    [['sh'], ['show']],
    [['--v'], ['--verbose']],
    [
      ['show', '--'],
      ['--namespace', '--output', '--kubeconfig', '--watch', '--help'],
    ],
    [['show', '-w', '--watch', '--w'], []],
    [
      ['show', '--output', ''],
      ['json', 'yaml'],
    ],
    [['show', '-o', 'y'], ['yaml']],
    [['show', '--output=j'], ['--output=json']],
    [['show', '--output', '=', 'j'], ['json']],
    [
      ['show', '--output', '='],
      ['json', 'yaml'],
    ],
    [['show', '--kubeconfig', './'], ['+files']],
    [['show', '--kubeconfig=./'], ['+files']],
    [['show', '--namespace', ''], []],
    [['show', '--nonsense=x'], []],
    [
      ['make', ''],
      ['bash', 'zsh'],
    ],
    [['make', 'bash', ''], ['+files']],
    [['make', 'bash', 'file', ''], []],
    [['show', 'any-'], ['any-object']],
    [['show', 'x', 'y', 'any-'], ['any-object']],
    [['show', '--', '--any', 'any-'], ['any-object']],
    [['show', 's'], ['show']],
    [['unknown', ''], []],
  ])('%j', async (words, expected) => expect(await offered(...words)).toEqual(expected));

  test('lists names after the given ones, without repeating them', async () => {
    expect(await offered('show', 'x', '-w', 'y', 'after')).toEqual(['after:x,y']);
    expect(await offered('show', 'any-object', 'any')).toEqual([]);
  });

  test('lists names with the options that select the API server', async () => {
    const given = await offered('show', '-n', 'neon', '--kubeconfig=file', 'given');
    expect(given).toEqual(['given:{"namespace":"neon","kubeconfig":"file"}']);
  });
});

describe('completion in shells', () => {
  const dist = resolve(import.meta.dirname, '../../dist');
  let world: ObjectsWorld;
  let bin: string;

  beforeAll(async () => {
    world = await ObjectsWorld.open();
    await world.put(clusterObject('main', PULLING));
    await world.put(timelineObject('shop-main', proposedStatus()));
    await world.put(timelineObject('shop-gone', quorumLostStatus()));
    await world.put(timelineObject('approve', redundantStatus()));
    bin = await mkdtemp(join(tmpdir(), 'completion-'));
    await writeFile(join(bin, 'kubeconfig'), world.api.kubeconfig());
    for (const name of ['safekeeper-operator', 'kubectl-safekeepers', 'kubectl_complete-safekeepers']) {
      const script = `#!/bin/sh\nexec "${process.execPath}" "${join(dist, `${name}.js`)}" "$@"\n`;
      await writeFile(join(bin, name), script, { mode: 0o755 });
    }
    await symlink(process.execPath, join(bin, 'node'));
  });

  afterAll(async () => {
    await rm(bin, { recursive: true, force: true });
    await world[Symbol.asyncDispose]();
  });

  /** Asynchronous, because the API server runs in this process. */
  async function run(command: string, ...args: string[]): Promise<string> {
    const environment = { ...process.env, PATH: `${bin}:${process.env.PATH}`, KUBECONFIG: join(bin, 'kubeconfig') };
    const child = spawn(command, args, { cwd: bin, env: environment, stdio: ['ignore', 'pipe', 'ignore'] });
    let output = '';
    child.stdout.on('data', (chunk) => (output += String(chunk)));
    await new Promise<void>((onEnd, onError) => {
      child.on('error', onError);
      child.on('close', () => onEnd());
    });
    return output;
  }

  async function exists(command: string): Promise<boolean> {
    return (await run('sh', '-c', `command -v ${command} || true`)) !== '';
  }

  /** Completions by bash for a line whose last word may be incomplete. */
  async function bashOffers(...words: string[]): Promise<string[]> {
    const quoted = words.map((word) => `'${word}'`).join(' ');
    const script = `
      source <(safekeeper-operator completion bash)
      complete -p safekeeper-operator
      COMP_WORDS=(safekeeper-operator ${quoted})
      COMP_CWORD=${words.length}
      _safekeeper_operator safekeeper-operator
      printf '%s\\n' "\${COMPREPLY[@]}"`;
    const [registered, ...offers] = (await run('bash', '-c', script)).trimEnd().split('\n');
    expect(registered).toBe('complete -F _safekeeper_operator safekeeper-operator');
    return offers;
  }

  test.each([
    [['status', '-o', 'w'], ['wide']],
    [['approve', ''], ['shop-main']],
    [['force-donor', 'sh'], ['shop-gone']],
    [['pause', 'skc/'], ['skc/main']],
    [
      ['status', 'skt/shop'],
      ['skt/shop-gone', 'skt/shop-main'],
    ],
    [['status', 'skc', ''], ['main']],
    [['pause', 'skt', 'shop-main', 'sh'], ['shop-gone']],
    [['approve', 'skt', ''], ['shop-main']],
    [['force-donor', 'skt', ''], ['shop-gone']],
    [['approve', 'skc', ''], []],
    [['status', 'skt,skc', ''], []],
    [['completion', 'f'], ['fish']],
  ])('the program offers for %j', async (words, expected) => {
    const offers = async () => {
      const { output } = await runHere(['__complete', ...words], { KUBECONFIG: join(bin, 'kubeconfig') });
      return output.toString().match(/^[^:\s]+/gm) ?? [];
    };
    await expect.poll(offers).toEqual(expected);
  });

  test.each([
    [['st'], ['status']],
    [['status', '--output', '=', 'w'], ['wide']],
    [
      ['status', 'skt/shop'],
      ['skt/shop-gone', 'skt/shop-main'],
    ],
    [['approve', '--kubeconfig', '/nowhere', ''], []],
  ])('bash offers for %j', async (words, expected) => {
    // A completion gives up after two seconds: on a busy machine a person presses Tab again.
    const offers = async () => (await bashOffers(...words)).filter((offer) => offer !== '');
    await expect.poll(offers).toEqual(expected);
  });

  test('a program in the home directory, and the value of --option=value', async () => {
    const script = `source <(safekeeper-operator completion bash)
      HOME=${bin} COMP_WORDS=('~/safekeeper-operator' status -o w) COMP_CWORD=3
      _safekeeper_operator '~/safekeeper-operator'; echo "\${COMPREPLY[@]}"`;
    expect(await run('bash', '-c', script)).toBe('wide\n');
    if (await exists('fish')) {
      const ask = (line: string) =>
        run('fish', '-c', `set HOME ${bin}; safekeeper-operator completion fish | source; complete -C "${line}" 2>&1`);
      expect(await ask('~/safekeeper-operator status -o w')).toMatch(/^wide/m);
      expect(await ask('~/nowhere/safekeeper-operator status -o w')).toBe('');
      expect(await ask('safekeeper-operator status --kubeconfig=kubeco')).toMatch(/^--kubeconfig=kubeconfig\b/m);
    }
    if (await exists('zsh')) {
      const zsh = `compdef() { true; }; source <(safekeeper-operator completion zsh); HOME=${bin}
        _describe() { print -l -- "\${(@P)3}"; }; compset() { PREFIX="\${PREFIX#*=}"; }; _files() { print -- "files $PREFIX"; }
        words=('~/safekeeper-operator' status -o w) CURRENT=4; _safekeeper_operator
        words=(safekeeper-operator status --kubeconfig=ku) CURRENT=3 PREFIX=--kubeconfig=ku; _safekeeper_operator`;
      expect(await run('zsh', '-f', '-c', zsh)).toBe('wide\nfiles ku\n');
    }
  });

  test('every script is valid in its shell, if that is installed', async () => {
    for (const shell of SHELLS) {
      if (!(await exists(shell))) {
        console.warn(`SKIPPED: ${shell} is not installed here, so nobody read its completion script`);
        expect(completionScript(shell, 'tool')).toContain('__complete');
        continue;
      }
      await writeFile(join(bin, `script.${shell}`), completionScript(shell, 'safekeeper-operator'));
      expect(await run('sh', '-c', `${shell} -n ${join(bin, `script.${shell}`)} 2>&1 && echo read`)).toBe('read\n');
    }
  });

  test('fish and zsh offer the same, if they are installed', async () => {
    if (await exists('fish')) {
      const script = 'safekeeper-operator completion fish | source; complete -C "safekeeper-operator status -o w"';
      expect(await run('fish', '-c', script)).toMatch(/^wide/m);
    } else console.warn('SKIPPED: completion in fish, which is not installed here');
    if (await exists('zsh')) {
      const script = `autoload -Uz compinit && compinit -u -d ${join(bin, 'zcompdump')}; source <(safekeeper-operator completion zsh)
        _describe() { print -l -- "\${(@P)3}"; }
        words=(safekeeper-operator status -o w) CURRENT=4; _safekeeper_operator`;
      expect(await run('zsh', '-f', '-c', script)).toBe('wide\n');
    } else console.warn('SKIPPED: completion in zsh, which is not installed here');
  });

  test('kubectl completes its plugin, if it is installed', async () => {
    if (!(await exists('kubectl'))) {
      console.warn('SKIPPED: completion by kubectl, which is not installed here');
      return;
    }
    expect((await run('kubectl', '__complete', 'safekeepers', 'app')).split('\n')[0]).toMatch(/^approve\t/);
    await expect.poll(() => run('kubectl', '__complete', 'safekeepers', 'approve', '')).toBe('shop-main\n:4\n');
    expect(await run('kubectl', '__complete', 'safekeepers', '-n', 'nowhere', 'shop')).toBe(':4\n');
  });

  test('an object with the name of a command is offered, and found, by its type', async () => {
    expect(await run('kubectl_complete-safekeepers', 'appr')).toMatch(/^approve\t.*\n:4\n$/);
    await expect.poll(() => run('kubectl_complete-safekeepers', 'skt/appr')).toBe('skt/approve\n:4\n');
    expect(await run('kubectl-safekeepers', 'skt/approve')).toContain('3/3  approve');
  });
});

import { execFile, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const TIMEOUT_MS = 240_000;
const FLAGS = [
  '--headless',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--hide-scrollbars',
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
];

export const CHROMIUM = ['chromium', 'google-chrome'].find((name) => spawnSync(name, ['--version']).status === 0);

/** Opens a page in a headless browser, and returns what that prints. */
export async function runChromium(page: string, ...flags: string[]): Promise<string> {
  if (CHROMIUM === undefined) throw new Error('chromium is not on the PATH');
  const directory = await mkdtemp(join(tmpdir(), 'chromium-'));
  try {
    await writeFile(join(directory, 'page.html'), page);
    const args = [...FLAGS, ...flags, `--user-data-dir=${directory}/user`, `file://${directory}/page.html`];
    return (await promisify(execFile)(CHROMIUM, args, { timeout: TIMEOUT_MS })).stdout;
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** A page in a frame of that size, which may be narrower than a window can be. It does not reload. */
export function framed(page: string, width: number, height: number): string {
  const source = page
    .replace(/<meta http-equiv[^>]*>/, '')
    .replaceAll('&', '&amp;')
    .replaceAll('"', '&quot;');
  return `<meta charset="utf-8"><iframe width="${width}" height="${height}" srcdoc="${source}"></iframe>`;
}

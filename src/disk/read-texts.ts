import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { NEVER_ABORTED, startDeadline } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { decodeText } from '../base/text.ts';
import { isStandardInput, readInput } from './read-input.ts';

/** By path. A pipe has its text only once, but credentials are read again and again. */
const pipes = new Map<string, Promise<string>>();

/**
 * Reads a text file, a pipe, or all files directly in a directory in the order of their names. Symbolic links are followed, as
 * volumes of Kubernetes require. Throws the system's error, or a Failure `CredentialFileInvalid` beyond
 * `limits.credentialFileBytesMax` or `limits.credentialFilesMax`.
 */
export async function readTexts(path: string): Promise<readonly string[]> {
  if (pipes.has(path) || isStandardInput(path) || (await stat(path)).isFIFO()) {
    const text = pipes.get(path) ?? readPipe(path);
    pipes.set(path, text);
    return [await text];
  }
  if (!(await stat(path)).isDirectory()) return [await readText(path)];
  const names = (await readdir(path)).sort();
  if (names.length > limits.credentialFilesMax) throw invalid(path, `more than ${limits.credentialFilesMax} files`);
  const texts: string[] = [];
  for (const file of names.map((name) => join(path, name))) {
    if ((await stat(file)).isFile()) texts.push(await readText(file));
  }
  return texts;
}

async function readPipe(path: string): Promise<string> {
  using deadline = startDeadline(limits.credentialPipeTimeoutMs, 'reading the pipe', NEVER_ABORTED);
  return await readInput(path, limits.credentialFileBytesMax, deadline.signal);
}

async function readText(path: string): Promise<string> {
  const status = await stat(path);
  if (!status.isFile()) throw invalid(path, 'something that is not a file');
  if (status.size > limits.credentialFileBytesMax)
    throw invalid(path, `more than ${limits.credentialFileBytesMax} bytes`);
  return decodeText(await readFile(path));
}

function invalid(path: string, found: string): Failure {
  return new Failure('CredentialFileInvalid', `${path} holds ${found}`, { retry: 'after-change' });
}

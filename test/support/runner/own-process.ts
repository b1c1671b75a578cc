import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** They fill the heap. */
const FOLDERS = /^test\/(simulation\/seeds\.|model\/)|\.fuzz\.test\.ts$/;

/** Signs that a file changes or measures what belongs to the whole process. A comment `@own-process` says it, too. */
const PROCESS_WIDE = [
  /\bvi\.(mock|doMock|spyOn|stub|useFakeTimers|setSystemTime|setConfig|resetModules)/,
  /\bprocess\.(memoryUsage|cpuUsage|resourceUsage|getActiveResourcesInfo|chdir|umask|exitCode)/,
  /\bprocess\.env\S* = /,
  /\bglobalThis\b|'node:v8'|\/proc\/self|\b(runProgram|parseAsync)\(|@own-process/,
];

/**
 * The test files that get a process of their own. The others share one, which imports each module once: importing the
 * operator takes longer than the tests of most files.
 */
export function filesWithOwnProcess(root: string, files: readonly string[]): string[] {
  return files.filter((path) => FOLDERS.test(path) || isProcessWide(readFileSync(join(root, path), 'utf8')));
}

function isProcessWide(source: string): boolean {
  return PROCESS_WIDE.some((sign) => sign.test(source));
}

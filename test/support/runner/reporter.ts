import { dirname, relative } from 'node:path';
import { DefaultReporter, type TestModule, type TestSpecification } from 'vitest/node';

const SLOW_FILE_MS = 20_000;
/** The line by which a test file reports what it skips for want of a tool. */
const LEFT_OUT = /^SKIPPED: (.+)$/gm;

/** Results of a folder's files so far. */
interface Folder {
  filesLeft: number;
  files: number;
  tests: number;
  durationMs: number;
}

/**
 * Prints a line for each folder whose tests pass and for each slow file, and failures in full with the output of their
 * tests. Skipped tests are listed once at the end. In CI they fail the run.
 */
export default class FolderReporter extends DefaultReporter {
  private readonly folders = new Map<string, Folder>();
  private readonly leftOut = new Set<string>();

  constructor() {
    super({ silent: 'passed-only' });
  }

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.folders.clear();
    for (const { moduleId } of specifications) this.folderOf(moduleId).filesLeft++;
    super.onTestRunStart(specifications);
  }

  override onUserConsoleLog(...[log, ...rest]: Parameters<DefaultReporter['onUserConsoleLog']>): void {
    for (const [, what] of log.content.matchAll(LEFT_OUT)) this.leftOut.add(what ?? '');
    super.onUserConsoleLog(log, ...rest);
  }

  protected override printTestModule(module: TestModule): void {
    const { duration: durationMs } = module.diagnostic();
    const tests = [...module.children.allTests()].length;
    if (module.state() === 'failed') super.printTestModule(module);
    else if (durationMs > SLOW_FILE_MS) this.log(`   slow: ${this.relative(module.moduleId)} ${seconds(durationMs)}`);
    const folder = this.folderOf(module.moduleId);
    folder.files++;
    folder.tests += tests;
    folder.durationMs += durationMs;
    if (--folder.filesLeft > 0) return;
    const name = dirname(this.relative(module.moduleId));
    this.log(` ${name}: ${folder.tests} tests in ${folder.files} files, ${seconds(folder.durationMs)}`);
  }

  override reportTestSummary(...results: Parameters<DefaultReporter['reportTestSummary']>): void {
    if (this.leftOut.size > 0) this.log('\nNot tried on this machine:');
    for (const what of this.leftOut) this.log(`  ${what}`);
    if (this.leftOut.size > 0 && process.env.CI === 'true') {
      this.log('FAILED: in CI no test may be skipped for want of a tool.');
      process.exitCode = 1;
    }
    super.reportTestSummary(...results);
  }

  private folderOf(moduleId: string): Folder {
    const name = relative(this.ctx.config.root, dirname(moduleId));
    const known = this.folders.get(name) ?? { filesLeft: 0, files: 0, tests: 0, durationMs: 0 };
    this.folders.set(name, known);
    return known;
  }
}

function seconds(durationMs: number): string {
  return `${Math.round(durationMs / 1_000)} s`;
}

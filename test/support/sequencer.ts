import { relative, sep } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The long explorations run last, so that quick tests fail first. */
const LAST = ['fuzz', 'model'];

/** Runs the tests folder by folder, so that each is reported once, and the long explorations last. */
export default class FolderSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const keyOf = ({ moduleId, project }: TestSpecification) => {
      const [, folder = ''] = relative(this.ctx.config.root, moduleId).split(sep);
      // A shared process ends when an isolated file is next, so the two kinds do not alternate.
      return `${LAST.indexOf(folder) + 1} ${folder} ${project.name} ${moduleId}`;
    };
    return files.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  }
}

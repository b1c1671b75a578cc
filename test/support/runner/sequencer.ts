import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** They compute for minutes, and use the cores while other tests wait. */
const LONGEST = /\/(seeds|more-seeds|found-\d|model-check)\.test\.ts$/;

/** Runs the isolated files first: a shared process ends when one of them is next, and with it all that it has compiled. */
export default class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const keyOf = ({ moduleId, project }: TestSpecification) =>
      `${LONGEST.test(moduleId) ? 0 : 1} ${project.name} ${moduleId}`;
    return files.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  }
}

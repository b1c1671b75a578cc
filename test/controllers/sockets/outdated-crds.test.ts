import { expect, test } from 'vitest';
import { customResourceDefinitions } from '../../../src/api/crd.ts';
import { installDefinition } from '../../support/kubernetes/definitions.ts';
import { conditionOf, isReady, stateOf } from '../../support/controllers/conditions.ts';
import { place, TestWorld } from '../../support/controllers/test-operator.ts';

interface Definition {
  readonly spec: {
    readonly versions: ReadonlyArray<{
      readonly schema: { readonly openAPIV3Schema: { readonly properties: { readonly status: StatusSchema } } };
    }>;
  };
}

interface StatusSchema {
  readonly properties: Record<string, unknown>;
}

/** Installs the definitions of an older version, whose statuses lack some fields. */
async function installWithout(world: TestWorld, fields: readonly string[]): Promise<void> {
  for (const definition of structuredClone(customResourceDefinitions()) as unknown as Definition[]) {
    const { properties } = definition.spec.versions[0]!.schema.openAPIV3Schema.properties.status;
    for (const field of fields) delete properties[field];
    await installDefinition(world.api.url, definition as never);
  }
}

test('an operator that is newer than the definitions heals, and names what they lack', async () => {
  await using world = await TestWorld.start(3, place(1), { ownApi: true });
  await installWithout(world, ['message', 'redundancy']);
  await world.createCluster();
  world.startOperator();
  await world.untilTimelines('Ready', 1, isReady);
  const cluster = await world.untilCluster(
    'it says so',
    (seen) => conditionOf(seen, 'DefinitionsOutdated') !== undefined,
  );
  expect(conditionOf(cluster, 'DefinitionsOutdated')).toMatchObject({
    status: 'True',
    message: expect.stringMatching(/does not know status\.message.* Apply the CRDs/),
  });
  await world.untilEvents('DefinitionsOutdated');
  await world.wipe(2);
  await world.untilTimeline('1', 'the loss is seen', (timeline) => stateOf(timeline, 2) === 'Lost');
  await world.untilTimelines('healed', 1, isReady);
  await world.settles();
});

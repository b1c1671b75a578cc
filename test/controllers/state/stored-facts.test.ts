import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { NO_LOSSES } from '../../../src/controllers/state/losses.ts';
import { configuredEntry, factEntries, factsOf, replicaEntry } from '../../../src/controllers/state/stored-facts.ts';
import { NO_MEMBER_FACTS } from '../../../src/domain/replicas/timeline-facts.ts';
import { ids } from '../../support/domain/observations.ts';
import { baselineOf, written } from '../../support/domain/rescues.ts';

const members = ids(1, 2, 3);

test.each([
  { isConfigured: true, generation: undefined, entry: true },
  { isConfigured: true, generation: 0, entry: true },
  { isConfigured: true, generation: 4, entry: undefined },
  { isConfigured: false, generation: 0, entry: undefined },
])(
  "a status without replicas keeps isConfigured $isConfigured, if the baseline's generation is $generation",
  ({ isConfigured, generation, entry }) => {
    const memberFacts = { ...NO_MEMBER_FACTS, members, holders: ids(1, 3), isConfigured };
    const baseline = generation === undefined ? undefined : baselineOf(written(500, [1, 100]), { generation });
    const facts = { memberFacts, positions: { baseline, replicas: new Map() }, losses: NO_LOSSES };
    const status = {
      ...factEntries(facts, false),
      replicas: members.map((id) => replicaEntry({ id, state: 'Lost', status: undefined, message: '' }, facts)),
      internal: { isConfigured: configuredEntry(facts) },
    };
    expect(status.internal.isConfigured).toBe(entry);
    expect(factsOf(JSON.parse(JSON.stringify({ status })), systemClock)?.memberFacts).toEqual(memberFacts);
  },
);

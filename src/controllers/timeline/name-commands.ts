import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { isWitness, type Replica } from '../../domain/replicas/replica-state.ts';

/** Adds the command for a remedy that changes the timeline's object, which plans do not know. */
export function withCommand(
  outcome: Outcome,
  object: SafekeeperTimeline | undefined,
  replicas: readonly Replica[] = [],
): Outcome {
  if (!('remedy' in outcome) || (outcome.remedy !== 'DeleteObject' && outcome.remedy !== 'NameMembers')) return outcome;
  const add = (sentence: string) => ({ ...outcome, message: `${outcome.message} ${sentence}` });
  if (object === undefined) return add('The timeline has no object. Create a SafekeeperTimeline for it first.');
  const name = `-n ${object.metadata.namespace} skt ${object.metadata.name}`;
  if (outcome.remedy === 'DeleteObject')
    return add(`No timeline is deleted when you delete this object (kubectl delete ${name}).`);
  const members = suggestedMembers(replicas);
  const explained = members.includes(PLACEHOLDER) ? `, with ${PLACEHOLDER} for each missing one` : '';
  return add(
    `A patch sets them (kubectl patch ${name} --type=merge -p '{"spec":{"members":[${members.join()}]}}'${explained}).`,
  );
}

/** Fills in the paths of requests that a message advises, which plans write without knowing the timeline. */
export function withIds(outcome: Outcome, { tenantId, timelineId }: TenantTimelineId): Outcome {
  if (!('message' in outcome) || !outcome.message.includes(ANY_TIMELINE)) return outcome;
  return {
    ...outcome,
    message: outcome.message.replaceAll(ANY_TIMELINE, `/tenant/${tenantId}/timeline/${timelineId}`),
  };
}

const ANY_TIMELINE = '/tenant/TENANT/timeline/TIMELINE';

/** Makes the patch invalid, so that nobody applies it unread. */
const PLACEHOLDER = 'ID';
/**
 * The safekeepers that have the timeline, and a placeholder for each that must have lost it: members are an odd number, and
 * usually three. Without the lost one the timeline would count as safe.
 */
function suggestedMembers(replicas: readonly Replica[]): string[] {
  const members = replicas.filter(isWitness).map(({ id }) => String(id));
  while (members.length < USUAL_MEMBER_COUNT || members.length % 2 === 0) members.push(PLACEHOLDER);
  return members;
}

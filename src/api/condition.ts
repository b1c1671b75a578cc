import * as z from 'zod';
import type { ConditionType } from '../domain/conditions/reasons.ts';
import { bounds } from './bounds.ts';
import { choice, count, timestamp } from './fields.ts';
import { listMap } from './lists.ts';

/** Like `metav1.Condition` of Kubernetes, with the same bounds. */
export type StatusCondition = z.output<typeof conditionSchema>;

/**
 * The condition types that both clusters and timelines have. Reconciling and Stalled are True only in abnormal states, as Kubernetes'
 * library kstatus expects.
 */
export const CONDITION_TYPES = [
  'Ready',
  'Reconciling',
  'Stalled',
  'Paused',
  'QuorumIntact',
  'Available',
] as const satisfies readonly ConditionType[];

const conditionSchema = z.object({
  type: z
    .string()
    .max(316)
    .meta({ pattern: '^[A-Za-z][A-Za-z0-9]*$' })
    .describe(
      `Type of the condition: ${CONDITION_TYPES.join(', ')}. A cluster also has Protected, and a separate condition for each warning.`,
    ),
  status: choice(['True', 'False', 'Unknown']).describe('Status of the condition.'),
  observedGeneration: count()
    .describe('The metadata.generation of the spec that this condition is based on.')
    .optional(),
  lastTransitionTime: timestamp().describe('When the status of this condition last changed.'),
  reason: z
    .string()
    .min(1)
    .max(1024)
    .meta({ pattern: '^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$' })
    .describe('The reason as one CamelCase word; docs/runbooks/troubleshooting.md lists all of them.'),
  message: z.string().max(32_768).describe('The reason in one sentence for people.'),
});

export const conditionsSchema = listMap(conditionSchema, 'type', bounds.conditionCountMax).describe(
  'The conditions of this object. Ready is True when every replica is present. Reconciling is True while a change ' +
    'is in progress. Stalled is True when manual action is needed. Paused is True during a pause. QuorumIntact is ' +
    'False when commits may be lost. Available is False when commits have probably stopped. A cluster also has ' +
    'Protected, which is True when a lost disk would be healed.',
);

import { describePlan, type PlanInput } from '../../../src/domain/recovery/plan.ts';
import { type Planned, planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';

/** The plan with its advice in its message. */
export function planAsTold(input: PlanInput): Planned {
  const { plan, ...rest } = planRecovery(input);
  return { ...rest, plan: plan.kind === 'Blocked' ? { ...plan, message: describePlan(plan) } : plan };
}

import type { SafekeeperCluster, SafekeeperTimeline } from '../../../src/api/resources.ts';

export function conditionOf({ status }: SafekeeperTimeline | SafekeeperCluster, type: string) {
  return status?.conditions?.find((condition) => condition.type === type);
}

export function isReady(object: SafekeeperTimeline | SafekeeperCluster): boolean {
  return conditionOf(object, 'Ready')?.status === 'True';
}

/** Reasons of `Ready/Reconciling/Stalled`, each only when the condition is abnormal. */
export function reasonsOf(object: SafekeeperTimeline | SafekeeperCluster): string {
  const shown = (type: string) => {
    const condition = conditionOf(object, type);
    return condition?.status === 'True' || type === 'Ready' ? (condition?.reason ?? '') : '-';
  };
  return ['Ready', 'Reconciling', 'Stalled'].map(shown).join('/');
}

export function stateOf({ status }: SafekeeperTimeline, id: number): string | undefined {
  return status?.replicas?.find(({ safekeeperId: replica }) => replica === id)?.state;
}

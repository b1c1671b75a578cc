import jsonPatch, { type Operation } from 'fast-json-patch';
import type { Kubernetes, Stored } from '../machine/kubernetes.ts';

export const POLICY_API = '/apis/admissionregistration.k8s.io/v1';
export const POLICIES = 'mutatingadmissionpolicies';

/** Strings stay. All else that CEL has beyond JSON goes. */
const CEL_SYNTAX = /("(?:[^"\\]|\\.)*")|\b(op|path|value):|dyn\(|\)|JSONPatch/g;

/** Of an expression's conditions it knows only the pod's name. `make test-real` has an API server evaluate them. */
export function applyPolicy(kubernetes: Kubernetes, pod: Stored): Stored {
  const [policy] = kubernetes.list('mutatingadmissionpolicybindings').length > 0 ? kubernetes.list(POLICIES) : [];
  const { mutations = [] } = (policy?.spec ?? {}) as { mutations?: Array<{ jsonPatch: { expression: string } }> };
  const [, additions] =
    mutations
      .map((each) => each.jsonPatch.expression.split(' ?\n'))
      .find(([conditions]) => isNamed(conditions!, pod)) ?? [];
  if (additions === undefined) return pod;
  const patch = additions
    .replace(/ : \[\]$/, '')
    .split(' +\n')
    .map((line) => line.slice(line.indexOf(') + [') + 4))
    .flatMap((list): Operation[] => JSON.parse(list.replaceAll(CEL_SYNTAX, (_, text, key) => text ?? quote(key))));
  const complete = {
    ...pod,
    metadata: { annotations: {}, ...pod.metadata },
    spec: { initContainers: [], ...(pod.spec as object) },
  };
  return jsonPatch.applyPatch(complete, patch, false, false).newDocument;
}

function isNamed(conditions: string, { metadata }: Stored): boolean {
  return JSON.parse(/object\.metadata\.name in (\[.*?\])/.exec(conditions)![1]!).includes(metadata.name);
}

function quote(key: string | undefined): string {
  return key === undefined ? '' : `"${key}":`;
}

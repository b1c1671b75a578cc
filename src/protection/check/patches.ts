import { Failure } from '../../base/failure.ts';
import { shellWord } from '../../base/text.ts';
import { workloadType } from '../pods/workloads.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import { workloadOf } from '../pods/pod.ts';
import { injectionFor, injectionPatch } from '../pods/restore-container.ts';
import type { KubeClient } from '../../kube/kube-client.ts';

/** For each workload without `restore`, the command that adds what the webhook would. `kubectl` is how it begins. */
export async function patchCommands(
  client: KubeClient,
  view: ClusterView,
  image: string,
  kubectl: string,
  signal: AbortSignal,
): Promise<string[]> {
  const { namespace } = view;
  const commands = new Set<string>();
  for (const pod of view.pods) {
    const { kind, name } = workloadOf(pod) ?? { kind: 'Pod', name: pod.metadata.name };
    const hasTemplate = kind === 'StatefulSet' || kind === 'Deployment';
    const { spec } = hasTemplate
      ? (await client.get(workloadType(kind), { namespace, name }, signal)).spec.template
      : pod;
    if (findRestore({ ...pod, spec }) !== undefined) continue;
    const injection = injectionFor(view, { ...pod, spec }, image);
    if (!injection.ok)
      throw new Failure(injection.error.reason, `pod ${pod.metadata.name}: ${injection.error.message}`);
    const patch = JSON.stringify(injectionPatch(spec, injection.value, hasTemplate ? '/spec/template' : ''));
    commands.add(
      hasTemplate
        ? `${kubectl} patch ${kind.toLowerCase()} ${name} -n ${namespace} --type=json --patch=${shellWord(patch)}`
        : `# Apply this JSON Patch where pod ${pod.metadata.name} is defined: ${patch}`,
    );
  }
  return [...commands];
}

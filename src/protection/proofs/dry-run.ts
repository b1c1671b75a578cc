import { podMarks } from '../../api/protection.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { isApiError, KubeApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { findRestore } from '../pods/layout.ts';
import { type Pod, PODS } from '../pods/pod.ts';
import { BY_POLICY, type DryRunOrder, ECHO } from '../webhook/admit.ts';
import { findFullQuota, fitsInPlaceOf } from './quota.ts';

/** What the API server would do with a request to create a pod, as a dry run has shown. */
export type Admission =
  /**
   * The pod would be admitted. `pod` is the API server's response. It is undefined if the dry run was refused for a reason that will not
   * apply to the real pod. For example, a full quota has room again once the old pod is gone.
   */
  | { readonly kind: 'Admitted'; readonly pod: Pod | undefined }
  /**
   * The operator's webhook has not added `restore`, because it was not called or did not respond. `byPolicy` is set if our
   * MutatingAdmissionPolicy has added `restore` instead.
   */
  | { readonly kind: 'NotInjected'; readonly byPolicy?: true }
  /**
   * The pod was refused:
   * - `PodRefused`: the cause is not the `restore` container.
   * - `RestoreRefused`: the cause is the `restore` container, because the same pod is admitted without it.
   * - `NotAllowed`: the refusal may apply only to the operator's dry run, and not to the real pod.
   */
  | {
      readonly kind: 'RestoreRefused' | 'PodRefused' | 'NotAllowed';
      readonly message: string;
      readonly missesWebhook?: boolean;
    }
  | { readonly kind: 'Unknown'; readonly message: string; readonly isForbidden: boolean };

type Client = Pick<KubeClient, 'create' | 'list'>;

const NAME_LENGTH_MAX = 63;
const SUFFIX = '-dry-run';

/** The name that the pod gets in a dry run. It must differ from the pod's real name, which the running pod still uses. */
export function dryRunName(pod: string): string {
  return pod.slice(0, NAME_LENGTH_MAX - SUFFIX.length) + SUFFIX;
}

/**
 * Tests in a dry run whether the API server would admit the pod. Nothing is stored. Throws only if the signal is aborted.
 *
 * During the dry run, the old pod still exists and may fill a ResourceQuota. `replaced` lists the pods that could be the old pod. A quota's
 * refusal is ignored if the new pod would fit no matter which of them is removed.
 */
export async function dryRun(
  client: Client,
  pod: Pod,
  signal: AbortSignal,
  replaced: readonly Pod[],
  order?: DryRunOrder,
): Promise<Admission> {
  const { name, annotations } = pod.metadata;
  const metadata = {
    ...pod.metadata,
    name: dryRunName(name),
    annotations: { ...annotations, ...(order === undefined ? {} : { [podMarks.dryRun]: order }) },
  };
  try {
    return { kind: 'Admitted', pod: await client.create(PODS, { ...pod, metadata }, signal, 'All') };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
    const message = describeError(error).replace(/^POST \S+: /, '');
    if (replaced.length > 0 && replaced.every((each) => fitsInPlaceOf(message, pod, each)))
      return await askOtherQuotas(client, pod, replaced, signal);
    if (/failed calling webhook "[^"]*\.safekeeper\.dev"/.test(message)) return { kind: 'NotInjected' };
    const isForbidden = message.includes('cannot create resource "pods"');
    const isRefusal = error instanceof KubeApiError && [400, 403, 422].includes(error.code) && !isForbidden;
    return isRefusal || message.includes('failed calling webhook')
      ? { kind: 'PodRefused', message }
      : { kind: 'Unknown', message, isForbidden };
  }
}

async function askOtherQuotas(
  client: Client,
  pod: Pod,
  replaced: readonly Pod[],
  signal: AbortSignal,
): Promise<Admission> {
  try {
    const message = await findFullQuota(client, pod, replaced, signal);
    return message === undefined ? { kind: 'Admitted', pod: undefined } : { kind: 'PodRefused', message };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
    return { kind: 'Unknown', message: describeError(error), isForbidden: isApiError(error, 'Forbidden') };
  }
}

/** Tries in a dry run to create a pod to which the operator's webhook should add `restore`. */
export async function dryRunInjection(
  client: Client,
  pod: Pod,
  signal: AbortSignal,
  replaced: readonly Pod[],
): Promise<Admission> {
  let result = await dryRun(client, pod, signal, replaced, 'Inject');
  if (result.kind === 'PodRefused') {
    const control = await dryRun(client, pod, signal, replaced, 'Skip');
    if (control.kind === 'PodRefused') return { ...control, missesWebhook: !(await isEchoed(client, pod, signal)) };
    if (control.kind !== 'Admitted') return control;
    // Try again before blaming `restore` for the refusal: somebody else's webhook may have been down for a moment.
    result = await dryRun(client, pod, signal, replaced, 'Inject');
    if (result.kind === 'PodRefused') return { ...result, kind: 'RestoreRefused' };
  }
  if (result.kind !== 'Admitted') return result;
  if (result.pod?.metadata.annotations?.[podMarks.injectedBy] === BY_POLICY)
    return { kind: 'NotInjected', byPolicy: true };
  if (result.pod !== undefined) return findRestore(result.pod) === undefined ? { kind: 'NotInjected' } : result;
  // A quota that is full until the old pod is gone has stopped the dry run. So there is no resulting pod in which to look for `restore`.
  // Check at least that the API server calls our webhook.
  return (await isEchoed(client, pod, signal)) ? result : { kind: 'NotInjected' };
}

async function isEchoed(client: Client, pod: Pod, signal: AbortSignal): Promise<boolean> {
  const echo = await dryRun(client, pod, signal, [], 'Echo');
  return echo.kind === 'PodRefused' && echo.message.includes(ECHO);
}

import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import type { AccessSource } from '../../kube/access/kube-access.ts';
import { isApiError } from '../../kube/api-error.ts';
import { CLAIMS } from '../../kube/core-objects.ts';
import { KubeClient } from '../../kube/kube-client.ts';
import type { Runtime } from '../../kube/runtime.ts';

export interface PeerClaimsOptions {
  /** The name of a peer's PersistentVolumeClaim, in which `{pod}` stands for the peer's host name up to the first dot. */
  readonly template: string;
  /** The address of this safekeeper. The template is trusted only if it yields an existing PVC for this address. */
  readonly ownUrl: string | undefined;
  readonly access: AccessSource;
  readonly runtime: Runtime;
  readonly log: Logger;
}

/** Finds out whether peers have disks, by the PersistentVolumeClaims of their pods. */
export interface PeerClaims extends AsyncDisposable {
  /**
   * False only if the peer's PVC does not exist, while the template does find this safekeeper's own PVC. Without the
   * second condition, a wrong template would make every unreachable peer look like one that never had a disk.
   */
  readonly hasDisk: (url: string, signal: AbortSignal) => Promise<boolean>;
}

type Existence = 'Exists' | 'NotFound' | 'Unknown';

export function openPeerClaims({ template, ownUrl, access, runtime, log }: PeerClaimsOptions): PeerClaims {
  const client = new KubeClient(access, runtime);
  const namespaceOf = async () => (await access.current()).namespace ?? 'default';
  const option = `--peer-claim ${template}`;
  const warned = new Set<string>();
  const warnOnce = (fields: Readonly<Record<string, unknown>>, message: string) => {
    if (!warned.has(message)) log.warn({ option, ...fields }, message);
    warned.add(message);
  };

  const lookUp = async (claim: string, signal: AbortSignal): Promise<Existence> => {
    try {
      await client.get(CLAIMS, { namespace: await namespaceOf(), name: claim }, signal);
      return 'Exists';
    } catch (error) {
      signal.throwIfAborted();
      if (isApiError(error, 'NotFound')) return 'NotFound';
      warnOnce(
        { claim, problem: describeError(error) },
        'cannot read the PVC of a peer, so it is not known whether that peer has a disk',
      );
      return 'Unknown';
    }
  };

  /** Whether the template can be trusted for this peer, so that a missing PVC means that the peer has no disk. */
  const isTemplateRightFor = async (url: string, signal: AbortSignal): Promise<boolean> => {
    if (ownUrl === undefined) {
      warnOnce({}, '--peer-claim is ignored without --own-url, so restore waits for every unreachable peer');
      return false;
    }
    const own = splitHost(ownUrl);
    if (splitHost(url).rest !== own.rest) {
      const message =
        '--peer-claim is ignored for this peer, because its host name has another domain than --own-url. So restore cannot tell whether the peer has a disk, and waits for it';
      warnOnce({ peer: url, ownUrl }, message);
      return false;
    }
    const claim = claimOf(template, own.pod);
    const answer = await lookUp(claim, signal);
    if (answer === 'NotFound') {
      const message =
        "--peer-claim does not match this safekeeper's own PVC and is ignored, so restore waits for every unreachable peer";
      warnOnce({ claim, namespace: await namespaceOf() }, message);
    }
    return answer === 'Exists';
  };

  return {
    hasDisk: async (url, signal) => {
      const answer = await lookUp(claimOf(template, splitHost(url).pod), signal);
      return answer !== 'NotFound' || !(await isTemplateRightFor(url, signal));
    },
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}

function claimOf(template: string, pod: string): string {
  return template.replaceAll('{pod}', pod);
}

/** Splits a host name into the pod's name and the rest, which names the Service and the namespace. */
function splitHost(url: string): { readonly pod: string; readonly rest: string } {
  const [pod = '', ...rest] = new URL(url).hostname.split('.');
  return { pod, rest: rest.join('.') };
}

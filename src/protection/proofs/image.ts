import type { ProtectionSettings } from '../../api/protection-spec.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { isApiError } from '../../kube/api-error.ts';
import { type Secret, SECRETS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { Pod } from '../pods/pod.ts';
import type { OperatorImage } from '../webhook/registration.ts';

type Client = Pick<KubeClient, 'get'>;

/** The operator's pull secrets, except those that are known to be for other registries. */
export async function neededPullSecrets(
  client: Client,
  operator: OperatorImage,
  signal: AbortSignal,
): Promise<string[]> {
  const needed: string[] = [];
  for (const name of operator.pullSecrets) {
    const registries = registriesIn(await readSecret(client, operator.namespace, name, signal));
    if (registries?.includes(registryOf(operator.image)) !== false) needed.push(name);
  }
  return needed;
}

/** The name of a pull secret that the operator's image needs. Undefined if the image needs none, or if the pod has an equivalent secret. */
export async function findMissingPullSecret(
  client: Client,
  operator: OperatorImage,
  { metadata: { namespace = '' }, spec }: Pod,
  named: ProtectionSettings['imagePullSecrets'],
  signal: AbortSignal,
): Promise<string | undefined> {
  const needed = named?.length === 0 ? [] : await neededPullSecrets(client, operator, signal);
  if (needed.length === 0) return undefined;
  const chosen = named?.map(({ name }) => name) ?? [];
  for (const name of [...chosen, ...(spec.imagePullSecrets?.flatMap((each) => each.name ?? []) ?? [])]) {
    const secret = await readSecret(client, namespace, name, signal);
    const isMeant = needed.includes(name) || chosen.includes(name);
    if (secret !== undefined && (isMeant || registriesIn(secret)?.includes(registryOf(operator.image)) === true))
      return undefined;
  }
  return needed[0];
}

/** Reads a Secret; undefined if it does not exist. If the operator may not read the Secret, it is assumed to exist. */
async function readSecret(client: Client, namespace: string, name: string, signal: AbortSignal) {
  try {
    return await client.get(SECRETS, { namespace, name }, signal);
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    if (isApiError(error, 'Forbidden')) return {};
    throw error;
  }
}

/** The image registries for which a pull secret has credentials; undefined if they cannot be determined. */
function registriesIn(secret: Pick<Secret, 'data'> | undefined): string[] | undefined {
  const { '.dockerconfigjson': current, '.dockercfg': legacy } = secret?.data ?? {};
  try {
    const config = parseJson(atob(current ?? legacy ?? ''));
    const entries = current !== undefined && isObject(config) ? config['auths'] : config;
    const hosts = isObject(entries)
      ? Object.keys(entries).map((key) => registryOf(`${key.replace(/^https?:\/\//, '')}/`))
      : [];
    return hosts.length === 0 || hosts.some((host) => host.includes('*')) ? undefined : hosts;
  } catch {
    return undefined;
  }
}

function registryOf(image: string): string {
  const host = /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? 'docker.io';
  return host.endsWith('.docker.io') ? 'docker.io' : host;
}

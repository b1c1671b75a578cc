import { isApiError } from '../kube/api-error.ts';
import { getOrNothing } from '../status/objects/objects.ts';
import { refused } from '../base/failure.ts';
import { type Claim, CLAIMS } from '../kube/core-objects.ts';
import type { SafekeeperPod } from './safekeeper-pod.ts';
import { poll, type Session } from './session.ts';

/** By these Kubernetes ties a claim to its volume and node. */
const BINDING_ANNOTATION = /^(pv|volume)\.kubernetes\.io\/|^volume\.beta\.kubernetes\.io\/storage-provisioner$/;
const DELETION_TIMEOUT_MS = 2 * 60_000;

/** The claim with the safekeeper's data. Throws a Failure `Refused` unless it has one of its own. */
export async function readClaim(
  { client, namespace, signal }: Session,
  { pod, layout, others }: SafekeeperPod,
): Promise<Claim> {
  const name = layout.volume?.persistentVolumeClaim?.claimName;
  if (name === undefined) throw refused(`the data of pod ${pod.metadata.name} is not on a PersistentVolumeClaim`);
  const sharing = others.find(
    ({ spec }) => spec.volumes?.some((volume) => volume.persistentVolumeClaim?.claimName === name) === true,
  );
  if (sharing !== undefined) throw refused(`pod ${sharing.metadata.name} uses claim ${name}, too`);
  return await client.get(CLAIMS, { namespace, name }, signal);
}

/** A claim goes only when its pod has gone. A StatefulSet may then be first to create the new one. */
export async function replaceClaim(session: Session, claim: Claim, deletePod: () => Promise<void>): Promise<void> {
  const { client, namespace, console, signal } = session;
  const { name, uid = '' } = claim.metadata;
  const empty = emptyLike(claim, namespace);
  await client.delete(CLAIMS, claim.metadata, { preconditions: { uid } }, signal);
  try {
    await deletePod();
    await poll(session, DELETION_TIMEOUT_MS, `claim ${name} is still in use`, async () => {
      const now = await getOrNothing(client, CLAIMS, { namespace, name }, signal);
      return now?.metadata.uid === uid ? undefined : true;
    });
    await client.create(CLAIMS, empty, signal);
  } catch (error) {
    if (isApiError(error, 'AlreadyExists')) return;
    console.warn(`When the pod and its old PVC are gone, create this one: ${JSON.stringify(empty)}`);
    throw error;
  }
}

function emptyLike({ metadata, spec }: Claim, namespace: string): Claim {
  const { name, labels = {}, ownerReferences = [] } = metadata;
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations ?? {}).filter(([key]) => !BINDING_ANNOTATION.test(key)),
  );
  const { volumeName: _volume, dataSource: _source, dataSourceRef: _reference, ...request } = spec;
  // An owner that is the old pod would take the new claim along.
  const owners = ownerReferences.filter(({ kind }) => kind !== 'Pod');
  return {
    apiVersion: 'v1',
    kind: CLAIMS.kind,
    metadata: { name, namespace, labels, annotations, ownerReferences: owners },
    spec: request,
  };
}

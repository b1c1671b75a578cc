import type { ClusterSpec } from '../../../api/cluster-spec.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import { decodeText } from '../../../base/text.ts';
import { parseCaBundle, parseKeyPair, type ClientTls } from '../../../http/tls.ts';
import { parseBearerToken } from '../../../http/tokens.ts';
import { isApiError } from '../../../kube/api-error.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { CONFIG_MAPS, SECRETS } from '../../../kube/core-objects.ts';

/** The fields of a cluster's spec that refer to credentials. */
export type CredentialSettings = Pick<ClusterSpec, 'tokenSecretRef' | 'tls' | 'storageController' | 'pageservers'>;

/** Tokens and TLS material. Never log or show them. */
export interface Credentials {
  readonly token: string | undefined;
  readonly storageControllerToken: string | undefined;
  readonly pageserverToken: string | undefined;
  readonly tls: ClientTls;
  /** The versions of the Secrets and ConfigMaps that the credentials were read from. */
  readonly versions: string;
}

/** A problem that a person has to solve: `message` names the reference and says what to do. */
export interface CredentialProblem {
  readonly message: string;
}

export type CredentialsRead =
  | { readonly kind: 'Read'; readonly credentials: Credentials }
  | { readonly kind: 'Problem'; readonly problem: CredentialProblem };

type Slot = 'token' | 'storageControllerToken' | 'pageserverToken' | 'ca' | 'cert' | 'key';

/** One referenced value, and the field that refers to it. */
interface Reference {
  readonly path: string;
  readonly kind: 'Secret' | 'ConfigMap';
  readonly name: string;
  readonly key: string;
}

interface ReadObject {
  readonly version: string;
  readonly values: Readonly<Record<string, string>>;
}

/**
 * Reads each referenced Secret and ConfigMap once, and no others. A certificate and its key come from the same version
 * of their Secret. Returns `known` when no object has changed. Throws when the API server is unreachable.
 */
export async function readCredentials(
  client: Pick<KubeClient, 'get'>,
  namespace: string,
  settings: CredentialSettings,
  known: Credentials | undefined,
  signal: AbortSignal,
): Promise<CredentialsRead> {
  const references = referencesOf(settings);
  const objects = new Map<string, ReadObject>();
  try {
    for (const reference of Object.values(references)) {
      const name = objectNameOf(reference);
      if (!objects.has(name)) objects.set(name, await readObject(client, namespace, reference, signal));
    }
    const versions = JSON.stringify([...objects].map(([name, { version }]) => [name, version]));
    if (known?.versions === versions) return { kind: 'Read', credentials: known };
    const text = (slot: Slot) => textOf(references[slot], objects);
    const read = parse(references, text);
    return { kind: 'Read', credentials: { ...read, versions } };
  } catch (error) {
    if (error instanceof CredentialError) return { kind: 'Problem', problem: { message: error.message } };
    throw error;
  }
}

/** A problem with a referenced Secret or ConfigMap that a person has to solve. Reading the credentials stops at the first such problem. */
class CredentialError extends Failure {
  constructor({ path }: Reference, problem: string) {
    super('CredentialsInvalid', `${path}: ${problem}`, { retry: 'after-change' });
  }
}

function referencesOf({
  tokenSecretRef,
  tls,
  storageController,
  pageservers,
}: CredentialSettings): Partial<Record<Slot, Reference>> {
  const certificate = tls?.clientCertSecretRef;
  const certificatePath = 'spec.tls.clientCertSecretRef';
  return {
    ...(tokenSecretRef === undefined
      ? {}
      : { token: { path: 'spec.auth.tokenSecretRef', kind: 'Secret', ...tokenSecretRef } }),
    ...(storageController?.tokenSecretRef === undefined
      ? {}
      : {
          storageControllerToken: {
            path: 'spec.storageController.tokenSecretRef',
            kind: 'Secret',
            ...storageController.tokenSecretRef,
          },
        }),
    ...(pageservers?.tokenSecretRef === undefined
      ? {}
      : {
          pageserverToken: { path: 'spec.pageservers.tokenSecretRef', kind: 'Secret', ...pageservers.tokenSecretRef },
        }),
    ...(tls?.caSecretRef === undefined
      ? {}
      : { ca: { path: 'spec.tls.caSecretRef', kind: 'Secret', ...tls.caSecretRef } }),
    ...(tls?.caConfigMapRef === undefined
      ? {}
      : { ca: { path: 'spec.tls.caConfigMapRef', kind: 'ConfigMap', ...tls.caConfigMapRef } }),
    ...(certificate === undefined
      ? {}
      : {
          cert: { path: certificatePath, kind: 'Secret', name: certificate.name, key: certificate.certKey },
          key: { path: certificatePath, kind: 'Secret', name: certificate.name, key: certificate.key },
        }),
  };
}

function objectNameOf({ kind, name }: Reference): string {
  return `${kind} ${name}`;
}

async function readObject(
  client: Pick<KubeClient, 'get'>,
  namespace: string,
  reference: Reference,
  signal: AbortSignal,
): Promise<ReadObject> {
  const at = { namespace, name: reference.name };
  const what = `${objectNameOf(reference)} in namespace ${namespace}`;
  try {
    if (reference.kind === 'ConfigMap') {
      // kubectl puts a file that is not UTF-8 into binaryData.
      const { metadata, data = {}, binaryData = {} } = await client.get(CONFIG_MAPS, at, signal);
      return {
        version: `${metadata.uid}/${metadata.resourceVersion}`,
        values: { ...decodeValues(binaryData), ...data },
      };
    }
    const { metadata, data = {} } = await client.get(SECRETS, at, signal);
    return { version: `${metadata.uid}/${metadata.resourceVersion}`, values: decodeValues(data) };
  } catch (error) {
    if (isApiError(error, 'NotFound')) {
      throw new CredentialError(reference, `${what} does not exist. Create it or correct the reference`);
    }
    if (isApiError(error, 'Forbidden')) {
      const resource = reference.kind === 'ConfigMap' ? 'configmaps' : 'secrets';
      throw new CredentialError(
        reference,
        `the operator may not read ${what}. Give it permission to get ${resource} there`,
      );
    }
    // Pass on only the message: the rest of an unreadable response may contain a part of the secret.
    const detail = error instanceof Failure ? error.message : describeError(error);
    throw new Failure('CredentialsUnread', `${reference.path}: ${what} cannot be read now: ${detail}`);
  }
}

function decodeValues(base64: ReadObject['values']): ReadObject['values'] {
  return Object.fromEntries(
    Object.entries(base64).map(([key, value]) => [key, decodeText(Buffer.from(value, 'base64'))]),
  );
}

function textOf(reference: Reference | undefined, objects: ReadonlyMap<string, ReadObject>): string | undefined {
  if (reference === undefined) return undefined;
  const values = objects.get(objectNameOf(reference))?.values ?? {};
  const text = Object.hasOwn(values, reference.key) ? values[reference.key] : undefined;
  if (text !== undefined) return text;
  throw new CredentialError(
    reference,
    `${objectNameOf(reference)} has no key ${reference.key}. Add that key, or correct the reference`,
  );
}

/** Parses the tokens and certificates. The parsers' own errors are not passed on, because they may quote a secret. */
function parse(
  references: Partial<Record<Slot, Reference>>,
  text: (slot: Slot) => string | undefined,
): Omit<Credentials, 'versions'> {
  const attempt = <Value>(slot: Slot, what: string, make: () => Value): Value => {
    try {
      return make();
    } catch {
      const reference = references[slot];
      if (reference === undefined) throw new Failure('CredentialsInvalid', `the ${slot} cannot be used`);
      throw new CredentialError(
        reference,
        `key ${reference.key} of ${objectNameOf(reference)} holds ${what}. Replace the faulty value`,
      );
    }
  };
  const token = (slot: 'token' | 'storageControllerToken' | 'pageserverToken') => {
    const given = text(slot);
    if (given === undefined) return undefined;
    return attempt(slot, 'no well-formed bearer token', () => parseBearerToken(given));
  };
  const [ca, cert, key] = [text('ca'), text('cert'), text('key')];
  return {
    token: token('token'),
    storageControllerToken: token('storageControllerToken'),
    pageserverToken: token('pageserverToken'),
    tls: {
      ...(ca === undefined ? {} : { ca: attempt('ca', 'no CA certificates in PEM', () => parseCaBundle([ca])) }),
      ...(cert === undefined || key === undefined
        ? {}
        : {
            clientCertificate: attempt(
              'key',
              'no usable private key. Either the key is not in PEM, or it does not match the client certificate, or a certificate in that Secret is incomplete',
              () => parseKeyPair({ cert: [cert], key: [key] }),
            ),
          }),
    },
  };
}

import * as z from 'zod';
import { HOST_NAME_FORM, OBJECT_NAME_FORM, SECRET_KEY_FORM, text, URL_FORM } from './fields.ts';
import { withRule } from './rules.ts';

/** One value of a Secret in the namespace of the cluster object. */
export type SecretKeyRef = z.output<typeof tokenSecretRefSchema>;
/** The TLS settings. The Secrets and ConfigMaps that they name must be in the namespace of the SafekeeperCluster. */
export type TlsSettings = z.output<typeof tlsSchema>;
export type StorageControllerSettings = z.output<typeof storageControllerSchema>;

const secretName = () => text(OBJECT_NAME_FORM).describe('Name of the Secret, in the same namespace.');
const key = (description: string, value: string) => text(SECRET_KEY_FORM).describe(description).prefault(value);

export const tokenSecretRefSchema = z
  .object({ name: secretName(), key: key('Key of the token in the Secret.', 'token') })
  .describe('The Secret with the bearer token. Changes take effect within 10 s. When absent, no token is sent.');

export const authSchema = z
  .object({ tokenSecretRef: tokenSecretRefSchema.optional() })
  .describe('How the operator authenticates to the safekeepers. When absent, it sends no token.');

export const tlsSchema = withRule(
  z.object({
    caSecretRef: z
      .object({ name: secretName(), key: key('Key of the PEM bundle in the Secret.', 'ca.crt') })
      .describe(
        "The Secret with the CA certificates of the safekeepers. When it and caConfigMapRef are absent, the system's CAs " +
          'are trusted.',
      )
      .optional(),
    caConfigMapRef: z
      .object({
        name: text(OBJECT_NAME_FORM).describe('Name of the ConfigMap, in the same namespace.'),
        key: key('Key of the PEM bundle in the ConfigMap.', 'ca.crt'),
      })
      .describe(
        'A ConfigMap with the CA certificates, as an alternative to caSecretRef. When absent, caSecretRef is used.',
      )
      .optional(),
    clientCertSecretRef: z
      .object({
        name: secretName(),
        certKey: key('Key of the PEM certificate chain in the Secret.', 'tls.crt'),
        key: key('Key of the PEM private key in the Secret.', 'tls.key'),
      })
      .describe('The Secret with the client certificate. When absent, the operator presents no certificate.')
      .optional(),
    serverName: text(HOST_NAME_FORM)
      .describe(
        "The host name that the safekeepers' certificates must contain. When absent, the host of each URL is expected.",
      )
      .optional(),
  }),
  {
    cel: '!(has(self.caSecretRef) && has(self.caConfigMapRef))',
    holds: (tls) => tls.caSecretRef === undefined || tls.caConfigMapRef === undefined,
    message: 'must have at most one of caSecretRef and caConfigMapRef',
  },
).describe(
  'How certificates of https:// addresses are verified. The CAs also apply to the storage controller and the pageservers.',
);

export const storageControllerSchema = z
  .object({
    url: text(URL_FORM).describe('Address of the storage controller.'),
    tokenSecretRef: tokenSecretRefSchema.optional(),
  })
  .describe(
    "Neon's storage controller, which knows which timelines belong on which safekeeper. A timeline that the " +
      'controller no longer lists is never restored. When absent, the operator learns of timelines only from the ' +
      'safekeepers.',
  );

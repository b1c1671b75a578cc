import { DefaultAzureCredential, type TokenCredential } from '@azure/identity';
import { type AzureHttp, UNUSED_PROXY } from './azure-http.ts';

/**
 * The identity that Azure's own tools would use: an application's credentials in the environment, a workload identity,
 * the machine's managed identity, or a person's login. Import this module only when needed, because the library is a
 * megabyte in size.
 */
export function defaultIdentity(http: AzureHttp): TokenCredential {
  let unreachable: unknown;
  const credential = new DefaultAzureCredential({
    httpClient: {
      sendRequest: async (request) => {
        try {
          return await http.forIdentity.sendRequest(request);
        } catch (error) {
          // Remember only a failure to reach the login service, which uses HTTPS. The machine's metadata service uses
          // plain HTTP, and most machines do not have one.
          if (request.url.startsWith('https:')) unreachable = error;
          throw error;
        }
      },
    },
    proxyOptions: UNUSED_PROXY,
    // Do not ask Azure's public cloud to validate the login service's address, because that fails in private clouds.
    // The address comes from this program's environment, like the identity itself.
    disableInstanceDiscovery: true,
  });
  return {
    getToken: async (scopes, options) => {
      unreachable = undefined;
      try {
        return await credential.getToken(scopes, options);
      } catch (error) {
        // Prefer the network error. The SDK's error does not distinguish an unreachable login service from a rejected
        // identity.
        throw unreachable ?? error;
      }
    },
  };
}

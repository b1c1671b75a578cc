import { readFileSync } from 'node:fs';
import type { User } from '@kubernetes/client-node';
import { Failure } from '../../base/failure.ts';
import { isSet } from '../../base/text.ts';
import { environmentProxy, parseProxy } from '../../http/environment-proxy.ts';
import type { PluginCluster } from './credential-plugin.ts';
import type { FileKubeConfig, KubeCluster } from './kube-config.ts';

/** The proxy of the kubeconfig, otherwise that of the environment. A pod reaches its own API server directly. */
export function proxyOf({ isInCluster }: FileKubeConfig, { server, proxyUrl }: KubeCluster): string | undefined {
  if (isSet(proxyUrl)) return parseProxy(proxyUrl, 'proxy-url of the kubeconfig').href;
  return isInCluster ? undefined : environmentProxy(new URL(server), process.env)?.href;
}

/** Information about the cluster of the current context for credential plugins. */
export function describeForPlugin(config: FileKubeConfig): PluginCluster {
  const cluster = config.currentCluster();
  const { server, tlsServerName, caFile, caData, pluginConfig } = cluster;
  const isUnverified = cluster.skipTLSVerify && server.startsWith('https:');
  const authorities = isSet(caData) ? caData : isSet(caFile) ? readFileSync(caFile).toString('base64') : undefined;
  const proxy = proxyOf(config, cluster);
  return {
    server,
    ...(isSet(tlsServerName) ? { 'tls-server-name': tlsServerName } : {}),
    ...(isUnverified ? { 'insecure-skip-tls-verify': true } : {}),
    ...(authorities === undefined ? {} : { 'certificate-authority-data': authorities }),
    ...(proxy === undefined ? {} : { 'proxy-url': proxy }),
    ...(pluginConfig === undefined ? {} : { config: pluginConfig }),
  };
}

/**
 * Completes the cluster's address as kubectl does: a bare `host:port` gets `https://` if the kubeconfig has TLS
 * settings, and `http://` otherwise. For plain HTTP, `skipTLSVerify` is set, because the library refuses such an
 * address without it.
 */
export function withAddress(cluster: KubeCluster, user: User): KubeCluster {
  const { name, caFile, caData, skipTLSVerify } = cluster;
  const hasTls = skipTLSVerify || [caFile, caData, user.certFile, user.certData].some(isSet);
  const address = cluster.server.includes('://') ? cluster.server : `${hasTls ? 'https' : 'http'}://${cluster.server}`;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    const message = `server of the cluster "${name}" in the kubeconfig must be like https://example.com:6443`;
    throw new Failure('KubeConfigInvalid', message, { retry: 'after-change' });
  }
  const server = url.href.replace(/\/+$/, '');
  return url.protocol === 'http:' ? { ...cluster, server, skipTLSVerify: true } : { ...cluster, server };
}

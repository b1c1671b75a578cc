/** Changes a status as a kubelet or another operator would. The product only applies its own. */
export function patchStatus(client, type, at, patch, signal) {
  return client.patch(type, at, 'status', 'application/merge-patch+json', patch, {}, signal);
}

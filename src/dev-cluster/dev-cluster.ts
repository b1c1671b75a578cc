// For scripts outside of this repository that start the embedded Kubernetes API by this path.
export * from '../cli/demo/dev-cluster/dev-cluster.ts';

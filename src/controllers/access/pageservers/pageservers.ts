import { bounds } from '../../../api/bounds.ts';
import type { PageserverSettings } from '../../../api/pageservers.ts';
import { formatSelector, urlOf } from '../../../api/pod-selection.ts';
import { Failure } from '../../../base/failure.ts';
import { PODS } from '../../../kube/core-objects.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import { PageserverClient } from '../../../safekeeper/pageserver.ts';
import { StorageControllerClient } from '../../../safekeeper/storage-controller.ts';
import type { ClusterConnection } from '../connection/cluster-connection.ts';
import { Positions, type PositionsOptions } from './positions.ts';
import { ShardDirectory } from './shard-directory.ts';
import { Uploads } from './uploads.ts';

export interface PageserversOptions
  extends Pick<PositionsOptions, 'tenants' | 'onMoved' | 'offeredLsn' | 'wasStuck' | 'clock'> {
  readonly settings: PageserverSettings;
  readonly controllerUrl: string | undefined;
  readonly connection: Pick<ClusterConnection, 'pageservers' | 'storageController' | 'closed'>;
  readonly client: Pick<KubeClient, 'list'>;
  readonly namespace: string;
}

/** The pageservers that a cluster's spec names. Their positions are fetched in the background until this object is disposed. */
export class Pageservers implements Disposable {
  readonly directory: ShardDirectory;
  readonly positions: Positions;
  readonly uploads: Uploads;
  private readonly closing = new AbortController();

  constructor(options: PageserversOptions) {
    const { connection, controllerUrl: url, clock } = options;
    const closed = AbortSignal.any([connection.closed, this.closing.signal]);
    const directory = new ShardDirectory({
      http: connection.pageservers,
      findUrls: (signal) => findUrls(options, signal),
      clock,
    });
    const controller =
      url === undefined ? undefined : new PageserverClient({ http: connection.storageController, url });
    this.directory = directory;
    this.uploads = new Uploads({ directory, controller, clock });
    // When the operator first finds a tenant on the pageservers, have the tenant's `checkpoint_timeout` checked. An earlier operator
    // process may have shortened that setting for a rescue, and stopped before putting the original value back.
    this.positions = new Positions({ ...options, directory, closed, onFound: (tenant) => this.uploads.watch(tenant) });
    void this.positions.run();
    void this.uploads.resetLeftSettings(closed);
  }

  [Symbol.dispose](): void {
    this.closing.abort();
  }
}

async function findUrls(options: PageserversOptions, signal: AbortSignal): Promise<ReadonlyArray<string | Failure>> {
  const { settings, controllerUrl: url, connection, client, namespace } = options;
  const { urls, pods } = settings;
  let found: ReadonlyArray<string | Failure> = urls ?? [];
  if (pods !== undefined) {
    const { items } = await client.list(
      PODS,
      { namespace, labelSelector: formatSelector(pods.selector) },
      undefined,
      signal,
    );
    found = items.flatMap((pod) => {
      const phase = pod.status?.phase;
      if (phase === 'Succeeded' || phase === 'Failed') return [];
      const url = phase === 'Running' ? urlOf(pod, namespace, pods) : undefined;
      return url ?? new Failure('PageserverSilent', `pod ${pod.metadata.name} does not run`);
    });
  } else if (urls === undefined && url !== undefined) {
    found = await new StorageControllerClient({ http: connection.storageController, url }).pageserverUrls(signal);
  }
  if (found.length <= bounds.pageserverCountMax) return found;
  throw new Failure('TooManyPageservers', `there are more than ${bounds.pageserverCountMax} pageservers`);
}

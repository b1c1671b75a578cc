import { version } from '../../base/version.ts';
import { describeError } from '../../base/failure.ts';
import { parseJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { type KubeObject, objectKey } from '../../kube/object.ts';
import { formatObjects } from '../text/objects-output.ts';
import { readOverview } from '../reading/read-overview.ts';
import { describeCounts } from '../model/severity.ts';
import { readLastEvents } from '../reading/events.ts';
import type { Section } from './format.ts';
import { readOperatorLogs } from './operator-logs.ts';

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Reads everything that may explain a problem in one namespace or in all. Unreadable parts are named in their section.
 * Throws only when clusters and timelines cannot be read.
 */
export async function collectReport(
  client: KubeClient,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<readonly Section[]> {
  const scope = { namespace, targets: { kinds: [], named: [] } };
  const options = { limit: limits.reportObjectsMax, transform: <T>(timeline: T) => timeline, commands: [] };
  const overview = await readOverview(client, scope, options, signal);
  const { clusters, clusterCounts, timelines, timelineCounts } = overview;
  const listed = (title: string, objects: readonly KubeObject[], counts: typeof clusterCounts): Section => ({
    title,
    about: `${objects.length === limits.reportObjectsMax ? `the worst ${limits.reportObjectsMax} of ` : ''}${describeCounts(counts) || 'none'}`,
    text: formatObjects(objects.map(withoutCopy), 'yaml', false),
  });
  return [
    ...(await optional('versions', () => readVersions(client, signal))),
    listed('clusters', clusters, clusterCounts),
    listed('timelines', timelines, timelineCounts),
    ...(await optional('events', () => readEvents(client, namespace, signal))),
    ...(await optional('log', () => readOperatorLogs(client, clusters, signal))),
  ];
}

/**
 * Reads a part of the report. If that fails, returns a section that says why, because people who report a problem may
 * have fewer permissions than an administrator.
 */
async function optional(title: string, read: () => Promise<readonly Section[]>): Promise<readonly Section[]> {
  try {
    return await read();
  } catch (error) {
    const why = isApiError(error, 'Forbidden') ? 'you have no permission to read this part' : describeError(error);
    return [{ title, about: `not available: ${why}`, text: '' }];
  }
}

async function readVersions(client: KubeClient, signal: AbortSignal): Promise<readonly Section[]> {
  const { gitVersion = 'unknown' } = parseJson(await client.text('/version', {}, signal)) as { gitVersion?: string };
  const text = `safekeeper-operator ${version}\nnode ${process.version} ${process.platform} ${process.arch}\nkubernetes ${gitVersion}\n`;
  return [{ title: 'versions', about: `this program ${version}, Kubernetes ${gitVersion}`, text }];
}

async function readEvents(
  client: KubeClient,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<readonly Section[]> {
  const { events, total } = await readLastEvents(client, namespace, limits.reportEventsMax, signal);
  const last = events.toReversed();
  const lines = last.map(({ lastTimestamp, count, type, reason, involvedObject: of, message }) =>
    [lastTimestamp, `x${count}`, type, reason, `${of.kind}/${objectKey(of)}`, message].join('  '),
  );
  return [
    {
      title: 'events',
      about: `${last.length < total ? `the last ${last.length} of ` : ''}${total}, oldest first`,
      text: lines.join('\n'),
    },
  ];
}

/** Removes the annotation in which `kubectl apply` stores a second copy of the object. */
function withoutCopy<T extends KubeObject>(object: T): T {
  const { [LAST_APPLIED]: _copy, ...annotations } = object.metadata.annotations ?? {};
  return { ...object, metadata: { ...object.metadata, annotations } };
}

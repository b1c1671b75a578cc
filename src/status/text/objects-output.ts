import { stringify } from 'yaml';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { KubeObject } from '../../kube/object.ts';

export type ObjectFormat = 'json' | 'yaml';

/** Formats objects like kubectl: as a `List`, or as the object itself if one was requested by name. */
export function formatObjects(objects: readonly KubeObject[], format: ObjectFormat, isSingle: boolean): string {
  const [only] = objects;
  if (isSingle && objects.length === 1 && only !== undefined) return formatAny(withoutManagers(only), format);
  const items = objects.map(withoutManagers);
  return formatAny({ apiVersion: 'v1', items, kind: 'List', metadata: { resourceVersion: '' } }, format);
}

/** Like {@link formatObjects}, but piece by piece, for lists that do not fit in memory. */
export async function* streamObjects(
  objects: AsyncIterable<SafekeeperCluster | SafekeeperTimeline>,
  format: ObjectFormat,
): AsyncGenerator<string> {
  let count = 0;
  for await (const object of objects) {
    const item = withoutManagers(object);
    if (format === 'yaml') {
      yield `${count === 0 ? 'apiVersion: v1\nitems:\n' : ''}${formatAny([item], 'yaml')}`;
    } else {
      const text = JSON.stringify(item, undefined, 4).replaceAll('\n', '\n        ');
      yield `${count === 0 ? '{\n    "apiVersion": "v1",\n    "items": [\n' : ',\n'}        ${text}`;
    }
    count++;
  }
  if (count === 0) yield formatObjects([], format, false);
  else if (format === 'yaml') yield 'kind: List\nmetadata:\n  resourceVersion: ""\n';
  else yield '\n    ],\n    "kind": "List",\n    "metadata": {\n        "resourceVersion": ""\n    }\n}\n';
}

function formatAny(value: unknown, format: ObjectFormat): string {
  if (format === 'json') return `${JSON.stringify(value, undefined, 4)}\n`;
  // Write YAML 1.1, which most parsers read. Strings that such a parser would take for times or booleans are then
  // quoted.
  return stringify(value, {
    version: '1.1',
    indentSeq: false,
    lineWidth: 0,
    aliasDuplicateObjects: false,
    sortMapEntries: true,
  });
}

/** managedFields make up half of an object, and kubectl hides them, too. */
function withoutManagers(object: KubeObject): KubeObject {
  const { managedFields: _hidden, ...metadata } = object.metadata;
  return { ...object, metadata };
}

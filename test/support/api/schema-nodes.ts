import type { Schema } from '../../../demo/api-server/schema/structural.ts';

/** A node of a schema with its path, and whether it is required. */
export interface SchemaNode {
  /** `spec.safekeepers[].url` */
  readonly path: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
  /** False for items of lists and values of maps. */
  readonly isProperty: boolean;
}

/** Yields `schema` and every node below it. */
export function schemaNodes(schema: Schema, path = '', isRequired = true, isProperty = false): SchemaNode[] {
  const nodes: SchemaNode[] = [{ path, schema, isRequired, isProperty }];
  for (const [field, child] of Object.entries(schema.properties ?? {})) {
    const required = schema.required?.includes(field) === true;
    nodes.push(...schemaNodes(child, path === '' ? field : `${path}.${field}`, required, true));
  }
  if (schema.items !== undefined) nodes.push(...schemaNodes(schema.items, `${path}[]`));
  if (typeof schema.additionalProperties === 'object')
    nodes.push(...schemaNodes(schema.additionalProperties, `${path}{}`));
  return nodes;
}

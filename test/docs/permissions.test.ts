import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { permissionsFor } from '../../src/protection/check/installation.ts';
import { volumePermissions } from '../../src/protection/nodes/permissions.ts';

const read = (path: string) => readFileSync(join(resolve(import.meta.dirname, '../..'), path), 'utf8');

interface Role {
  readonly kind: string;
  readonly metadata: { readonly name?: string };
  readonly rules?: ReadonlyArray<{ readonly resources: readonly string[]; readonly verbs: readonly string[] }>;
}

test('the install page names every verb and resource that `check` grants, and no other', () => {
  const name = 'safekeeper-operator';
  const account = { namespace: name, name };
  const printed: Role[] = [
    ...permissionsFor({ name, account, image: undefined, guard: 'Missing' }, 'neon'),
    ...volumePermissions(name, account, 'neon'),
  ];
  const bound = printed.filter(({ kind }) => kind.endsWith('RoleBinding')).map(({ metadata }) => metadata.name);
  const installed = parseAllDocuments(read('deploy/operator/protection.yaml')).map((each) => each.toJS() as Role);
  const granted = [...installed, ...printed]
    .filter(({ metadata }) => bound.includes(metadata.name))
    .flatMap(({ metadata, rules = [] }) =>
      rules.flatMap(({ resources, verbs }) =>
        verbs.flatMap((verb) => resources.map((each) => `${metadata.name} ${verb} ${each}`)),
      ),
    );

  const rows = read('docs/start/install.md').matchAll(/^\| `([\w-]+)` \| [^|]+ \| ([^|]+) \|/gm);
  const shown = [...rows].flatMap(([, role, rules = '']) =>
    rules.split(';').flatMap((rule) => {
      const resources = rule.match(/(?<=`)[\w/]+(?=`)/g)?.filter((each) => each !== 'Retain') ?? [];
      const verbs = rule.match(/\b(get|list|watch|create|update|patch|delete)\b/g) ?? [];
      return verbs.flatMap((verb) => resources.map((each) => `${role} ${verb} ${each}`));
    }),
  );
  // That rule allows nothing: a policy knows the role's holders by it.
  expect(shown.toSorted()).toEqual(
    granted.filter((each) => each !== `${name}-dry-runs update safekeeperclusters`).toSorted(),
  );
});

test('roles have only ordinary verbs, because a deployer can grant only what it holds', () => {
  const verbs = ['protection', 'rbac', 'people']
    .flatMap((file) => parseAllDocuments(read(`deploy/operator/${file}.yaml`)))
    .flatMap((each) => (each.toJS() as Role).rules ?? [])
    .flatMap((rule) => rule.verbs);
  expect(new Set(verbs)).toEqual(new Set(['get', 'list', 'watch', 'create', 'update', 'patch', 'delete']));
});

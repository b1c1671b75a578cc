import { API_GROUP, API_VERSION_NAME, CLUSTER_NAMES, type ResourceNames, TIMELINE_NAMES } from '../../api/names.ts';
import { badUsage } from '../../base/failure.ts';

export type TargetKind = 'cluster' | 'timeline';

/** An object that the user has named. The kind is `either` if only a name was given. */
export interface Target {
  readonly kind: TargetKind | 'either';
  readonly name: string;
}

/** What the arguments ask for: all objects of some kinds, or objects by name. If both lists are empty, everything. */
export interface Targets {
  readonly kinds: readonly TargetKind[];
  readonly named: readonly Target[];
}

const KINDS: ReadonlyArray<{ readonly kind: TargetKind; readonly names: ResourceNames }> = [
  { kind: 'cluster', names: CLUSTER_NAMES },
  { kind: 'timeline', names: TIMELINE_NAMES },
];

/**
 * Parses arguments like kubectl: `NAME`, `TYPE/NAME`, `TYPE NAME…`, `TYPE` and `TYPE,TYPE`. A type may be plural,
 * singular, short name or kind, also with its group and version. Throws a Failure `BadUsage`.
 */
export function parseTargets(args: readonly string[]): Targets {
  if (args.includes('')) throw badUsage('a name must not be empty');
  const [first = '', ...rest] = args;
  const kinds = first.split(',').map(kindOf);
  if (!first.includes('/') && kinds.every((kind) => kind !== undefined)) {
    const [kind, another] = kinds;
    if (rest.length === 0) return { kinds, named: [] };
    if (another !== undefined || kind === undefined)
      throw badUsage('names need one type: write TYPE NAME… or TYPE/NAME…');
    const named = rest.map((name) => {
      if (name.includes('/'))
        throw badUsage(
          `"${name}" must not include a type, because you have already given one: write ${first} ${name.replace(/^.*\//, '')}`,
        );
      return { kind, name };
    });
    return { kinds: [], named };
  }
  return { kinds: [], named: args.map(parseTarget) };
}

/** Like {@link parseTargets}, for commands that need names. */
export function parseNamed(args: readonly string[]): readonly Target[] {
  if (args.length === 0) throw badUsage('names are missing: give NAME…, or select by labels with -l');
  const { named } = parseTargets(args);
  if (named.length === 0) throw badUsage(`"${args.join(' ')}" is a type: write ${args.join(' ')} NAME`);
  return named;
}

/** Like {@link parseNamed}, for commands that deliberately change only one object at a time. */
export function parseOne(args: readonly string[]): Target {
  const [target, another] = parseNamed(args);
  if (target === undefined || another !== undefined) throw badUsage('one timeline at a time: give one name');
  return target;
}

/** `NAME` or `TYPE/NAME`. Throws a Failure `BadUsage`. */
function parseTarget(text: string): Target {
  const [type = '', name, ...more] = text.split('/');
  if (name === undefined) return { kind: 'either', name: text };
  const kind = kindOf(type);
  if (kind === undefined) {
    throw badUsage(`"${type}" is not a known type: write skt/NAME for a timeline, skc/NAME for a cluster`);
  }
  if (name === '' || more.length > 0) throw badUsage(`"${text}" is not of the form TYPE/NAME`);
  return { kind, name };
}

/** In the form of kubectl: `safekeepertimeline.safekeeper.dev/NAME`. */
export function formatTarget(kind: TargetKind, name: string): string {
  return `${kind === 'cluster' ? CLUSTER_NAMES.singular : TIMELINE_NAMES.singular}.${API_GROUP}/${name}`;
}

function kindOf(text: string): TargetKind | undefined {
  const type = text.toLowerCase();
  return KINDS.find(({ names }) => {
    const { plural, singular, shortNames } = names;
    return [plural, singular, ...shortNames].some(
      (name) => type === name || type === `${name}.${API_GROUP}` || type === `${name}.${API_VERSION_NAME}.${API_GROUP}`,
    );
  })?.kind;
}

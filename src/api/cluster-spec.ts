import * as z from 'zod';
import { durationMsOf, parseDuration } from '../base/units.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { Replacements } from '../domain/members/replacement.ts';
import { bounds } from './bounds.ts';
import {
  authSchema,
  storageControllerSchema,
  tlsSchema,
  type SecretKeyRef,
  type StorageControllerSettings,
  type TlsSettings,
} from './connection.ts';
import { discoverySchema, type PodDiscovery } from './discovery.ts';
import { celDuration, choice, duration, flag, safekeeperId, text, toSafekeeperId, URL_FORM } from './fields.ts';
import { listMap } from './lists.ts';
import { type PageserverSettings, pageserversSchema } from './pageservers.ts';
import { protectionSchema, type ProtectionSettings } from './protection-spec.ts';
import { recoverySchema, type RecoverySettings } from './recovery.ts';
import { withRule } from './rules.ts';

const INVENTORY_MODES = ['All', 'UnderReplicated', 'None'] as const;
export type InventoryMode = (typeof INVENTORY_MODES)[number];

/** A safekeeper with its addresses: `url` for the operator, `peerUrl` for the other safekeepers. */
export interface SafekeeperAddress {
  readonly id: SafekeeperId;
  readonly url: string;
  readonly peerUrl: string;
}

export type SafekeeperSource =
  | { readonly kind: 'static'; readonly safekeepers: readonly SafekeeperAddress[] }
  | { readonly kind: 'pods'; readonly pods: PodDiscovery; readonly disruptionBudget: boolean };

export interface InventorySettings {
  readonly intervalMs: number;
  readonly verifyIntervalMs: number;
  readonly timelines: InventoryMode;
  readonly prune: boolean;
}

/** A cluster's spec after parsing, with defaults. */
export interface ClusterSpec {
  readonly source: SafekeeperSource;
  readonly storageController: StorageControllerSettings | undefined;
  readonly pageservers?: PageserverSettings | undefined;
  readonly tokenSecretRef: SecretKeyRef | undefined;
  readonly tls: TlsSettings | undefined;
  readonly inventory: InventorySettings;
  readonly recovery: RecoverySettings;
  readonly protection?: ProtectionSettings | undefined;
  /** Safekeepers that are gone for good, and their successors. */
  readonly replace: Replacements;
  /** Safekeepers that still run, each with the safekeeper to which its timelines are to be moved. */
  readonly drain: Replacements;
  readonly paused: boolean;
}

/** A cluster's spec as people write it; fields with a default are optional. */
export type SafekeeperClusterSpec = z.input<typeof clusterSpecSchema>;

const safekeeperSchema = z
  .object({
    id: safekeeperId().describe("The safekeeper's own id, as GET /v1/status reports it."),
    url: text(URL_FORM).describe("Address of the safekeeper's HTTP API, as the operator reaches it."),
    peerUrl: text(URL_FORM)
      .describe("Address at which the other safekeepers reach this safekeeper's HTTP API. When absent, they use url.")
      .optional(),
  })
  .transform(({ id, url, peerUrl }): SafekeeperAddress => ({ id: toSafekeeperId(id), url, peerUrl: peerUrl ?? url }));

const safekeepersSchema = withRule(
  listMap(safekeeperSchema, 'id', bounds.safekeeperCountMax).min(1, 'must name at least one safekeeper'),
  {
    cel: 'self.all(a, self.exists_one(b, b.url == a.url))',
    holds: (safekeepers) => new Set(safekeepers.map(({ url }) => url)).size === safekeepers.length,
    message: 'must not have the same url twice: every safekeeper has its own id and address',
  },
).describe('The safekeepers of this cluster. When absent, the operator finds them as spec.discovery says.');

const inventorySchema = withRule(
  z.object({
    interval: duration('1s', '1h')
      .describe(
        'How often the operator asks each safekeeper for its list of timelines. If a timeline is missing from that ' +
          'list, the safekeeper has lost its replica.',
      )
      .prefault('10s'),
    verifyInterval: duration('10s', '168h')
      .describe(
        'The operator reads the status of each replica at least this often, even if no replica seems lost. It spreads the ' +
          'reads evenly over this interval. Checking all replicas for missing WAL files takes six times as long.',
      )
      .prefault('1h'),
    timelines: choice(INVENTORY_MODES)
      .describe(
        'Which timelines get a SafekeeperTimeline object. All: every timeline. UnderReplicated: only timelines that ' +
          'have a problem; the object stays for 24 hours after they have healed. None: no timeline. Timelines are ' +
          'healed with or without an object.',
      )
      .prefault('All'),
    prune: flag()
      .describe(
        'Whether the operator removes the SafekeeperTimelines that it has created, once their timelines are deleted. It ' +
          'never removes objects made by people, and never deletes a timeline.',
      )
      .prefault(true),
  }),
  {
    // The API server also checks this rule on the default `{}`, before it fills in the fields.
    cel: `!has(self.interval) || !has(self.verifyInterval) || ${celDuration('self.interval')} <= ${celDuration('self.verifyInterval')}`,
    holds: ({ interval, verifyInterval }) => !(durationMsOf(interval) > durationMsOf(verifyInterval)),
    message: 'must have an interval that is not longer than verifyInterval',
  },
)
  .describe('How the operator finds timelines, and which of them get a SafekeeperTimeline object.')
  .transform(
    ({ interval, verifyInterval, ...same }): InventorySettings => ({
      ...same,
      intervalMs: parseDuration(interval),
      verifyIntervalMs: parseDuration(verifyInterval),
    }),
  );

const replaceSchema = withRule(
  listMap(
    z.object({
      safekeeper: safekeeperId().describe(
        'The safekeeper that is gone for good. It must never start again with its old disk.',
      ),
      by: safekeeperId().describe('The safekeeper of this cluster that takes over the timelines of the replaced one.'),
    }),
    'safekeeper',
    bounds.safekeeperCountMax,
  ),
  {
    cel: 'self.all(a, !self.exists(b, b.safekeeper == a.by))',
    holds: (entries) => entries.every(({ by }) => entries.every(({ safekeeper }) => safekeeper !== by)),
    message: 'must not name a successor that is replaced itself',
  },
).describe(
  'Safekeepers that are gone for good, each with the safekeeper that takes its place. The storage controller moves ' +
    'timelines that have a membership configuration, and the operator copies the other timelines. A safekeeper that ' +
    'still responds is not replaced. When absent, no safekeeper is replaced.',
);

const drainSchema = withRule(
  listMap(
    z.object({
      safekeeper: safekeeperId().describe('The safekeeper whose timelines are moved away.'),
      to: safekeeperId().describe('The safekeeper of this cluster to which the timelines are moved.'),
    }),
    'safekeeper',
    bounds.safekeeperCountMax,
  ),
  {
    cel: 'self.all(a, !self.exists(b, b.safekeeper == a.to))',
    holds: (entries) => entries.every(({ to }) => entries.every(({ safekeeper }) => safekeeper !== to)),
    message: 'must not name a successor that is drained itself',
  },
).describe(
  'Safekeepers that still run and are to be taken out of service. The storage controller moves their timelines to ' +
    'other safekeepers. Timelines without a membership configuration are not moved. When absent, no safekeeper is ' +
    'drained.',
);

export const clusterSpecSchema = withRule(
  z.object({
    safekeepers: safekeepersSchema.optional(),
    discovery: discoverySchema.optional(),
    storageController: storageControllerSchema.optional(),
    pageservers: pageserversSchema.optional(),
    auth: authSchema.optional(),
    tls: tlsSchema.describe(`${tlsSchema.description} When absent, the system's CAs are trusted.`).optional(),
    inventory: inventorySchema.prefault({}),
    recovery: recoverySchema.describe('How lost replicas are restored.').prefault({}),
    protection: protectionSchema.optional(),
    replace: replaceSchema.optional(),
    drain: drainSchema.optional(),
    paused: flag()
      .describe(
        'If true, the operator only observes this cluster and its timelines, and restores nothing. For a pause that ends ' +
          'by itself, set the annotation safekeeper.dev/paused-until to an RFC 3339 time instead.',
      )
      .prefault(false),
  }),
  {
    cel: 'has(self.safekeepers) != has(self.discovery)',
    holds: ({ safekeepers, discovery }) => (safekeepers === undefined) !== (discovery === undefined),
    message: 'must have exactly one of safekeepers and discovery',
  },
  {
    cel: '!has(self.protection) || has(self.discovery)',
    holds: ({ protection, discovery }) => protection === undefined || discovery !== undefined,
    message: 'must have discovery if it has protection, because the pods to protect are found by their labels',
  },
  {
    cel: '!has(self.pageservers) || has(self.pageservers.urls) || has(self.pageservers.pods) || has(self.storageController)',
    holds: ({ pageservers, storageController }) =>
      pageservers === undefined || (pageservers.urls ?? pageservers.pods ?? storageController) !== undefined,
    message: 'must have urls or pods in pageservers, or a storageController that can be asked for the pageservers',
  },
)
  .describe('Where the safekeepers are, and how lost replicas are restored.')
  .transform(
    ({
      safekeepers = [],
      discovery,
      storageController,
      auth,
      tls,
      replace = [],
      drain = [],
      ...same
    }): ClusterSpec => ({
      ...same,
      source: discovery === undefined ? { kind: 'static', safekeepers } : { kind: 'pods', ...discovery },
      storageController,
      tokenSecretRef: auth?.tokenSecretRef,
      tls,
      replace: new Map(replace.map(({ safekeeper, by }) => [toSafekeeperId(safekeeper), toSafekeeperId(by)])),
      drain: new Map(drain.map(({ safekeeper, to }) => [toSafekeeperId(safekeeper), toSafekeeperId(to)])),
    }),
  );

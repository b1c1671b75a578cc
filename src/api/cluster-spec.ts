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
import { protectionSchema, type ProtectionSettings } from './protection.ts';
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
  /** Safekeepers that still run and give their timelines to others. */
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
      .describe('Address at which the other safekeepers reach it. When absent, the same as url.')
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
).describe('The safekeepers of this cluster. When absent, discovery finds them.');

const inventorySchema = withRule(
  z.object({
    interval: duration('1s', '1h')
      .describe('How often each safekeeper is asked for its list of timelines, which shows losses.')
      .prefault('10s'),
    verifyInterval: duration('10s', '168h')
      .describe(
        'At least how often the status of each replica is read, although the lists show no loss. The reads are spread ' +
          'evenly over this time. Whether WAL files are missing is checked in six times this time.',
      )
      .prefault('1h'),
    timelines: choice(INVENTORY_MODES)
      .describe(
        'Which timelines get a SafekeeperTimeline object. All: every timeline. UnderReplicated: only those in ' +
          'trouble, until 24 hours after healing. None: no timeline; they are healed all the same.',
      )
      .prefault('All'),
    prune: flag()
      .describe(
        'Whether the operator removes its own objects of timelines that were deleted. It never removes objects ' +
          'made by people, and never deletes a timeline.',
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
  .describe('How the operator finds timelines, and which of them get an object.')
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
      by: safekeeperId().describe('Another safekeeper of this cluster, which gets its timelines.'),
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
  'Safekeepers that are gone for good. The storage controller moves timelines with a membership configuration, the ' +
    'operator copies the others. A safekeeper that still responds is not replaced. When absent, none is.',
);

const drainSchema = withRule(
  listMap(
    z.object({
      safekeeper: safekeeperId().describe('The safekeeper that gives up its timelines.'),
      to: safekeeperId().describe('Another safekeeper of this cluster, which gets them.'),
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
  'Safekeepers that still run and are to be taken out of service. The storage controller moves their timelines; those ' +
    'without a membership configuration stay. When absent, none is.',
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
        'Whether the operator only observes this cluster and its timelines. The annotation ' +
          'safekeeper.dev/paused-until, an RFC 3339 time, does the same and expires by itself.',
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
    message: 'must have discovery for protection, which finds the pods by their labels',
  },
  {
    cel: '!has(self.pageservers) || has(self.pageservers.urls) || has(self.pageservers.pods) || has(self.storageController)',
    holds: ({ pageservers, storageController }) =>
      pageservers === undefined || (pageservers.urls ?? pageservers.pods ?? storageController) !== undefined,
    message: 'must have urls or pods in pageservers, or a storageController that names them',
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

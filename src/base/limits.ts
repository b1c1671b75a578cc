/** All bounds of the program. Sizes are in bytes, times in milliseconds. */
export const limits = {
  /**
   * JSON bodies from a safekeeper. A timeline's status is about 1 KiB, and 50 bytes for each term in which a compute has
   * written: safekeepers never forget one. Room for 600,000, five years with a start every five minutes.
   */
  statusBodyBytesMax: 32 * 1024 * 1024,
  /** A list of timelines: about 100 bytes each, so room for half a million. */
  timelineListBytesMax: 64 * 1024 * 1024,
  /** Items of such a list, however short they are. */
  timelineListItemsMax: 1_000_000,
  /** Activity of all timelines of a safekeeper: about 1.5 KiB each, so room for half a million. */
  activityBytesMax: 768 * 1024 * 1024,
  /** Nesting of JSON. Safekeepers have the same limit. */
  jsonDepthMax: 128,
  /** Estimated memory for the values of one JSON text. It is checked before parsing. */
  jsonHeapBytesMax: 192 * 1024 * 1024,
  /** That memory as a multiple of the text's length, beyond the first MiB. */
  jsonGrowthMax: 16,
  /** Body of an error response. */
  errorBodyBytesMax: 64 * 1024,
  /** Request bodies that our servers accept. */
  requestBodyBytesMax: 3 * 1024 * 1024,
  /** Request line and headers together. */
  requestHeaderBytesMax: 16 * 1024,
  /** Status line and headers of an answer, or its trailers. */
  responseHeadBytesMax: 16 * 1024,
  /** Text between two chunks of a body: a size with its extension, or one trailer. */
  chunkHeaderBytesMax: 4 * 1024,
  /** Time for the headers of a request, or for a TLS handshake. */
  requestHeadersTimeoutMs: 10_000,
  /** Time for a whole request with its body. */
  requestTimeoutMs: 30_000,
  /** Time that an idle connection stays open. */
  connectionIdleTimeoutMs: 15_000,
  /** Repeats of a read whose pooled connection was closed. A gateway may have dropped the whole pool. */
  staleConnectionRetriesMax: 16,
  /** Connections of one server. */
  connectionsMax: 1_000,
  /** Files with tokens, keys and certificates: how often they are checked for changes, their size and number. */
  credentialRecheckMs: 1_000,
  credentialFileBytesMax: 1024 * 1024,
  credentialFilesMax: 64,
  /** The most recently used tokens, which are hidden in all output. */
  secretsRememberedMax: 256,
  /** Time for a pipe to deliver a token, key or certificate. */
  credentialPipeTimeoutMs: 60_000,
  /** How often a cluster's Secrets and ConfigMaps are checked for changes. After a refusal they are read at once. */
  secretRecheckMs: 10_000,
  /** Time for running snapshots and pulls after an agent was told to stop. Kubernetes kills after 30 s. */
  agentShutdownGraceMs: 20_000,
  /** How long a finished command waits for the reader of its output. */
  outputGraceMs: 1_000,

  /** A control file has about 400 bytes, and 16 for each of those terms. */
  controlFileBytesMax: 10 * 1024 * 1024,
  controlFileListItemsMax: 600_000,
  controlFileStringBytesMax: 1024,

  /** Segments in a snapshot. Safekeepers have the same limit. */
  snapshotSegmentCountMax: 1_000,
  /** Segments in a copy. Without remote storage a safekeeper keeps all of them: room for 1.5 TiB. */
  copySegmentCountMax: 100_000,
  walSegmentSizeMin: 1024 * 1024,
  walSegmentSizeMax: 1024 * 1024 * 1024,

  /** How long a deleted timeline cannot be pulled again. */
  tombstoneLifetimeMs: 24 * 60 * 60 * 1000,
  /** About 90 bytes a deletion: room for 180,000 within the lifetime. */
  tombstoneFileBytesMax: 16 * 1024 * 1024,
  /** How long a deletion waits for a running write of the control file. */
  deletionWaitMs: 30_000,
  /** Timelines that are loaded at once at the start. */
  timelineLoadConcurrencyMax: 16,

  /** Findings that an inspection keeps for one stretch of WAL, and for one timeline or directory. */
  inspectBreaksMax: 16,
  inspectOdditiesMax: 16,
  inspectFindingsMax: 200,
  /** Files of a timeline, and timelines, that an inspection reads at once. */
  inspectStatusConcurrencyMax: 8,
  inspectTimelinesMax: 16,
  inspectThreadsMax: 64,

  /** Zeros behind the end-of-archive marker: GNU tar fills records of 10 KiB, or larger ones on request. */
  archiveTrailerBytesMax: 32 * 1024,
  /** Padding, extended headers and skipped entries between two files of an archive from a file or pipe. */
  archiveOverheadBytesMax: 16 * 1024 * 1024,
  /** Pulls and snapshots that run at once. */
  transfersMax: 1_000,
  /** Hosts in one pull request. */
  pullHostsMax: 64,
  /** One probe of one safekeeper. */
  probeTimeoutMs: 5_000,
  /** The deletion of an excluded replica, which waits for a running upload. */
  exclusionTimeoutMs: 120_000,
  /** A list of all timelines of a safekeeper. */
  timelineListTimeoutMs: 30_000,
  /**
   * A request that reads a few bytes of WAL: a safekeeper may wait 30 s for access to its files, and for a slow disk.
   */
  walReadTimeoutMs: 60_000,
  /** Silence after which a snapshot stream has stalled. */
  snapshotStallTimeoutMs: 60_000,

  /**
   * One operation on remote storage, retries included. A copy has at most 1 GiB, one segment. Less than
   * `snapshotStallTimeoutMs`, because a recipient waits for its first byte meanwhile.
   */
  remoteStorageTimeoutMs: 45_000,
  remoteStorageAttemptsMax: 4,

  /** One object of the Kubernetes API: etcd stores up to 1.5 MiB, and JSON and managed fields add to that. */
  kubeObjectBytesMax: 8 * 1024 * 1024,
  /** One page of a list. */
  kubeListBytesMax: 128 * 1024 * 1024,
  kubeListPageItems: 500,
  kubeCallTimeoutMs: 30_000,
  /** When the API server asks for a longer pause than this, the caller gets the error instead. */
  kubeRetryAfterMsMax: 10_000,
  kubeRetriesMax: 3,
  kubeConnectionsMax: 16,
  kubeWatchesMax: 64,
  /** Age at which credentials are read again; client-go does the same with token files. */
  kubeAccessLifetimeMs: 60_000,
  /** Time for a login that a credential plugin asks for; login codes are valid for about as long. */
  kubeLoginTimeoutMs: 10 * 60_000,

  /** Objects that a command shows by default, and names that it searches for similar ones. */
  shownObjects: 20,
  suggestionNamesMax: 10_000,
  /** Names that shell completion offers. */
  completedNamesMax: 2_000,
  /** How long a command waits for the operator to notice a change. */
  noticeTimeoutMs: 30_000,

  /** Event series that the recorder remembers, and events that may wait to be sent. */
  eventSeriesMax: 4_096,
  eventBacklogMax: 1_000,
  /** The API server refuses longer event messages. */
  eventMessageCharsMax: 1_024,

  /** Changes that the embedded Kubernetes API remembers for watches and paged lists. */
  devClusterHistoryMax: 10_000,
  devClusterWatchesMax: 1_000,
  /** Bytes that may wait for a slow watcher before its watch is closed, as a real API server does. */
  devClusterWatchBacklogBytesMax: 16 * 1024 * 1024,
  devClusterObjectsPerTypeMax: 50_000,
  devClusterBookmarkIntervalMs: 60_000,
  /** Duration of a watch without timeoutSeconds. */
  devClusterWatchTimeoutMs: 30 * 60_000,
} as const;

/** Sizes are in bytes, times in milliseconds. docs/reference/limits.md has those that users meet. */
export const limits = {
  // HTTP and JSON

  /**
   * JSON bodies from a safekeeper. A timeline's status is about 1 KiB, and 50 bytes for each term in which a compute has
   * written: safekeepers never forget one. Room for 600,000, five years with a start every five minutes.
   */
  statusBodyBytesMax: 32 * 1024 * 1024,
  /** Concurrent responses of a cluster's safekeepers together. Beyond it, those of more than 1 MiB fail. */
  responsesTogetherBytesMax: 96 * 1024 * 1024,
  /** A list of timelines: about 100 bytes each, so room for half a million. */
  timelineListBytesMax: 64 * 1024 * 1024,
  /** Items of such a list, however short they are. */
  timelineListItemsMax: 1_000_000,
  /** One item of such a list. */
  timelineListItemBytesMax: 64 * 1024,
  /** Activity of all timelines of a safekeeper: about 1.5 KiB each, so room for half a million. */
  activityBytesMax: 768 * 1024 * 1024,
  /** Activity of one timeline: 100 bytes more for each connection. */
  activityItemBytesMax: 4 * 1024 * 1024,
  /** The part of a safekeeper's metrics that is searched for the start of its process. */
  metricsHeadBytesMax: 1024 * 1024,
  /** The part that is searched for replicas which were created again: about 100,000 active timelines. */
  metricsBytesMax: 256 * 1024 * 1024,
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
  /** Status line and headers of a response, or its trailers. */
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

  // Credentials

  /** How often files with tokens, keys and certificates are checked for changes. */
  credentialRecheckMs: 1_000,
  /** One such file. */
  credentialFileBytesMax: 1024 * 1024,
  /** Such files in one directory. */
  credentialFilesMax: 64,
  /** The most recently used tokens, which are hidden in all output. */
  secretsRememberedMax: 256,
  /** Time for a pipe to deliver a token, key or certificate. */
  credentialPipeTimeoutMs: 60_000,
  /** How often a cluster's Secrets and ConfigMaps are checked for changes. After a refusal they are read at once. */
  secretRecheckMs: 10_000,

  // Shutdown

  /** Time for running snapshots and pulls after an agent was told to stop. Kubernetes kills after 30 s. */
  agentShutdownGraceMs: 20_000,
  /** How long a finished command waits for the reader of its output. */
  outputGraceMs: 1_000,

  // Data directories

  /** A control file has about 400 bytes, and 16 for each term in which a compute has written. */
  controlFileBytesMax: 10 * 1024 * 1024,
  /** Items of a list in a control file, such as terms. */
  controlFileListItemsMax: 600_000,
  /** A text in a control file, such as the host of a member. */
  controlFileStringBytesMax: 1024,

  /** Segments in a snapshot. Safekeepers have the same limit. */
  snapshotSegmentCountMax: 1_000,
  /** Segments in a copy. Without remote storage a safekeeper keeps all of them: room for 1.5 TiB. */
  copySegmentCountMax: 100_000,
  /** The smallest WAL segment, as in Postgres. */
  walSegmentSizeMin: 1024 * 1024,
  /** The largest WAL segment, as in Postgres. */
  walSegmentSizeMax: 1024 * 1024 * 1024,

  /** How long a deleted timeline cannot be pulled again. */
  tombstoneLifetimeMs: 24 * 60 * 60 * 1000,
  /** About 90 bytes a deletion: room for 180,000 within the lifetime. */
  tombstoneFileBytesMax: 16 * 1024 * 1024,
  /** How long a deletion waits for a running write of the control file. */
  deletionWaitMs: 30_000,
  /** Timelines that are loaded at once at the start. */
  timelineLoadConcurrencyMax: 16,

  // Inspection

  /** Breaks that are reported for one stretch of WAL. */
  inspectBreaksMax: 16,
  /** Other findings for one stretch of WAL. */
  inspectOdditiesMax: 16,
  /** Findings for one timeline or directory. */
  inspectFindingsMax: 200,
  /** Files of a timeline that are read at once. */
  inspectStatusConcurrencyMax: 8,
  /** Timelines that are read at once. */
  inspectTimelinesMax: 16,
  /** Threads that check WAL. */
  inspectThreadsMax: 64,

  // Requests to safekeepers, and copies

  /**
   * Zeros after the end-of-archive marker: GNU tar pads archives to a multiple of 10 KiB, or of a larger size on
   * request.
   */
  archiveTrailerBytesMax: 32 * 1024,
  /** Padding, extended headers and skipped entries between two files of an archive from a file or pipe. */
  archiveOverheadBytesMax: 16 * 1024 * 1024,
  /** Pulls and snapshots that run at once. */
  transfersMax: 1_000,
  /** Hosts in one pull request or in `--peer`, and members in a request to an agent. */
  pullHostsMax: 64,
  /** One probe of one safekeeper. */
  probeTimeoutMs: 5_000,
  /** For each request that compares the bytes of two histories. It comes on top of the time for reading the replicas. */
  fingerprintTimeoutMs: 4_500,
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

  // Remote storage

  /**
   * One operation on remote storage, retries included. A copy has at most 1 GiB, one segment. Less than
   * `snapshotStallTimeoutMs`, because a recipient waits for its first byte meanwhile.
   */
  remoteStorageTimeoutMs: 45_000,
  /** Attempts of one such operation. */
  remoteStorageAttemptsMax: 4,

  // Kubernetes API

  /** One object of the Kubernetes API: etcd stores up to 1.5 MiB, and JSON and managed fields add to that. */
  kubeObjectBytesMax: 8 * 1024 * 1024,
  /** One page of a list. */
  kubeListBytesMax: 128 * 1024 * 1024,
  /** Objects that are requested for one page. */
  kubeListPageItems: 500,
  /** One request. */
  kubeCallTimeoutMs: 30_000,
  /** When the API server asks for a longer pause than this, the caller gets the error instead. */
  kubeRetryAfterMsMax: 10_000,
  /** Repeats of a request after such a pause. */
  kubeRetriesMax: 3,
  /** Connections for requests. */
  kubeConnectionsMax: 16,
  /** Connections for watches. */
  kubeWatchesMax: 192,
  /** Of these, the watches that only save polling. */
  kubeOptionalWatchesMax: 128,
  /** Age at which credentials are read again; client-go does the same with token files. */
  kubeAccessLifetimeMs: 60_000,
  /** Time for a login that a credential plugin asks for; login codes are valid for about as long. */
  kubeLoginTimeoutMs: 10 * 60_000,

  // Commands

  /** Objects that a command shows by default. */
  shownObjects: 20,
  /** Names that are searched for one like a mistyped name. */
  suggestionNamesMax: 10_000,
  /** Names that shell completion offers. */
  completedNamesMax: 2_000,
  /** Objects in a bug report, the worst first. */
  reportObjectsMax: 200,
  /** Events in a bug report. */
  reportEventsMax: 1_000,
  /** Pods whose logs are in a bug report. */
  reportPodsMax: 10,
  /** Lines of each of those logs. */
  reportLogLinesMax: 5_000,
  /** Size of each of those logs. */
  reportLogBytesMax: 4 * 1024 * 1024,
  /** How long a command waits for the operator to notice a change. */
  noticeTimeoutMs: 30_000,

  // Events

  /** Event series that the recorder remembers. */
  eventSeriesMax: 4_096,
  /** Events that may wait to be sent. */
  eventBacklogMax: 1_000,
  /** The API server refuses longer event messages. */
  eventMessageCharsMax: 1_024,

  // The demo's Kubernetes API

  /** Changes that the embedded Kubernetes API remembers for watches and paged lists. */
  devClusterHistoryMax: 10_000,
  /** Open watches. */
  devClusterWatchesMax: 1_000,
  /** Bytes that may wait for a slow watcher before its watch is closed, as a real API server does. */
  devClusterWatchBacklogBytesMax: 16 * 1024 * 1024,
  /** Objects of one kind. */
  devClusterObjectsPerTypeMax: 50_000,
  /** Time between the bookmarks of a watch. */
  devClusterBookmarkIntervalMs: 60_000,
  /** Duration of a watch without timeoutSeconds. */
  devClusterWatchTimeoutMs: 30 * 60_000,
} as const;

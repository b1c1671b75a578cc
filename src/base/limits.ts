/** Sizes are in bytes, times in milliseconds. docs/reference/limits.md lists the limits that users may run into. */
export const limits = {
  // HTTP and JSON

  /**
   * The size of a JSON response from a safekeeper. A timeline's status has about 1 KiB, plus 50 bytes for each term in
   * which a compute has written, and safekeepers never drop old terms. The limit allows 600,000 terms, which is five
   * years with a compute start every five minutes.
   */
  statusBodyBytesMax: 32 * 1024 * 1024,
  /**
   * The total size of the responses that one HTTP client is receiving at the same time. While the total is above this
   * limit, responses of more than 1 MiB fail.
   */
  responsesTogetherBytesMax: 96 * 1024 * 1024,
  /** A safekeeper's list of timelines. Each takes about 100 bytes, so half a million timelines fit. */
  timelineListBytesMax: 64 * 1024 * 1024,
  /** Items of such a list, however short they are. */
  timelineListItemsMax: 1_000_000,
  /** One item of such a list. */
  timelineListItemBytesMax: 64 * 1024,
  /** A safekeeper's debug dump of all its timelines. Each takes about 1.5 KiB, so half a million timelines fit. */
  activityBytesMax: 768 * 1024 * 1024,
  /** One timeline in that dump. Each connection to the timeline adds about 100 bytes. */
  activityItemBytesMax: 4 * 1024 * 1024,
  /** How much of a safekeeper's `/metrics` is searched for the start time of its process. */
  metricsHeadBytesMax: 1024 * 1024,
  /** How much of `/metrics` is searched for replicas that were created again. About 100,000 active timelines fit. */
  metricsBytesMax: 256 * 1024 * 1024,
  /** Nesting of JSON. Safekeepers have the same limit. */
  jsonDepthMax: 128,
  /** Estimated memory for the values of one JSON text. It is checked before parsing. */
  jsonHeapBytesMax: 192 * 1024 * 1024,
  /** The same estimate may also be at most 1 MiB plus this multiple of the text's length. */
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
  /**
   * How often a GET or HEAD is repeated if its pooled connection turns out to be closed. Several retries may be needed,
   * because a gateway may have closed all connections of the pool.
   */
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
  /** How many of the most recently used secrets are remembered, so that they can be hidden in all output. */
  secretsRememberedMax: 256,
  /** Time for a pipe to deliver a token, key or certificate. */
  credentialPipeTimeoutMs: 60_000,
  /**
   * How often a cluster's Secrets and ConfigMaps are checked for changes. They are also read again at once when a
   * server refuses the credentials.
   */
  secretRecheckMs: 10_000,

  // Shutdown

  /** Time for running snapshots and pulls after an agent was told to stop. Kubernetes kills after 30 s. */
  agentShutdownGraceMs: 20_000,
  /** How long a finished command waits for the reader of its output. */
  outputGraceMs: 1_000,

  // Data directories

  /** The size of a control file. It has about 400 bytes, plus 16 for each term in which a compute has written. */
  controlFileBytesMax: 10 * 1024 * 1024,
  /** Items of a list in a control file, such as terms. */
  controlFileListItemsMax: 600_000,
  /** A text in a control file, such as the host of a member. */
  controlFileStringBytesMax: 1024,

  /** Segments in a snapshot. Safekeepers have the same limit. */
  snapshotSegmentCountMax: 1_000,
  /**
   * Segments in a copy of a replica. A safekeeper without remote storage keeps all segments, so this allows 1.5 TiB.
   */
  copySegmentCountMax: 100_000,
  /** The smallest WAL segment, as in Postgres. */
  walSegmentSizeMin: 1024 * 1024,
  /** The largest WAL segment, as in Postgres. */
  walSegmentSizeMax: 1024 * 1024 * 1024,

  /** How long a deleted timeline cannot be pulled again. */
  tombstoneLifetimeMs: 24 * 60 * 60 * 1000,
  /** The file with tombstones. Each takes about 90 bytes, so 180,000 deletions within `tombstoneLifetimeMs` fit. */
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
   * Zeros after the end marker of a tar archive. GNU tar pads an archive to a multiple of 10 KiB, or of a larger size
   * if it is told to.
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
  /**
   * Timeout of each request that compares two histories, such as a read of a fingerprint. This time is added to the
   * time for reading the replicas.
   */
  fingerprintTimeoutMs: 4_500,
  /** Timeout of an exclusion. Before the safekeeper deletes the replica, it waits for a running upload. */
  exclusionTimeoutMs: 120_000,
  /** A list of all timelines of a safekeeper. */
  timelineListTimeoutMs: 30_000,
  /**
   * Timeout of a request that reads a few bytes of WAL. It is long because a safekeeper may wait 30 s for access to its
   * files, and its disk may be slow.
   */
  walReadTimeoutMs: 60_000,
  /** A snapshot counts as stalled if no data arrives for this long. */
  snapshotStallTimeoutMs: 60_000,

  // Remote storage

  /**
   * Timeout of one operation on remote storage, including its retries. The largest operation copies one segment, of at
   * most 1 GiB. The timeout is shorter than `snapshotStallTimeoutMs`, because the recipient of a snapshot may be
   * waiting for its first byte during the operation.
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
  /** How many of those watches may be optional ones. Without such a watch, its objects are polled instead. */
  kubeOptionalWatchesMax: 128,
  /** Age at which credentials are read again; client-go does the same with token files. */
  kubeAccessLifetimeMs: 60_000,
  /** Time for a person to log in when a credential plugin asks for that. Login codes are valid for about as long. */
  kubeLoginTimeoutMs: 10 * 60_000,

  // Commands

  /** Objects that a command shows by default. */
  shownObjects: 20,
  /** How many names are compared with a mistyped name to find suggestions. */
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

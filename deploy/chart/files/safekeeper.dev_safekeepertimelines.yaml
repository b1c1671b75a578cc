---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: safekeepertimelines.safekeeper.dev
spec:
  group: safekeeper.dev
  names:
    categories:
      - safekeepers
    kind: SafekeeperTimeline
    listKind: SafekeeperTimelineList
    plural: safekeepertimelines
    shortNames:
      - skt
    singular: safekeepertimeline
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - description: Replicas present / members.
          jsonPath: .status.redundancy
          name: Redundancy
          type: string
        - description: Whether every replica is present.
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - description: What is going on, or why nothing does.
          jsonPath: .status.state
          name: Status
          type: string
        - description: The safekeeper that a lost replica is restored from.
          jsonPath: .status.donor
          name: Donor
          type: integer
        - description: Time since the object was created.
          jsonPath: .metadata.creationTimestamp
          name: Age
          type: date
        - description: Id of the tenant.
          jsonPath: .spec.tenantId
          name: Tenant
          priority: 1
          type: string
        - description: Id of the timeline.
          jsonPath: .spec.timelineId
          name: Timeline
          priority: 1
          type: string
        - description: The state in one sentence.
          jsonPath: .status.message
          name: Message
          priority: 1
          type: string
      name: v1alpha1
      schema:
        openAPIV3Schema:
          description: "The redundancy of one timeline. Deleting it does not delete the timeline. Annotations:
            safekeeper.dev/approve: <proposal id> runs a proposal; safekeeper.dev/force-donor: <proposal id> runs one
            that may lose WAL; safekeeper.dev/reconcile-at: <any new value> probes now; safekeeper.dev/paused-until:
            <RFC 3339 time> pauses."
          properties:
            apiVersion:
              description: Version of the API.
              type: string
            kind:
              description: Kind of the object.
              type: string
            metadata:
              type: object
            spec:
              description: The timeline of this object, and settings in which it differs from the cluster.
              properties:
                clusterRef:
                  description: The cluster whose safekeepers keep this timeline. Immutable.
                  properties:
                    name:
                      description: Name of the SafekeeperCluster, in the same namespace.
                      maxLength: 63
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                      x-kubernetes-validations:
                        - message: "must be an object's name: lower-case letters, digits, - and ."
                          rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                        - message: "clusterRef is immutable: delete this object and create another"
                          rule: self == oldSelf
                  required:
                    - name
                  type: object
                members:
                  description: "Ids of the safekeepers that keep this timeline. Where the replicas report a configuration, that one is
                    binding and this must agree. When absent and none is reported: the members when all of them last had
                    the timeline, otherwise all of the cluster if it has at most three."
                  items:
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  maxItems: 32
                  minItems: 1
                  type: array
                  x-kubernetes-list-type: set
                paused:
                  default: false
                  description: Whether the operator only observes this timeline. The annotation safekeeper.dev/paused-until, an RFC 3339
                    time, does the same and expires by itself.
                  type: boolean
                recovery:
                  description: Settings for this timeline that differ from the cluster's recovery. When absent, none do.
                  properties:
                    fencing:
                      description: "When a recovery may restart the walproposer of a connected compute. Postgres keeps running; commits pause
                        for a second or two. Always: as soon as the grace period is over. WhenIdle: in a moment without
                        a compute, or after one more grace period. Never: lost replicas are restored only while no
                        compute is connected. When absent, the cluster's value applies."
                      enum:
                        - Always
                        - WhenIdle
                        - Never
                      type: string
                    gracePeriod:
                      description: How long a replica must be lost without interruption before it is restored, in case its safekeeper returns
                        with the disk. The clocks of two operators must differ by less than this. When absent, the
                        cluster's value applies.
                      maxLength: 128
                      pattern: ^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a duration like 30s, 5m or 1h30m, from 15s to 24h
                          rule: "self.matches(\"^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$\") &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) >= duration('15s') &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) <= duration('24h')"
                    mode:
                      description: "Automatic: lost replicas are restored without approval. Propose: status.proposal describes the recovery,
                        which waits for the annotation safekeeper.dev/approve. Disabled: losses are only reported. When
                        absent, the cluster's value applies."
                      enum:
                        - Automatic
                        - Propose
                        - Disabled
                      type: string
                    pullTimeout:
                      description: Time limit for copying one replica. When absent, the cluster's value applies.
                      maxLength: 128
                      pattern: ^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a duration like 30s, 5m or 1h30m, from 10s to 168h
                          rule: "self.matches(\"^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$\") &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) >= duration('10s') &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) <= duration('168h')"
                    stallTimeout:
                      description: A copy without progress for this long is cancelled and tried again. When absent, the cluster's value
                        applies.
                      maxLength: 128
                      pattern: ^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a duration like 30s, 5m or 1h30m, from 5s to 24h
                          rule: "self.matches(\"^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$\") &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) >= duration('5s') &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) <= duration('24h')"
                    unknownTimeout:
                      description: How long to wait for unreachable members. After that they are left out if the others are enough; otherwise
                        recovery stays blocked and the status says so. When absent, the cluster's value applies.
                      maxLength: 128
                      pattern: ^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a duration like 30s, 5m or 1h30m, from 1s to 24h
                          rule: "self.matches(\"^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$\") &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) >= duration('1s') &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) <= duration('24h')"
                    witnesses:
                      description: "Which other members must respond before a replica is restored. All: every member that has not lost the
                        timeline; after unknownTimeout Quorum applies. Quorum: enough members to include every
                        acknowledged commit, which is 2 of 3. When absent, the cluster's value applies."
                      enum:
                        - All
                        - Quorum
                      type: string
                  type: object
                tenantId:
                  description: "Id of the tenant: 32 lower-case hex digits, in quotes. Immutable."
                  maxLength: 128
                  pattern: ^[0-9a-f]{32}$
                  type: string
                  x-kubernetes-validations:
                    - message: must be 32 lower-case hex digits, in quotes and without dashes
                      rule: self.matches("^[0-9a-f]{32}$")
                    - message: "tenantId is immutable: delete this object and create another"
                      rule: self == oldSelf
                timelineId:
                  description: "Id of the timeline: 32 lower-case hex digits, in quotes. Immutable."
                  maxLength: 128
                  pattern: ^[0-9a-f]{32}$
                  type: string
                  x-kubernetes-validations:
                    - message: must be 32 lower-case hex digits, in quotes and without dashes
                      rule: self.matches("^[0-9a-f]{32}$")
                    - message: "timelineId is immutable: delete this object and create another"
                      rule: self == oldSelf
              required:
                - clusterRef
                - tenantId
                - timelineId
              type: object
            status:
              default:
                observedGeneration: -1
              description: What the operator observed and did. Only the operator writes it.
              properties:
                advice:
                  description: The advice of the message. Absent without any.
                  properties:
                    command:
                      description: The command for that, if there is one.
                      maxLength: 2048
                      type: string
                    invocation:
                      description: The command as a value, if it goes to the API server.
                      properties:
                        args:
                          description: Its arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: What follows `--`.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "`kubectl`, `kubectl safekeepers`, or `base64 -d`."
                          enum:
                            - Kubectl
                            - Plugin
                            - Decode
                          type: string
                      required:
                        - program
                        - args
                      type: object
                      x-kubernetes-map-type: atomic
                    text:
                      description: What to do.
                      maxLength: 2048
                      type: string
                  required:
                    - text
                  type: object
                alternative:
                  description: A way out that costs something, if the step of the message is impossible or does not help.
                  properties:
                    command:
                      description: The command for that, if there is one.
                      maxLength: 2048
                      type: string
                    invocation:
                      description: The command as a value, if it goes to the API server.
                      properties:
                        args:
                          description: Its arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: What follows `--`.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "`kubectl`, `kubectl safekeepers`, or `base64 -d`."
                          enum:
                            - Kubectl
                            - Plugin
                            - Decode
                          type: string
                      required:
                        - program
                        - args
                      type: object
                      x-kubernetes-map-type: atomic
                    onlyIf:
                      description: When it is right. It completes "only if".
                      maxLength: 2048
                      type: string
                    price:
                      description: What it gives up.
                      maxLength: 2048
                      type: string
                    text:
                      description: What to do.
                      maxLength: 2048
                      type: string
                  required:
                    - onlyIf
                    - price
                    - text
                  type: object
                  x-kubernetes-map-type: atomic
                baseline:
                  description: "The stored history of the timeline: how far its WAL was committed, and in which terms. It outlives the
                    replicas. A replica that contradicts it is hollow. Growing WAL alone updates it once an hour at
                    most."
                  properties:
                    commitLsn:
                      description: End of the WAL that every member knew to be committed; 0/0 until all were seen together.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    conflict:
                      description: Set while nobody has chosen between two committed histories that follow highestCommitLsn.
                      items:
                        properties:
                          lsn:
                            description: The end of its commits, when it was found.
                            maxLength: 17
                            pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                            type: string
                          term:
                            description: Its first term.
                            maxLength: 20
                            pattern: ^[0-9]+$
                            type: string
                        required:
                          - term
                          - lsn
                        type: object
                      maxItems: 2
                      type: array
                      x-kubernetes-list-type: atomic
                    decidedLsn:
                      description: Where a rescue or force-donor has last chosen the history.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    fingerprint:
                      description: Identifies the last bytes of committed WAL. In a conflict with one term, those of the second history.
                      properties:
                        digest:
                          description: The first 12 hex digits of their SHA-256.
                          maxLength: 12
                          type: string
                        fromLsn:
                          description: Where those bytes begin.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        lsn:
                          description: Where they end.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        readAt:
                          description: When the operator first read them as committed.
                          format: date-time
                          maxLength: 64
                          type: string
                      required:
                        - fromLsn
                        - lsn
                        - digest
                      type: object
                    generation:
                      description: Generation of their membership configuration, if they had one.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    highestCommitLsn:
                      description: The furthest position that any member knew to be committed.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    highestCommitTerm:
                      description: It was committed in this term at the latest.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    owedLsn:
                      description: A commit that only the pageserver has shown, while members did not respond.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    readAt:
                      description: When that position was read as the furthest one.
                      format: date-time
                      maxLength: 64
                      type: string
                    replacedBytes:
                      description: "Set while nobody has accepted that Neon went on in this history by itself: the known commits that it
                        replaced."
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    replacedEndLsn:
                      description: End of a replaced history whose segments remote storage may still have.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    replacedSpan:
                      description: Set with replacedBytes or conflict, so that a plan can say when the lost commits were made.
                      properties:
                        fromLsn:
                          description: Where the histories part.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        until:
                          description: When the operator first read that commit.
                          format: date-time
                          maxLength: 64
                          type: string
                        untilLsn:
                          description: The highest commit that was known before the second history showed.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                      required:
                        - fromLsn
                        - untilLsn
                      type: object
                    rescue:
                      description: Id of the last rescue, which has chosen this history.
                      maxLength: 64
                      type: string
                    resumedTerm:
                      description: Term of the running compute that the last rescue took over.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    startLsn:
                      description: Start of its WAL.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    terms:
                      description: The last terms that wrote the WAL up to there.
                      items:
                        properties:
                          lsn:
                            description: Where its WAL begins.
                            maxLength: 17
                            pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                            type: string
                          term:
                            description: The term.
                            maxLength: 20
                            pattern: ^[0-9]+$
                            type: string
                        required:
                          - term
                          - lsn
                        type: object
                      maxItems: 4
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                    - startLsn
                    - commitLsn
                  type: object
                  x-kubernetes-map-type: atomic
                conditions:
                  description: Ready; Reconciling (True while a change is in progress); Stalled (True when manual action is needed);
                    Paused; QuorumIntact (False when commits may be lost); Available (False when commits have probably
                    stopped); on a cluster also Protected (True when a lost disk would be healed).
                  items:
                    properties:
                      lastTransitionTime:
                        description: When status last changed.
                        format: date-time
                        maxLength: 64
                        type: string
                      message:
                        description: The reason in one sentence for people.
                        maxLength: 32768
                        type: string
                      observedGeneration:
                        description: The metadata.generation of the spec that it is based on.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      reason:
                        description: The reason as one CamelCase word; docs/runbooks/troubleshooting.md lists all of them.
                        maxLength: 1024
                        minLength: 1
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                        type: string
                      status:
                        description: Status of the condition.
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        type: string
                      type:
                        description: "Type of the condition: Ready, Reconciling, Stalled, Paused, QuorumIntact, Available. A cluster also has
                          Protected, and one for each notice."
                        maxLength: 316
                        pattern: ^[A-Za-z][A-Za-z0-9]*$
                        type: string
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                    type: object
                  maxItems: 24
                  type: array
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                deletedOn:
                  description: Members that have responded "deleted", which they forget at a restart.
                  items:
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  maxItems: 32
                  type: array
                  x-kubernetes-list-type: atomic
                donor:
                  description: The safekeeper that a lost replica is, or would be, restored from.
                  format: int64
                  maximum: 9007199254740991
                  minimum: 0
                  type: integer
                fence:
                  description: The last fence. Further attempts reuse it, so that a walproposer is restarted only once.
                  properties:
                    decidedAt:
                      description: When it was decided. It is reused for at most 12 hours.
                      format: date-time
                      maxLength: 64
                      type: string
                    lost:
                      description: The losses that it covers, each as long as that process runs.
                      items:
                        properties:
                          processStartedAt:
                            description: Start time that its process reported.
                            format: date-time
                            maxLength: 64
                            type: string
                          safekeeperId:
                            description: A safekeeper that had lost the timeline.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - safekeeperId
                          - processStartedAt
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    term:
                      description: The term that the peers' terms are raised to.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                  required:
                    - term
                    - decidedAt
                    - lost
                  type: object
                  x-kubernetes-map-type: atomic
                fencedTerm:
                  description: The highest term that a recovery has fenced with.
                  maxLength: 20
                  pattern: ^[0-9]+$
                  type: string
                history:
                  description: The last recoveries, newest first.
                  items:
                    properties:
                      donor:
                        description: The safekeeper that was copied.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      duration:
                        description: How long it took, like 12s.
                        maxLength: 16
                        type: string
                      fencing:
                        description: "How votes of the lost replica were invalidated. ByTerms: by raising the terms of its peers. ByGrace: by
                          waiting, in recoveries that earlier versions stored."
                        enum:
                          - ByTerms
                          - ByGrace
                        type: string
                      forced:
                        description: Whether a user forced this donor.
                        type: boolean
                      fromLsn:
                        description: Start of the WAL that was copied.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                      message:
                        description: Reason of a failure in one sentence.
                        maxLength: 2048
                        type: string
                      outcome:
                        description: "Result. Cancelled: the situation changed, or the operator stopped."
                        enum:
                          - Recovered
                          - Failed
                          - Cancelled
                        type: string
                      reason:
                        description: Reason of a failure as one CamelCase word.
                        maxLength: 64
                        type: string
                      recipient:
                        description: The safekeeper that was restored.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      startedAt:
                        description: When it started.
                        format: date-time
                        maxLength: 64
                        type: string
                      toLsn:
                        description: End of the WAL that was copied.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                    required:
                      - recipient
                      - donor
                      - startedAt
                      - duration
                      - fencing
                      - forced
                      - outcome
                    type: object
                  maxItems: 10
                  type: array
                  x-kubernetes-list-type: atomic
                holders:
                  description: Safekeepers that have had the timeline since then. Absent while just the members have it.
                  items:
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  maxItems: 32
                  type: array
                  x-kubernetes-list-type: atomic
                internal:
                  description: The operator's own bookkeeping, which may change in any release.
                  properties:
                    branches:
                      description: Branches of WAL that was given up, as in the ledger.
                      maxLength: 96048
                      type: string
                    rescue:
                      description: What the rescue has to remember beside status.rescue.
                      properties:
                        hadQuorum:
                          description: Set once a majority has had the history of the survivor.
                          type: boolean
                        keepsEmptyRecords:
                          description: Set if the timeline goes on after WAL records without data, which the pageserver never uploads.
                          type: boolean
                        lastCommits:
                          description: The last known bytes of the lost WAL. Only a compute that ran before the loss can send them again.
                          properties:
                            digest:
                              description: The first 12 hex digits of their SHA-256.
                              maxLength: 12
                              type: string
                            fromLsn:
                              description: Where those bytes begin.
                              maxLength: 17
                              pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                              type: string
                            lsn:
                              description: Where they end.
                              maxLength: 17
                              pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                              type: string
                            readAt:
                              description: When the operator first read them as committed.
                              format: date-time
                              maxLength: 64
                              type: string
                          required:
                            - fromLsn
                            - lsn
                            - digest
                          type: object
                        ownTerm:
                          description: The term in which the rescue writes its own WAL record.
                          maxLength: 20
                          pattern: ^[0-9]+$
                          type: string
                      type: object
                  type: object
                  x-kubernetes-map-type: atomic
                isDeletedAtController:
                  description: Set once the storage controller has reported the deletion.
                  type: boolean
                lastHandledApprove:
                  description: The last value of the annotation safekeeper.dev/approve that was carried out or refused.
                  maxLength: 256
                  type: string
                lastHandledForceDonor:
                  description: The last value of the annotation safekeeper.dev/force-donor that was carried out or refused.
                  maxLength: 256
                  type: string
                lastHandledReconcileAt:
                  description: The last value of the annotation safekeeper.dev/reconcile-at that was carried out or refused.
                  maxLength: 256
                  type: string
                lastHandledRescue:
                  description: The last value of the annotation safekeeper.dev/rescue that was carried out or refused.
                  maxLength: 256
                  type: string
                members:
                  description: The members of the timeline.
                  items:
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  maxItems: 32
                  type: array
                  x-kubernetes-list-type: atomic
                membersWhenWhole:
                  description: The members when all of them last had the timeline. Absent while all of them have it.
                  items:
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  maxItems: 32
                  type: array
                  x-kubernetes-list-type: atomic
                message:
                  description: Whether the timeline is safe, at risk or needs manual action, why, and what to do.
                  maxLength: 2048
                  type: string
                observedGeneration:
                  description: The metadata.generation of the spec that this status is based on; -1 before the first observation.
                  format: int64
                  maximum: 9007199254740991
                  minimum: -1
                  type: integer
                proposal:
                  description: A recovery that waits for approval.
                  properties:
                    donor:
                      description: The safekeeper to copy from.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    forced:
                      description: "False: the recovery is safe; safekeeper.dev/approve runs it. True: it may lose WAL;
                        safekeeper.dev/force-donor runs it."
                      type: boolean
                    generation:
                      description: Generation of the membership configuration; 0 when there is none.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    id:
                      description: Value for the annotation. It identifies exactly this donor, recipient, members, generation and replica
                        states.
                      maxLength: 64
                      type: string
                    interrupts:
                      description: Number of connected computes whose walproposer it restarts.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    members:
                      description: The members of the timeline.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    recipient:
                      description: The safekeeper to restore.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    walLostBytes:
                      description: "When forced: committed WAL that the donor is known to lack, in bytes."
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                  required:
                    - id
                    - forced
                    - donor
                    - recipient
                    - members
                    - generation
                  type: object
                  x-kubernetes-map-type: atomic
                recovery:
                  description: The recovery that is under way.
                  properties:
                    attempt:
                      description: Number of the attempt, beginning with 1.
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    bytesDone:
                      description: Bytes that have arrived, if known.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    bytesExpected:
                      description: Size of the copy in bytes, if known.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    donor:
                      description: The safekeeper that is copied.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    fencing:
                      description: "How votes of the lost replica were invalidated. ByTerms: by raising the terms of its peers. ByGrace: by
                        waiting, in recoveries that earlier versions stored."
                      enum:
                        - ByTerms
                        - ByGrace
                      type: string
                    forced:
                      description: Whether a user forced this donor.
                      type: boolean
                    nextAttemptAt:
                      description: "After a failure: when the next attempt starts."
                      format: date-time
                      maxLength: 64
                      type: string
                    recipient:
                      description: The safekeeper that is restored.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    startedAt:
                      description: When this attempt started.
                      format: date-time
                      maxLength: 64
                      type: string
                  required:
                    - recipient
                    - donor
                    - fencing
                    - forced
                    - startedAt
                    - attempt
                  type: object
                  x-kubernetes-map-type: atomic
                redundancy:
                  description: Replicas present / members, like 2/3.
                  maxLength: 16
                  type: string
                remedy:
                  description: What the message advises as one CamelCase word, where the reason does not say it.
                  maxLength: 64
                  type: string
                replacement:
                  description: Set when members are replaced by spec.replace or spec.drain of the cluster.
                  properties:
                    computeHasList:
                      description: Whether a compute was seen on the new members, or the storage controller has told it. Until then its list
                        of safekeepers has to be changed.
                      type: boolean
                    hasMoved:
                      description: Whether the new members have had the timeline.
                      type: boolean
                    neonSafekeepers:
                      description: The value of neon.safekeepers that the compute needs. ADDRESS-OF-SAFEKEEPER-4 stands for an address that
                        safekeeper 4 has not advertised yet.
                      maxLength: 2048
                      type: string
                    problem:
                      description: Why the storage controller has not changed the members yet, like its last response.
                      maxLength: 2048
                      type: string
                    safekeepers:
                      description: Members that were replaced, or are being replaced.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                    - safekeepers
                    - hasMoved
                    - computeHasList
                    - neonSafekeepers
                  type: object
                  x-kubernetes-map-type: atomic
                replicas:
                  description: The replicas, as last observed.
                  items:
                    properties:
                      commitLsn:
                        description: End of the WAL that it knew to be committed at observedAt. A hollow replica shows the commits that it has
                          to reach.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                      flushLsn:
                        description: End of its durable WAL at observedAt.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                      generation:
                        description: Generation of its membership configuration.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      lastLogTerm:
                        description: Term of its last WAL record.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      lostSince:
                        description: Start of the current loss.
                        format: date-time
                        maxLength: 64
                        type: string
                      message:
                        description: What is wrong with it, in one sentence.
                        maxLength: 2048
                        type: string
                      observedAt:
                        description: When the terms and LSNs were read. Growing WAL alone updates them once an hour at most.
                        format: date-time
                        maxLength: 64
                        type: string
                      processStartedAt:
                        description: Start time of the safekeeper process that has reported the loss since lostSince.
                        format: date-time
                        maxLength: 64
                        type: string
                      safekeeperId:
                        description: Id of the safekeeper.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      state:
                        description: "Present. Lost: the safekeeper does not have the timeline. Hollow: the replica lacks WAL that it had.
                          Damaged: WAL files are missing or wrong. Corrupt: the safekeeper cannot load the files.
                          Deleted. Unreachable. Unknown: the response was not understood."
                        enum:
                          - Present
                          - Lost
                          - Hollow
                          - Damaged
                          - Corrupt
                          - Deleted
                          - Unreachable
                          - Unknown
                        type: string
                      term:
                        description: The highest term that it has voted in.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      wasDamaged:
                        description: The same for one that was Damaged.
                        type: boolean
                      wasHollow:
                        description: True while a replica that was Hollow is in a state that does not show whether it still lacks WAL.
                        type: boolean
                    required:
                      - safekeeperId
                      - state
                    type: object
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: atomic
                rescue:
                  description: How a timeline whose quorum is lost would go on, or the progress and the result of that.
                  properties:
                    absent:
                      description: Members that may have more WAL, and that the decision gives up.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    checkpointTimeout:
                      description: "Set while the tenant's checkpoint_timeout may be changed: the value to put back, empty for none."
                      maxLength: 256
                      type: string
                    command:
                      description: The command that resolves the problem.
                      maxLength: 2048
                      type: string
                    committedLsn:
                      description: The furthest position that is known to have been committed.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    compute:
                      description: "A running compute. Found, Fenced: it is being taken over. Resumed: it goes on. Stuck: it does not send its
                        WAL. Foreign: it has written another history. Started: one was elected by itself, and may be a
                        new one. Absent while none has shown itself."
                      enum:
                        - Found
                        - Fenced
                        - Resumed
                        - Stuck
                        - Foreign
                        - Started
                      type: string
                    decision:
                      description: The value of the annotation safekeeper.dev/rescue that carries the plan out. Absent after its start.
                      maxLength: 256
                      type: string
                    deletes:
                      description: Members whose outdated replica is deleted, because no restore container can quarantine it.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    foreignTerm:
                      description: Term of a compute that has started on outdated replicas, and written another history.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    hasCompute:
                      description: Whether the plan has seen a compute that ran after the loss.
                      type: boolean
                    id:
                      description: "Identifies the plan: its timeline, its source, the least that it keeps, and all that it gives up."
                      maxLength: 64
                      type: string
                    invocation:
                      description: The command as a value, if it goes to the API server.
                      properties:
                        args:
                          description: Its arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: What follows `--`.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "`kubectl`, `kubectl safekeepers`, or `base64 -d`."
                          enum:
                            - Kubectl
                            - Plugin
                            - Decode
                          type: string
                      required:
                        - program
                        - args
                      type: object
                      x-kubernetes-map-type: atomic
                    isReplayed:
                      description: Set once the pageserver has all that remote storage could give it.
                      type: boolean
                    keepLsn:
                      description: The decision holds only if WAL up to this LSN is kept. If less is left, the rescue is abandoned and needs a
                        new decision.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    lacksPreviousRecord:
                      description: Set if Postgres cannot start at lsn, so the rescue writes a WAL record first.
                      type: boolean
                    lostBranches:
                      description: Branches whose branch point is after lsn. They are lost, unless remote storage or a running compute has
                        that WAL.
                      items:
                        maxLength: 128
                        pattern: ^[0-9a-f]{32}$
                        type: string
                      maxItems: 1000
                      type: array
                      x-kubernetes-list-type: atomic
                    lostWith:
                      description: Id of the ancestor's rescue that has cut this branch off.
                      maxLength: 64
                      type: string
                    lsn:
                      description: The LSN at which the timeline goes on. It rises if more WAL is found.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    pageserverLsn:
                      description: The pageserver's position at the plan. Absent when none was asked.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    phase:
                      description: "Planned: it waits for a decision. Uploading: the pageserver uploads its position. Copying: the survivor is
                        copied. Probing, Replaying: remote WAL is looked for, and given to the pageserver. Seeding: the
                        members get new replicas. Feeding: the pageserver takes the WAL of the source. Resuming: a
                        running compute is taken over. Appending: a WAL record is written, so that Postgres can start.
                        Done. Abandoned: it was cancelled, or what is left has changed. Retired: it was given up."
                      enum:
                        - Planned
                        - Uploading
                        - Copying
                        - Probing
                        - Replaying
                        - Seeding
                        - Resuming
                        - Done
                        - Abandoned
                        - Feeding
                        - Appending
                        - Retired
                      type: string
                    problem:
                      description: What a person has to resolve before the rescue can go on.
                      maxLength: 2048
                      type: string
                    readsPartialSegments:
                      description: Set if restore looks for partial segments in remote storage.
                      type: boolean
                    refusal:
                      description: Why the rescue cannot go on.
                      enum:
                        - PageserverNotNamed
                        - PageserverUnreachable
                        - NotOnPageserver
                        - TooFewSafekeepers
                        - ConfigurationUnknown
                        - WalBehindGap
                        - ShardsDiffer
                        - NoPreviousRecord
                        - SafekeeperTooOld
                        - PodNotRestartable
                        - BranchPointLost
                      type: string
                    remoteLsn:
                      description: End of further WAL in remote storage; 0/0 without any. Absent while no replica could look.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    restarts:
                      description: Members whose pod the plan restarts.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    since:
                      description: When the phase began.
                      format: date-time
                      maxLength: 64
                      type: string
                    source:
                      description: A safekeeper that is not copied, but whose WAL the pageserver takes first.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    startedAt:
                      description: When the rescue began.
                      format: date-time
                      maxLength: 64
                      type: string
                    survivor:
                      description: The safekeeper that is copied. Absent when the timeline goes on at the pageserver's position.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    term:
                      description: Term of the compute that has written last.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    times:
                      description: What the positions of the plan mean in time, as far as that is known.
                      properties:
                        lastKept:
                          description: Time of the last commit that the pageserver has.
                          format: date-time
                          maxLength: 64
                          type: string
                        lastSeen:
                          description: When the operator has last read the furthest commit.
                          format: date-time
                          maxLength: 64
                          type: string
                        lostAfter:
                          description: The lost commits were made after this time.
                          format: date-time
                          maxLength: 64
                          type: string
                        lostUntil:
                          description: When the operator first read the last of the lost commits.
                          format: date-time
                          maxLength: 64
                          type: string
                        pageserverStarted:
                          description: When the pageserver has started.
                          format: date-time
                          maxLength: 64
                          type: string
                      type: object
                    unusedRemoteLsn:
                      description: End of WAL in remote storage that is left alone, because it is not proven to continue the pageserver's WAL.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    waitsFor:
                      description: An ancestor that lacks the WAL up to the branch point.
                      maxLength: 128
                      pattern: ^[0-9a-f]{32}$
                      type: string
                    walLostBytes:
                      description: Committed WAL that is known to be nowhere, unless a running compute has it.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    walReplacedBytes:
                      description: The part of walLostBytes that lies before lsn, where other WAL has replaced it. Absent if there is none.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    wasAtRest:
                      description: "Set in a plan if the timeline was idle: the operator saw an idle quorum shortly before the loss, and the
                        pageserver has not restarted since and has no later WAL."
                      type: boolean
                  required:
                    - id
                    - phase
                    - lsn
                    - committedLsn
                    - walLostBytes
                    - hasCompute
                    - absent
                    - deletes
                  type: object
                  x-kubernetes-map-type: atomic
                state:
                  description: The current state as one CamelCase word, the reason of the leading condition; ",Paused" follows while
                    paused.
                  maxLength: 128
                  type: string
              type: object
          required:
            - spec
          type: object
      served: true
      storage: true
      subresources:
        status: {}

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
        - description: How many of the members have their replica.
          jsonPath: .status.redundancy
          name: Redundancy
          type: string
        - description: Whether every replica is present.
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - description: The current state, as one word.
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
          description: "The state of one timeline's replicas. Deleting this object does not delete the timeline. These annotations
            control the operator. safekeeper.dev/approve: <proposal id> starts a proposed recovery.
            safekeeper.dev/force-donor: <proposal id> starts one that may lose WAL. safekeeper.dev/reconcile-at: <any
            new value> makes the operator read the replicas again at once. safekeeper.dev/paused-until: <RFC 3339 time>
            pauses recoveries until that time."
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
              description: Which timeline this object describes, and the settings in which that timeline differs from its cluster.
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
                  description: "Ids of the safekeepers that keep this timeline. If the replicas report a membership configuration, this
                    list must agree with it. When absent, the operator uses the first of these that exists: the
                    membership configuration, the members that it last saw with the timeline, or all safekeepers if the
                    cluster has exactly three."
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
                  description: If true, the operator only observes this timeline, and restores nothing. For a pause that ends by itself,
                    set the annotation safekeeper.dev/paused-until to an RFC 3339 time instead.
                  type: boolean
                recovery:
                  description: Recovery settings that override the cluster's spec.recovery for this timeline. When absent, the cluster's
                    settings apply.
                  properties:
                    fencing:
                      description: "When a recovery may restart the walproposer of a connected compute. Postgres keeps running; commits pause
                        for a second or two. Always: as soon as the grace period is over. WhenIdle: the recovery waits
                        for a moment when no compute is connected, for one more grace period at most. Never: lost
                        replicas are restored only while no compute is connected. When absent, the cluster's value
                        applies."
                      enum:
                        - Always
                        - WhenIdle
                        - Never
                      type: string
                    gracePeriod:
                      description: How long a replica must stay lost before the operator restores it. The wait lets a safekeeper come back
                        with its disk. The clocks of the operator's nodes must differ by less than this period. When
                        absent, the cluster's value applies.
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
                      description: How long a recovery waits for unreachable members. After that it goes on without them if enough other
                        members respond. Otherwise the recovery stays blocked, and the status says so. When absent, the
                        cluster's value applies.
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
                      description: "Which other members must respond before a replica is restored. Quorum: enough members to be sure that one
                        of them has every acknowledged commit. With three members, that means both others. All: every
                        member that has not lost the timeline; after unknownTimeout, the rule of Quorum applies. When
                        absent, the cluster's value applies."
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
                  description: The step that status.message recommends, for scripts. Absent when there is nothing to do.
                  properties:
                    command:
                      description: The command that carries out this step, if there is one.
                      maxLength: 2048
                      type: string
                    invocation:
                      description: The command split into program and arguments, so that the plugin can add your --context. Present only for
                        calls of kubectl or the plugin.
                      properties:
                        args:
                          description: The program's arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: The arguments after `--`, which are the command to run in a container.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "The program to run. Kubectl: `kubectl`. Plugin: `kubectl safekeepers`. Decode: `base64 -d`."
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
                  description: A step that gives something up. It is meant for when the step in status.message is impossible or does not
                    help.
                  properties:
                    command:
                      description: The command that carries out this step, if there is one.
                      maxLength: 2048
                      type: string
                    invocation:
                      description: The command split into program and arguments, so that the plugin can add your --context. Present only for
                        calls of kubectl or the plugin.
                      properties:
                        args:
                          description: The program's arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: The arguments after `--`, which are the command to run in a container.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "The program to run. Kubectl: `kubectl`. Plugin: `kubectl safekeepers`. Decode: `base64 -d`."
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
                      description: The condition under which this step is right, worded to follow "only if".
                      maxLength: 2048
                      type: string
                    price:
                      description: What you lose by taking this step.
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
                  description: "The stored history of the timeline: how far its WAL was committed, and in which terms. It is kept even if
                    all replicas are lost. A replica that contradicts it counts as hollow. If only the WAL has grown,
                    this field is updated once an hour at most."
                  properties:
                    commitLsn:
                      description: End of the WAL that every member knew to be committed; 0/0 until all members were seen with the timeline at
                        the same time.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    conflict:
                      description: Two different histories that were both committed after highestCommitLsn. Present until one of them is
                        chosen.
                      items:
                        properties:
                          lsn:
                            description: The end of this history's commits when the conflict was found.
                            maxLength: 17
                            pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                            type: string
                          term:
                            description: The first term in which this history wrote WAL after highestCommitLsn.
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
                      description: The LSN at which a rescue or force-donor last chose the history to keep.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    fingerprint:
                      description: A digest of the last bytes of committed WAL, which tells apart two histories with the same terms. While two
                        such histories are in conflict, it is the digest of the second one.
                      properties:
                        digest:
                          description: The first 12 hex digits of the SHA-256 of that WAL.
                          maxLength: 12
                          type: string
                        fromLsn:
                          description: The LSN at which the hashed WAL begins.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        lsn:
                          description: The LSN at which the hashed WAL ends.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        readAt:
                          description: When the operator first saw that this WAL was committed.
                          format: date-time
                          maxLength: 64
                          type: string
                      required:
                        - fromLsn
                        - lsn
                        - digest
                      type: object
                    generation:
                      description: Generation of the members' membership configuration, if they had one.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    highestCommitLsn:
                      description: The furthest position that any member knew to be committed.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    highestCommitTerm:
                      description: The WAL up to highestCommitLsn was committed in this term or an earlier one.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    joinedLsn:
                      description: Present if the pageserver has read WAL of one history, and then WAL of another, so that its data is
                        corrupt. Its data up to this LSN is sound, and a new branch can begin there.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    oldHorizonLsn:
                      description: After a rescue, the safekeepers' peer_horizon_lsn may come from WAL that was given up. The operator trusts
                        peer_horizon_lsn again once new WAL has raised it above this LSN, and then sets this field to
                        0/0.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    owedLsn:
                      description: An LSN after highestCommitLsn that the WAL must once have reached, according to the pageserver. The
                        operator stores it while members are unreachable or lack their replica, and removes it once a
                        replica's WAL reaches it.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    readAt:
                      description: When the replicas last reported highestCommitLsn as their newest commit.
                      format: date-time
                      maxLength: 64
                      type: string
                    replacedBytes:
                      description: Bytes of committed WAL that were lost because Neon wrote different WAL at the same LSNs, without a rescue
                        or force-donor. Present until a person accepts that loss.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    replacedEndLsn:
                      description: LSN of the last known commit in the timeline's previous history, which other WAL has replaced. Present
                        while remote storage may still have segments of that previous history.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    replacedSpan:
                      description: The range of WAL that replacedBytes or conflict refers to. A rescue's plan uses it to say when the lost
                        commits were made.
                      properties:
                        fromLsn:
                          description: The LSN at which the two histories diverge.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                        until:
                          description: When the operator first read the commit at untilLsn.
                          format: date-time
                          maxLength: 64
                          type: string
                        untilLsn:
                          description: The highest commit that was known before the second history appeared.
                          maxLength: 17
                          pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                          type: string
                      required:
                        - fromLsn
                        - untilLsn
                      type: object
                    rescue:
                      description: Id of the last rescue, which chose the history that this baseline describes.
                      maxLength: 64
                      type: string
                    resumedTerm:
                      description: Term of the compute that kept running through the last rescue, and sent its WAL again.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    shardsAgreeLsn:
                      description: "Only in a tenant with several shards: the LSN up to which all shards have uploaded the same WAL."
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    startLsn:
                      description: The LSN at which the timeline's WAL starts.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    terms:
                      description: The last terms that wrote the WAL up to highestCommitLsn.
                      items:
                        properties:
                          lsn:
                            description: The LSN at which this term's WAL begins.
                            maxLength: 17
                            pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                            type: string
                          term:
                            description: The term (election number).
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
                  description: The conditions of this object. Ready is True when every replica is present. Reconciling is True while a
                    change is in progress. Stalled is True when manual action is needed. Paused is True during a pause.
                    QuorumIntact is False when commits may be lost. Available is False when commits have probably
                    stopped. A cluster also has Protected, which is True when a lost disk would be healed.
                  items:
                    properties:
                      lastTransitionTime:
                        description: When the status of this condition last changed.
                        format: date-time
                        maxLength: 64
                        type: string
                      message:
                        description: The reason in one sentence for people.
                        maxLength: 32768
                        type: string
                      observedGeneration:
                        description: The metadata.generation of the spec that this condition is based on.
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
                          Protected, and a separate condition for each warning."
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
                  description: Members that have responded that the timeline was deleted. The operator stores this because a safekeeper
                    forgets deletions when it restarts.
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
                  description: "The last fence: the raising of the replicas' term before a copy. Further attempts at the copy reuse the
                    fence, so that the compute's commits pause only once."
                  properties:
                    decidedAt:
                      description: When the operator decided on this fence. A fence is reused for 12 hours at most.
                      format: date-time
                      maxLength: 64
                      type: string
                    lost:
                      description: The lost replicas whose votes this fence invalidates. The fence stops counting for a replica when that
                        replica's safekeeper restarts.
                      items:
                        properties:
                          processStartedAt:
                            description: Start time of that safekeeper's process.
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
                      description: The term to which the remaining replicas are raised.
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
                  description: The highest term to which a recovery has raised the replicas.
                  maxLength: 20
                  pattern: ^[0-9]+$
                  type: string
                hadOutdatedVoters:
                  description: True if a compute could have started on outdated replicas since the timeline last had a quorum. A rescue
                    then lets a running compute continue only if the operator has seen that compute's term before.
                  type: boolean
                history:
                  description: The last recoveries, newest first.
                  items:
                    properties:
                      donor:
                        description: The safekeeper that sent the copy.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      duration:
                        description: How long the recovery took, like 12s.
                        maxLength: 16
                        type: string
                      fencing:
                        description: "How the votes of the lost replica were invalidated. ByTerms: by raising the term of the other replicas.
                          ByGrace: by waiting, which only earlier versions of the operator did."
                        enum:
                          - ByTerms
                          - ByGrace
                        type: string
                      forced:
                        description: Whether a person forced the copy from this donor, although WAL may be lost.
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
                        description: Result of the recovery. Cancelled means that the situation changed, or that the operator stopped.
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
                        description: The safekeeper that got the copy.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      startedAt:
                        description: When the recovery started.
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
                  description: Safekeepers that have had a replica at any time since the timeline last had all its replicas. Absent while
                    all members, and no other safekeepers, have a replica.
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
                      description: What the operator knows about branches whose branch point lies in WAL that was given up. The encoding is
                        the same as in the ledger (the operator's ConfigMaps).
                      maxLength: 96048
                      type: string
                    isConfigured:
                      description: Set if the timeline has a membership configuration, but `baseline` has no generation yet.
                      type: boolean
                    rescue:
                      description: What the rescue stores in addition to status.rescue.
                      properties:
                        generation:
                          description: The generation of the timeline's membership configuration when the rescue began, if it had one.
                          maxLength: 20
                          pattern: ^[0-9]+$
                          type: string
                        hadQuorum:
                          description: True once the survivor's WAL, which the rescue copies, has reached a majority of the members.
                          type: boolean
                        keepsEmptyRecords:
                          description: True if the kept WAL ends in records that change no data. The pageserver never uploads such records.
                          type: boolean
                        lastCommits:
                          description: A digest of the last known bytes of the lost WAL. Only a compute that ran before the loss can send those
                            bytes again.
                          properties:
                            digest:
                              description: The first 12 hex digits of the SHA-256 of that WAL.
                              maxLength: 12
                              type: string
                            fromLsn:
                              description: The LSN at which the hashed WAL begins.
                              maxLength: 17
                              pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                              type: string
                            lsn:
                              description: The LSN at which the hashed WAL ends.
                              maxLength: 17
                              pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                              type: string
                            readAt:
                              description: When the operator first saw that this WAL was committed.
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
                  description: True once the storage controller has reported that the timeline was deleted.
                  type: boolean
                isHalfSeeded:
                  description: True if a rescue that creates seeds has begun and not ended, even if the object with that rescue was
                    deleted. A member that responds "deleted" then counts as having lost its replica, because the rescue
                    may have excluded that member.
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
                  description: The members that the timeline had when it last had all its replicas. Absent while it has them all.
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
                      description: The safekeeper to copy from. Unless forced is true, the most advanced one is chosen again when the copy
                        starts.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    forced:
                      description: Whether the recovery may lose WAL. If false, the annotation safekeeper.dev/approve starts it. If true, only
                        the annotation safekeeper.dev/force-donor does.
                      type: boolean
                    generation:
                      description: Generation of the membership configuration; 0 when there is none.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    id:
                      description: The value to put into the annotation safekeeper.dev/approve or safekeeper.dev/force-donor. It is valid only
                        for this recipient, and for the current members, generation and replica states. If forced is
                        true, it is also valid only for this donor.
                      maxLength: 64
                      type: string
                    interrupts:
                      description: Number of connected computes whose commits the recovery pauses briefly, by restarting their walproposer.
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
                      description: Bytes of committed WAL that the donor is known to lack. Only if forced is true.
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
                      description: The safekeeper that sends the copy.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    fencing:
                      description: "How the votes of the lost replica were invalidated. ByTerms: by raising the term of the other replicas.
                        ByGrace: by waiting, which only earlier versions of the operator did."
                      enum:
                        - ByTerms
                        - ByGrace
                      type: string
                    forced:
                      description: Whether a person forced the copy from this donor, although WAL may be lost.
                      type: boolean
                    nextAttemptAt:
                      description: "After a failure: when the next attempt starts."
                      format: date-time
                      maxLength: 64
                      type: string
                    recipient:
                      description: The safekeeper that gets the copy.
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
                  description: How many of the members have their replica, like 2/3.
                  maxLength: 16
                  type: string
                remedy:
                  description: The kind of step that status.message recommends, as one CamelCase word. Absent if the reason in
                    status.state is enough to tell which step is needed.
                  maxLength: 64
                  type: string
                replacement:
                  description: Progress of replacing members, if the cluster's spec.replace or spec.drain names one of them.
                  properties:
                    computeHasList:
                      description: "True if the compute has the new list of safekeepers: it was seen connected to the new members, or the
                        storage controller has sent it the list. While false, the compute's neon.safekeepers still has
                        to be changed."
                      type: boolean
                    hasMoved:
                      description: Whether the new members have received the timeline.
                      type: boolean
                    neonSafekeepers:
                      description: The value of neon.safekeepers that the compute needs. ADDRESS-OF-SAFEKEEPER-4 stands for an address that
                        safekeeper 4 has not advertised yet.
                      maxLength: 2048
                      type: string
                    problem:
                      description: Why the storage controller has not changed the members yet, for example the error that it last returned.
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
                        description: End of the WAL that the replica knew to be committed at observedAt. For a hollow replica, this is the LSN
                          that it has to reach again.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                      flushLsn:
                        description: End of the replica's durable WAL at observedAt.
                        maxLength: 17
                        pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                        type: string
                      generation:
                        description: Generation (version) of the replica's membership configuration; 0 when it has none.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      lastLogTerm:
                        description: The term in which the replica's last WAL record was written.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      lostSince:
                        description: When the current loss of this replica was first seen.
                        format: date-time
                        maxLength: 64
                        type: string
                      message:
                        description: What is wrong with the replica, in one sentence.
                        maxLength: 2048
                        type: string
                      observedAt:
                        description: When the terms and LSNs were read. If only the WAL has grown, they are updated once an hour at most.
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
                        description: "State of the replica. Present: it is intact. Lost: the safekeeper does not have the timeline. Hollow: the
                          replica lacks WAL that it once had. Damaged: WAL files are missing or have wrong bytes.
                          Corrupt: the safekeeper cannot load the files. Deleted: the safekeeper reports that the
                          timeline was deleted. Unreachable: the safekeeper does not respond. Unknown: its response was
                          not understood."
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
                        description: The highest term (election number) in which the replica has voted.
                        maxLength: 20
                        pattern: ^[0-9]+$
                        type: string
                      wasDamaged:
                        description: True if the replica was Damaged, and its current state, such as Unreachable, does not show whether it is
                          still damaged.
                        type: boolean
                      wasHollow:
                        description: True if the replica was Hollow, and its current state, such as Unreachable, does not show whether it is
                          still hollow.
                        type: boolean
                    required:
                      - safekeeperId
                      - state
                    type: object
                  maxItems: 64
                  type: array
                  x-kubernetes-list-type: atomic
                rescue:
                  description: "The rescue of a timeline that has lost its quorum: at first the plan, then the progress, and finally the
                    result."
                  properties:
                    abandonedCount:
                      description: How many rescues were abandoned since the timeline lost its quorum, not counting cancelled ones. From 2 on,
                        the status offers a new branch as a last resort. Absent if 0.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    absent:
                      description: Members that are unreachable or cannot load their replica, and so may have more WAL. Starting the rescue
                        gives that WAL up.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    checkpointTimeout:
                      description: The tenant's original checkpoint_timeout, which the rescue changes for a short time and then puts back.
                        Empty if the tenant had no value of its own.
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
                      description: "What has become of a running compute. Found, Fenced: the rescue is reconnecting it to the new replicas.
                        Resumed: it goes on without a restart. Stuck: it does not send its WAL. Foreign: it has written
                        another history. Started: a compute has connected by itself, and may have been started after the
                        loss. Absent while no compute has connected."
                      enum:
                        - Found
                        - Fenced
                        - Resumed
                        - Stuck
                        - Foreign
                        - Started
                      type: string
                    decision:
                      description: To start the rescue, put this value into the annotation safekeeper.dev/rescue. Absent once the rescue has
                        started.
                      maxLength: 256
                      type: string
                    deletes:
                      description: Members on which the rescue deletes an outdated replica. Their pods have no restore container that could
                        move the replica to quarantine/ instead.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    foreignTerm:
                      description: Term of a compute that was started on outdated replicas, and has therefore written another history of WAL.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    hasCompute:
                      description: Whether a compute has contacted a replica since the loss. A compute cannot contact a sealed replica.
                      type: boolean
                    id:
                      description: Id of the rescue's plan. It is a hash of the timeline, of where the kept WAL comes from, of the plan's
                        keepLsn, and of everything that is given up.
                      maxLength: 64
                      type: string
                    invocation:
                      description: The command split into program and arguments, so that the plugin can add your --context. Present only for
                        calls of kubectl or the plugin.
                      properties:
                        args:
                          description: The program's arguments.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        containerArgs:
                          description: The arguments after `--`, which are the command to run in a container.
                          items:
                            maxLength: 2048
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        program:
                          description: "The program to run. Kubectl: `kubectl`. Plugin: `kubectl safekeepers`. Decode: `base64 -d`."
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
                    isPastUnknown:
                      description: True if the operator has never read this timeline's WAL on a replica, for example because it was installed
                        after the loss. The rescue then has nothing to compare old WAL with, and uses no replica in
                        quarantine.
                      type: boolean
                    isReplayed:
                      description: True once the pageserver has read all usable WAL in remote storage, or there was none.
                      type: boolean
                    isUnproven:
                      description: True in a plan that keeps the WAL of survivor or source, although the operator could not find the
                        pageserver's commits in that WAL. Only terms and LSNs then say that the replica and the
                        pageserver have the same history.
                      type: boolean
                    keepLsn:
                      description: Your decision to rescue is valid only if the WAL up to this LSN can be kept. If less is left, the rescue is
                        abandoned and needs a new decision. When the rescue begins, this value rises to lsn.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    lacksPreviousRecord:
                      description: True if Postgres can start only after the rescue has written one more WAL record at lsn.
                      type: boolean
                    lostBranches:
                      description: Branches whose branch point lies after the LSN in the field lsn. They are lost, unless remote storage or a
                        running compute has the WAL up to their branch point.
                      items:
                        maxLength: 128
                        pattern: ^[0-9a-f]{32}$
                        type: string
                      maxItems: 1000
                      type: array
                      x-kubernetes-list-type: atomic
                    lostWith:
                      description: Id of an ancestor timeline's rescue that gave up the WAL at which this branch begins.
                      maxLength: 64
                      type: string
                    lsn:
                      description: The LSN at which the timeline goes on. It rises if more WAL is found.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    pageserverLsn:
                      description: The LSN up to which the pageserver had read when the plan was made. Absent if no pageserver was asked.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    phase:
                      description: "The phase of the rescue. Planned: it waits for your decision. Uploading: the pageserver uploads the WAL
                        that it has read. Copying: the best remaining replica is copied to the other members. Probing:
                        the rescue looks for later WAL in remote storage. Replaying: the pageserver reads that WAL.
                        Feeding: the pageserver reads the WAL of the safekeeper in source. Seeding: the members get new
                        replicas without WAL. Resuming: a compute that still runs is reconnected. Appending: a WAL
                        record is written, so that Postgres can start. Done: the rescue has finished. Abandoned: the
                        rescue was cancelled, or the WAL that is left turned out to be more, or less, than planned.
                        Retired: the timeline was given up."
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
                      description: True if the restore container also looks for partial (incomplete) WAL segments in remote storage.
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
                        - HistoriesJoined
                        - NoPreviousRecord
                        - SafekeeperTooOld
                        - PodNotRestartable
                        - BranchPointLost
                      type: string
                    refusesUnseenCompute:
                      description: True in a plan that lets a running compute continue only if the operator has seen that compute's term
                        before. A compute with any other term may have started on outdated replicas.
                      type: boolean
                    remoteLsn:
                      description: End of the later WAL that remote storage has; 0/0 if it has none. Absent while no safekeeper has been able
                        to check.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    restarts:
                      description: Members whose pods the rescue will restart.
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
                    skipsRemoteWal:
                      description: True in a plan that uses no WAL from remote storage, because segments of another history may be there.
                      type: boolean
                    source:
                      description: A safekeeper whose replica is not copied, but whose WAL the pageserver reads before the new replicas are
                        created.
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
                      description: The safekeeper whose replica is copied to the other members. Absent if the members get new replicas that
                        begin at the pageserver's position instead.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    term:
                      description: Term of the last compute that wrote to the timeline.
                      maxLength: 20
                      pattern: ^[0-9]+$
                      type: string
                    times:
                      description: When the kept and the lost commits were made, as far as that is known.
                      properties:
                        lastKept:
                          description: Time of the last commit that the pageserver has.
                          format: date-time
                          maxLength: 64
                          type: string
                        lastSeen:
                          description: When the operator last saw a replica report the latest known commit.
                          format: date-time
                          maxLength: 64
                          type: string
                        lostAfter:
                          description: The lost commits were made after this time.
                          format: date-time
                          maxLength: 64
                          type: string
                        lostUntil:
                          description: The lost commits were made before this time, at which the operator first saw the last of them.
                          format: date-time
                          maxLength: 64
                          type: string
                        pageserverStarted:
                          description: When the pageserver's process started.
                          format: date-time
                          maxLength: 64
                          type: string
                      type: object
                    unusedRemoteLsn:
                      description: End of the WAL in remote storage that the rescue does not use, because that WAL is not proven to continue
                        the pageserver's WAL.
                      maxLength: 17
                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                      type: string
                    waitsFor:
                      description: The ancestor timeline that this rescue waits for, because that ancestor lacks the WAL up to the branch
                        point.
                      maxLength: 128
                      pattern: ^[0-9a-f]{32}$
                      type: string
                    walForeignBytes:
                      description: A lower bound for the bytes of WAL that a compute has committed on outdated replicas. The rescue gives up
                        all of them, although walLostBytes may count only a part, or none. Absent if 0.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    walLostBytes:
                      description: Bytes of committed WAL that are known to be lost, unless a running compute still has them.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    walReplacedBytes:
                      description: How many of the bytes in walLostBytes were lost because different WAL was written at the same LSNs. These
                        bytes lie before the LSN in the field lsn. Absent if 0.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    wasAtRest:
                      description: True in a plan if the timeline was idle before the loss. That means that the operator saw a majority of the
                        replicas idle shortly before the loss, and that the pageserver has not restarted since and has
                        no later WAL.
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
                  description: The current state as one CamelCase word, which is the reason of the most important condition. During a
                    pause, ",Paused" is appended.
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

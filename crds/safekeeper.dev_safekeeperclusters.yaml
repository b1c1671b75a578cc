---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: safekeeperclusters.safekeeper.dev
spec:
  group: safekeeper.dev
  names:
    categories:
      - safekeepers
    kind: SafekeeperCluster
    listKind: SafekeeperClusterList
    plural: safekeeperclusters
    shortNames:
      - skc
    singular: safekeepercluster
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - description: Whether every replica is present.
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - description: The current state, as one word.
          jsonPath: .status.state
          name: Status
          type: string
        - description: All timelines that the operator knows of.
          jsonPath: .status.timelines.total
          name: Timelines
          type: integer
        - description: Timelines that lack a replica.
          jsonPath: .status.timelines.degraded
          name: Degraded
          type: integer
        - description: Timelines of which a replica is being restored, or is about to be.
          jsonPath: .status.timelines.recovering
          name: Recovering
          type: integer
        - description: Timelines that need manual action.
          jsonPath: .status.timelines.blocked
          name: Blocked
          type: integer
        - description: Whether a lost disk would be healed.
          jsonPath: .status.conditions[?(@.type=="Protected")].status
          name: Protected
          type: string
        - description: Time since the object was created.
          jsonPath: .metadata.creationTimestamp
          name: Age
          type: date
        - description: The state in one sentence.
          jsonPath: .status.message
          name: Message
          priority: 1
          type: string
      name: v1alpha1
      schema:
        openAPIV3Schema:
          description: The safekeepers of a Neon cluster, and how lost replicas are restored. Deleting this object deletes no
            timeline.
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
              description: Where the safekeepers are, and how lost replicas are restored.
              properties:
                auth:
                  description: How the operator authenticates to the safekeepers. When absent, it sends no token.
                  properties:
                    tokenSecretRef:
                      description: The Secret with the bearer token. Changes take effect within 10 s. When absent, no token is sent.
                      properties:
                        key:
                          default: token
                          description: Key of the token in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the Secret, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                  type: object
                discovery:
                  description: How the operator finds the safekeepers by itself. When absent, spec.safekeepers has to list them.
                  properties:
                    disruptionBudget:
                      default: true
                      description: Whether the operator keeps a PodDisruptionBudget for these pods. The budget allows one eviction at a time,
                        and none while a timeline has no replica to spare.
                      type: boolean
                    pods:
                      description: The safekeepers' pods, which must be in the namespace of this object.
                      properties:
                        host:
                          description: Host name of a pod, such as {pod}.safekeepers.{namespace}.svc. When absent, the pod's IP address.
                          maxLength: 253
                          pattern: ^([a-z0-9.-]|\{namespace\})*\{pod\}([a-z0-9.-]|\{namespace\})*$
                          type: string
                          x-kubernetes-validations:
                            - message: must be a host name with the placeholder {pod} and optionally {namespace}
                              rule: self.matches("^([a-z0-9.-]|\\{namespace\\})*\\{pod\\}([a-z0-9.-]|\\{namespace\\})*$")
                        port:
                          default: 7676
                          description: Port of the safekeeper's HTTP API.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        scheme:
                          default: HTTP
                          description: Protocol of that port.
                          enum:
                            - HTTP
                            - HTTPS
                          type: string
                        selector:
                          description: Labels of the safekeeper pods.
                          properties:
                            matchExpressions:
                              description: Requirements that a pod must meet, all of them. When absent, matchLabels alone decide.
                              items:
                                properties:
                                  key:
                                    description: The key of the label.
                                    maxLength: 317
                                    pattern: ^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$
                                    type: string
                                    x-kubernetes-validations:
                                      - message: must be a label key like app or example.com/app
                                        rule: self.matches("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$")
                                  operator:
                                    description: How the label is compared with values.
                                    enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                    type: string
                                  values:
                                    description: The values for In and NotIn. When absent, the list is empty, which Exists and DoesNotExist require.
                                    items:
                                      maxLength: 63
                                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                      type: string
                                      x-kubernetes-validations:
                                        - message: "must be a label value: at most 63 letters, digits, -, _ and ."
                                          rule: self.matches("^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$")
                                    maxItems: 16
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                  - key
                                  - operator
                                type: object
                                x-kubernetes-validations:
                                  - message: must have values for In and NotIn, and none for Exists and DoesNotExist
                                    rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                maxLength: 63
                                pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                type: string
                                x-kubernetes-validations:
                                  - message: "must be a label value: at most 63 letters, digits, -, _ and ."
                                    rule: self.matches("^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$")
                              description: Labels that a pod must have. When absent, matchExpressions alone decide.
                              maxProperties: 16
                              type: object
                              x-kubernetes-validations:
                                - message: must have label keys like app or example.com/app
                                  rule: self.all(key, key.matches("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$"))
                          type: object
                          x-kubernetes-map-type: atomic
                          x-kubernetes-validations:
                            - message: "must not be empty: it would select every pod of the namespace"
                              rule: (has(self.matchLabels) && self.matchLabels.size() > 0) || (has(self.matchExpressions) &&
                                self.matchExpressions.size() > 0)
                      required:
                        - selector
                      type: object
                  required:
                    - pods
                  type: object
                drain:
                  description: Safekeepers that still run and are to be taken out of service. The storage controller moves their timelines
                    to other safekeepers. Timelines without a membership configuration are not moved. When absent, no
                    safekeeper is drained.
                  items:
                    properties:
                      safekeeper:
                        description: The safekeeper whose timelines are moved away.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      to:
                        description: The safekeeper of this cluster to which the timelines are moved.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                      - safekeeper
                      - to
                    type: object
                  maxItems: 128
                  type: array
                  x-kubernetes-list-map-keys:
                    - safekeeper
                  x-kubernetes-list-type: map
                  x-kubernetes-validations:
                    - message: must not name a successor that is drained itself
                      rule: self.all(a, !self.exists(b, b.safekeeper == a.to))
                inventory:
                  default: {}
                  description: How the operator finds timelines, and which of them get a SafekeeperTimeline object.
                  properties:
                    interval:
                      default: 10s
                      description: How often the operator asks each safekeeper for its list of timelines. If a timeline is missing from that
                        list, the safekeeper has lost its replica.
                      maxLength: 128
                      pattern: ^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a duration like 30s, 5m or 1h30m, from 1s to 1h
                          rule: "self.matches(\"^([0-9]{1,3}d|[0-9]+([.][0-9]+)?(ms|s|min|m|h))([0-9]+([.][0-9]+)?(ms|s|min|m|h))*$\") &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) >= duration('1s') &&
                            duration(self.replace('min', 'm').replace('d', 's')) + (timestamp((self.contains('d') ?
                            int(self.split('d')[0]) : 0) * 86399) - timestamp(0)) <= duration('1h')"
                    prune:
                      default: true
                      description: Whether the operator removes the SafekeeperTimelines that it has created, once their timelines are deleted.
                        It never removes objects made by people, and never deletes a timeline.
                      type: boolean
                    timelines:
                      default: All
                      description: "Which timelines get a SafekeeperTimeline object. All: every timeline. UnderReplicated: only timelines that
                        have a problem; the object stays for 24 hours after they have healed. None: no timeline.
                        Timelines are healed with or without an object."
                      enum:
                        - All
                        - UnderReplicated
                        - None
                      type: string
                    verifyInterval:
                      default: 1h
                      description: The operator reads the status of each replica at least this often, even if no replica seems lost. It
                        spreads the reads evenly over this interval. Checking all replicas for missing WAL files takes
                        six times as long.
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
                  type: object
                  x-kubernetes-validations:
                    - message: must have an interval that is not longer than verifyInterval
                      rule: "!has(self.interval) || !has(self.verifyInterval) || duration(self.interval.replace('min', 'm').replace('d', 's'))
                        + (timestamp((self.interval.contains('d') ? int(self.interval.split('d')[0]) : 0) * 86399) -
                        timestamp(0)) <= duration(self.verifyInterval.replace('min', 'm').replace('d', 's')) +
                        (timestamp((self.verifyInterval.contains('d') ? int(self.verifyInterval.split('d')[0]) : 0) *
                        86399) - timestamp(0))"
                pageservers:
                  description: Where Neon's pageservers are. The operator needs this field to notice that a replica lacks WAL which a
                    pageserver has read, and to rescue a timeline that has lost all its replicas. Only a rescue changes
                    anything on a pageserver. When absent, the operator asks no pageserver.
                  properties:
                    autoRescue:
                      default: false
                      description: Whether the operator starts a rescue without asking you when a timeline has lost its quorum. It does so
                        only if no known commit is lost, and if the timeline was idle before the loss or its compute has
                        reconnected since. A lost volume that turns up after the rescue cannot be used again.
                      type: boolean
                    pods:
                      description: The pageservers' pods, in this namespace. When pods and urls are absent, the operator asks the storage
                        controller for the addresses.
                      properties:
                        host:
                          description: Host name of a pod, such as {pod}.pageservers.{namespace}.svc. When absent, the pod's IP address.
                          maxLength: 253
                          pattern: ^([a-z0-9.-]|\{namespace\})*\{pod\}([a-z0-9.-]|\{namespace\})*$
                          type: string
                          x-kubernetes-validations:
                            - message: must be a host name with the placeholder {pod} and optionally {namespace}
                              rule: self.matches("^([a-z0-9.-]|\\{namespace\\})*\\{pod\\}([a-z0-9.-]|\\{namespace\\})*$")
                        port:
                          default: 9898
                          description: Port of the pageserver's HTTP API.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        scheme:
                          default: HTTP
                          description: Protocol of that port.
                          enum:
                            - HTTP
                            - HTTPS
                          type: string
                        selector:
                          description: Labels of the pageserver pods.
                          properties:
                            matchExpressions:
                              description: Requirements that a pod must meet, all of them. When absent, matchLabels alone decide.
                              items:
                                properties:
                                  key:
                                    description: The key of the label.
                                    maxLength: 317
                                    pattern: ^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$
                                    type: string
                                    x-kubernetes-validations:
                                      - message: must be a label key like app or example.com/app
                                        rule: self.matches("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$")
                                  operator:
                                    description: How the label is compared with values.
                                    enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                    type: string
                                  values:
                                    description: The values for In and NotIn. When absent, the list is empty, which Exists and DoesNotExist require.
                                    items:
                                      maxLength: 63
                                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                      type: string
                                      x-kubernetes-validations:
                                        - message: "must be a label value: at most 63 letters, digits, -, _ and ."
                                          rule: self.matches("^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$")
                                    maxItems: 16
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                  - key
                                  - operator
                                type: object
                                x-kubernetes-validations:
                                  - message: must have values for In and NotIn, and none for Exists and DoesNotExist
                                    rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                maxLength: 63
                                pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                type: string
                                x-kubernetes-validations:
                                  - message: "must be a label value: at most 63 letters, digits, -, _ and ."
                                    rule: self.matches("^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$")
                              description: Labels that a pod must have. When absent, matchExpressions alone decide.
                              maxProperties: 16
                              type: object
                              x-kubernetes-validations:
                                - message: must have label keys like app or example.com/app
                                  rule: self.all(key, key.matches("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$"))
                          type: object
                          x-kubernetes-map-type: atomic
                          x-kubernetes-validations:
                            - message: "must not be empty: it would select every pod of the namespace"
                              rule: (has(self.matchLabels) && self.matchLabels.size() > 0) || (has(self.matchExpressions) &&
                                self.matchExpressions.size() > 0)
                      required:
                        - selector
                      type: object
                    tokenSecretRef:
                      description: The Secret with the bearer token. Changes take effect within 10 s. When absent, no token is sent.
                      properties:
                        key:
                          default: token
                          description: Key of the token in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the Secret, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                    urls:
                      description: Addresses of the pageservers' management APIs. When urls and pods are absent, the operator asks the storage
                        controller for the addresses.
                      items:
                        maxLength: 512
                        pattern: ^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$
                        type: string
                        x-kubernetes-validations:
                          - message: must be http:// or https://, a host and optionally a port, without a path or a trailing slash
                            rule: self.matches("^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$")
                      maxItems: 256
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                  type: object
                  x-kubernetes-validations:
                    - message: must have at most one of urls and pods
                      rule: "!(has(self.urls) && has(self.pods))"
                paused:
                  default: false
                  description: If true, the operator only observes this cluster and its timelines, and restores nothing. For a pause that
                    ends by itself, set the annotation safekeeper.dev/paused-until to an RFC 3339 time instead.
                  type: boolean
                protection:
                  description: How the operator protects the safekeepers' pods, which another chart or operator owns. Requires
                    spec.discovery. When absent, protection is off.
                  properties:
                    acceptedFindings:
                      description: Risks that you accept, named by the reason of their finding. They neither make the condition Protected
                        False nor raise an alert. When absent, no finding is accepted.
                      items:
                        enum:
                          - MajorityOnOneNode
                          - MajorityInOneZone
                          - TooFewSafekeepers
                          - NoPersistentVolume
                          - NoPeerToken
                          - TooMuchWal
                          - ForeignBudget
                          - BudgetRefused
                          - GuardUnavailable
                          - SafekeeperTooOld
                        type: string
                      maxItems: 10
                      type: array
                      x-kubernetes-list-type: set
                    failurePolicy:
                      default: Ignore
                      description: "What happens to a new pod that lacks the restore container while the operator's webhook is down. Fail
                        (recommended): the pod is not created until the webhook is back. Ignore: the pod starts without
                        the container."
                      enum:
                        - Ignore
                        - Fail
                      type: string
                    guardRollouts:
                      default: false
                      description: Whether the operator makes rollouts replace one pod at a time, and holds them back while a timeline has no
                        replica to spare.
                      type: boolean
                    imagePullSecrets:
                      description: Pull secrets that are added to the safekeepers' pods, so that they can pull the operator's image. An empty
                        list says that the image needs no secret. When absent, only the pods' own pull secrets are used.
                      items:
                        properties:
                          name:
                            description: Name of a Secret in the cluster's namespace.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                            x-kubernetes-validations:
                              - message: "must be an object's name: lower-case letters, digits, - and ."
                                rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                        required:
                          - name
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-map-keys:
                        - name
                      x-kubernetes-list-type: map
                    injectRestore:
                      default: false
                      description: Whether new pods get an init container that refills an empty disk before the safekeeper starts.
                      type: boolean
                    replaceVolumesAfter:
                      description: The operator gives a safekeeper a new local volume after the safekeeper has shown no sign of life for this
                        long, if its node is down or was drained in an upgrade. When absent, the operator never replaces
                        a volume.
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
                    restartPods:
                      description: Whether the operator restarts existing pods that lack the init container restore, one at a time, so that
                        they get it. When absent, only new pods get the container.
                      type: boolean
                    runAsUser:
                      description: The user id of the safekeeper processes. The restore container runs as this user in pods that name no user.
                        When absent, the container may start as root, and then switches to the owner of the volume's
                        files.
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                  type: object
                recovery:
                  default: {}
                  description: How lost replicas are restored.
                  properties:
                    fencing:
                      default: Always
                      description: "When a recovery may restart the walproposer of a connected compute. Postgres keeps running; commits pause
                        for a second or two. Always: as soon as the grace period is over. WhenIdle: the recovery waits
                        for a moment when no compute is connected, for one more grace period at most. Never: lost
                        replicas are restored only while no compute is connected."
                      enum:
                        - Always
                        - WhenIdle
                        - Never
                      type: string
                    gracePeriod:
                      default: 30s
                      description: How long a replica must stay lost before the operator restores it. The wait lets a safekeeper come back
                        with its disk. The clocks of the operator's nodes must differ by less than this period.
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
                    maxConcurrent:
                      default: 8
                      description: The most copies that may run at once in the whole cluster.
                      format: int32
                      maximum: 256
                      minimum: 1
                      type: integer
                    maxLost:
                      default: 5%
                      description: "Storm brake: no recovery starts after more than this share of the timelines has lost replicas, on several
                        safekeepers and within one grace period. That looks like a mistake, not like a lost disk. Losses
                        on a single safekeeper never turn the brake on, however many they are."
                      maxLength: 128
                      pattern: ^(100|[1-9]?[0-9])%$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a whole percentage from "0%" to "100%"
                          rule: self.matches("^(100|[1-9]?[0-9])%$")
                    maxPerDonor:
                      default: 4
                      description: The most copies that one safekeeper may send at once.
                      format: int32
                      maximum: 64
                      minimum: 1
                      type: integer
                    maxPerRecipient:
                      default: 4
                      description: The most copies that one safekeeper may receive at once.
                      format: int32
                      maximum: 64
                      minimum: 1
                      type: integer
                    maxRate:
                      description: Limit for the average rate of all copies to one safekeeper, in bytes a second. The restore container slows
                        its copies down. The operator cannot slow a pull down, and starts the next pull later. When
                        absent, there is no limit.
                      maxLength: 128
                      pattern: ^([1-9][0-9]{0,14}|([1-9][0-9]{0,14}([.][0-9]+)?|0?[.]0*[1-9][0-9]*)( ?[kKMGT]i?|[eE][+]?[0-9]{1,2}))(
                        ?B)?(/s)?$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a number of bytes like 100Mi, 50M or 1Gi, in quotes
                          rule: self.matches("^([1-9][0-9]{0,14}|([1-9][0-9]{0,14}([.][0-9]+)?|0?[.]0*[1-9][0-9]*)(
                            ?[kKMGT]i?|[eE][+]?[0-9]{1,2}))( ?B)?(/s)?$")
                    maxUnavailable:
                      default: 50%
                      description: "Storm brake: no recovery starts while more than this share of the safekeepers is unreachable, because that
                        looks like a network failure."
                      maxLength: 128
                      pattern: ^(100|[1-9]?[0-9])%$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a whole percentage from "0%" to "100%"
                          rule: self.matches("^(100|[1-9]?[0-9])%$")
                    mode:
                      default: Automatic
                      description: "Automatic: lost replicas are restored without approval. Propose: status.proposal describes the recovery,
                        which waits for the annotation safekeeper.dev/approve. Disabled: losses are only reported."
                      enum:
                        - Automatic
                        - Propose
                        - Disabled
                      type: string
                    pullTimeout:
                      default: 30m
                      description: Time limit for copying one replica.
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
                      default: 60s
                      description: A copy without progress for this long is cancelled and tried again.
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
                      default: 5m
                      description: How long a recovery waits for unreachable members. After that it goes on without them if enough other
                        members respond. Otherwise the recovery stays blocked, and the status says so.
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
                      default: All
                      description: "Which other members must respond before a replica is restored. Quorum: enough members to be sure that one
                        of them has every acknowledged commit. With three members, that means both others. All: every
                        member that has not lost the timeline; after unknownTimeout, the rule of Quorum applies."
                      enum:
                        - All
                        - Quorum
                      type: string
                  type: object
                replace:
                  description: Safekeepers that are gone for good, each with the safekeeper that takes its place. The storage controller
                    moves timelines that have a membership configuration, and the operator copies the other timelines. A
                    safekeeper that still responds is not replaced. When absent, no safekeeper is replaced.
                  items:
                    properties:
                      by:
                        description: The safekeeper of this cluster that takes over the timelines of the replaced one.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      safekeeper:
                        description: The safekeeper that is gone for good. It must never start again with its old disk.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                      - safekeeper
                      - by
                    type: object
                  maxItems: 128
                  type: array
                  x-kubernetes-list-map-keys:
                    - safekeeper
                  x-kubernetes-list-type: map
                  x-kubernetes-validations:
                    - message: must not name a successor that is replaced itself
                      rule: self.all(a, !self.exists(b, b.safekeeper == a.by))
                safekeepers:
                  description: The safekeepers of this cluster. When absent, the operator finds them as spec.discovery says.
                  items:
                    properties:
                      id:
                        description: The safekeeper's own id, as GET /v1/status reports it.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      peerUrl:
                        description: Address at which the other safekeepers reach this safekeeper's HTTP API. When absent, they use url.
                        maxLength: 512
                        pattern: ^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$
                        type: string
                        x-kubernetes-validations:
                          - message: must be http:// or https://, a host and optionally a port, without a path or a trailing slash
                            rule: self.matches("^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$")
                      url:
                        description: Address of the safekeeper's HTTP API, as the operator reaches it.
                        maxLength: 512
                        pattern: ^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$
                        type: string
                        x-kubernetes-validations:
                          - message: must be http:// or https://, a host and optionally a port, without a path or a trailing slash
                            rule: self.matches("^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$")
                    required:
                      - id
                      - url
                    type: object
                  maxItems: 128
                  minItems: 1
                  type: array
                  x-kubernetes-list-map-keys:
                    - id
                  x-kubernetes-list-type: map
                  x-kubernetes-validations:
                    - message: "must not have the same url twice: every safekeeper has its own id and address"
                      rule: self.all(a, self.exists_one(b, b.url == a.url))
                storageController:
                  description: Neon's storage controller, which knows which timelines belong on which safekeeper. A timeline that the
                    controller no longer lists is never restored. When absent, the operator learns of timelines only
                    from the safekeepers.
                  properties:
                    tokenSecretRef:
                      description: The Secret with the bearer token. Changes take effect within 10 s. When absent, no token is sent.
                      properties:
                        key:
                          default: token
                          description: Key of the token in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the Secret, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                    url:
                      description: Address of the storage controller.
                      maxLength: 512
                      pattern: ^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$
                      type: string
                      x-kubernetes-validations:
                        - message: must be http:// or https://, a host and optionally a port, without a path or a trailing slash
                          rule: self.matches("^https?://([A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$")
                  required:
                    - url
                  type: object
                tls:
                  description: How certificates of https:// addresses are verified. The CAs also apply to the storage controller and the
                    pageservers. When absent, the system's CAs are trusted.
                  properties:
                    caConfigMapRef:
                      description: A ConfigMap with the CA certificates, as an alternative to caSecretRef. When absent, caSecretRef is used.
                      properties:
                        key:
                          default: ca.crt
                          description: Key of the PEM bundle in the ConfigMap.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the ConfigMap, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                    caSecretRef:
                      description: The Secret with the CA certificates of the safekeepers. When it and caConfigMapRef are absent, the system's
                        CAs are trusted.
                      properties:
                        key:
                          default: ca.crt
                          description: Key of the PEM bundle in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the Secret, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                    clientCertSecretRef:
                      description: The Secret with the client certificate. When absent, the operator presents no certificate.
                      properties:
                        certKey:
                          default: tls.crt
                          description: Key of the PEM certificate chain in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        key:
                          default: tls.key
                          description: Key of the PEM private key in the Secret.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9._-]+$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be a key of a Secret or ConfigMap: letters, digits, -, _ and ."
                              rule: self.matches("^[A-Za-z0-9._-]+$")
                        name:
                          description: Name of the Secret, in the same namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                          x-kubernetes-validations:
                            - message: "must be an object's name: lower-case letters, digits, - and ."
                              rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                      required:
                        - name
                      type: object
                    serverName:
                      description: The host name that the safekeepers' certificates must contain. When absent, the host of each URL is
                        expected.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                      x-kubernetes-validations:
                        - message: "must be a host name: lower-case letters, digits, - and ."
                          rule: self.matches("^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
                  type: object
                  x-kubernetes-validations:
                    - message: must have at most one of caSecretRef and caConfigMapRef
                      rule: "!(has(self.caSecretRef) && has(self.caConfigMapRef))"
              type: object
              x-kubernetes-validations:
                - message: must have exactly one of safekeepers and discovery
                  rule: has(self.safekeepers) != has(self.discovery)
                - message: must have discovery if it has protection, because the pods to protect are found by their labels
                  rule: "!has(self.protection) || has(self.discovery)"
                - message: must have urls or pods in pageservers, or a storageController that can be asked for the pageservers
                  rule: "!has(self.pageservers) || has(self.pageservers.urls) || has(self.pageservers.pods) ||
                    has(self.storageController)"
            status:
              default:
                observedGeneration: -1
              description: What the operator observed. Only the operator writes it.
              properties:
                baselines:
                  description: "For timelines without a SafekeeperTimeline: the LSN at which the WAL starts, and the LSN up to which all
                    members knew the WAL to be committed. A restarted operator uses these LSNs to notice a timeline that
                    was lost on all safekeepers and created again. With many timelines, only a sample is listed. If only
                    the WAL has grown, the list is updated once an hour."
                  items:
                    maxLength: 128
                    pattern: ^[0-9a-f]{32}/[0-9a-f]{32}( [0-9A-F]{1,8}/[0-9A-F]{1,8}){2}$
                    type: string
                  maxItems: 100
                  type: array
                  x-kubernetes-list-type: atomic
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
                healing:
                  description: Progress of restoring lost replicas. Absent while no copy is running or queued.
                  properties:
                    by:
                      description: "Who copies: the operator, or the restore container of a pod."
                      enum:
                        - Operator
                        - Restore
                      type: string
                    expectedEndAt:
                      description: When all remaining timelines would be restored at the rate timelinesPerHour.
                      format: date-time
                      maxLength: 64
                      type: string
                    remaining:
                      description: Timelines that are being restored, or queued.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    restored:
                      description: Number of timelines that were restored since startedAt.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    startedAt:
                      description: When the operator first saw that replicas are being restored.
                      format: date-time
                      maxLength: 64
                      type: string
                    timelinesPerHour:
                      description: Average number of timelines restored per hour. Absent until the first one is restored.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                  required:
                    - by
                    - startedAt
                    - restored
                    - remaining
                  type: object
                internal:
                  description: The operator's own bookkeeping, which may change in any release.
                  properties:
                    foundBefore:
                      description: The safekeepers that were found with an earlier spec. Set only while the current spec is unusable.
                      items:
                        properties:
                          id:
                            description: Id of the safekeeper.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          node:
                            description: The node of the safekeeper's pod. The last node is kept until a new pod is scheduled.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          pod:
                            description: Name of the safekeeper's pod, if known. The name is kept while the pod does not exist.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          timelines:
                            description: Number of timelines that the safekeeper listed in its last response.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - id
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - id
                      x-kubernetes-list-type: map
                    newDisk:
                      description: The operator's last decision to replace a volume.
                      properties:
                        acceptsLoss:
                          description: True if a person has given the old disk up, although timelines still need it.
                          type: boolean
                        avoidNodes:
                          description: Nodes on which the new pod must not run.
                          items:
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: atomic
                        avoidZones:
                          description: Zones in which the new pod must not run.
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: atomic
                        claim:
                          description: Name of the PersistentVolumeClaim.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        claimUid:
                          description: UID of the claim that is deleted.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        decidedAt:
                          description: When it was decided to replace the volume.
                          format: date-time
                          maxLength: 64
                          type: string
                        emptyClaim:
                          description: The new, empty claim, as JSON.
                          maxLength: 16384
                          type: string
                        isOver:
                          description: True once no step of the replacement is left to do.
                          type: boolean
                        isSpread:
                          description: True if the new pod is kept off avoidNodes by a topology spread constraint rather than by a node affinity.
                          type: boolean
                        podUid:
                          description: UID of the pod that is deleted.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        safekeeper:
                          description: The safekeeper.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                        volume:
                          description: The volume of the old claim, if the claim has one.
                          properties:
                            node:
                              description: The node that has the volume's data.
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            safekeeper:
                              description: The safekeeper that used the volume.
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            volume:
                              description: Name of the PersistentVolume.
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                          required:
                            - volume
                            - safekeeper
                          type: object
                      required:
                        - safekeeper
                        - decidedAt
                        - claim
                        - claimUid
                        - emptyClaim
                        - avoidNodes
                        - avoidZones
                      type: object
                    places:
                      description: Where the safekeepers last ran.
                      items:
                        properties:
                          node:
                            description: The node of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          podUid:
                            description: UID of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          safekeeper:
                            description: The safekeeper.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          url:
                            description: Address of the safekeeper's HTTP API, with the pod's IP address if that is known.
                            maxLength: 512
                            type: string
                        required:
                          - safekeeper
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - safekeeper
                      x-kubernetes-list-type: map
                    provenPodDigest:
                      description: A digest of the containers of the last pod whose restore container reached another safekeeper. Pods with
                        the same containers are assumed to reach their peers too.
                      maxLength: 64
                      type: string
                    refusedDryRun:
                      description: Present while the API server refuses the operator's dry runs of creating a safekeeper pod. The refusal is
                        ignored if a real pod is admitted afterwards.
                      properties:
                        message:
                          description: The API server's message.
                          maxLength: 2048
                          type: string
                        since:
                          description: When a dry run was first refused.
                          format: date-time
                          maxLength: 64
                          type: string
                      required:
                        - message
                        - since
                      type: object
                    starts:
                      description: Safekeepers that are starting, and have not responded yet.
                      items:
                        properties:
                          safekeeper:
                            description: Id of the safekeeper.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          since:
                            description: "Since when the safekeeper has been starting: the time at which its pod was deleted for a repair, or at
                              which the pod's restore container first responded."
                            format: date-time
                            maxLength: 64
                            type: string
                        required:
                          - safekeeper
                          - since
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - safekeeper
                      x-kubernetes-list-type: map
                  type: object
                lease:
                  description: The Lease that the operator renews while it manages this cluster. Absent when the operator runs without
                    leader election.
                  properties:
                    name:
                      description: Name of the Lease.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                    namespace:
                      description: Namespace of the Lease.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                  required:
                    - namespace
                    - name
                  type: object
                maintenance:
                  description: Whether a safekeeper may be stopped for maintenance. Absent until the operator has read the timelines.
                  properties:
                    allowed:
                      description: Whether one safekeeper may be stopped now. False while a timeline has no replica to spare, while no
                        safekeeper responds, or while the state of the pods forbids an eviction.
                      type: boolean
                    budget:
                      description: The PodDisruptionBudget by which the operator holds back evictions. Absent when there is none.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                    detached:
                      description: Safekeepers that get no WAL from a compute, or have not caught up. Maintenance waits for them.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    gone:
                      description: Safekeepers that were declared gone for a rescue. The pod restarts of that rescue do not wait for them.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    heldBy:
                      description: Names of the first few SafekeeperTimelines that forbid stopping a safekeeper.
                      items:
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: atomic
                    holding:
                      description: Number of timelines that cannot spare a replica, and so forbid stopping a safekeeper.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    message:
                      description: Why no safekeeper may be stopped. Present only if the state of the pods, not of the timelines, is the
                        cause.
                      maxLength: 2048
                      type: string
                    needed:
                      description: Safekeepers that must keep running, because a timeline needs them. Absent while any one safekeeper may be
                        stopped.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                    - allowed
                    - holding
                    - heldBy
                  type: object
                message:
                  description: The state of the cluster in one sentence.
                  maxLength: 2048
                  type: string
                missing:
                  description: Timelines that have disappeared from all safekeepers, although no deletion is known. Only timelines without
                    a SafekeeperTimeline are counted here. Absent when there are none.
                  properties:
                    count:
                      description: Number of missing timelines. There may be more.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    names:
                      description: The first few missing timelines, as tenant/timeline. Empty if the timelines were lost while no operator
                        ran.
                      items:
                        maxLength: 128
                        pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                        type: string
                      maxItems: 100
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                    - count
                    - names
                  type: object
                observedGeneration:
                  description: The metadata.generation of the spec that this status is based on; -1 before the first observation.
                  format: int64
                  maximum: 9007199254740991
                  minimum: -1
                  type: integer
                protection:
                  description: Whether a lost disk would be healed, and what the restore container has done.
                  properties:
                    accepted:
                      description: Findings that spec.protection.acceptedFindings accepts. Absent when there are none.
                      items:
                        properties:
                          fix:
                            description: What to do about the finding.
                            maxLength: 2048
                            type: string
                          fixParts:
                            description: The text of fix, split into words and commands, for programs that print it. Absent if fix has no command.
                            items:
                              properties:
                                pipeline:
                                  description: The command that follows this piece of text, as a list of programs joined by pipes.
                                  items:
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
                                  maxItems: 4
                                  type: array
                                  x-kubernetes-list-type: atomic
                                text:
                                  description: A piece of the text, including the spaces around it.
                                  maxLength: 2048
                                  type: string
                              required:
                                - text
                              type: object
                            maxItems: 8
                            type: array
                            x-kubernetes-list-type: atomic
                          message:
                            description: What is wrong, or what cannot be determined.
                            maxLength: 2048
                            type: string
                          reason:
                            description: The reason of the finding as one CamelCase word; docs/guides/protection.md lists all reasons.
                            maxLength: 64
                            type: string
                        required:
                          - reason
                          - message
                          - fix
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    backoffs:
                      description: "The last repair of each safekeeper: its cause, its result, and when it may be repeated. Absent when there
                        are none."
                      items:
                        properties:
                          cause:
                            description: Why the safekeeper was last restarted.
                            maxLength: 64
                            type: string
                          restarts:
                            description: How many times in a row the safekeeper was restarted for these timelines. Each restart makes the wait
                              before the next one four times as long.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          result:
                            description: "Result of the last restart. Succeeded: the replicas are healthy again. Failed: the replicas are still bad.
                              Unchanged: a restart does not help. Absent until the result is known."
                            enum:
                              - Succeeded
                              - Failed
                              - Unchanged
                            type: string
                          safekeeper:
                            description: The safekeeper that was restarted.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          timelines:
                            description: The timelines for which the safekeeper was restarted. A long list is cut off.
                            items:
                              maxLength: 128
                              pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                              type: string
                            maxItems: 50
                            type: array
                            x-kubernetes-list-type: atomic
                          until:
                            description: Until this time, the operator does not restart the safekeeper again for these timelines. Absent if the
                              repair will not be repeated.
                            format: date-time
                            maxLength: 64
                            type: string
                        required:
                          - safekeeper
                          - timelines
                          - restarts
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - safekeeper
                      x-kubernetes-list-type: map
                    findings:
                      description: Why the condition Protected is not True.
                      items:
                        properties:
                          fix:
                            description: What to do about the finding.
                            maxLength: 2048
                            type: string
                          fixParts:
                            description: The text of fix, split into words and commands, for programs that print it. Absent if fix has no command.
                            items:
                              properties:
                                pipeline:
                                  description: The command that follows this piece of text, as a list of programs joined by pipes.
                                  items:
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
                                  maxItems: 4
                                  type: array
                                  x-kubernetes-list-type: atomic
                                text:
                                  description: A piece of the text, including the spaces around it.
                                  maxLength: 2048
                                  type: string
                              required:
                                - text
                              type: object
                            maxItems: 8
                            type: array
                            x-kubernetes-list-type: atomic
                          message:
                            description: What is wrong, or what cannot be determined.
                            maxLength: 2048
                            type: string
                          reason:
                            description: The reason of the finding as one CamelCase word; docs/guides/protection.md lists all reasons.
                            maxLength: 64
                            type: string
                        required:
                          - reason
                          - message
                          - fix
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    history:
                      description: The last evictions and restarts of pods, and refills of their disks, newest first. Absent until one has
                        happened.
                      items:
                        properties:
                          action:
                            description: What happened to the pod, or to its disk.
                            enum:
                              - Evicted
                              - Deleted
                              - Refilled
                            type: string
                          at:
                            description: When the pod was evicted or deleted, or its disk was refilled.
                            format: date-time
                            maxLength: 64
                            type: string
                          cause:
                            description: "Why the pod was removed or refilled. Rollout: it was outdated. AddRestore, ProveRestore, RemoveRestore: to
                              add, test or remove the restore container. NewDisk: to replace its volume. Crashing: its
                              safekeeper kept crashing. Start: it was refilled as it started. External: the operator did
                              not remove it. Any other value says what was wrong with a replica."
                            maxLength: 64
                            type: string
                          pod:
                            description: Name of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          podUid:
                            description: UID of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          result:
                            description: Whether the restart has helped. Absent until the new pod shows the result.
                            enum:
                              - Succeeded
                              - Failed
                              - Unchanged
                            type: string
                          safekeeper:
                            description: Id of the pod's safekeeper, if known.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - at
                          - action
                          - cause
                          - pod
                        type: object
                      maxItems: 30
                      type: array
                      x-kubernetes-list-type: atomic
                    identities:
                      description: Which safekeeper belongs to which pod and disk. The operator learns this while the safekeepers run, because
                        an empty disk no longer has the safekeeper's id.
                      items:
                        properties:
                          acceptedLosses:
                            description: Replicas that the restore container replaces at the pod's next start although WAL may be lost, because of
                              force-donor or a rescue. Absent when there are none.
                            items:
                              properties:
                                proposal:
                                  description: "Identifies the decision to accept the loss: the timeline's status.proposal.id for force-donor, or the
                                    decision of a rescue."
                                  maxLength: 64
                                  type: string
                                seed:
                                  description: "A seed: a new replica without WAL, which a rescue creates so that the timeline can go on."
                                  properties:
                                    foreignTerm:
                                      description: Term of a compute that was started on outdated replicas, and has therefore written another history of WAL.
                                      maxLength: 20
                                      pattern: ^[0-9]+$
                                      type: string
                                    generation:
                                      description: Generation of the new replica's membership configuration; 0 if it has none.
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    gone:
                                      description: Present or former members that a person has declared gone for good.
                                      items:
                                        format: int64
                                        maximum: 9007199254740991
                                        minimum: 0
                                        type: integer
                                      maxItems: 32
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    isProbe:
                                      description: True if the restore container first looks for later WAL in remote storage.
                                      type: boolean
                                    lastCommitUs:
                                      description: Time of the pageserver's last commit, in microseconds since 1970. WAL in remote storage is used only if it
                                        contains that commit. 0 if the pageserver has no commit.
                                      maxLength: 20
                                      pattern: ^[0-9]+$
                                      type: string
                                    lsn:
                                      description: The LSN at which the new replica begins.
                                      maxLength: 17
                                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                                      type: string
                                    members:
                                      description: The members in the new replica's membership configuration.
                                      items:
                                        properties:
                                          host:
                                            description: The host at which computes reach the member.
                                            maxLength: 512
                                            type: string
                                          id:
                                            description: Id of the member.
                                            format: int64
                                            maximum: 9007199254740991
                                            minimum: 0
                                            type: integer
                                          pgPort:
                                            description: The port at which computes reach the member.
                                            format: int32
                                            maximum: 65535
                                            minimum: 0
                                            type: integer
                                        required:
                                          - id
                                          - host
                                          - pgPort
                                        type: object
                                      maxItems: 32
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    pgVersion:
                                      description: Major version of Postgres.
                                      format: int32
                                      maximum: 99
                                      minimum: 1
                                      type: integer
                                    relayUntilLsn:
                                      description: If present, the new replica passes the WAL up to this LSN from remote storage to the pageserver.
                                      maxLength: 17
                                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                                      type: string
                                    term:
                                      description: Term of the last compute that wrote to the timeline.
                                      maxLength: 20
                                      pattern: ^[0-9]+$
                                      type: string
                                  required:
                                    - lsn
                                    - term
                                    - pgVersion
                                    - generation
                                    - members
                                    - gone
                                  type: object
                                timeline:
                                  description: The timeline, as tenant/timeline.
                                  maxLength: 128
                                  pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                                  type: string
                              required:
                                - timeline
                                - proposal
                              type: object
                            maxItems: 500
                            type: array
                            x-kubernetes-list-type: atomic
                          badReplicas:
                            description: Timelines whose bad replicas the restore container replaces when the pod next starts. A long list is cut
                              off. Absent when there are none.
                            items:
                              maxLength: 128
                              pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                              type: string
                            maxItems: 50
                            type: array
                            x-kubernetes-list-type: atomic
                          claim:
                            description: The PersistentVolumeClaim with the safekeeper's data.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          dataDirectory:
                            description: The data directory, as the safekeeper reports it.
                            maxLength: 1024
                            type: string
                          hadTimelines:
                            description: Whether the safekeeper has ever listed a timeline. Absent until it has first responded with a list.
                            type: boolean
                          host:
                            description: A DNS name of the safekeeper that stays valid when its pod is replaced, if one is known.
                            maxLength: 253
                            type: string
                          id:
                            description: Id of the safekeeper.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          slot:
                            description: "The name that stays the same when the safekeeper's pod is replaced: pod/NAME or deployment/NAME."
                            maxLength: 1024
                            type: string
                          user:
                            description: The user id of the safekeeper's process, if the kubelet reports it.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - id
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - id
                      x-kubernetes-list-type: map
                    injection:
                      description: How new pods get the restore container. Absent without injectRestore.
                      properties:
                        by:
                          description: "What adds the restore container to new pods. Template: the pod template has it. Policy: a
                            MutatingAdmissionPolicy adds it. Webhook: only the webhook adds it, which requires a running
                            operator."
                          enum:
                            - Template
                            - Policy
                            - Webhook
                          type: string
                        webhook:
                          description: Name of the operator's MutatingWebhookConfiguration.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                        - by
                        - webhook
                      type: object
                    nextRestart:
                      description: The pod that the operator will restart next, once nothing holds the restart back. Absent when there is
                        none.
                      properties:
                        cause:
                          description: Why the pod is to be restarted. The values are those of history[].cause.
                          maxLength: 64
                          type: string
                        heldBy:
                          description: Why the restart has to wait.
                          maxLength: 2048
                          type: string
                        pod:
                          description: Name of the pod.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                      required:
                        - pod
                        - cause
                        - heldBy
                      type: object
                    observedEmpty:
                      description: Whether the operator has seen the cluster while it was new and had no timeline yet.
                      type: boolean
                    outages:
                      description: Safekeepers that are not serving, and whose node is down, cordoned or in an unknown state. Absent when
                        there are none.
                      items:
                        properties:
                          backSince:
                            description: When the node became ready again, if the safekeeper has still not started. Meanwhile, the field state still
                              shows the node's earlier state.
                            format: date-time
                            maxLength: 64
                            type: string
                          heldBy:
                            description: What keeps the operator from replacing the volume, apart from the wait until newDiskAt.
                            maxLength: 2048
                            type: string
                          isPlaceUnchecked:
                            description: True if the operator lacks the permission to list nodes and volumes, and so cannot tell whether a node is
                              free for a new volume. The status then asks you to check that yourself.
                            type: boolean
                          newDiskAt:
                            description: When the operator will begin to replace the safekeeper's volume, or when it began. Absent without
                              replaceVolumesAfter.
                            format: date-time
                            maxLength: 64
                            type: string
                          node:
                            description: The node on which the safekeeper last ran, if known.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          remedy:
                            description: The step that would end the outage. The cluster's status.message has the command for it.
                            enum:
                              - Wait
                              - NewDisk
                              - GiveUpDisk
                              - TaintOutOfService
                              - AddNode
                              - RemoveFinalizer
                              - BringBack
                            type: string
                          safekeeper:
                            description: The safekeeper that is not serving.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          signOfLife:
                            description: The evidence that the safekeeper is still running on its node. Absent while there is no such evidence.
                            maxLength: 2048
                            type: string
                          silentSince:
                            description: Since when the safekeeper has shown no sign of life, either at its last address or to the other
                              safekeepers.
                            format: date-time
                            maxLength: 64
                            type: string
                          since:
                            description: "When the node entered its current state. If Kubernetes does not record that time: when the operator
                              noticed the state."
                            format: date-time
                            maxLength: 64
                            type: string
                          state:
                            description: State of that node.
                            enum:
                              - NotReady
                              - OutOfService
                              - Deleted
                              - Cordoned
                              - Unknown
                            type: string
                        required:
                          - safekeeper
                          - state
                          - since
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-map-keys:
                        - safekeeper
                      x-kubernetes-list-type: map
                    quarantines:
                      description: For each pod, the replaced replicas that still take disk space in quarantine/, counted when the pod
                        started. Absent when there are none.
                      items:
                        properties:
                          bytes:
                            description: Total size of those replicas in bytes.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          entries:
                            description: Number of replicas in the folder quarantine/ of the safekeeper's data directory.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          pod:
                            description: Name of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                        required:
                          - pod
                          - entries
                          - bytes
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    repair:
                      description: The last restart of a pod to replace bad replicas (a repair). Absent until there has been one.
                      properties:
                        cause:
                          description: "Why the pod is restarted: Crashing, or the reason in the status of the first timeline with a bad replica."
                          maxLength: 64
                          type: string
                        decidedAt:
                          description: When the operator decided on the restart.
                          format: date-time
                          maxLength: 64
                          type: string
                        isCrashing:
                          description: True during a repair of a safekeeper that keeps crashing. The restore container then has to find the bad
                            replicas by itself.
                          type: boolean
                        podUid:
                          description: UID of the pod that is restarted.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        restarts:
                          description: How many times in a row this safekeeper was restarted for the same replicas, including this restart.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                        safekeeper:
                          description: The safekeeper with bad replicas.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                        timelines:
                          description: The timelines whose replicas the new pod's restore container replaces, as tenant/timeline. Empty once the
                            repair has ended.
                          items:
                            maxLength: 128
                            pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                            type: string
                          maxItems: 1000
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                        - safekeeper
                        - podUid
                        - timelines
                        - restarts
                        - decidedAt
                      type: object
                    restores:
                      description: The last disks that the restore container refilled, newest first.
                      items:
                        properties:
                          bytes:
                            description: Bytes that the restore container copied.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          finishedAt:
                            description: When the restore container ended.
                            format: date-time
                            maxLength: 64
                            type: string
                          pod:
                            description: Name of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          timelines:
                            description: Number of timelines that the restore container restored.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - pod
                          - finishedAt
                          - timelines
                          - bytes
                        type: object
                      maxItems: 10
                      type: array
                      x-kubernetes-list-type: atomic
                    retainedVolumes:
                      description: Old volumes that the operator has replaced, newest first. Each is listed until you delete it. Absent when
                        there are none.
                      items:
                        properties:
                          node:
                            description: The node that has the volume's data.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          safekeeper:
                            description: The safekeeper that used the volume.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          volume:
                            description: Name of the PersistentVolume.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                        required:
                          - volume
                          - safekeeper
                        type: object
                      maxItems: 20
                      type: array
                      x-kubernetes-list-type: atomic
                    timelines:
                      description: What the operator tells the restore container about the timelines, in the pod annotation
                        safekeeper.dev/roster. Absent while no pod reads that annotation.
                      properties:
                        areAllNamed:
                          description: True if groups lists every timeline of the cluster.
                          type: boolean
                        areAllStored:
                          description: True if the ledger (the operator's ConfigMaps) lists every timeline of the cluster.
                          type: boolean
                        exist:
                          description: Whether the cluster has any timelines. If true and all disks are empty, a safekeeper starts only after
                            restore has sealed those timelines. The seals keep computes from creating the timelines
                            again, empty.
                          type: boolean
                        groups:
                          description: The timelines, grouped by their members and state. If there are more than 500 timelines, the list has only
                            timelines that lack a replica or were deleted, and perhaps not all of those.
                          items:
                            properties:
                              hasGeneration:
                                description: True if these timelines have a membership configuration.
                                type: boolean
                              isDeleted:
                                description: True if the operator has seen that these timelines were deleted.
                                type: boolean
                              members:
                                description: The members of these timelines. Absent while the members are not known.
                                items:
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  type: integer
                                maxItems: 32
                                type: array
                                x-kubernetes-list-type: set
                              names:
                                description: The timelines of this group, each as tenant/timeline.
                                items:
                                  maxLength: 128
                                  pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                                  type: string
                                maxItems: 500
                                type: array
                                x-kubernetes-list-type: atomic
                              needsSeeds:
                                description: True if a rescue that creates seeds (new replicas without WAL) is planned or under way.
                                type: boolean
                              newcomers:
                                description: "Written by earlier releases only: members that were never seen to have these timelines."
                                items:
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  type: integer
                                maxItems: 32
                                type: array
                                x-kubernetes-list-type: set
                              positions:
                                description: "For each entry of names, in a compact encoding: the timeline's baseline (its stored history), and each
                                  member's commit position. Updated every hour, and while a safekeeper is down."
                                items:
                                  maxLength: 2048
                                  type: string
                                maxItems: 500
                                type: array
                                x-kubernetes-list-type: atomic
                              successors:
                                description: Members that take the place of a replaced safekeeper. The operator makes their first copy of these
                                  timelines.
                                items:
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  type: integer
                                maxItems: 32
                                type: array
                                x-kubernetes-list-type: set
                            required:
                              - names
                            type: object
                          maxItems: 500
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                        - exist
                        - groups
                      type: object
                    withheld:
                      description: Present while the operator leaves the restore container out of new pods, because the container would keep
                        them from starting.
                      properties:
                        generation:
                          description: The cluster's metadata.generation when the container failed. The operator tries the container again when
                            the spec or the image changes.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                        image:
                          description: The image of the restore container, if a pod has failed to start with that image.
                          maxLength: 1024
                          type: string
                        message:
                          description: How the restore container has failed in a pod.
                          maxLength: 2048
                          type: string
                        reason:
                          description: Why new pods get no restore container. The entry in findings with the same reason has the details.
                          maxLength: 64
                          type: string
                        safekeepers:
                          description: The safekeepers whose pods get no restore container, if the container works in the other pods.
                          items:
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: set
                      required:
                        - reason
                      type: object
                  required:
                    - findings
                    - identities
                    - observedEmpty
                    - restores
                  type: object
                records:
                  description: What the operator stores about timelines that have no SafekeeperTimeline, so that it still knows them after
                    a restart.
                  properties:
                    groups:
                      description: Groups of timelines that have the same members and the same state. For timelines without a membership
                        configuration, each set of members in use has a group, even if that group lists no timeline.
                      items:
                        properties:
                          computeHasList:
                            description: Whether the computes have the new list of safekeepers, in which the replaced members no longer appear.
                            type: boolean
                          damaged:
                            description: "Members whose replicas are damaged: WAL files are missing or have wrong bytes."
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          deletedOn:
                            description: Members that have responded that these timelines were deleted.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          hadOutdatedVoters:
                            description: Whether a compute could have started on outdated replicas since these timelines last had a quorum.
                            type: boolean
                          hasMoved:
                            description: Whether the safekeepers that take the place of the replaced members have received these timelines.
                            type: boolean
                          holders:
                            description: Safekeepers that have had a replica of these timelines at any time since the timelines last had all their
                              replicas.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          hollow:
                            description: "Members whose replicas are hollow: they lack WAL that they once had."
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          isConfigured:
                            description: Whether these timelines have a membership configuration.
                            type: boolean
                          isDeletedAtController:
                            description: Whether the storage controller has reported that these timelines were deleted.
                            type: boolean
                          isHalfSeeded:
                            description: Whether a rescue that creates seeds has begun and not ended, so that members may wrongly respond "deleted".
                            type: boolean
                          lost:
                            description: Safekeepers that have lost their replicas of these timelines. The storm brake (recovery.maxLost) counts
                              these losses.
                            items:
                              properties:
                                lostSince:
                                  description: When the loss of these replicas was first seen.
                                  format: date-time
                                  maxLength: 64
                                  type: string
                                processStartedAt:
                                  description: Start time of the safekeeper process that has been reporting the loss since lostSince.
                                  format: date-time
                                  maxLength: 64
                                  type: string
                                safekeeperId:
                                  description: The safekeeper that lacks the timelines.
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  type: integer
                              required:
                                - safekeeperId
                              type: object
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          members:
                            description: "The members of these timelines: the safekeepers that should keep a replica of each."
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          membersWhenWhole:
                            description: The members that these timelines had when they last had all their replicas.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          needsSeeds:
                            description: Whether a rescue that creates seeds (new replicas without WAL) is planned or under way.
                            type: boolean
                          replaced:
                            description: Members that were replaced, or are being replaced.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          timelines:
                            description: The timelines of this group, as one string. Each timeline is written as the first 8 characters of the
                              SHA-256 of tenant/timeline, in base64url.
                            maxLength: 160000
                            type: string
                        required:
                          - timelines
                        type: object
                      maxItems: 500
                      type: array
                      x-kubernetes-list-type: atomic
                    keepsLedger:
                      description: Whether the operator keeps the ledger (its ConfigMaps that list all timelines) up to date. When false or
                        absent, the ledger may name timelines that were deleted.
                      type: boolean
                    positions:
                      description: WAL positions of a sample of the timelines, in hexadecimal. Each entry has tenant/timeline, then the
                        baseline (the stored history, beginning with START:COMMITTED:GENERATION), then
                        ID:COMMITTED:FLUSHED:TERM:LOG-TERM:GENERATION for each replica.
                      items:
                        maxLength: 16384
                        type: string
                      maxItems: 100
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                    - groups
                    - positions
                  type: object
                  x-kubernetes-map-type: atomic
                replacements:
                  description: Progress of spec.replace and spec.drain.
                  items:
                    properties:
                      by:
                        description: The safekeeper that takes over its timelines.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      copied:
                        description: Number of timelines that have moved off the old safekeeper, and have all their replicas again.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      problem:
                        description: Why the storage controller has not moved one of the timelines yet.
                        maxLength: 2048
                        type: string
                      safekeeper:
                        description: The safekeeper that is replaced or drained.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      timelines:
                        description: "Number of timelines to move: those that the old safekeeper had when the move began, and those that it has
                          got since."
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      waiting:
                        description: Number of timelines for which the operator has not yet seen the compute use the new list of safekeepers.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                      - safekeeper
                      - by
                      - timelines
                      - copied
                      - waiting
                    type: object
                  maxItems: 128
                  type: array
                  x-kubernetes-list-map-keys:
                    - safekeeper
                  x-kubernetes-list-type: map
                safekeepers:
                  description: The safekeepers, as last observed.
                  items:
                    properties:
                      disk:
                        description: The safekeeper's disk space. The operator reads it once a minute, and updates this field when it has
                          changed by 1% of the disk. Absent while the safekeeper does not report it.
                        properties:
                          capacityBytes:
                            description: Size of the file system in bytes.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          freeBytes:
                            description: Free space in bytes.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                        required:
                          - freeBytes
                          - capacityBytes
                        type: object
                      id:
                        description: Id of the safekeeper.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      lastSeen:
                        description: When the safekeeper last responded. Updated only when another field of this entry changes.
                        format: date-time
                        maxLength: 64
                        type: string
                      lost:
                        description: Number of timelines whose replica the safekeeper has lost.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      node:
                        description: The node of the safekeeper's pod. The last node is kept until a new pod is scheduled.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      pod:
                        description: Name of the safekeeper's pod, if known. The name is kept while the pod does not exist.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      podRestarts:
                        description: How often the pod's containers had restarted before the last scan. Absent if they had not.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      podUid:
                        description: UID of the safekeeper's pod, if the safekeeper was found by spec.discovery.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      reachable:
                        description: Whether the safekeeper responded to the last scan (the request for its list of timelines), and its pod has
                          not begun to terminate since.
                        type: boolean
                      restarting:
                        description: True while the safekeeper is down because the operator or a node drain has removed its pod, for two minutes
                          at most.
                        type: boolean
                      timelines:
                        description: Number of timelines that the safekeeper listed in its last response.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      url:
                        description: The address at which the operator reaches the safekeeper.
                        maxLength: 512
                        type: string
                      verified:
                        description: True while the safekeeper has all its replicas, and every compute streams WAL to it.
                        type: boolean
                      waiting:
                        description: True while the safekeeper has not started because the init container restore is still running in its pod.
                          Not set for a safekeeper that spec.replace replaces, which must not start again.
                        type: boolean
                    required:
                      - id
                      - url
                      - reachable
                    type: object
                  maxItems: 128
                  type: array
                  x-kubernetes-list-map-keys:
                    - id
                  x-kubernetes-list-type: map
                state:
                  description: The current state as one CamelCase word, which is the reason of the most important condition. During a
                    pause, ",Paused" is appended.
                  maxLength: 128
                  type: string
                timelines:
                  description: Number of timelines by state.
                  properties:
                    blocked:
                      description: Timelines that need manual action.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    degraded:
                      description: Timelines that lack a replica.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    recovering:
                      description: Timelines of which a replica is being restored, or is about to be.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    redundant:
                      description: Timelines with all their replicas.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    total:
                      description: All timelines that the operator knows of.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    unavailable:
                      description: Timelines without a reachable majority. Absent when there are none.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                  required:
                    - total
                    - redundant
                    - degraded
                    - recovering
                    - blocked
                  type: object
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: "metadata.name must have at most 63 characters: it becomes a label of every timeline"
              rule: self.metadata.name.size() <= 63
      served: true
      storage: true
      subresources:
        status: {}

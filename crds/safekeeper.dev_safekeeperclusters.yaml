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
        - description: What is going on, or why nothing does.
          jsonPath: .status.state
          name: Status
          type: string
        - description: Timelines known.
          jsonPath: .status.timelines.total
          name: Timelines
          type: integer
        - description: Timelines that lack a replica.
          jsonPath: .status.timelines.degraded
          name: Degraded
          type: integer
        - description: Timelines with a restore under way or about to start.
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
          description: The safekeepers of a Neon cluster, and how lost replicas are restored. Deleting it deletes no timeline.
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
                  description: Where to find the safekeepers, instead of listing them in safekeepers. When absent, safekeepers lists them.
                  properties:
                    disruptionBudget:
                      default: true
                      description: "Whether the operator makes a PodDisruptionBudget for these pods: one eviction at a time, and none while
                        timelines have no replica to spare."
                      type: boolean
                    pods:
                      description: Pods of this namespace.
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
                                    description: The label.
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
                                    description: The values for In and NotIn. When absent, there are none, as Exists and DoesNotExist need it.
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
                  description: Safekeepers that still run and are to be taken out of service. The storage controller moves their
                    timelines; those without a membership configuration stay. When absent, none is.
                  items:
                    properties:
                      safekeeper:
                        description: The safekeeper that gives up its timelines.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      to:
                        description: Another safekeeper of this cluster, which gets them.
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
                  description: How the operator finds timelines, and which of them get an object.
                  properties:
                    interval:
                      default: 10s
                      description: How often each safekeeper is asked for its list of timelines, which shows losses.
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
                      description: Whether the operator removes its own objects of timelines that were deleted. It never removes objects made
                        by people, and never deletes a timeline.
                      type: boolean
                    timelines:
                      default: All
                      description: "Which timelines get a SafekeeperTimeline object. All: every timeline. UnderReplicated: only those in
                        trouble, until 24 hours after healing. None: no timeline; they are healed all the same."
                      enum:
                        - All
                        - UnderReplicated
                        - None
                      type: string
                    verifyInterval:
                      default: 1h
                      description: At least how often the status of each replica is read, although the lists show no loss. The reads are
                        spread evenly over this time. Whether WAL files are missing is checked in six times this time.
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
                  description: The pageservers. A timeline whose WAL ends before what they have is not safe, and one without a replica can
                    go on from there. The operator only reads them, except in a rescue. When absent, they are not asked.
                  properties:
                    autoRescue:
                      default: false
                      description: Whether a timeline whose quorum is lost goes on without a person, if that gives up nothing that is known to
                        exist, and it was seen at rest. A volume that is found later cannot join.
                      type: boolean
                    pods:
                      description: Their pods, in this namespace. When it and urls are absent, the storage controller names them.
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
                                    description: The label.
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
                                    description: The values for In and NotIn. When absent, there are none, as Exists and DoesNotExist need it.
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
                      description: Addresses of their management APIs. When it and pods are absent, the storage controller names them.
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
                  description: Whether the operator only observes this cluster and its timelines. The annotation
                    safekeeper.dev/paused-until, an RFC 3339 time, does the same and expires by itself.
                  type: boolean
                protection:
                  description: Protection of pods that another chart or operator owns; needs discovery. When absent, it is off.
                  properties:
                    acceptedFindings:
                      description: Findings that neither make the condition Protected False nor raise an alert. When absent, all do.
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
                      description: While the webhook is down, a new pod that lacks the container waits (Fail, recommended) or starts without
                        it (Ignore).
                      enum:
                        - Ignore
                        - Fail
                      type: string
                    guardRollouts:
                      default: false
                      description: Whether rollouts replace one pod at a time, and none while timelines have no replica to spare.
                      type: boolean
                    imagePullSecrets:
                      description: Added to the pods, to pull the operator's image. An empty list says that it needs none. When absent, the
                        pods' own are used.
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
                      description: How long a safekeeper on a node that is down, or drained in an upgrade, must be silent before the operator
                        replaces its local volume. When absent, it never does.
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
                      description: Whether the operator restarts pods that lack that container, one at a time. When absent, only new pods get
                        it.
                      type: boolean
                    runAsUser:
                      description: The safekeepers' user id, for the container in pods that name none. When absent, it may start as root to
                        find that out.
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
                        for a second or two. Always: as soon as the grace period is over. WhenIdle: in a moment without
                        a compute, or after one more grace period. Never: lost replicas are restored only while no
                        compute is connected."
                      enum:
                        - Always
                        - WhenIdle
                        - Never
                      type: string
                    gracePeriod:
                      default: 30s
                      description: How long a replica must be lost without interruption before it is restored, in case its safekeeper returns
                        with the disk. The clocks of two operators must differ by less than this.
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
                      description: Copies that run at once in the whole cluster.
                      format: int32
                      maximum: 256
                      minimum: 1
                      type: integer
                    maxLost:
                      default: 5%
                      description: "Storm brake: no recovery starts after more than this share of the timelines was lost on several
                        safekeepers within one grace period, because that looks like a mistake, not like a lost disk. A
                        single safekeeper may lose everything."
                      maxLength: 128
                      pattern: ^(100|[1-9]?[0-9])%$
                      type: string
                      x-kubernetes-validations:
                        - message: must be a whole percentage from "0%" to "100%"
                          rule: self.matches("^(100|[1-9]?[0-9])%$")
                    maxPerDonor:
                      default: 4
                      description: Copies that run at once from one safekeeper.
                      format: int32
                      maximum: 64
                      minimum: 1
                      type: integer
                    maxPerRecipient:
                      default: 4
                      description: Copies that run at once to one safekeeper.
                      format: int32
                      maximum: 64
                      minimum: 1
                      type: integer
                    maxRate:
                      description: "Bytes a second that all copies to one safekeeper may take together, on average: after a copy the next one
                        waits. When absent there is no limit."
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
                      description: How long to wait for unreachable members. After that they are left out if the others are enough; otherwise
                        recovery stays blocked and the status says so.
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
                      description: "Which other members must respond before a replica is restored. All: every member that has not lost the
                        timeline; after unknownTimeout Quorum applies. Quorum: enough members to include every
                        acknowledged commit, which is 2 of 3."
                      enum:
                        - All
                        - Quorum
                      type: string
                  type: object
                replace:
                  description: Safekeepers that are gone for good. The storage controller moves timelines with a membership configuration,
                    the operator copies the others. A safekeeper that still responds is not replaced. When absent, none
                    is.
                  items:
                    properties:
                      by:
                        description: Another safekeeper of this cluster, which gets its timelines.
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
                  description: The safekeepers of this cluster. When absent, discovery finds them.
                  items:
                    properties:
                      id:
                        description: The safekeeper's own id, as GET /v1/status reports it.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      peerUrl:
                        description: Address at which the other safekeepers reach it. When absent, the same as url.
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
                  description: A storage controller, which knows which timelines belong on which safekeeper. A timeline that it no longer
                    names is never restored. When absent, the safekeepers' own lists are the only source.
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
                      description: The ConfigMap to use instead of caSecretRef. When absent, caSecretRef is used.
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
                        are trusted.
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
                      description: The Secret with the client certificate. When absent, none is presented.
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
                      description: The name that certificates must carry. When absent, the host of each URL.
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
                - message: must have discovery for protection, which finds the pods by their labels
                  rule: "!has(self.protection) || has(self.discovery)"
                - message: must have urls or pods in pageservers, or a storageController that names them
                  rule: "!has(self.pageservers) || has(self.pageservers.urls) || has(self.pageservers.pods) ||
                    has(self.storageController)"
            status:
              default:
                observedGeneration: -1
              description: What the operator observed. Only the operator writes it.
              properties:
                baselines:
                  description: Timelines without an object, each with the start of its WAL and the end of what all members had committed.
                    By these a restarted operator notices that timelines were lost everywhere and created again. Of many
                    timelines it is a sample. Growing WAL alone updates it once an hour.
                  items:
                    maxLength: 128
                    pattern: ^[0-9a-f]{32}/[0-9a-f]{32}( [0-9A-F]{1,8}/[0-9A-F]{1,8}){2}$
                    type: string
                  maxItems: 100
                  type: array
                  x-kubernetes-list-type: atomic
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
                healing:
                  description: Progress of the copies. Absent while none is running or queued.
                  properties:
                    by:
                      description: "Who copies: the operator, or the restore container of a pod."
                      enum:
                        - Operator
                        - Restore
                      type: string
                    expectedEndAt:
                      description: When the last one would be restored at that rate.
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
                      description: Timelines that were restored since.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    startedAt:
                      description: When the operator first saw these copies.
                      format: date-time
                      maxLength: 64
                      type: string
                    timelinesPerHour:
                      description: Average rate. Absent until a timeline is restored.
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
                    newDisk:
                      description: The operator's last decision to replace a volume.
                      properties:
                        acceptsLoss:
                          description: Set when a person gives the disk up, although timelines need it.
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
                          description: Zones that it is kept out of.
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: atomic
                        claim:
                          description: Name of the claim.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        claimUid:
                          description: UID of the claim that is deleted.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        decidedAt:
                          description: When it was decided.
                          format: date-time
                          maxLength: 64
                          type: string
                        emptyClaim:
                          description: The claim that takes its place, as JSON.
                          maxLength: 16384
                          type: string
                        isOver:
                          description: Set when no step is left.
                          type: boolean
                        isSpread:
                          description: Set when a topology spread constraint stands for avoidNodes.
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
                          description: Its volume, if it has one.
                          properties:
                            node:
                              description: The node that has its data.
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            safekeeper:
                              description: The safekeeper that had it.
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
                            description: Its node.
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
                            description: Its HTTP API, by IP address if that is known.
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
                      description: Of the containers of the last pod whose restore has reached a peer.
                      maxLength: 64
                      type: string
                    refusedDryRun:
                      description: Set while dry runs of pods are refused. A real pod that is admitted later overrules that.
                      properties:
                        message:
                          description: The refusal.
                          maxLength: 2048
                          type: string
                        since:
                          description: When it was first seen.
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
                            description: When its pod was deleted for a repair, or when restore first responded in its place.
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
                  description: The Lease that the operator renews while it manages this cluster. Absent when it runs without leader
                    election.
                  properties:
                    name:
                      description: Its name.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                    namespace:
                      description: Its namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                  required:
                    - namespace
                    - name
                  type: object
                maintenance:
                  description: Whether maintenance may go on. Absent until the timelines were read.
                  properties:
                    allowed:
                      description: Whether a safekeeper may be stopped now. False while timelines have no replica to spare, no safekeeper
                        responds, or the pods allow no eviction.
                      type: boolean
                    budget:
                      description: The PodDisruptionBudget by which the operator holds back evictions. Absent when there is none.
                      maxLength: 253
                      pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                      type: string
                    detached:
                      description: Safekeepers that a compute of these timelines does not stream to, or that have not caught up.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    gone:
                      description: Safekeepers that a rescue has given up, so that its restarts do not wait for them.
                      items:
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    heldBy:
                      description: Names of the first of them.
                      items:
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: atomic
                    holding:
                      description: Number of these timelines.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    message:
                      description: Why not, if the timelines would allow it but the pods do not.
                      maxLength: 2048
                      type: string
                    needed:
                      description: Safekeepers that these timelines cannot do without. Absent while any one may be stopped.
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
                  description: Timelines without an object that safekeepers had and none has any more, and that nobody is known to have
                    deleted. Absent when there are none.
                  properties:
                    count:
                      description: Number of these timelines, at least.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 0
                      type: integer
                    names:
                      description: The first of them, as tenant/timeline. Empty when they were lost while no operator ran.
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
                      description: Findings that the spec accepts. Absent without any.
                      items:
                        properties:
                          fix:
                            description: What to do about it.
                            maxLength: 2048
                            type: string
                          fixParts:
                            description: The same with its commands as values. Absent without a command.
                            items:
                              properties:
                                pipeline:
                                  description: The command that follows them.
                                  items:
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
                                  maxItems: 4
                                  type: array
                                  x-kubernetes-list-type: atomic
                                text:
                                  description: Words, with the spaces around them.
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
                            description: One CamelCase word; docs/guides/protection.md lists all of them.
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
                      description: "The last repair of each safekeeper: its cause, its result, and when it may be repeated. Absent without
                        any."
                      items:
                        properties:
                          cause:
                            description: Of the last one.
                            maxLength: 64
                            type: string
                          restarts:
                            description: Restarts in a row for these. Each quadruples the pause before the next.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          result:
                            description: "Failed: the replicas are still bad. Unchanged: a restart does not help. Absent until that shows."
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
                            description: The first ones that it was restarted for.
                            items:
                              maxLength: 128
                              pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                              type: string
                            maxItems: 50
                            type: array
                            x-kubernetes-list-type: atomic
                          until:
                            description: Before this time it is restarted only for other replicas. Absent when the repair is not repeated.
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
                            description: What to do about it.
                            maxLength: 2048
                            type: string
                          fixParts:
                            description: The same with its commands as values. Absent without a command.
                            items:
                              properties:
                                pipeline:
                                  description: The command that follows them.
                                  items:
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
                                  maxItems: 4
                                  type: array
                                  x-kubernetes-list-type: atomic
                                text:
                                  description: Words, with the spaces around them.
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
                            description: One CamelCase word; docs/guides/protection.md lists all of them.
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
                      description: The last evictions, restarts and refills, newest first. Absent before the first.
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
                            description: When it happened.
                            format: date-time
                            maxLength: 64
                            type: string
                          cause:
                            description: Rollout, AddRestore, ProveRestore, RemoveRestore, NewDisk, Crashing, a bad replica's reason, Start, or
                              External if others removed the pod.
                            maxLength: 64
                            type: string
                          pod:
                            description: Name of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          podUid:
                            description: Its UID.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          result:
                            description: Absent until the new pod has shown the result.
                            enum:
                              - Succeeded
                              - Failed
                              - Unchanged
                            type: string
                          safekeeper:
                            description: Its safekeeper, if that is known.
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
                      description: Which safekeeper belongs to which pod and disk, learned while they ran.
                      items:
                        properties:
                          acceptedLosses:
                            description: Replicas that its next pod replaces by force-donor or a rescue. Absent when there are none.
                            items:
                              properties:
                                proposal:
                                  description: Id of the proposal that was forced, or the decision of a rescue.
                                  maxLength: 64
                                  type: string
                                seed:
                                  description: A replica without WAL, with which a rescue lets the timeline go on.
                                  properties:
                                    foreignTerm:
                                      description: Term of a compute that has started on outdated replicas, and written another history.
                                      maxLength: 20
                                      pattern: ^[0-9]+$
                                      type: string
                                    generation:
                                      description: Generation of its membership configuration; 0 without one.
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    gone:
                                      description: Members that a person has given up.
                                      items:
                                        format: int64
                                        maximum: 9007199254740991
                                        minimum: 0
                                        type: integer
                                      maxItems: 32
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    isProbe:
                                      description: Set if the restore container looks for later WAL in remote storage first.
                                      type: boolean
                                    lastCommitUs:
                                      description: Time of the pageserver's last commit, in microseconds since 1970. Remote WAL is used only if it has that
                                        commit.
                                      maxLength: 20
                                      pattern: ^[0-9]+$
                                      type: string
                                    lsn:
                                      description: Where it begins.
                                      maxLength: 17
                                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                                      type: string
                                    members:
                                      description: The members in that configuration.
                                      items:
                                        properties:
                                          host:
                                            description: Where computes reach it.
                                            maxLength: 512
                                            type: string
                                          id:
                                            description: Id of the member.
                                            format: int64
                                            maximum: 9007199254740991
                                            minimum: 0
                                            type: integer
                                          pgPort:
                                            description: Its port for computes.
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
                                      description: Set if it serves the WAL up to here from remote storage.
                                      maxLength: 17
                                      pattern: ^[0-9A-F]{1,8}/[0-9A-F]{1,8}$
                                      type: string
                                    term:
                                      description: Term of the compute that has written last.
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
                                  description: As tenant/timeline.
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
                            description: The first timelines that its next pod repairs. Absent when there are none.
                            items:
                              maxLength: 128
                              pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                              type: string
                            maxItems: 50
                            type: array
                            x-kubernetes-list-type: atomic
                          claim:
                            description: The PersistentVolumeClaim with its data.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          dataDirectory:
                            description: Its data directory, as it reports it.
                            maxLength: 1024
                            type: string
                          hadTimelines:
                            description: Whether it ever listed a timeline. Absent before its first list.
                            type: boolean
                          host:
                            description: A DNS name that also leads to its next pod, if one is known.
                            maxLength: 253
                            type: string
                          id:
                            description: Id of the safekeeper.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          slot:
                            description: "What outlives its pod: pod/NAME or deployment/NAME."
                            maxLength: 1024
                            type: string
                          user:
                            description: The user id of its process, if the kubelet reports it.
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
                          description: "What gives new pods the container: their template, the admission policy, or only the webhook, which needs
                            a running operator."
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
                      description: The pod that the operator waits to replace. Absent without one.
                      properties:
                        cause:
                          description: As in history.
                          maxLength: 64
                          type: string
                        heldBy:
                          description: Why it has to wait.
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
                      description: Whether the operator saw the cluster before it had its first timeline.
                      type: boolean
                    outages:
                      description: Safekeepers that do not serve, and whose node is down, cordoned or unknown. Absent without any.
                      items:
                        properties:
                          backSince:
                            description: Since when the node is ready again, although the safekeeper has not started. The state is the earlier one.
                            format: date-time
                            maxLength: 64
                            type: string
                          heldBy:
                            description: Why the operator does not replace it, other than that time.
                            maxLength: 2048
                            type: string
                          isPlaceUnchecked:
                            description: Set when the operator may not list nodes and volumes, so that only the command can tell whether a new disk
                              has a place.
                            type: boolean
                          newDiskAt:
                            description: When the operator replaces its volume, or has begun to. Absent without replaceVolumesAfter.
                            format: date-time
                            maxLength: 64
                            type: string
                          node:
                            description: The node on which it last ran, if that is known.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          remedy:
                            description: What ends the outage. The cluster's message has the command.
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
                            description: The safekeeper that does not serve.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          signOfLife:
                            description: Set while something shows that the safekeeper still runs there.
                            maxLength: 2048
                            type: string
                          silentSince:
                            description: Since when neither its last address nor its peers have shown a sign of life.
                            format: date-time
                            maxLength: 64
                            type: string
                          since:
                            description: Since when the node is in that state, or when the operator noticed it.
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
                      description: Replicas that were set aside and still take space, as of the start of each pod. Absent without any.
                      items:
                        properties:
                          bytes:
                            description: Size of their files.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          entries:
                            description: Replicas in quarantine/ of its data directory.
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
                      description: The last restart of a pod for a repair. Absent before the first.
                      properties:
                        cause:
                          description: Crashing, or the reason of the first timeline.
                          maxLength: 64
                          type: string
                        decidedAt:
                          description: When the operator decided on it.
                          format: date-time
                          maxLength: 64
                          type: string
                        isCrashing:
                          description: Set until the repair ends if its safekeeper keeps crashing, so that the container has to find the bad
                            replicas.
                          type: boolean
                        podUid:
                          description: UID of the pod that is restarted.
                          maxLength: 253
                          pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                          type: string
                        restarts:
                          description: Restarts of this safekeeper in a row for the same replicas, this one included.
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
                          description: What its restore container replaces, as tenant/timeline. Empty once the repair has ended.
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
                            description: Bytes that it copied.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          finishedAt:
                            description: When the container ended.
                            format: date-time
                            maxLength: 64
                            type: string
                          pod:
                            description: Name of the pod.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          timelines:
                            description: Timelines that it restored.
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
                      description: Volumes that the operator has replaced, newest first, until you delete them. Absent without any.
                      items:
                        properties:
                          node:
                            description: The node that has its data.
                            maxLength: 253
                            pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                            type: string
                          safekeeper:
                            description: The safekeeper that had it.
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
                      description: What the restore container is told of the timelines. Absent while no pod reads a roster.
                      properties:
                        areAllNamed:
                          description: Set if groups has all of them.
                          type: boolean
                        areAllStored:
                          description: Set if the ledger has all of them.
                          type: boolean
                        exist:
                          description: Whether there are any. A disk does not start while it and all others are empty, unless it can seal them.
                          type: boolean
                        groups:
                          description: All of them, or of more than 500 the first that lack a replica or were deleted.
                          items:
                            properties:
                              hasGeneration:
                                description: Set if they have a membership configuration.
                                type: boolean
                              isDeleted:
                                description: Set if their deletion was seen.
                                type: boolean
                              members:
                                description: Absent while they are not known.
                                items:
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  type: integer
                                maxItems: 32
                                type: array
                                x-kubernetes-list-type: set
                              names:
                                description: As tenant/timeline.
                                items:
                                  maxLength: 128
                                  pattern: ^[0-9a-f]{32}/[0-9a-f]{32}$
                                  type: string
                                maxItems: 500
                                type: array
                                x-kubernetes-list-type: atomic
                              needsSeeds:
                                description: Set if a rescue with seeds is planned or under way.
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
                                description: For each name its baseline and what each member had committed, packed. Renewed while a safekeeper is away,
                                  and hourly.
                                items:
                                  maxLength: 2048
                                  type: string
                                maxItems: 500
                                type: array
                                x-kubernetes-list-type: atomic
                              successors:
                                description: Members that take the place of a replaced one, and get their first copy from the operator.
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
                      description: Set while new pods get no restore container, because it would keep them from starting.
                      properties:
                        generation:
                          description: Of the spec at that time. Another spec or image is tried again.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                        image:
                          description: Set if a pod has failed to start with it.
                          maxLength: 1024
                          type: string
                        message:
                          description: How the container has failed in a pod.
                          maxLength: 2048
                          type: string
                        reason:
                          description: The finding that says why.
                          maxLength: 64
                          type: string
                        safekeepers:
                          description: Set if it is withheld only from these, because it works for others.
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
                  description: What a restarted operator has to know of timelines without an object.
                  properties:
                    groups:
                      description: Timelines of which the same is known. Every set of members without a configuration has a group.
                      items:
                        properties:
                          computeHasList:
                            description: Whether computes know the successors.
                            type: boolean
                          damaged:
                            description: Members that lack WAL files.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          deletedOn:
                            description: Members that have responded "deleted".
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          hasMoved:
                            description: Whether their successors have had the timelines.
                            type: boolean
                          holders:
                            description: Safekeepers that have had them since then.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          hollow:
                            description: Members that lack their history.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          isConfigured:
                            description: Whether they have a membership configuration.
                            type: boolean
                          isDeletedAtController:
                            description: Whether the storage controller has reported their deletion.
                            type: boolean
                          lost:
                            description: Lost replicas, which the storm brake counts.
                            items:
                              properties:
                                lostSince:
                                  description: Start of the loss.
                                  format: date-time
                                  maxLength: 64
                                  type: string
                                processStartedAt:
                                  description: Start time of the process that has reported it since then.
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
                            description: Their members.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          membersWhenWhole:
                            description: The members when all of them last had the timelines.
                            items:
                              format: int64
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          needsSeeds:
                            description: Whether a rescue with seeds is planned or under way.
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
                            description: For each timeline the first 8 characters of the SHA-256 of tenant/timeline, in base64url.
                            maxLength: 160000
                            type: string
                        required:
                          - timelines
                        type: object
                      maxItems: 500
                      type: array
                      x-kubernetes-list-type: atomic
                    keepsLedger:
                      description: Whether the operator keeps the ledger up to date. When false or absent, the ledger may name timelines that
                        were deleted.
                      type: boolean
                    positions:
                      description: "For a sample of the timelines: tenant/timeline, START:COMMITTED:GENERATION followed by the rest of its
                        baseline, and for each replica ID:COMMITTED:FLUSHED:TERM:LOG-TERM:GENERATION, in hexadecimal."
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
                        description: Its successor.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      copied:
                        description: Timelines that have moved off it, and have all their replicas again.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      problem:
                        description: Why the storage controller has not changed the members of one of these timelines yet.
                        maxLength: 2048
                        type: string
                      safekeeper:
                        description: The safekeeper that is replaced or drained.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      timelines:
                        description: Timelines that it had when that began, or has got since.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      waiting:
                        description: Timelines whose compute has not been seen with the new list of safekeepers.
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
                        description: Its disk, read once a minute. Updated when a hundredth of it has changed. Absent while it does not say.
                        properties:
                          capacityBytes:
                            description: Size of the file system.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          freeBytes:
                            description: Free space.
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
                        description: When it last responded. Updated only when another field of this entry changes.
                        format: date-time
                        maxLength: 64
                        type: string
                      lost:
                        description: Timelines that it has lost.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      node:
                        description: The node of that pod. It stays until a new pod has one.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      pod:
                        description: Name of its pod, if that is known. It stays while the pod is gone.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      podRestarts:
                        description: Restarts of that pod's containers before the last scan. Absent without any.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      podUid:
                        description: UID of its pod, if it was found by that.
                        maxLength: 253
                        pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                        type: string
                      reachable:
                        description: Whether it responded to the last scan, and its pod has not begun to end since.
                        type: boolean
                      restarting:
                        description: Set for at most two minutes while it is away because the operator or a drain has taken its pod.
                        type: boolean
                      timelines:
                        description: Timelines that it listed when it last responded.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      url:
                        description: Where the operator reaches it.
                        maxLength: 512
                        type: string
                      verified:
                        description: Set while it has all its replicas, and each compute streams to it.
                        type: boolean
                      waiting:
                        description: Set while it does not respond because restore runs first.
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
                  description: The current state as one CamelCase word, the reason of the leading condition; ",Paused" follows while
                    paused.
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
                      description: Timelines with a restore under way or about to start.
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
                      description: Timelines known.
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

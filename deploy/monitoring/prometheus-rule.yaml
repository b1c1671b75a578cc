# docs/runbooks/alerts.md has a runbook for each alert.
#
# exported_namespace is the namespace of a cluster where Prometheus does not honour labels of metrics, as on OpenShift.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: safekeeper-operator
  namespace: safekeeper-operator
  labels:
    app.kubernetes.io/name: safekeeper-operator
spec:
  groups:
    - name: safekeeper-operator
      rules:
        - alert: SafekeeperQuorumLost
          expr: max by (namespace, exported_namespace, cluster) (safekeeper_operator_timelines_redundancy{redundancy="below"}) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} timelines of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} have lost their quorum"
            description: Acknowledged commits may be lost. Nothing is restored until you decide.
            runbook: docs/runbooks/alerts.md#safekeeperquorumlost
        - alert: SafekeeperNextFailureMayLoseCommits
          # While nothing is known of a cluster, after a missed scrape or a change of the leader, its last state counts.
          expr: >-
            max by (namespace, exported_namespace, cluster) (safekeeper_operator_timelines_redundancy{redundancy="quorum"}) > 0
            or max by (namespace, exported_namespace, cluster) (last_over_time(safekeeper_operator_timelines_redundancy{redundancy="quorum"}[5m])) > 0
            unless on (namespace, exported_namespace, cluster) safekeeper_operator_last_scan_timestamp_seconds
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} timelines of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} have had just enough replicas to commit for 15 minutes"
            description: The operator has not restored the missing replicas. One more lost disk may lose acknowledged commits.
            runbook: docs/runbooks/alerts.md#safekeepernextfailuremaylosecommits
        - alert: SafekeeperCommitsStopped
          expr: >-
            max by (namespace, exported_namespace, cluster) (safekeeper_operator_timelines_unavailable) > 0
            unless on (namespace, exported_namespace, cluster) safekeeper_operator_cluster_asleep
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} timelines of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} have no reachable majority"
            description: Commits on these timelines have probably stopped. Bring the unreachable safekeepers back, with their disks.
            runbook: docs/runbooks/alerts.md#safekeepercommitsstopped
        - alert: SafekeeperDoesNotAnswer
          expr: >-
            max by (namespace, exported_namespace, cluster) (safekeeper_operator_clusters{reason="ReplicaUnreachable"}) > 0
            unless on (namespace, exported_namespace, cluster) safekeeper_operator_cluster_asleep
            or max by (namespace, exported_namespace, cluster) (last_over_time(safekeeper_operator_clusters{reason="ReplicaUnreachable"}[5m])) > 0
            unless on (namespace, exported_namespace, cluster) safekeeper_operator_last_scan_timestamp_seconds
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: "A safekeeper of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} has been unreachable for 15 minutes"
            description: Each of its timelines has one replica fewer. The operator does not restore the replicas of an unreachable safekeeper, because its disk may be intact.
            runbook: docs/runbooks/alerts.md#safekeeperdoesnotanswer
        - alert: SafekeeperClusterUnwatched
          expr: time() - max by (namespace, exported_namespace, cluster) (safekeeper_operator_last_scan_timestamp_seconds) > 300
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "The operator has not read the safekeepers of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} for {{ $value | humanizeDuration }}"
            description: Lost replicas are neither noticed nor restored.
            runbook: docs/runbooks/alerts.md#safekeeperclusterunwatched
        # Only an operator that works has this cache: no standby, and no leader that cannot read the clusters. One of several
        # is missed for a day.
        - alert: SafekeeperOperatorDown
          expr: >-
            group by (namespace, job) (last_over_time(reflector_cached_objects{resource="safekeeperclusters"}[1d]))
            unless on (namespace, job) reflector_cached_objects{resource="safekeeperclusters"}
            or on () absent(group(reflector_cached_objects{resource="safekeeperclusters"}))
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "No safekeeper-operator is at work{{ with $labels.job }} (namespace {{ $labels.namespace }}, job {{ . }}){{ end }}"
            description: Lost replicas are neither noticed nor restored.
            runbook: docs/runbooks/alerts.md#safekeeperoperatordown
        # While no operator ran, so that there are no timelines to count above.
        - alert: SafekeeperAllReplicasLost
          expr: >-
            max by (namespace, exported_namespace, cluster, reason) (safekeeper_operator_clusters_stalled{reason="AllReplicasLost"}) > 0
            unless on (namespace, exported_namespace, cluster, reason) safekeeper_operator_timelines_stalled > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "All safekeepers of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} came back empty"
            description: Acknowledged commits may be lost. Nothing is restored until you decide.
            runbook: docs/runbooks/alerts.md#safekeeperallreplicaslost
        - alert: SafekeeperClusterNeedsAPerson
          expr: >-
            max by (namespace, exported_namespace, cluster, reason) (safekeeper_operator_clusters_stalled{reason!="AllReplicasLost"}) > 0
            unless on (namespace, exported_namespace, cluster, reason) safekeeper_operator_timelines_stalled > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} needs manual action: {{ $labels.reason }}"
            description: Until you act, the operator may neither notice nor restore lost replicas.
            runbook: docs/runbooks/alerts.md#safekeeperclusterneedsaperson
        - alert: SafekeeperTimelinesNeedAPerson
          expr: max by (namespace, exported_namespace, cluster, reason) (safekeeper_operator_timelines_stalled) > 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} timelines of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} need manual action: {{ $labels.reason }}"
            description: The operator cannot heal these timelines until you act. Their status says what to do.
            runbook: docs/runbooks/alerts.md#safekeepertimelinesneedaperson
        - alert: SafekeeperReplicaLostForLong
          expr: time() - min by (namespace, exported_namespace, cluster) (safekeeper_operator_oldest_loss_timestamp_seconds) > 3600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "A replica of {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} has been lost for {{ $value | humanizeDuration }}"
            description: The recovery of the replica has not begun, keeps failing, or is taking very long.
            runbook: docs/runbooks/alerts.md#safekeeperreplicalostforlong
        - alert: SafekeeperClusterUnprotected
          expr: max by (namespace, exported_namespace, cluster, reason) (safekeeper_operator_protection_findings{reason!="Undetermined"}) > 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: "{{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.cluster }} is not protected: {{ $labels.reason }}"
            description: A lost disk or node might not be healed, or might lose commits.
            runbook: docs/runbooks/alerts.md#safekeeperclusterunprotected

# Each manager reports the state of the cluster, so these rules merge their series.
groups:
  - name: minicloud
    rules:
      - alert: MinicloudUnreachable
        expr: up{job="minicloud"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."

      - alert: MinicloudNoLeader
        expr: max(minicloud_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster has no leader, so it replaces no task."

      - alert: MinicloudNodeDown
        expr: min by (node) (minicloud_cluster_node_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} is down."

      - alert: MinicloudServiceLacksTasks
        expr: min by (service) (minicloud_service_replicas_running - minicloud_service_replicas_desired) < 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Service {{ $labels.service }} lacks tasks; run 'minicloud why {{ $labels.service }}'."

      - alert: MinicloudRequestsFail
        expr: sum by (service) (rate(minicloud_request_errors_total[5m])) / sum by (service) (rate(minicloud_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the requests to {{ $labels.service }} fail."

      - alert: MinicloudRequestsWait
        expr: sum by (service) (rate(minicloud_request_queue_seconds_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Requests wait for the tasks of {{ $labels.service }}; add some."

      - alert: MinicloudVolumeLacksCopies
        expr: min by (volume) (minicloud_volume_copies_in_sync - minicloud_volume_copies_desired) < 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Volume {{ $labels.volume }} lacks copies."

      - alert: MinicloudBackupFails
        expr: max by (volume) (minicloud_volume_backup_failing) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The backup of volume {{ $labels.volume }} fails."

      - alert: MinicloudDiskNearlyFull
        expr: minicloud_node_disk_free_bytes / minicloud_node_disk_size_bytes < 0.2 and minicloud_node_disk_free_bytes < 10 * 2^30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full."

      - alert: MinicloudCertificateFails
        expr: max by (certificate) (minicloud_certificate_failing) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The order or renewal of certificate {{ $labels.certificate }} fails."

      - alert: MinicloudCertificateExpires
        expr: min by (certificate) (minicloud_certificate_expiry_time_seconds{source="own"}) - time() < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Certificate {{ $labels.certificate }} expires within 14 days."

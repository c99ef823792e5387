# Alert rules for Ashlar. Only the leader exports the cluster's metrics; the rules drop the labels that change with
# the leader, so that an election does not restart an alert.
groups:
  - name: ashlar
    rules:
      - alert: AshlarTargetDown
        expr: up{job=~"ashlar.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped. Check the process and its --http port."
      - alert: AshlarNoLeader
        expr: max without (instance, pod, master) (ashlar_raft_leader) == 0 or absent(ashlar_raft_leader)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No master leads. Start the masters that are stopped, and check their firewalls."
      - alert: AshlarClusterMetricsMissing
        expr: ashlar_raft_leader == 1 unless ignoring (master) ashlar_health_status
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The leader exports no cluster metrics, so most alerts cannot fire. Check its log."
      - alert: AshlarFrequentElections
        expr: max without (instance, pod, master) (delta(ashlar_raft_term[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The masters keep electing. Check their disks and network."
      - alert: AshlarMasterDown
        expr: max without (instance, pod) (ashlar_raft_member_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.master }} does not answer the leader."
      - alert: AshlarHealthError
        expr: max without (instance, pod) (ashlar_health_reasons{level="ERROR"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Health is ERROR ({{ $labels.code }}). Run 'ashlar health'."
      - alert: AshlarHealthWarning
        expr: >
          max without (instance, pod) (ashlar_health_reasons{level="WARN",
          code!~"MASTER_DOWN|SERVER_DOWN|SERVER_UNREACHABLE|SERVER_IN_MAINTENANCE|BACKUP_OLD"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Health is WARN ({{ $labels.code }}). Run 'ashlar health'."
      - alert: AshlarNoRedundancyLeft
        expr: max without (instance, pod) (ashlar_critical_chunks) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "One more failure would make data unreadable. Bring servers back or add disks."
      - alert: AshlarServerDown
        expr: max without (instance, pod) (ashlar_server_up == 0 unless ashlar_server_maintenance == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Chunk server {{ $labels.server }} is out of service."
      - alert: AshlarCapacityLow
        expr: max without (instance, pod) (ashlar_capacity_usable_free_bytes / ashlar_capacity_usable_bytes) < 0.15
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Less than 15% of the usable capacity is free. Add disks or delete data."
      - alert: AshlarQuotaNearlyFull
        expr: >
          max without (instance, pod) (ashlar_quota_used_bytes / ashlar_quota_limit_bytes) > 0.9
          or max without (instance, pod) (ashlar_quota_used_files / ashlar_quota_limit_files) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.path \"A directory\" }} uses over 90% of its quota. Run 'ashlar quota list'."
      - alert: AshlarBackupOld
        # The leader knows how far the archive is behind, so this rule needs no threshold of its own.
        expr: max without (instance, pod) (ashlar_health_reasons{code="BACKUP_OLD"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The archive of the metadata on the disks is behind or missing. 'ashlar health' says why."
      - alert: AshlarReplicationLag
        expr: time() - ashlar_replication_snapshot_timestamp_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.source }} is over an hour behind. Check the output of 'ashlar replicate'."
      - alert: AshlarDamagedBlocks
        expr: max without (instance, pod) (ashlar_scrub_damaged_blocks) > 0
        labels: {severity: warning}
        annotations:
          summary: "The scrub found damage on {{ $labels.server }} {{ $labels.path }}. Check the drive."
      - alert: AshlarDiskAiling
        expr: max without (instance, pod) (ashlar_disk_condition{condition=~"slow|errors|read-only|hung"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The disk {{ $labels.server }} {{ $labels.path }} is ailing: {{ $labels.condition }}. Run 'ashlar health'."
      - alert: AshlarDiskErrors
        expr: max without (instance, pod) (increase(ashlar_disk_errors_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk {{ $labels.server }} {{ $labels.path }} has returned I/O errors. Check the drive."
      - alert: AshlarDriveFailing
        expr: max without (instance, pod) (ashlar_drive_failing) > 0
        labels: {severity: warning}
        annotations:
          summary: "The drive {{ $labels.serial }} in {{ $labels.server }} reports that it is failing. Run 'ashlar health'."
      - alert: AshlarVolumeErrors
        expr: increase(ashlar_volume_errors_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Requests to volume {{ $labels.volume }} fail with {{ $labels.code }}."
      - alert: AshlarMountErrors
        expr: increase(ashlar_mount_errors_total{code=~"EIO|ENOSPC"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Requests to {{ $labels.mountpoint }} fail with {{ $labels.code }}."
      - alert: AshlarS3Errors
        expr: increase(ashlar_s3_errors_total{code=~"InternalError|ServiceUnavailable|InsufficientStorage"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "S3 requests to {{ $labels.instance }} fail with {{ $labels.code }}. Check the gateway's log."
      - alert: AshlarCertificateExpiring
        expr: ashlar_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 14 days. Run 'ashlar security renew'."

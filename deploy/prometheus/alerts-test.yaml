# promtool test rules alerts-test.yaml
# Each input is healthy for 30 minutes, then faulty.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="ashlar", instance="h1"}', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: AshlarTargetDown, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarTargetDown
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, job: ashlar, instance: h1}
            exp_annotations:
              summary: "h1 cannot be scraped. Check the process and its --http port."
  - interval: 1m
    input_series:
      - {series: 'ashlar_raft_leader{instance="h1", master="m1"}', values: 1x30 0x30}
      - {series: 'ashlar_raft_leader{instance="h2", master="m2"}', values: 0x30 0x30}
    alert_rule_test:
      - {alertname: AshlarNoLeader, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarNoLeader
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No master leads. Start the masters that are stopped, and check their firewalls."
  - interval: 1m
    input_series:
      - {series: 'ashlar_raft_leader{master="m1"}', values: 1x30 1x30}
      - {series: 'ashlar_health_status', values: 0x30 stale}
    alert_rule_test:
      - {alertname: AshlarClusterMetricsMissing, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarClusterMetricsMissing
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical, master: m1}
            exp_annotations:
              summary: "The leader exports no cluster metrics, so most alerts cannot fire. Check its log."
  - interval: 1m
    input_series:
      - {series: 'ashlar_raft_term', values: 1x30 1+1x30}
    alert_rule_test:
      - {alertname: AshlarFrequentElections, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarFrequentElections
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The masters keep electing. Check their disks and network."
  - interval: 1m
    input_series:
      - {series: 'ashlar_raft_member_up{master="m2"}', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: AshlarMasterDown, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarMasterDown
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, master: m2}
            exp_annotations:
              summary: "Master m2 does not answer the leader."
  - interval: 1m
    input_series:
      - {series: 'ashlar_health_reasons{level="ERROR", code="DATA_LOST"}', values: _x30 1x30}
    alert_rule_test:
      - {alertname: AshlarHealthError, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarHealthError
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical, level: ERROR, code: DATA_LOST}
            exp_annotations:
              summary: "Health is ERROR (DATA_LOST). Run 'ashlar health'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_health_reasons{level="WARN", code="DISK_FAILED"}', values: _x30 1x30}
      - {series: 'ashlar_health_reasons{level="WARN", code="SERVER_IN_MAINTENANCE"}', values: 1x30 1x30}
    alert_rule_test:
      - {alertname: AshlarHealthWarning, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarHealthWarning
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, level: WARN, code: DISK_FAILED}
            exp_annotations:
              summary: "Health is WARN (DISK_FAILED). Run 'ashlar health'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_critical_chunks', values: 0x30 3x30}
    alert_rule_test:
      - {alertname: AshlarNoRedundancyLeft, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarNoRedundancyLeft
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "One more failure would make data unreadable. Bring servers back or add disks."
  - interval: 1m
    input_series:
      - {series: 'ashlar_server_up{server="s1"}', values: 1x30 0x30}
      - {series: 'ashlar_server_up{server="s2"}', values: 0x30 0x30}
      - {series: 'ashlar_server_maintenance{server="s2"}', values: 1x30 1x30}
    alert_rule_test:
      - {alertname: AshlarServerDown, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarServerDown
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, server: s1}
            exp_annotations:
              summary: "Chunk server s1 is out of service."
  - interval: 1m
    input_series:
      - {series: 'ashlar_capacity_usable_free_bytes', values: 16x30 14x30}
      - {series: 'ashlar_capacity_usable_bytes', values: 100x30 100x30}
    alert_rule_test:
      - {alertname: AshlarCapacityLow, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarCapacityLow
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Less than 15% of the usable capacity is free. Add disks or delete data."
  - interval: 1m
    input_series:
      - {series: 'ashlar_scrub_damaged_blocks{server="s1", path="/d1"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: AshlarDamagedBlocks, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarDamagedBlocks
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, server: s1, path: /d1}
            exp_annotations:
              summary: "The scrub found damage on s1 /d1. Check the drive."
  - interval: 1m
    input_series:
      - {series: 'ashlar_volume_errors_total{volume="db", code="EIO"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: AshlarVolumeErrors, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarVolumeErrors
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical, volume: db, code: EIO}
            exp_annotations:
              summary: "Requests to volume db fail with EIO."
  - interval: 1m
    input_series:
      - {series: 'ashlar_mount_errors_total{mountpoint="/mnt", code="EIO"}', values: 0x30 1+1x30}
      - {series: 'ashlar_mount_errors_total{mountpoint="/mnt", code="other"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: AshlarMountErrors, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarMountErrors
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical, mountpoint: /mnt, code: EIO}
            exp_annotations:
              summary: "Requests to /mnt fail with EIO."
  - interval: 1m
    input_series:
      - {series: 'ashlar_certificate_expiry_timestamp_seconds{instance="h1"}', values: 1212000x30 1212000x30}
    alert_rule_test:
      - {alertname: AshlarCertificateExpiring, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarCertificateExpiring
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, instance: h1}
            exp_annotations:
              summary: "The certificate of h1 expires within 14 days. Run 'ashlar security renew'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_quota_used_bytes{inode="2", path="/a"}', values: 90x30 91x30}
      - {series: 'ashlar_quota_limit_bytes{inode="2", path="/a"}', values: 100x61}
      - {series: 'ashlar_quota_used_files{inode="2", path="/a"}', values: 5000x61}
      - {series: 'ashlar_quota_used_files{inode="3"}', values: 1x30 10x30}
      - {series: 'ashlar_quota_limit_files{inode="3"}', values: 10x61}
    alert_rule_test:
      - {alertname: AshlarQuotaNearlyFull, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarQuotaNearlyFull
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, inode: "2", path: /a}
            exp_annotations:
              summary: "/a uses over 90% of its quota. Run 'ashlar quota list'."
          - exp_labels: {severity: warning, inode: "3"}
            exp_annotations:
              summary: "A directory uses over 90% of its quota. Run 'ashlar quota list'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_health_reasons{code="BACKUP_OLD", level="WARN"}', values: _x30 1x30}
    alert_rule_test:
      - {alertname: AshlarBackupOld, eval_time: 29m, exp_alerts: []}
      - {alertname: AshlarHealthWarning, eval_time: 55m, exp_alerts: []}
      - alertname: AshlarBackupOld
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, code: BACKUP_OLD, level: WARN}
            exp_annotations:
              summary: "The archive of the metadata on the disks is behind or missing. 'ashlar health' says why."
  - interval: 1m
    input_series:
      - {series: 'ashlar_replication_snapshot_timestamp_seconds{source="/a"}', values: -1800+0x60}
    alert_rule_test:
      - {alertname: AshlarReplicationLag, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarReplicationLag
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, source: /a}
            exp_annotations:
              summary: "The copy of /a is over an hour behind. Check the output of 'ashlar replicate'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_disk_condition{server="s1", path="/d1", condition="slow"}', values: _x30 1x30}
    alert_rule_test:
      - {alertname: AshlarDiskAiling, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarDiskAiling
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, server: s1, path: /d1, condition: slow}
            exp_annotations:
              summary: "The disk s1 /d1 is ailing: slow. Run 'ashlar health'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_disk_errors_total{server="s1", path="/d1"}', values: 7x30 8x30}
    alert_rule_test:
      - {alertname: AshlarDiskErrors, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarDiskErrors
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, server: s1, path: /d1}
            exp_annotations:
              summary: "The disk s1 /d1 has returned I/O errors. Check the drive."
  - interval: 1m
    input_series:
      - {series: 'ashlar_drive_failing{server="s1", serial="A-17"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: AshlarDriveFailing, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarDriveFailing
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, server: s1, serial: A-17}
            exp_annotations:
              summary: "The drive A-17 in s1 reports that it is failing. Run 'ashlar health'."
  - interval: 1m
    input_series:
      - {series: 'ashlar_s3_errors_total{instance="g", code="NoSuchKey"}', values: 0+1x60}
      - {series: 'ashlar_s3_errors_total{instance="g", code="InternalError"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: AshlarS3Errors, eval_time: 29m, exp_alerts: []}
      - alertname: AshlarS3Errors
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: critical, instance: g, code: InternalError}
            exp_annotations:
              summary: "S3 requests to g fail with InternalError. Check the gateway's log."

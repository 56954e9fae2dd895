# Alarms of Varve, for `rule_files` of Prometheus. Give each cluster a job of its own, and adjust the limits to your
# disks. The annotation `manual` names the section of Varve's documentation that has the remedy.
groups:
  - name: varve
    rules:
      # A job counts if it has "varve" in its name, or if it had a Varve server in the last day.
      - alert: VarveNodeDown
        expr: up == 0 and on (job) (up{job=~".*varve.*"} or last_over_time(varve_build_info[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          manual: docs/manual/troubles.md#a-node-is-down

      - alert: VarveNotWritable
        expr: varve_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes."
          manual: docs/manual/troubles.md#a-node-is-not-ready

      - alert: VarveNoLeader
        expr: varve_raft_leader_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader."
          manual: docs/manual/troubles.md#no-leader

      - alert: VarveRequestsFindNoLeader
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="no-leader"}[5m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.instance }} failed for lack of a leader."
          manual: docs/manual/troubles.md#no-leader

      - alert: VarvePeerUnreachable
        expr: varve_peer_reachable == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the node {{ $labels.peer }}."
          manual: docs/manual/troubles.md#a-node-is-down

      - alert: VarvePeerFallsBehind
        expr: deriv(varve_peer_lag_entries[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The lag of the node {{ $labels.peer }} keeps growing."
          manual: docs/manual/troubles.md#a-node-is-behind

      - alert: VarveDiskAlmostFull
        expr: varve_disk_free_bytes < 5e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B free."
          manual: docs/manual/troubles.md#the-disk-is-full

      - alert: VarveStoreOutgrowsMemory
        expr: varve_metadata_bytes / varve_metadata_limit_bytes > 0.75
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The store on {{ $labels.instance }} nears the largest size for its memory."
          manual: docs/manual/limits.md#the-size-of-a-store

      - alert: VarveDiskFull
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="disk-full"}[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because a disk is full."
          manual: docs/manual/troubles.md#the-disk-is-full

      - alert: VarveDiskFails
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="log-failed"}[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its log."
          manual: docs/manual/troubles.md#the-disk-fails

      - alert: VarveDiskSlow
        expr: histogram_quantile(0.99, rate(varve_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of fsync on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          manual: docs/manual/troubles.md#writes-are-slow

      # With shards, the times of all replicas of a node add up.
      - alert: VarveWritesStall
        expr: increase(varve_write_stall_seconds_total[5m]) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Writes on {{ $labels.instance }} have stood still, waiting for: {{ $labels.reason }}."
          manual: docs/manual/troubles.md#writes-are-slow

      - alert: VarveOutcomesUnknown
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="outcome-unknown"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} do not learn whether their writes were applied."
          manual: docs/manual/troubles.md#requests-fail

      - alert: VarveInternalErrors
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="internal"}[5m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has met a defect of Varve; its log has the details."
          manual: docs/manual/troubles.md#requests-fail

      - alert: VarveRequestsMeetDamage
        expr: sum by (job, instance) (rate(varve_requests_total{outcome="corruption"}[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Requests to {{ $labels.instance }} fail on damaged files."
          manual: docs/manual/troubles.md#files-are-damaged

      - alert: VarveDamageNotRepaired
        expr: varve_damaged_places > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The files of {{ $labels.instance }} have {{ $value }} damaged places."
          manual: docs/manual/troubles.md#files-are-damaged

      - alert: VarveReplicasDiffer
        expr: varve_replicas_differ == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found nodes with different data."
          manual: docs/manual/troubles.md#nodes-have-different-data

      - alert: VarveRequestsWaitForMemory
        expr: varve_requests_waiting_for_memory > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.instance }} wait for memory."
          manual: docs/manual/limits.md#when-memory-is-short

      - alert: VarveCertificateExpires
        expr: varve_certificate_expires_seconds < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.port }} expires within 14 days."
          manual: docs/manual/security.md#renew-a-certificate

      - alert: VarveSecretExpires
        expr: min by (job) (varve_secret_expires_seconds) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The secret of a user of {{ $labels.job }} expires within 7 days."
          manual: docs/manual/security.md#replace-a-secret

  # A cluster without shards has none of these metrics.
  - name: varve-shards
    rules:
      - alert: VarveRangeHasNoShard
        expr: max by (job) (varve_shard_gaps) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} ranges of keys in {{ $labels.job }} have no shard."
          manual: docs/manual/troubles.md#a-range-has-no-shard

      - alert: VarveShardNoLeader
        expr: varve_shard_replicas_without_leader > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} know no leader of their shard."
          manual: docs/manual/troubles.md#a-shard-has-no-leader

      - alert: VarveShardLacksReplica
        expr: varve_shards_lacking_replicas + varve_shard_replicas_missing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows {{ $value }} shards that lack a replica."
          manual: docs/manual/troubles.md#a-shard-has-lost-a-replica

      - alert: VarveShardWriteStalls
        expr: varve_prepared_row_age_seconds > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A write across shards keeps its keys locked on {{ $labels.instance }}."
          manual: docs/manual/troubles.md#a-shard-has-no-leader

      - alert: VarveShardJobTooLong
        expr: max by (job) (varve_shard_job_age_seconds) > 3600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A split or move in {{ $labels.job }} has run for {{ $value | humanizeDuration }}."
          manual: docs/manual/troubles.md#a-shard-job-does-not-end

      - alert: VarveShardSplitsStop
        expr: varve_shard_replicas >= varve_shard_split_limit
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too many replicas for further splits."
          manual: docs/manual/troubles.md#splits-stop

      - alert: VarveShardTakesAllLoad
        expr: |
          sum by (job, shard) (varve_busiest_shard_request_rate) > 2000
            > on (job) group_left 0.8 * sum by (job) (varve_shard_request_rate)
          and on (job) (max by (job) (varve_shards) > 1 or min by (job) (varve_shard_replicas) == 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} takes most of the load."
          manual: docs/manual/troubles.md#one-shard-takes-all-the-load

  - name: varve-backups
    rules:
      # An old backup is enough while the log archive continues it. A time of the future counts as old. The part after
      # `or` covers a job without a repository.
      - alert: VarveBackupTooOld
        expr: |
          (
            abs(time() - max by (job, repository) (varve_repository_backup_timestamp_seconds)) > 26 * 3600
            unless abs(time() - max by (job, repository) (varve_repository_archive_timestamp_seconds))
              <= max by (job, repository) (varve_repository_archive_age_limit_seconds)
          )
          or (count by (job) (varve_build_info) unless on (job) varve_repository_backup_timestamp_seconds)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has reported no backup of the last 26 hours. {{ $labels.repository }}"
          manual: docs/manual/troubles.md#backups-fail

      # Only `varve backup run` archives the log, so this stays silent if you make only nightly backups.
      - alert: VarveArchiveTooOld
        expr: |
          abs(time() - max by (job, repository) (varve_repository_archive_timestamp_seconds))
            > max by (job, repository) (varve_repository_archive_age_limit_seconds)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not archived its log for 5 minutes or more. {{ $labels.repository }}"
          manual: docs/manual/troubles.md#backups-fail

      - alert: VarveBackupFails
        expr: max by (job, repository, task) (varve_repository_failing) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.task }} of {{ $labels.job }} in {{ $labels.repository }} fails."
          manual: docs/manual/troubles.md#backups-fail

      - alert: VarveDrillFailed
        expr: max by (job, repository) (varve_repository_drill_failed) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last drill could not restore {{ $labels.job }} from {{ $labels.repository }}."
          manual: docs/manual/troubles.md#backups-fail

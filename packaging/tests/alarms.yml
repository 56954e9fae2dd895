# Unit tests of ../monitoring/alarms.yml, for `promtool test rules`. A value such as 0+5x120 starts at 0 and rises by 5
# each minute, for 120 minutes. The clock starts at 0.
rule_files: [../monitoring/alarms.yml]
evaluation_interval: 1m

tests:
  - name: a healthy node raises no alarm, also beside a dead target of another job
    interval: 1m
    input_series:
      - {series: 'up{job="printers", instance="p"}', values: 0x120}
      - {series: 'up{job="kv", instance="a"}', values: 1x120}
      - {series: 'varve_build_info{job="kv", instance="a"}', values: 1x120}
      - {series: 'varve_ready{job="kv", instance="a"}', values: 1x120}
      - {series: 'varve_raft_leader_known{job="kv", instance="a"}', values: 1x118 0 1} # One election.
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="ok"}', values: 0+500x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="not-found"}', values: 0+50x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="no-leader"}', values: 3x120}
      - {series: 'varve_peer_reachable{job="kv", instance="a", peer="b"}', values: 1x120}
      - {series: 'varve_peer_lag_entries{job="kv", instance="a", peer="b"}', values: 9000-50x120}
      - {series: 'varve_disk_free_bytes{job="kv", instance="a"}', values: 6000000000x120}
      - {series: 'varve_metadata_bytes{job="kv", instance="a"}', values: 70x120}
      - {series: 'varve_metadata_limit_bytes{job="kv", instance="a"}', values: 100x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="0.01"}', values: 0+999x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="1.0"}', values: 0+1000x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="+Inf"}', values: 0+1000x120}
      - {series: 'varve_write_stall_seconds_total{job="kv", instance="a", reason="disk"}', values: 500+1x120}
      - {series: 'varve_write_delay_seconds_total{job="kv", instance="a", reason="space"}', values: 0+50x120}
      - {series: 'varve_damaged_places{job="kv", instance="a"}', values: 0x120}
      - {series: 'varve_replicas_differ{job="kv", instance="a"}', values: 0x120}
      - {series: 'varve_requests_waiting_for_memory{job="kv", instance="a"}', values: 0x120}
      - {series: 'varve_certificate_expires_seconds{job="kv", instance="a", port="http"}', values: 1300000-60x120}
      - {series: 'varve_secret_expires_seconds{job="kv", instance="a"}', values: 700000-60x120}
      - series: 'varve_repository_backup_timestamp_seconds{job="kv", instance="a", repository="/a"}'
        values: -90000x120 # The archive continues it.
      - series: 'varve_repository_archive_timestamp_seconds{job="kv", instance="a", repository="/a"}'
        values: 0+60x120
      - series: 'varve_repository_archive_age_limit_seconds{job="kv", instance="a", repository="/a"}'
        values: 300x120
      - series: 'varve_repository_archive_timestamp_seconds{job="kv", instance="a", repository="/slow"}'
        values: -3000+60x120 # With --interval 30m.
      - series: 'varve_repository_archive_age_limit_seconds{job="kv", instance="a", repository="/slow"}'
        values: 3660x120
      - series: 'varve_repository_failing{job="kv", instance="a", repository="/a", task="archive"}'
        values: 0x60 1 0x59 # One election.
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 2h, exp_samples: []}

  - name: each alarm fires, once for each node
    interval: 1m
    input_series:
      - {series: 'up{job="kv", instance="b"}', values: 0x120}
      - {series: 'varve_build_info{job="kv", instance="a"}', values: 1x120}
      - {series: 'varve_ready{job="kv", instance="a"}', values: 0x120}
      - {series: 'varve_raft_leader_known{job="kv", instance="a"}', values: 0x120}
      - {series: 'varve_requests_total{job="kv", instance="a", operation="put", outcome="no-leader"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", operation="read", outcome="no-leader"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="disk-full"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="log-failed"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="outcome-unknown"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="internal"}', values: 0+1x120}
      - {series: 'varve_requests_total{job="kv", instance="a", outcome="corruption"}', values: 0+1x120}
      - {series: 'varve_peer_reachable{job="kv", instance="a", peer="b"}', values: 0x120}
      - {series: 'varve_peer_lag_entries{job="kv", instance="a", peer="b"}', values: 0+50x120}
      - {series: 'varve_disk_free_bytes{job="kv", instance="a"}', values: 4294967296x120}
      - {series: 'varve_metadata_bytes{job="kv", instance="a"}', values: 80x120}
      - {series: 'varve_metadata_limit_bytes{job="kv", instance="a"}', values: 100x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="0.1"}', values: 0+95x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="0.2"}', values: 0+100x120}
      - {series: 'varve_log_sync_duration_seconds_bucket{job="kv", instance="a", le="+Inf"}', values: 0+100x120}
      - {series: 'varve_write_stall_seconds_total{job="kv", instance="a", reason="disk"}', values: 0x120}
      - {series: 'varve_write_stall_seconds_total{job="kv", instance="a", reason="flush"}', values: 0x117 15x2}
      - {series: 'varve_damaged_places{job="kv", instance="a"}', values: 2x120}
      - {series: 'varve_replicas_differ{job="kv", instance="a"}', values: 1x120}
      - {series: 'varve_requests_waiting_for_memory{job="kv", instance="a"}', values: 7x120}
      - {series: 'varve_certificate_expires_seconds{job="kv", instance="a", port="http"}', values: 1200000-60x120}
      - {series: 'varve_secret_expires_seconds{job="kv", instance="a"}', values: 600000-60x120}
      - series: 'varve_repository_backup_timestamp_seconds{job="kv", instance="a", repository="/a"}'
        values: -90000x120
      - series: 'varve_repository_archive_timestamp_seconds{job="kv", instance="a", repository="/a"}'
        values: 0+60x100 6000x20
      - series: 'varve_repository_archive_age_limit_seconds{job="kv", instance="a", repository="/a"}'
        values: 300x120
      - series: 'varve_repository_backup_timestamp_seconds{job="kv", instance="a", repository="/live"}'
        values: 0+60x120 # It must not hide the other one.
      - series: 'varve_repository_archive_timestamp_seconds{job="kv", instance="a", repository="/live"}'
        values: 0+60x120
      - series: 'varve_repository_archive_age_limit_seconds{job="kv", instance="a", repository="/live"}'
        values: 300x120
      - series: 'varve_repository_failing{job="kv", instance="a", repository="/a", task="backup"}'
        values: 1x120
      - series: 'varve_repository_drill_failed{job="kv", instance="a", repository="/a"}'
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="VarveNodeDown"}', value: 1}
          - {labels: '{alertname="VarveNotWritable"}', value: 1}
          - {labels: '{alertname="VarveNoLeader"}', value: 1}
          - {labels: '{alertname="VarveRequestsFindNoLeader"}', value: 1}
          - {labels: '{alertname="VarvePeerUnreachable"}', value: 1}
          - {labels: '{alertname="VarvePeerFallsBehind"}', value: 1}
          - {labels: '{alertname="VarveDiskAlmostFull"}', value: 1}
          - {labels: '{alertname="VarveStoreOutgrowsMemory"}', value: 1}
          - {labels: '{alertname="VarveDiskFull"}', value: 1}
          - {labels: '{alertname="VarveDiskFails"}', value: 1}
          - {labels: '{alertname="VarveDiskSlow"}', value: 1}
          - {labels: '{alertname="VarveWritesStall"}', value: 1}
          - {labels: '{alertname="VarveOutcomesUnknown"}', value: 1}
          - {labels: '{alertname="VarveInternalErrors"}', value: 1}
          - {labels: '{alertname="VarveRequestsMeetDamage"}', value: 1}
          - {labels: '{alertname="VarveDamageNotRepaired"}', value: 1}
          - {labels: '{alertname="VarveReplicasDiffer"}', value: 1}
          - {labels: '{alertname="VarveRequestsWaitForMemory"}', value: 1}
          - {labels: '{alertname="VarveCertificateExpires"}', value: 1}
          - {labels: '{alertname="VarveSecretExpires"}', value: 1}
          - {labels: '{alertname="VarveBackupTooOld"}', value: 1}
          - {labels: '{alertname="VarveArchiveTooOld"}', value: 1}
          - {labels: '{alertname="VarveBackupFails"}', value: 1}
          - {labels: '{alertname="VarveDrillFailed"}', value: 1}
    alert_rule_test:
      - alertname: VarveDiskAlmostFull
        eval_time: 2h
        exp_alerts:
          - exp_labels: {job: kv, instance: a, severity: warning}
            exp_annotations:
              summary: The disk of a has only 4GiB free.
              manual: docs/manual/troubles.md#the-disk-is-full

  - name: a job is down whose servers have never answered, or have all died
    interval: 1m
    input_series:
      - {series: 'up{job="varve", instance="a"}', values: 0x60}
      - {series: 'up{job="kv", instance="b"}', values: 1x5 0x55}
      - {series: 'varve_build_info{job="kv", instance="b"}', values: 1x5 stale}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="VarveNodeDown", alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{job="varve"}', value: 1}
          - {labels: '{job="kv"}', value: 1}

  - name: nightly backups need no archive, and the backups of one cluster do not hide that another has none
    interval: 1m
    input_series:
      - {series: 'varve_build_info{job="saved", instance="a"}', values: 1x20}
      - {series: 'varve_build_info{job="saved", instance="b"}', values: 1x20}
      - series: 'varve_repository_backup_timestamp_seconds{job="saved", instance="a", repository="/a"}'
        values: 0x20
      - series: 'varve_repository_backup_timestamp_seconds{job="saved", instance="a", repository="/dropped"}'
        values: -90000x10 stale
      - {series: 'varve_build_info{job="forgotten", instance="c"}', values: 1x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname=~"Varve(Backup|Archive)TooOld", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="forgotten"}', value: 1}

  - name: a job without a repository fires, and a time of the future counts as old
    interval: 1m
    input_series:
      - {series: 'varve_build_info{job="dropped", instance="a"}', values: 1x20}
      - {series: 'varve_backup_timestamp_seconds{job="dropped", instance="a"}', values: 0x3 stale}
      - series: 'varve_repository_backup_timestamp_seconds{job="dropped", instance="a", repository="/a"}'
        values: 0x3 stale
      - series: 'varve_repository_backup_timestamp_seconds{job="ahead", instance="c", repository="/a"}'
        values: 9000000x20
      - series: 'varve_repository_archive_timestamp_seconds{job="ahead", instance="c", repository="/a"}'
        values: 9000000x20
      - series: 'varve_repository_archive_age_limit_seconds{job="ahead", instance="c", repository="/a"}'
        values: 300x20
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname=~"Varve(Backup|Archive)TooOld", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="dropped"}', value: 1}
          - {labels: '{job="ahead"}', value: 2}

  - name: each alarm of shards fires, but not for elections, short jobs, or nodes that each have their busy shard
    interval: 1m
    input_series:
      - {series: 'varve_shard_gaps{job="kv", instance="a"}', values: 1x70}
      - {series: 'varve_shard_gaps{job="kv", instance="b"}', values: 1x70}
      - {series: 'varve_shard_gaps{job="fine", instance="a"}', values: 0x69 1}
      - {series: 'varve_shard_replicas_without_leader{job="kv", instance="a"}', values: 2x70}
      - {series: 'varve_shard_replicas_without_leader{job="fine", instance="a"}', values: 0x69 1}
      - {series: 'varve_shards_lacking_replicas{job="kv", instance="a"}', values: 3x70}
      - {series: 'varve_shard_replicas_missing{job="kv", instance="a"}', values: 0x70}
      - {series: 'varve_shards_lacking_replicas{job="fine", instance="a"}', values: 0x58 3x11}
      - {series: 'varve_shard_replicas_missing{job="fine", instance="a"}', values: 0x70}
      - {series: 'varve_prepared_row_age_seconds{job="kv", instance="a"}', values: 0+60x70}
      - {series: 'varve_prepared_row_age_seconds{job="fine", instance="a"}', values: 2x70}
      - {series: 'varve_shard_job_age_seconds{job="kv", instance="a"}', values: 0+60x70}
      - {series: 'varve_shard_job_age_seconds{job="kv", instance="b"}', values: 0+60x70}
      - {series: 'varve_shard_job_age_seconds{job="fine", instance="a"}', values: 3000x70}
      - {series: 'varve_shard_replicas{job="kv", instance="a"}', values: 48x70}
      - {series: 'varve_shard_split_limit{job="kv", instance="a"}', values: 48x70}
      - {series: 'varve_shard_replicas{job="fine", instance="a"}', values: 47x70}
      - {series: 'varve_shard_split_limit{job="fine", instance="a"}', values: 48x70}
      - {series: 'varve_shards{job="kv", instance="a"}', values: 60x70}
      - {series: 'varve_shards{job="fine", instance="a"}', values: 60x70}
      - {series: 'varve_shards{job="single", instance="a"}', values: 1x70}
      - {series: 'varve_shard_replicas{job="single", instance="a"}', values: 1x70}
      - {series: 'varve_busiest_shard_request_rate{job="kv", instance="a", shard="2"}', values: 1500x70}
      - {series: 'varve_shard_request_rate{job="kv", instance="a"}', values: 1600x70}
      - {series: 'varve_busiest_shard_request_rate{job="kv", instance="b", shard="2"}', values: 1500x70}
      - {series: 'varve_shard_request_rate{job="kv", instance="b"}', values: 1600x70}
      - {series: 'varve_busiest_shard_request_rate{job="fine", instance="a", shard="1"}', values: 5000x70}
      - {series: 'varve_shard_request_rate{job="fine", instance="a"}', values: 5100x70}
      - {series: 'varve_busiest_shard_request_rate{job="fine", instance="b", shard="2"}', values: 5000x70}
      - {series: 'varve_shard_request_rate{job="fine", instance="b"}', values: 5100x70}
      - {series: 'varve_busiest_shard_request_rate{job="single", instance="a", shard="1"}', values: 5000x70}
      - {series: 'varve_shard_request_rate{job="single", instance="a"}', values: 5100x70}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{job="kv", alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="VarveRangeHasNoShard"}', value: 1}
          - {labels: '{alertname="VarveShardNoLeader"}', value: 1}
          - {labels: '{alertname="VarveShardLacksReplica"}', value: 1}
          - {labels: '{alertname="VarveShardWriteStalls"}', value: 1}
          - {labels: '{alertname="VarveShardJobTooLong"}', value: 1}
          - {labels: '{alertname="VarveShardSplitsStop"}', value: 1}
          - {labels: '{alertname="VarveShardTakesAllLoad"}', value: 1}
      - {expr: 'ALERTS{job!="kv", alertstate="firing"}', eval_time: 70m, exp_samples: []}

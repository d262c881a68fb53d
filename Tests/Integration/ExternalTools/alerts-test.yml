# For `promtool test rules`: an hour of healthy metrics fires no alert, and an hour of unhealthy ones fires every alert.
rule_files: [../../../packaging/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme", instance="a", cluster_id="m"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme", instance="b", cluster_id="m", cluster_identity="1"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme-other", instance="c", cluster_id="n", cluster_identity="2"}', values: 1x60}
      - {series: 'mneme_raft_is_leader{job="mneme", instance="b"}', values: 1x60}
      - {series: 'mneme_raft_has_leader{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_raft_is_leader{job="mneme-other", instance="c"}', values: 1x60}
      - {series: 'mneme_raft_follower_silence_seconds{job="mneme", instance="b", follower="1"}', values: 0.1x60}
      - {series: 'mneme_raft_commit_index{job="mneme", instance="b"}', values: 100+100x60}
      - {series: 'mneme_raft_applied_index{job="mneme", instance="a"}', values: 50+100x60}
      - {series: 'mneme_raft_term{job="mneme", instance="a"}', values: 2x60}
      - {series: 'mneme_storage_low{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_raft_storage_free_bytes{job="mneme", instance="a"}', values: 9000-1x60}
      - {series: 'mneme_raft_storage_wanted_bytes{job="mneme", instance="a"}', values: 1000x60}
      - {series: 'mneme_storage_budget_bytes{job="mneme", instance="a", part="snapshots"}', values: 900x60}
      - {series: 'mneme_storage_bytes{job="mneme", instance="a", part="database"}', values: 500x60}
      - {series: 'mneme_storage_problem{job="mneme", instance="a", kind="log"}', values: 0x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="0.01"}', values: 0+100x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="1.0"}', values: 0+100x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="+Inf"}', values: 0+100x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="0.1"}', values: 0+100x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="5.0"}', values: 0+100x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="+Inf"}', values: 0+100x60}
      - {series: 'mneme_http_requests_total{job="mneme", instance="a", status="2xx"}', values: 0+100x60}
      - {series: 'mneme_http_requests_total{job="mneme", instance="a", status="5xx"}', values: 0+1x60}
      - {series: 'mneme_clock_offset_seconds{job="mneme", instance="a"}', values: 0.2x60}
      - {series: 'mneme_tls_certificate_expiry_timestamp_seconds{job="mneme", instance="a", use="nodes"}', values: 9000000x60}
      - {series: 'mneme_tls_files_refused{job="mneme", instance="a", use="nodes"}', values: 0x60}
      - {series: 'mneme_keys_open_to_network{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_keys_providers_failing{job="mneme", instance="a"}', values: 0x60}
      - {series: 'process_open_fds{job="mneme", instance="a"}', values: 100x60}
      - {series: 'process_max_fds{job="mneme", instance="a"}', values: 1000x60}
      - {series: 'mneme_peer_lag_seconds{job="mneme", instance="a", peer="p"}', values: 5x60}
      - {series: 'mneme_embedding_endpoint_down{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_embedding_refused_texts{job="mneme", instance="a"}', values: 3x60}
      - {series: 'mneme_raft_voters{job="mneme", instance="a"}', values: 3x60}
      - {series: 'mneme_cluster_voters_alive{job="mneme", instance="a"}', values: 3x60}
      - {series: 'mneme_cluster_failures_tolerated{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_http_connections{job="mneme", instance="a"}', values: 80x60}
      - {series: 'mneme_http_connections_max{job="mneme", instance="a"}', values: 100x60}
      - {series: 'mneme_outcomes_evicted_total{job="mneme", instance="a"}', values: 7x60}
      - {series: 'mneme_outcomes_evicted_age_seconds{job="mneme", instance="a"}', values: 36x60}
      - {series: 'mneme_changes_evicted_total{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_changes_oldest_age_seconds{job="mneme", instance="a"}', values: 36x60}
      - {series: 'mneme_raft_voters{job="mneme-other", instance="c"}', values: 1x60}
      - {series: 'mneme_cluster_voters_alive{job="mneme-other", instance="c"}', values: 1x60}
      - {series: 'mneme_cluster_failures_tolerated{job="mneme-other", instance="c"}', values: 0x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples: []
  - interval: 1m
    input_series:
      - {series: 'up{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_build_info{job="mneme", instance="a", cluster_id="m"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme", instance="b", cluster_id="m.1"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme-other", instance="c", cluster_id="n", cluster_identity="2"}', values: 1x60}
      - {series: 'mneme_build_info{job="mneme-other", instance="d", cluster_id="n", cluster_identity="3"}', values: 1x60}
      - {series: 'mneme_raft_is_leader{job="mneme", instance="b"}', values: 1x60}
      - {series: 'mneme_raft_has_leader{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_raft_is_leader{job="mneme-other", instance="c"}', values: 0x60}
      - {series: 'mneme_raft_follower_silence_seconds{job="mneme", instance="b", follower="1"}', values: 60x60}
      - {series: 'mneme_raft_commit_index{job="mneme", instance="b"}', values: 100+100x60}
      - {series: 'mneme_raft_applied_index{job="mneme", instance="a"}', values: 50+10x60}
      - {series: 'mneme_raft_term{job="mneme", instance="a"}', values: 2+1x60}
      - {series: 'mneme_storage_low{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_raft_storage_free_bytes{job="mneme", instance="a"}', values: 9000-100x60}
      - {series: 'mneme_raft_storage_wanted_bytes{job="mneme", instance="a"}', values: 1000x60}
      - {series: 'mneme_storage_budget_bytes{job="mneme", instance="a", part="snapshots"}', values: 100x60}
      - {series: 'mneme_storage_bytes{job="mneme", instance="a", part="database"}', values: 500x60}
      - {series: 'mneme_storage_problem{job="mneme", instance="a", kind="log"}', values: 1x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="0.01"}', values: 0+50x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="1.0"}', values: 0+100x60}
      - {series: 'mneme_raft_log_sync_seconds_bucket{job="mneme", instance="a", le="+Inf"}', values: 0+100x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="0.1"}', values: 0+50x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="5.0"}', values: 0+100x60}
      - {series: 'mneme_http_request_seconds_bucket{job="mneme", instance="a", route="GET /api/v1/memories/{id}", le="+Inf"}', values: 0+100x60}
      - {series: 'mneme_http_requests_total{job="mneme", instance="a", status="2xx"}', values: 0+100x60}
      - {series: 'mneme_http_requests_total{job="mneme", instance="a", status="5xx"}', values: 0+20x60}
      - {series: 'mneme_clock_offset_seconds{job="mneme", instance="a"}', values: -30x60}
      - {series: 'mneme_tls_certificate_expiry_timestamp_seconds{job="mneme", instance="a", use="nodes"}', values: 90000x60}
      - {series: 'mneme_tls_files_refused{job="mneme", instance="a", use="nodes"}', values: 1x60}
      - {series: 'mneme_keys_open_to_network{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_keys_providers_failing{job="mneme", instance="a"}', values: 1x60}
      - {series: 'process_open_fds{job="mneme", instance="a"}', values: 900x60}
      - {series: 'process_max_fds{job="mneme", instance="a"}', values: 1000x60}
      - {series: 'mneme_peer_lag_seconds{job="mneme", instance="a", peer="p"}', values: 1000x60}
      - {series: 'mneme_embedding_endpoint_down{job="mneme", instance="a"}', values: 1x60}
      - {series: 'mneme_embedding_refused_texts{job="mneme", instance="a"}', values: 0+1x60}
      - {series: 'mneme_raft_voters{job="mneme", instance="a"}', values: 3x60}
      - {series: 'mneme_cluster_voters_alive{job="mneme", instance="a"}', values: 2x60}
      - {series: 'mneme_cluster_failures_tolerated{job="mneme", instance="a"}', values: 0x60}
      - {series: 'mneme_http_connections{job="mneme", instance="a"}', values: 100x60}
      - {series: 'mneme_http_connections_max{job="mneme", instance="a"}', values: 100x60}
      - {series: 'mneme_outcomes_evicted_total{job="mneme", instance="a"}', values: 0+100x60}
      - {series: 'mneme_outcomes_evicted_age_seconds{job="mneme", instance="a"}', values: 36x60}
      - {series: 'mneme_changes_evicted_total{job="mneme", instance="a"}', values: 0+256x60}
      - {series: 'mneme_changes_oldest_age_seconds{job="mneme", instance="a"}', values: 36x60}
      - {series: 'mneme_cluster_voters_disconnected{job="mneme", instance="a", pair="1 and 3"}', values: 1x60}
      # One cluster whose targets all fail, and one whose targets have disappeared.
      - {series: 'up{job="mneme-stopped", instance="e"}', values: 0x60}
      - {series: 'mneme_build_info{job="mneme-gone", instance="f"}', values: 1x10}
      - {series: 'mneme_raft_is_leader{job="mneme-gone", instance="f"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="MnemeNoLeader"}', value: 1}
          - {labels: '{alertname="MnemeClusterDown"}', value: 2}
          - {labels: '{alertname="MnemeNoFailureTolerated"}', value: 1}
          - {labels: '{alertname="MnemeVotersDisconnected"}', value: 1}
          - {labels: '{alertname="MnemeConnectionsFull"}', value: 1}
          - {labels: '{alertname="MnemeRetryWindowShort"}', value: 1}
          - {labels: '{alertname="MnemeChangeStreamShort"}', value: 1}
          - {labels: '{alertname="MnemeTwoClusters"}', value: 2}
          - {labels: '{alertname="MnemeNodeDown"}', value: 2}
          - {labels: '{alertname="MnemeNodeCutOff"}', value: 1}
          - {labels: '{alertname="MnemeFollowerSilent"}', value: 1}
          - {labels: '{alertname="MnemeNodeBehind"}', value: 1}
          - {labels: '{alertname="MnemeFrequentElections"}', value: 1}
          - {labels: '{alertname="MnemeWritesRefused"}', value: 1}
          - {labels: '{alertname="MnemeDiskFilling"}', value: 1}
          - {labels: '{alertname="MnemeNoRoomForSnapshot"}', value: 1}
          - {labels: '{alertname="MnemeStorageProblem"}', value: 1}
          - {labels: '{alertname="MnemeSlowDisk"}', value: 1}
          - {labels: '{alertname="MnemeSlowRequests"}', value: 1}
          - {labels: '{alertname="MnemeErrors"}', value: 1}
          - {labels: '{alertname="MnemeClockOff"}', value: 1}
          - {labels: '{alertname="MnemeCertificateExpiring"}', value: 1}
          - {labels: '{alertname="MnemeCertificateRefused"}', value: 1}
          - {labels: '{alertname="MnemeOpenToNetwork"}', value: 1}
          - {labels: '{alertname="MnemeProviderUnreachable"}', value: 1}
          - {labels: '{alertname="MnemeFilesRunningOut"}', value: 1}
          - {labels: '{alertname="MnemeFederationBehind"}', value: 1}
          - {labels: '{alertname="MnemeEmbeddingEndpointDown"}', value: 1}
          - {labels: '{alertname="MnemeTextsRefused"}', value: 1}
  # One instance of mneme-index is enough, a long copy is not a lag, and its job is not a cluster.
  - interval: 1m
    input_series:
      - {series: 'up{job="mneme-index", instance="a"}', values: 1x60}
      - {series: 'up{job="mneme-index", instance="b"}', values: 0x60}
      - {series: 'up{job="mneme-index-down", instance="c"}', values: 0x60}
      - {series: 'mneme_index_lag_seconds{job="mneme-index", instance="a", source="good"}', values: 1x60}
      - {series: 'mneme_index_lag_seconds{job="mneme-index", instance="d", source="good"}', values: 0+60x60}
      - {series: 'mneme_index_lag_seconds{job="mneme-index", instance="e", source="late"}', values: 0+60x60}
      - {series: 'mneme_index_copying{job="mneme-index", instance="e", source="late"}', values: 0x60}
      - {series: 'mneme_index_refused_rows{job="mneme-index", instance="e", source="late"}', values: 2x60}
      - {series: 'mneme_index_lag_seconds{job="mneme-index", instance="f", source="new"}', values: 0+60x60}
      - {series: 'mneme_index_copying{job="mneme-index", instance="f", source="new"}', values: 1x60}
      - {series: 'mneme_index_rows_written_total{job="mneme-index", instance="f", source="new"}', values: 0+900x60}
      - {series: 'mneme_index_copying{job="mneme-index", instance="g", source="stuck"}', values: 1x60}
      - {series: 'mneme_index_rows_written_total{job="mneme-index", instance="g", source="stuck"}', values: 900x60}
    promql_expr_test:
      - expr: count by (alertname, source) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="MnemeIndexBehind", source="late"}', value: 1}
          - {labels: '{alertname="MnemeIndexRefusedRows", source="late"}', value: 1}
          - {labels: '{alertname="MnemeIndexCopyStalled", source="stuck"}', value: 1}
          - {labels: '{alertname="MnemeIndexDown"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'mneme_backup_timestamp_seconds{job="old", instance="a"}', values: 60x1700}
      - {series: 'mneme_backup_timestamp_seconds{job="none", instance="b"}', values: 0x1700}
      - {series: 'mneme_backup_timestamp_seconds{job="good", instance="c"}', values: 60x1700}
      - {series: 'mneme_backup_timestamp_seconds{job="good", instance="d"}', values: 86400x1700}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname=~".*Backup.*"})
        eval_time: 25h
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname=~".*Backup.*"})
        eval_time: 27h
        exp_samples:
          - {labels: '{alertname="MnemeBackupTooOld", job="old"}', value: 1}
          - {labels: '{alertname="MnemeNoBackup", job="none"}', value: 1}
  # A node that is cut off does not make its cluster unavailable.
  - interval: 1m
    input_series:
      - {series: 'mneme_raft_is_leader{job="hung", instance="a"}', values: 1x10}
      - {series: 'mneme_cluster_available{job="hung", instance="a"}', values: 0x10}
      - {series: 'mneme_memory_private_bytes{job="hung", instance="a"}', values: 70x10}
      - {series: 'mneme_memory_limit_bytes{job="hung", instance="a"}', values: 100x10}
      - {series: 'mneme_raft_is_leader{job="large", instance="a"}', values: 1x10}
      - {series: 'mneme_cluster_available{job="large", instance="a"}', values: 1x10}
      - {series: 'mneme_cluster_available{job="large", instance="b"}', values: 0x10}
      - {series: 'mneme_memory_private_bytes{job="large", instance="a"}', values: 90x10}
      - {series: 'mneme_memory_limit_bytes{job="large", instance="a"}', values: 100x10}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MnemeCannotCommit", job="hung"}', value: 1}
          - {labels: '{alertname="MnemeMemoryNearLimit", job="large"}', value: 1}

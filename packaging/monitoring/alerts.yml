# Prometheus alerting rules. Each cluster is one scrape job whose name begins with "mneme".
groups:
  - name: mneme
    rules:
      - alert: MnemeNoLeader
        expr: max by (job) (mneme_raft_is_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader and cannot accept writes."
          description: "Bring a majority of the nodes back online. mneme cluster status shows which nodes are unreachable."

      - alert: MnemeCannotCommit
        expr: max by (job) (mneme_cluster_available) == 0 and max by (job) (mneme_raft_is_leader) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has a leader, but too few working voters to accept writes."
          description: "mneme cluster status names the nodes and the cause. Check their disks."

      # The second count covers service discovery that drops the targets of stopped nodes.
      - alert: MnemeClusterDown
        expr: (count by (job) (up{job=~"mneme.*", job!~"mneme-index.*"}) or count by (job) (max_over_time(mneme_build_info[1h]))) unless on (job) mneme_raft_is_leader
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} can be scraped."
          description: "Bring a majority of the nodes back online. If they are running, check the API key and TLS settings that Prometheus uses."

      - alert: MnemeNoFailureTolerated
        expr: max by (job) (mneme_cluster_failures_tolerated) == 0 and max by (job) (mneme_cluster_voters_alive) < max by (job) (mneme_raft_voters)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has lost a voter, and stops if another one fails."
          description: "mneme cluster status names the node. Start or replace it, and restart no other node until then."

      - alert: MnemeVotersDisconnected
        expr: max by (job, pair) (mneme_cluster_voters_disconnected) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Nodes {{ $labels.pair }} of {{ $labels.job }} cannot connect, so the cluster tolerates fewer failures."
          description: "Check the firewalls between them, and their --peer flags. Restart no other node until they connect."

      - alert: MnemeTwoClusters
        expr: count by (job) (count by (job, cluster_id) (mneme_build_info)) > 1 or count by (job) (count by (job, cluster_identity) (mneme_build_info{cluster_identity!=""})) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} belong to different clusters, and clients may write to either."
          description: "mneme cluster status lists the clusters. After a restore, permanently stop the previous cluster's nodes."

      - alert: MnemeNodeDown
        expr: up{job=~"mneme.*", job!~"mneme-index.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: "Check the node's log. If the node is running, check the API key and TLS settings that Prometheus uses."

      - alert: MnemeNodeCutOff
        expr: mneme_raft_has_leader == 0 and on (job) max by (job) (mneme_raft_is_leader) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost contact with the leader."
          description: "Check the network between the Raft ports."

      - alert: MnemeFollowerSilent
        expr: mneme_raft_follower_silence_seconds > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.follower }} of {{ $labels.job }} is not responding to the leader."
          description: "Restart or replace the node. Until then, the cluster tolerates one fewer failure."

      - alert: MnemeNodeBehind
        expr: mneme_raft_applied_index < on (job) group_left () max by (job) (mneme_raft_commit_index offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not applied entries that were committed a minute ago."
          description: "Check the node's disk and CPU load."

      - alert: MnemeFrequentElections
        expr: max by (job) (delta(mneme_raft_term[15m])) > 4
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had more than four elections in 15 minutes."
          description: "Look for slow disks, starved CPUs or lost packets."

      - alert: MnemeWritesRefused
        expr: mneme_storage_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has too little disk space to accept new writes."
          description: "Free disk space, or enlarge the disk."

      - alert: MnemeDiskFilling
        expr: predict_linear(mneme_raft_storage_free_bytes[1h], 6 * 3600) < mneme_raft_storage_wanted_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is predicted to run low on disk space and refuse writes within six hours."
          description: "Enlarge its disk, or purge the archive."

      - alert: MnemeNoRoomForSnapshot
        expr: mneme_storage_budget_bytes{part="snapshots"} < ignoring (part) mneme_storage_bytes{part="database"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too little disk space for a snapshot of its database."
          description: "Enlarge its disk. A node that falls far behind needs a snapshot to catch up."

      - alert: MnemeStorageProblem
        expr: mneme_storage_problem == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Storage work ({{ $labels.kind }}) is blocked or failing on {{ $labels.instance }}."
          description: "mneme cluster status shows the cause."

      - alert: MnemeMemoryNearLimit
        expr: mneme_memory_private_bytes / mneme_memory_limit_bytes > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its memory limit."
          description: "Give every node more memory. Replicas grow alike, so all would be killed at about the same time."

      - alert: MnemeSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(mneme_raft_log_sync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 log sync latency on {{ $labels.instance }} is above 250 ms."
          description: "Give the node a faster or dedicated disk."

      - alert: MnemeSlowRequests
        expr: histogram_quantile(0.99, sum by (job, route, le) (rate(mneme_http_request_seconds_bucket{route=~"(GET|POST) /api/v1/(memories|memories/.id.|recall|search)"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of {{ $labels.route }} in {{ $labels.job }} is above one second."
          description: "Check the log sync latency and CPU usage on the dashboard."

      - alert: MnemeErrors
        expr: sum by (job, instance) (rate(mneme_http_requests_total{status="5xx"}[5m])) / sum by (job, instance) (rate(mneme_http_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5 % of its requests."
          description: "Check the error responses and the node's log for the cause."

      - alert: MnemeClockOff
        expr: abs(mneme_clock_offset_seconds) > 5 or mneme_clock_disputed == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other nodes."
          description: "Synchronize the clocks, for example with NTP. Expired memories are not collected until a majority agrees on the time."

      - alert: MnemeBackupTooOld
        expr: time() - (max by (job) (mneme_backup_timestamp_seconds) > 0) > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest verified backup of {{ $labels.job }} is more than 26 hours old."
          description: "Read the log of the backup job: journalctl -u mneme-backup, or that of the chart's CronJob."

      - alert: MnemeNoBackup
        expr: max by (job) (mneme_backup_timestamp_seconds) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never had a verified backup."
          description: "Run mneme backup DIRECTORY --keep COUNT on a schedule."

      - alert: MnemeCertificateExpiring
        expr: mneme_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate ({{ $labels.use }}) of {{ $labels.instance }} expires within 14 days."
          description: "Run mneme certs renew, and copy the files to the node."

      - alert: MnemeCertificateRefused
        expr: mneme_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate files."
          description: "mneme cluster status shows why the files were rejected."

      - alert: MnemeOpenToNetwork
        expr: mneme_keys_open_to_network == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} accepts requests from the network without authentication."
          description: "Create an API key with mneme keys create."

      - alert: MnemeProviderUnreachable
        expr: mneme_keys_providers_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot get the signing keys of an identity provider."
          description: "Its tokens fail after 24 hours or a restart. mneme doctor shows the cause."

      - alert: MnemeConnectionsFull
        expr: mneme_http_connections / mneme_http_connections_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 90 % of its client connections."
          description: "Find the clients that leave connections open, or raise --max-connections."

      - alert: MnemeRetryWindowShort
        expr: mneme_outcomes_evicted_age_seconds < 3600 and increase(mneme_outcomes_evicted_total[10m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} forgets idempotency keys within an hour, so a later retry is applied again."
          description: "Raise the limits with mneme retention --outcomes and --outcome-bytes."

      - alert: MnemeChangeStreamShort
        expr: mneme_changes_oldest_age_seconds < 3600 and increase(mneme_changes_evicted_total[10m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The change stream of {{ $labels.instance }} reaches back less than an hour, so slow watchers and webhooks miss changes."
          description: "Raise the limit with mneme retention --stream-changes."

      - alert: MnemeFilesRunningOut
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) mneme_build_info
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its open file limit."
          description: "Raise the node's open file limit."

      - alert: MnemeEmbeddingEndpointDown
        expr: avg_over_time(mneme_embedding_endpoint_down[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its embedding endpoint, so recall matches words only."
          description: "mneme doctor shows the cause."

      - alert: MnemeTextsRefused
        expr: mneme_embedding_refused_texts > mneme_embedding_refused_texts offset 30m
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The embedding endpoint of {{ $labels.instance }} refused further texts, which are found by their words only."
          description: "mneme model status lists them."

      - alert: MnemeFederationBehind
        expr: mneme_peer_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Federation peer {{ $labels.peer }} has not acknowledged any changes from {{ $labels.job }} for 15 minutes."
          description: "GET /cluster/v1/status on the leader shows the most recent error."

      - alert: MnemeIndexBehind
        expr: min by (job, source) (mneme_index_lag_seconds unless mneme_index_copying == 1) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "PostgreSQL lacks the latest writes and deletions of {{ $labels.source }}."
          description: "The log of mneme-index says whether the cluster or the database fails. It catches up by itself."

      - alert: MnemeIndexCopyStalled
        expr: min by (job, source) (mneme_index_copying) == 1 and sum by (job, source) (increase(mneme_index_rows_written_total[15m])) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.source }} into PostgreSQL makes no progress."
          description: "The log of mneme-index says whether the cluster or the database fails."

      - alert: MnemeIndexDown
        expr: max by (job) (up{job=~"mneme-index.*"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No instance of {{ $labels.job }} can be scraped, so PostgreSQL may get no writes or deletions."
          description: "Check the log of mneme-index, and its --metrics address."

      - alert: MnemeIndexRefusedRows
        expr: max by (job, source) (mneme_index_refused_rows) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "PostgreSQL refused {{ $value }} rows of {{ $labels.source }}."
          description: "The table mneme.refused names each row and the reason."

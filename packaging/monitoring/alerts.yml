# Alerts for Prometheus. Each cluster is one job, whose name begins with "mneme".
groups:
  - name: mneme
    rules:
      - alert: MnemeNoLeader
        expr: max by (job) (mneme_raft_is_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} leads, so it takes no writes."
          description: "Bring a majority of the nodes back; mneme cluster status shows who is missing."

      - alert: MnemeTwoClusters
        expr: count by (job) (count by (job, cluster_id) (mneme_build_info)) > 1 or count by (job) (count by (job, cluster_identity) (mneme_build_info{cluster_identity!=""})) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} belong to different clusters, and clients may write to either."
          description: "mneme cluster status names them. After a restore, stop the nodes of the former cluster for good."

      - alert: MnemeNodeDown
        expr: up{job=~"mneme.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: "Look at the node's log. If it runs, check the key and the certificate of Prometheus."

      - alert: MnemeNodeCutOff
        expr: mneme_raft_has_leader == 0 and on (job) max by (job) (mneme_raft_is_leader) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear the leader."
          description: "Check the network between the Raft ports."

      - alert: MnemeFollowerSilent
        expr: mneme_raft_follower_silence_seconds > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.follower }} of {{ $labels.job }} does not answer the leader."
          description: "Start it, or replace it; the cluster now survives one failure less."

      - alert: MnemeNodeBehind
        expr: mneme_raft_applied_index < on (job) group_left () max by (job) (mneme_raft_commit_index offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not applied what was committed a minute ago."
          description: "Look at its disk and its CPU."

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
          summary: "{{ $labels.instance }} has too little room for new writes."
          description: "Free or enlarge its disk."

      - alert: MnemeDiskFilling
        expr: predict_linear(mneme_raft_storage_free_bytes[1h], 6 * 3600) < mneme_raft_storage_wanted_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will refuse writes within six hours."
          description: "Enlarge its disk, or purge the archive."

      - alert: MnemeNoRoomForSnapshot
        expr: mneme_storage_budget_bytes{part="snapshots"} < ignoring (part) mneme_storage_bytes{part="database"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no room for a copy of its database."
          description: "Enlarge its disk; a node that falls far behind needs such a copy."

      - alert: MnemeStorageProblem
        expr: mneme_storage_problem == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Work of the kind {{ $labels.kind }} waits or fails on {{ $labels.instance }}."
          description: "mneme cluster status says why."

      - alert: MnemeSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(mneme_raft_log_sync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the syncs on {{ $labels.instance }} take more than 250 ms."
          description: "Give the node a faster disk, or one of its own."

      - alert: MnemeSlowRequests
        expr: histogram_quantile(0.99, sum by (job, route, le) (rate(mneme_http_request_seconds_bucket{route=~"(GET|POST) /api/v1/(memories|memories/.id.|recall|search)"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of {{ $labels.route }} take more than a second in {{ $labels.job }}."
          description: "Compare with the time of a sync and the CPU on the dashboard."

      - alert: MnemeErrors
        expr: sum by (job, instance) (rate(mneme_http_requests_total{status="5xx"}[5m])) / sum by (job, instance) (rate(mneme_http_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5 % of its requests."
          description: "The answers and its log say why."

      - alert: MnemeClockOff
        expr: abs(mneme_clock_offset_seconds) > 5 or mneme_clock_disputed == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other nodes."
          description: "Run a time service; expired memories are not collected while no majority agrees."

      - alert: MnemeCertificateExpiring
        expr: mneme_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.use }} of {{ $labels.instance }} expires within 14 days."
          description: "Run mneme certs renew, and copy the files to the node."

      - alert: MnemeCertificateRefused
        expr: mneme_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate files."
          description: "mneme cluster status says what is wrong with them."

      - alert: MnemeOpenToNetwork
        expr: mneme_keys_open_to_network == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves the network without keys."
          description: "Make a key with mneme keys create."

      - alert: MnemeFilesRunningOut
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) mneme_build_info
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its open files."
          description: "Raise its limit of open files."

      - alert: MnemeFederationBehind
        expr: mneme_peer_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} has taken nothing from {{ $labels.job }} for 15 minutes."
          description: "GET /cluster/v1/status on the leader has the last problem."

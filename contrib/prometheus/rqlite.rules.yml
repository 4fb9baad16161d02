# Alerts for rqlite++. docs/operations/alerts.md says what each means and what to do.
# The labels `job` and `instance` are Prometheus's own: one job for each cluster.
groups:
  - name: rqlite
    rules:
      # Clients feel these.
      # Prometheus also has `up` for jobs that are no clusters of rqlite.
      - alert: RqliteDown
        expr: >-
          sum by (job) (up) == 0
          and on (job) count by (job) (last_over_time(rqlite_raft_leader[7d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} responds"
      # Also for targets that have vanished, or that restart too often for the other alerts.
      - alert: RqliteUnavailable
        expr: >-
          count by (job) (last_over_time(rqlite_store_ready[1d] offset 3m))
          unless on (job) max by (job) (max_over_time(rqlite_store_ready[3m])) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} has been ready for three minutes"
      - alert: RqliteNoLeader
        expr: sum by (job) (rqlite_raft_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: nothing can be written"
      - alert: RqliteTwoLeaders
        expr: sum by (job) (rqlite_raft_leader) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} leaders: it has split into separate clusters"
      - alert: RqliteNotReady
        expr: rqlite_store_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve requests"
      - alert: RqliteWriteBlocksOthers
        expr: max by (job) (rqlite_store_running_write_seconds) > 180
        labels: {severity: critical}
        annotations:
          summary: "All writes of {{ $labels.job }} have waited for one write for {{ $value | humanizeDuration }}"
      - alert: RqliteDiskFull
        expr: rqlite_store_stalled == 1 or rqlite_store_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot store new rows: its disk is probably full"
      - alert: RqliteCommitStalled
        expr: rqlite_raft_commit_stalled == 1
        labels: {severity: critical}
        annotations:
          summary: "No majority stores what the leader {{ $labels.instance }} sends"
      - alert: RqliteQueueFull
        expr: >-
          (rqlite_queue_depth > 0.8 * rqlite_queue_capacity
           unless rqlite_queue_depth > rqlite_queue_capacity and rqlite_queue_waiting_for_room == 0)
          or rqlite_queue_spool_bytes > 0.8 * (rqlite_queue_spool_max_bytes > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The write queue of {{ $labels.instance }} is nearly full"
      - alert: RqliteQueuedRequestsLost
        # A node finds most losses at its start, before the first scrape, so increase() would miss them.
        expr: rqlite_queue_lost_requests_total > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost queued requests"
      # These become trouble when something else fails.
      - alert: RqliteNodeDown
        expr: >-
          up == 0
          and on (job) count by (job) (last_over_time(rqlite_raft_leader[7d]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not respond"
      # Followers have no connections to each other.
      - alert: RqliteMemberUnreachable
        expr: rqlite_peer_connected == 0 and on (job, instance) rqlite_raft_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} has no connection to {{ $labels.node }}"
      - alert: RqliteMemberLags
        expr: rqlite_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member is {{ $value }} entries behind the leader {{ $labels.instance }}"
      - alert: RqliteLeaderChangesOften
        expr: increase(rqlite_raft_elections_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stood for election {{ $value }} times in 15 minutes"
      - alert: RqliteLongTransaction
        expr: rqlite_transactions_oldest_seconds > 180
        labels: {severity: warning}
        annotations:
          summary: "A transaction on {{ $labels.instance }} may have kept libSQL clients from writing for minutes"
      - alert: RqliteDiskFillsUp
        expr: predict_linear(rqlite_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
      - alert: RqliteClockIsWrong
        expr: abs(rqlite_time_seconds - timestamp(rqlite_time_seconds)) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value }} seconds off"
      # Of any member, because a leader without -cdc-config has none of these metrics.
      - alert: RqliteChangesWait
        expr: >-
          min_over_time(rqlite_cdc_waiting_requests[15m]) > 0
          and on (job, instance) rqlite_cdc_waiting_requests offset 15m > 0
          and on (job, instance) changes(rqlite_cdc_delivered_index[15m]) == 0
          unless on (job) increase(rqlite_cdc_requests_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The changes that {{ $labels.instance }} has captured are not delivered"
      - alert: RqliteDatabaseDiffers
        expr: increase(rqlite_database_differences_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The database of {{ $labels.instance }} differed from those of the other members"
      - alert: RqliteHistoryShrinks
        expr: >-
          increase(rqlite_history_shrinks_total[1h]) > 0
          or increase(rqlite_history_discards_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has deleted history that had not expired"
      - alert: RqliteQueuedRequestsFail
        expr: increase(rqlite_queue_failed_requests_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Queued requests fail on {{ $labels.instance }}, and their clients may not know"
      - alert: RqliteQueueBacklog
        expr: rqlite_queue_backlog > 0 and rqlite_queue_oldest_age_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queued requests wait in the spool of {{ $labels.instance }}, their only copy"
      - alert: RqliteDeadLetters
        expr: rqlite_queue_dead_letters > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failed queued requests"
      - alert: RqliteBackupFails
        expr: rqlite_backup_failing == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Automatic backups of {{ $labels.job }} fail on {{ $labels.instance }}"
      - alert: RqliteBackupOverdue
        # Over five minutes and all nodes, so that neither a restart nor an election ends the wait.
        expr: max by (job) (max_over_time(rqlite_backup_overdue_seconds[5m])) > 3600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The next automatic backup of {{ $labels.job }} is more than an hour late"
      - alert: RqliteArchiveOverdue
        expr: max by (job) (max_over_time(rqlite_backup_history_overdue_seconds[5m])) > 60
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Recent writes of {{ $labels.job }} cannot be restored from its backups"
      - alert: RqliteBackupUnusable
        expr: rqlite_backup_unusable == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last automatic backup of {{ $labels.job }} could not be restored"
      - alert: RqliteMaintenanceFails
        expr: increase(rqlite_maintenance_failures_total[1h]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.task }} fails again and again on {{ $labels.instance }}"
      # Every node with the file knows when a job is due, and a restart forgets its successes.
      - alert: RqliteJobOverdue
        expr: >-
          max by (job, name) (rqlite_job_last_due_timestamp_seconds)
          - max by (job, name) (max_over_time(rqlite_job_last_success_timestamp_seconds[8d])) > 300
          or max by (job, name) (rqlite_job_behind) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled job {{ $labels.name }} of {{ $labels.job }} fails, does not run, or does not end"
      - alert: RqliteReloadFailed
        expr: rqlite_file_reload_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused the new file of -{{ $labels.flag }}, and keeps the old one"
      - alert: RqliteCertificateExpires
        expr: >-
          rqlite_http_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          or rqlite_node_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within two weeks"

#include "rqlited/flags/flag_table.h"

namespace rqlite::rqlited {

void declare_flags(Flags& flags, Options& options) {
  flags.add("version", &options.version, "Show version information and exit");
  flags.add("check", &options.check,
            "Report every mistake in the flags, the environment variables and the files that they "
            "name, and exit. Opens neither the data directory nor a port");
  flags.add("config", &options.config,
            "File with more flags, one \"name = value\" per line. Environment variables such as "
            "RQLITED_HTTP_ADDR override it, and command-line flags override both");
  flags.add("database", &options.database,
            "Name of the database. A new node joins only nodes with the same name, and refuses "
            "requests for another libSQL namespace");
  flags.add("node-id", &options.node_id,
            "Permanent identity of this node in its cluster. If not set, the advertised Raft "
            "address");
  flags.add("http-addr", &options.http_addr, "HTTP API address to bind, host:port");
  flags.add("http-adv-addr", &options.http_adv_addr,
            "HTTP API address advertised to clients. If not set, the bind address");
  flags.add("http-allow-origin", &options.http_allow_origin,
            "Origins whose web pages may use the API (CORS), separated by commas, or * for all. If "
            "not set, none");
  flags.add("http-allow-host", &options.http_allow_host,
            "More host names that browsers may use for a node without credentials or TLS, "
            "separated by commas");
  flags.add(
      "auth", &options.auth,
      "Path of the file with credentials and permissions. If not set, authentication is disabled");
  flags.add("auth-jwt-key-file", &options.auth_jwt_key_file,
            "File with the Ed25519 public keys that verify JSON Web Tokens. Enables "
            "authentication. To issue tokens, see rqlited token -h");
  flags.add("auth-jwt-require-user", &options.auth_jwt_require_user,
            "Refuse tokens that name no user, even if the -auth file has only the user *");
  flags.add("http-cert", &options.http_cert,
            "PEM file with the certificate of the HTTP API. With -http-key, the API is HTTPS");
  flags.add("http-key", &options.http_key, "PEM file with the private key of -http-cert");
  flags.add("http-ca-cert", &options.http_ca_cert,
            "PEM file with the CAs that verify client certificates. Requires -http-verify-client");
  flags.add("http-verify-client", &options.http_verify_client,
            "Refuse HTTPS clients without a certificate from a CA of -http-ca-cert");
  flags.add("http-verify-common-name", &options.http_verify_common_name,
            "Common name required in the certificate of an HTTPS client");
  flags.add("raft-addr", &options.raft_addr, "Raft address to bind, host:port");
  flags.add("raft-adv-addr", &options.raft_adv_addr,
            "Raft address advertised to other nodes. If not set, the bind address");
  flags.add("node-cert", &options.node_cert,
            "PEM file with the certificate for connections between nodes. With -node-key, these "
            "connections use TLS");
  flags.add("node-key", &options.node_key, "PEM file with the private key of -node-cert");
  flags.add(
      "node-ca-cert", &options.node_ca_cert,
      "PEM file with the CAs that verify other nodes' certificates. If not set, the system CAs");
  flags.add("node-no-verify", &options.node_no_verify, "Accept any certificate from other nodes");
  flags.add("node-verify-client", &options.node_verify_client,
            "Refuse nodes that connect without a certificate from a CA of -node-ca-cert");
  flags.add("node-verify-server-name", &options.node_verify_server_name,
            "Host name required in other nodes' certificates. If not set, the host that this node "
            "connects to");
  flags.add("node-verify-common-name", &options.node_verify_common_name,
            "Common name required in the certificate of a connecting node");
  flags.add("join", &options.join_text,
            "Raft addresses of members of the cluster to join, host:port, separated by commas");
  flags.add("join-attempts", &options.join_attempts,
            "Number of join attempts; each attempt tries every address");
  flags.add("join-interval", &options.join_interval, "Interval between join attempts");
  flags.add("join-as", &options.join_as,
            "User in this node's -auth file whose credentials the node sends when it joins");
  flags.add("compress-snap-transport", &options.compress_snap_transport,
            "Compress snapshots that this node sends or receives");
  flags.add("cluster-connect-timeout", &options.cluster_connect_timeout,
            "Timeout for connecting to another node");
  flags.add("cluster-level-max", &options.cluster_level_max,
            "Highest cluster level that this node accepts, so that you can return to the release "
            "of that level; 0 means no limit");
  flags.add("raft-non-voter", &options.raft_non_voter, "Join as a non-voting read replica");
  flags.add("bootstrap-expect", &options.bootstrap_expect,
            "Number of nodes that bootstrap a cluster together, each with the same -join or "
            "-disco-mode dns or dns-srv; 0 means that the cluster already exists");
  flags.add("bootstrap-expect-timeout", &options.bootstrap_expect_timeout,
            "Timeout for bootstrapping or joining a cluster with -bootstrap-expect or -disco-mode "
            "dns or dns-srv");
  flags.add(
      "disco-mode", &options.disco_mode,
      "Node discovery mode: consul-kv, etcd-kv, dns or dns-srv. If not set, discovery is disabled");
  flags.add("disco-key", &options.disco_key,
            "Key that identifies this cluster in Consul or etcd, which several clusters can share");
  flags.add("disco-config", &options.disco_config,
            "Configuration of -disco-mode: JSON, or the path of a JSON file. If not set, the "
            "defaults apply");
  flags.add("fk", &options.foreign_keys, "Enable SQLite foreign key constraints");
  flags.add("time-zone", &options.time_zone,
            "Time zone of SQL's 'localtime' in the whole cluster, such as Europe/Berlin. If not "
            "set, a new cluster takes that of the machine, and an existing one keeps its zone");
  flags.add("db-max-ro-conns", &options.read_connections_max,
            "Maximum number of concurrent reads; 0 means no limit");
  flags.add("request-memory", &options.request_memory,
            "Total memory limit in bytes for large requests and results; 0 means half of the "
            "memory, at most 4 GiB");
  flags.add("jobs", &options.jobs, "JSON file with SQL that the leader runs at intervals");
  flags.add("cdc-config", &options.cdc_config,
            "Destination for change data capture: a URL, stdout, or the path of a JSON "
            "configuration file. If not set, changes are not captured");
  flags.add("history", &options.history_text,
            "How long to keep the history of writes, deleted data included, such as 7d or 12h; 0 "
            "turns history off and deletes it. If not set, 7d");
  flags.add("history-size", &options.history_size,
            "Maximum size in bytes of the history; 0 means twice the database's size, at least "
            "1 GiB. History usually takes at most a quarter of the free disk space");
  flags.add("write-timeout", &options.write_timeout,
            "Approximate time after which a write fails on all members; 0 means no limit");
  flags.add("transaction-idle", &options.transaction_idle,
            "Roll back a multi-request transaction that has been idle for this long");
  flags.add("transaction-interactive", &options.transaction_interactive,
            "Roll back a transaction of an interactive shell after this long");
  flags.add("transaction-timeout", &options.transaction_timeout,
            "Roll back a multi-request transaction that has been open for this long");
  flags.add("slow-query", &options.slow_query,
            "Log statements that take at least this long; 0 disables the slow query log");
  flags.add("slow-query-parameters", &options.slow_query_parameters,
            "Also log the parameters of slow statements, which may contain personal data");
  flags.add(
      "query-log", &options.query_log,
      "rqlite's form of -slow-query: stderr to log all statements, or the path of a JSON file "
      "with min_duration and no_expanded_sql");
  flags.add("auto-vacuum-int", &options.auto_vacuum_int,
            "Minimum interval between automatic VACUUM runs, which block writes; 0 means never");
  flags.add("auto-optimize-int", &options.auto_optimize_int,
            "Minimum interval between automatic ANALYZE runs; 0 means never");
  flags.add("vacuum-into-dir", &options.vacuum_into_dir,
            "Directory for the output of VACUUM INTO, the same on all nodes. If not set, VACUUM "
            "INTO is refused");
  flags.add("auto-backup", &options.auto_backup,
            "JSON file that configures where and how often the leader stores backups. If not set, "
            "automatic backups are disabled");
  flags.add("auto-backup-recipient", &options.auto_backup_recipient,
            "Public keys (age1...) to which automatic backups are encrypted, separated by commas; "
            "none turns encryption off again. If not set, backups are not encrypted");
  flags.add("auto-backup-identity", &options.auto_backup_identity,
            "File with private keys, as age-keygen writes it, to restore and verify encrypted "
            "backups");
  flags.add("auto-restore", &options.auto_restore,
            "JSON file that configures which backup a new cluster restores. If not set, a new "
            "cluster starts empty");
  flags.add("extensions-path", &options.extensions_path,
            "SQLite extensions to load: libraries, directories of them, and flat zip or tar.gz "
            "archives, separated by commas");
  flags.add(
      "write-queue-capacity", &options.queue_capacity,
      "Maximum number of requests in the write queue; further requests wait for free capacity");
  flags.add("write-queue-batch-size", &options.queue_batch_size,
            "Number of queued requests that triggers a flush");
  flags.add("write-queue-max-bytes", &options.queue_bytes_max,
            "Maximum size in bytes of the write queue, and of a single queued request");
  flags.add("write-queue-timeout", &options.queue_timeout,
            "Maximum time that a queued request waits for a batch to fill; 0 means until the batch "
            "is full");
  flags.add("write-queue-tx", &options.queue_tx, "Run every queued request as a transaction");
  flags.add("write-queue-noleader", &options.queue_noleader,
            "Accept queued requests without a leader, as if each had the parameter noleader");
  flags.add("write-queue-spool-bytes", &options.queue_spool_bytes,
            "Maximum size in bytes of the spool, which keeps queued requests on disk; 0 keeps them "
            "only in memory");
  flags.add("write-queue-sync-interval", &options.queue_sync_interval,
            "Time after which the node syncs a queued request that is not committed yet. A power "
            "cut can lose the requests of this time");
  flags.add("write-queue-failed-bytes", &options.queue_failed_bytes,
            "Size in bytes at which the dead letters, which are failed queued requests, are full. "
            "Failing requests then get status 503; 0 keeps none");
  flags.add("write-queue-drain-timeout", &options.queue_drain_timeout,
            "Maximum time that the node waits at shutdown for queued requests to be stored");
  flags.add("raft-log-level", &options.raft_log_level,
            "Minimum severity of Raft messages to log: ERROR, WARN, INFO or DEBUG");
  flags.add("raft-snap", &options.raft_snap,
            "Number of new log entries that triggers a snapshot; 0 means 8192. Unless this or "
            "-raft-snap-int is set, that waits until the last snapshot is 10 minutes old");
  flags.add("raft-snap-wal-size", &options.raft_snap_wal_size,
            "Size in bytes of SQLite's WAL that triggers a snapshot; 0 means never. Unless this or "
            "-raft-snap-int is set, the WAL may grow for 10 minutes, as memory and disk allow");
  flags.add("raft-snap-int", &options.raft_snap_int,
            "Interval between checks whether a snapshot is due; 0 means 2m0s, and disables "
            "-raft-snap-wal-size");
  flags.add("raft-scrub-int", &options.raft_scrub_int,
            "Minimum interval between scrubs, which compare the members' databases; 0 means never");
  flags.add("raft-heartbeat-timeout", &options.raft_heartbeat_timeout,
            "Time without a leader before an election; 0 means 1s");
  flags.add("raft-election-timeout", &options.raft_election_timeout,
            "Time before a candidate tries again; 0 means 1s");
  flags.add("raft-leader-lease-timeout", &options.raft_leader_lease_timeout,
            "Time without a majority before a leader steps down; 0 means 500ms");
  flags.add("raft-commit-timeout", &options.raft_commit_timeout,
            "Followers learn the commit index within twice this time; 0 means 50ms");
  flags.add("raft-apply-timeout", &options.raft_apply_timeout,
            "Timeout for enqueuing a write for the Raft log; 0 means no limit");
  flags.add("raft-shutdown-stepdown", &options.raft_shutdown_stepdown,
            "Transfer leadership before a clean shutdown");
  flags.add("raft-remove-shutdown", &options.raft_remove_shutdown,
            "Stop Raft, not the process, when this node is removed while it is the leader");
  flags.add("raft-cluster-remove-shutdown", &options.raft_cluster_remove_shutdown,
            "Remove this node from its cluster before a clean shutdown");
  flags.add("raft-reap-node-timeout", &options.raft_reap_node_timeout,
            "Time after which the leader removes an unreachable voter. If not set, never");
  flags.add("raft-reap-read-only-node-timeout", &options.raft_reap_read_only_node_timeout,
            "Time after which the leader removes an unreachable non-voter. If not set, never");
  flags.add("otlp-endpoint", &options.otlp_endpoint,
            "OpenTelemetry collector that receives this node's metrics over gRPC, host:port. If "
            "not set, the export is disabled");
  flags.add("otlp-metrics-interval", &options.otlp_metrics_interval,
            "Interval between metric exports");
  flags.add("otlp-insecure", &options.otlp_insecure, "Send metrics without TLS");
  flags.add("otlp-no-verify", &options.otlp_no_verify,
            "Do not verify the certificate of the collector");
  flags.add(
      "otlp-ca-cert", &options.otlp_ca_cert,
      "PEM file with the CAs that verify the collector's certificate. If not set, the system CAs");
  flags.add("otlp-cert", &options.otlp_cert,
            "PEM file with the client certificate that this node sends to the collector");
  flags.add("otlp-key", &options.otlp_key, "PEM file with the private key of -otlp-cert");
  flags.add("cpu-profile", &options.cpu_profile,
            "File for the CPU time of each thread, written at a clean shutdown");
  flags.add("mem-profile", &options.mem_profile,
            "File for the memory allocator's statistics, written at a clean shutdown");
  flags.add("trace-profile", &options.trace_profile,
            "File for all metrics, written at a clean shutdown");
  flags.add("write-queue-retry", &options.unused.queue_retry,
            "Has no effect: the queue retries each write until it is stored, exactly once");
  flags.add("cdc-as", &options.unused.cdc_as,
            "Has no effect: the cluster's secret protects the messages between nodes");
  flags.add("node-max-request-size", &options.unused.node_request_size,
            "Has no effect: requests between nodes have no such limit. See -request-memory");
  flags.add("http-pprof", &options.unused.http_pprof,
            "Has no effect: /debug/pprof responds with status 404. See -cpu-profile");
  // Flags of older versions of rqlite.
  flags.alias("raft-timeout", "raft-heartbeat-timeout");
  flags.alias("otlp-interval", "otlp-metrics-interval");
  flags.refuse("on-disk-path",
               "is not supported: the database is the file db.sqlite in the data directory");
}

}  // namespace rqlite::rqlited

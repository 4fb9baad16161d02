#include "rqlited/flag_table.h"

namespace rqlite::rqlited {

void declare_flags(Flags& flags, Options& options) {
  flags.add("version", &options.version, "Show version information and exit");
  flags.add("config", &options.config,
            "File with further flags, one \"name = value\" per line. Variables such as "
            "RQLITED_HTTP_ADDR count before it, and flags on the command line before both");
  flags.add("node-id", &options.node_id,
            "Permanent identity of this node in its cluster. If not set, the advertised Raft "
            "address");
  flags.add("http-addr", &options.http_addr, "HTTP API address to bind, host:port");
  flags.add("http-adv-addr", &options.http_adv_addr,
            "HTTP API address told to clients. If not set, the one that is bound");
  flags.add("http-allow-origin", &options.http_allow_origin,
            "Value of the header Access-Control-Allow-Origin. If not set, there is none");
  flags.add("auth", &options.auth,
            "Path of the file that says who may do what. If not set, everybody may do everything");
  flags.add("http-cert", &options.http_cert,
            "PEM file with the certificate of the HTTP API. With -http-key, the API is HTTPS");
  flags.add("http-key", &options.http_key, "PEM file with the private key of -http-cert");
  flags.add("http-ca-cert", &options.http_ca_cert,
            "PEM file with the CAs of clients' certificates. If not set, the system's");
  flags.add("http-verify-client", &options.http_verify_client,
            "Refuse HTTPS clients without a trusted certificate");
  flags.add("http-verify-common-name", &options.http_verify_common_name,
            "Common name that the certificate of a HTTPS client must have");
  flags.add("raft-addr", &options.raft_addr, "Raft address to bind, host:port");
  flags.add("raft-adv-addr", &options.raft_adv_addr,
            "Raft address told to other nodes. If not set, the one that is bound");
  flags.add("node-cert", &options.node_cert,
            "PEM file with the certificate for connections between nodes. With -node-key, all of "
            "them are TLS");
  flags.add("node-key", &options.node_key, "PEM file with the private key of -node-cert");
  flags.add("node-ca-cert", &options.node_ca_cert,
            "PEM file with the CAs of other nodes' certificates. If not set, the system's");
  flags.add("node-no-verify", &options.node_no_verify, "Accept any certificate from other nodes");
  flags.add("node-verify-client", &options.node_verify_client,
            "Refuse nodes that connect without a trusted certificate");
  flags.add("node-verify-server-name", &options.node_verify_server_name,
            "Name that other nodes' certificates must be for. If not set, the host that is called");
  flags.add("node-verify-common-name", &options.node_verify_common_name,
            "Common name that the certificate of a node that calls must have");
  flags.add("join", &options.join_text,
            "Raft addresses of members of the cluster to join, host:port, separated by commas");
  flags.add("join-attempts", &options.join_attempts,
            "How often to try to join, with every address each time");
  flags.add("join-interval", &options.join_interval, "Time between two tries to join");
  flags.add("join-as", &options.join_as,
            "User of this node's own -auth file, as whom it asks to join");
  flags.add("compress-snap-transport", &options.compress_snap_transport,
            "Compress snapshots on their way to and from this node");
  flags.add("cluster-connect-timeout", &options.cluster_connect_timeout,
            "Longest time to connect to another node");
  flags.add("raft-non-voter", &options.raft_non_voter,
            "Join as a copy that serves reads and has no vote");
  flags.add(
      "bootstrap-expect", &options.bootstrap_expect,
      "Nodes that found a cluster together, with the same -join or -disco-mode dns or dns-srv "
      "on each; 0 means that the cluster is there");
  flags.add("bootstrap-expect-timeout", &options.bootstrap_expect_timeout,
            "Longest time to get into a cluster with -bootstrap-expect or -disco-mode dns or "
            "dns-srv");
  flags.add("disco-mode", &options.disco_mode,
            "How nodes find each other: consul-kv, etcd-kv, dns or dns-srv. If not set, they do "
            "not");
  flags.add("disco-key", &options.disco_key,
            "Key of this cluster in Consul or etcd, which hold those of several");
  flags.add("disco-config", &options.disco_config,
            "Settings of -disco-mode: JSON, or the path of a file with it. If not set, the "
            "defaults");
  flags.add("fk", &options.foreign_keys, "Enable SQLite foreign key constraints");
  flags.add("db-max-ro-conns", &options.read_connections_max,
            "Most reads at the same time; 0 means no limit");
  flags.add("request-memory", &options.request_memory,
            "Bytes of memory for all large requests and results together; 0 means half of the "
            "memory, at most 4 GiB");
  flags.add(
      "cdc-config", &options.cdc_config,
      "Where to send the rows that clients change: a URL, stdout, or the path of a JSON file. "
      "If not set, nowhere");
  flags.add("write-timeout", &options.write_timeout,
            "Approximate time after which a write fails on all members; 0 means no limit");
  flags.add("transaction-idle", &options.transaction_idle,
            "Roll back a transaction over several requests that has had none for this long");
  flags.add("transaction-interactive", &options.transaction_interactive,
            "Roll back a transaction that a person types in the shell after this long");
  flags.add("transaction-timeout", &options.transaction_timeout,
            "Roll back a transaction over several requests that has been open for this long");
  flags.add("slow-query", &options.slow_query,
            "Log statements that take at least this long; 0 means none");
  flags.add("slow-query-parameters", &options.slow_query_parameters,
            "Log their parameters, too, which may be personal data");
  flags.add(
      "auto-vacuum-int", &options.auto_vacuum_int,
      "Least time between two runs of VACUUM by itself, which holds up writes; 0 means never");
  flags.add("auto-optimize-int", &options.auto_optimize_int,
            "Least time between two looks for tables to ANALYZE; 0 means never");
  flags.add(
      "vacuum-into-dir", &options.vacuum_into_dir,
      "Folder for the files of VACUUM INTO, the same on all nodes. If not set, it creates only "
      "files with names like *.db and *.bak");
  flags.add("auto-backup", &options.auto_backup,
            "JSON file that says where and how often the leader stores backups. If not set, there "
            "are none");
  flags.add("auto-restore", &options.auto_restore,
            "JSON file that says which backup a new cluster starts with. If not set, it is empty");
  flags.add("extensions-path", &options.extensions_path,
            "SQLite extensions to load: libraries, directories of them, and flat zip or tar.gz "
            "archives, separated by commas");
  flags.add("write-queue-capacity", &options.queue_capacity,
            "Queued requests that may wait; further ones wait for room");
  flags.add("write-queue-batch-size", &options.queue_batch_size,
            "Queued requests that leave at once");
  flags.add("write-queue-max-bytes", &options.queue_bytes_max,
            "Bytes of queued requests that may wait, and the largest request");
  flags.add(
      "write-queue-timeout", &options.queue_timeout,
      "Longest time that a queued request waits for a batch to fill; 0 means until it is full");
  flags.add("write-queue-tx", &options.queue_tx, "Run every queued request as a transaction");
  flags.add("write-queue-drain-timeout", &options.queue_drain_timeout,
            "Longest time a stop waits for queued requests to be stored");
  flags.add("raft-log-level", &options.raft_log_level,
            "Least important Raft messages to log: ERROR, WARN, INFO or DEBUG");
  flags.add("raft-snap", &options.raft_snap,
            "Log entries since the last snapshot that start one; 0 means 8192");
  flags.add("raft-snap-wal-size", &options.raft_snap_wal_size,
            "Bytes of SQLite's WAL that start a snapshot; 0 means never");
  flags.add(
      "raft-snap-int", &options.raft_snap_int,
      "Time between checks for a snapshot; 0 means 2m0s, and none because of -raft-snap-wal-size");
  flags.add("raft-scrub-int", &options.raft_scrub_int,
            "Least time between two comparisons of the members' databases; 0 means never");
  flags.add("raft-heartbeat-timeout", &options.raft_heartbeat_timeout,
            "Time without a leader before an election; 0 means 1s");
  flags.add("raft-election-timeout", &options.raft_election_timeout,
            "Time before a candidate tries again; 0 means 1s");
  flags.add("raft-leader-lease-timeout", &options.raft_leader_lease_timeout,
            "Time without a majority before a leader steps down; 0 means 500ms");
  flags.add("raft-commit-timeout", &options.raft_commit_timeout,
            "Longest time, at most twice, until followers hear what is committed; 0 means 50ms");
  flags.add("raft-apply-timeout", &options.raft_apply_timeout,
            "Longest time until a write is on its way into the log; 0 means no limit");
  flags.add("raft-shutdown-stepdown", &options.raft_shutdown_stepdown,
            "Hand leadership over before a clean stop");
  flags.add("raft-remove-shutdown", &options.raft_remove_shutdown,
            "Stop Raft, not the process, when this node is removed while it leads");
  flags.add("raft-cluster-remove-shutdown", &options.raft_cluster_remove_shutdown,
            "Have this node removed from its cluster before a clean stop");
  flags.add("raft-reap-node-timeout", &options.raft_reap_node_timeout,
            "Time after which a voter that cannot be reached is removed. If not set, never");
  flags.add("raft-reap-read-only-node-timeout", &options.raft_reap_read_only_node_timeout,
            "The same for nodes without a vote");
  flags.add("otlp-endpoint", &options.otlp_endpoint,
            "OpenTelemetry collector that gets this node's metrics through gRPC, host:port. If not "
            "set, none does");
  flags.add("otlp-metrics-interval", &options.otlp_metrics_interval,
            "Time between two exports of metrics");
  flags.add("otlp-insecure", &options.otlp_insecure, "Send metrics without TLS");
  flags.add("otlp-no-verify", &options.otlp_no_verify,
            "Do not verify the certificate of the collector");
  flags.add("otlp-ca-cert", &options.otlp_ca_cert,
            "PEM file with the CAs of the collector's certificate. If not set, the system's");
  flags.add("otlp-cert", &options.otlp_cert,
            "PEM file with the certificate that this node shows the collector");
  flags.add("otlp-key", &options.otlp_key, "PEM file with the private key of -otlp-cert");
  flags.add("cpu-profile", &options.cpu_profile,
            "File for a table of the threads' processor time, written at a clean stop");
  flags.add("mem-profile", &options.mem_profile,
            "File for what the memory allocator says of itself, written at a clean stop");
  flags.add("trace-profile", &options.trace_profile,
            "File for all metrics, written at a clean stop");
  // Flags of older versions of rqlite.
  flags.alias("raft-timeout", "raft-heartbeat-timeout");
  flags.alias("otlp-interval", "otlp-metrics-interval");
  flags.refuse("on-disk-path",
               "is not supported: the database is the file db.sqlite in the data directory");
}

}  // namespace rqlite::rqlited

#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/discovery/address_lookup.h"
#include "cluster/peer/peer_protocol.h"
#include "common/json/mistakes.h"
#include "services/queue/pacing/batcher.h"
#include "storage/raft/core.h"

namespace rqlite::rqlited {

// The values of the flags.
struct Options {
  using Duration = std::chrono::nanoseconds;

  bool version = false;
  bool check = false;
  std::string config;   // path of a file with more settings; empty: none
  std::string node_id;  // by default the advertised Raft address
  std::string database = peer::kDefaultDatabase;
  std::string http_addr = "localhost:4001";
  std::string http_adv_addr;  // by default http_addr
  std::string http_cert;      // and http_key: both or neither
  std::string http_key;
  std::string http_ca_cert;
  bool http_verify_client = false;
  std::string http_verify_common_name;  // with http_verify_client
  std::string raft_addr = "localhost:4002";
  std::string raft_adv_addr;      // by default raft_addr
  std::string http_allow_host;    // as http::check_hosts() takes it
  std::string http_allow_origin;  // as http::origins_in() takes it
  std::string auth;               // path of the credentials file; empty: none
  std::string auth_jwt_key_file;  // empty: no token is accepted
  bool auth_jwt_require_user = false;
  std::string jobs;
  std::string node_cert;  // and node_key: both or neither
  std::string node_key;
  std::string node_ca_cert;
  bool node_no_verify = false;
  bool node_verify_client = false;
  std::string node_verify_server_name;
  std::string node_verify_common_name;  // with node_verify_client

  std::string join_text;  // addresses separated by commas
  std::int64_t join_attempts = 5;
  Duration join_interval{std::chrono::seconds(3)};
  std::string join_as;
  Duration cluster_connect_timeout{std::chrono::seconds(30)};
  bool compress_snap_transport = false;
  bool raft_non_voter = false;
  std::uint64_t cluster_level_max = 0;  // 0: no limit

  std::int64_t bootstrap_expect = 0;  // how many nodes found the cluster; 0: it exists
  Duration bootstrap_expect_timeout{std::chrono::seconds(120)};
  std::string disco_mode;  // empty: none
  std::string disco_key = "rqlite";
  std::string disco_config;  // JSON, or the path of a file that holds it

  bool foreign_keys = false;
  std::string time_zone;  // empty: the cluster keeps its zone
  std::int64_t read_connections_max = 256;
  std::uint64_t request_memory = 0;
  std::string extensions_path;        // separated by commas
  std::string vacuum_into_dir;        // where VACUUM INTO may write; empty: nowhere
  std::string auto_backup;            // path of a JSON file; empty: no backups
  std::string auto_restore;           // the same for the restore of a new node
  std::string auto_backup_recipient;  // as backup::Encryption::parse() takes it
  std::string auto_backup_identity;   // path of a file with private keys; empty: none
  std::string cdc_config;  // as cdc::read_config() takes it; empty: no change data capture
  std::string history_text;
  std::optional<Duration> history;  // the same, parsed; nullopt: the flag is not set
  std::uint64_t history_size = 0;   // 0: automatic
  Duration transaction_idle{std::chrono::seconds(10)};
  Duration transaction_interactive{std::chrono::minutes(30)};
  Duration transaction_timeout{std::chrono::seconds(60)};
  Duration write_timeout{std::chrono::minutes(10)};  // 0: no limit
  Duration slow_query{0};                            // 0: such statements are not logged
  bool slow_query_parameters = false;
  std::string query_log;  // parse_command_line() translates it into the two above
  Duration auto_vacuum_int{0};
  Duration auto_optimize_int{std::chrono::hours(24)};
  Duration raft_scrub_int{std::chrono::hours(24)};

  std::int64_t queue_capacity = 1024;
  std::int64_t queue_batch_size = 128;
  std::uint64_t queue_bytes_max = 64 << 20;
  Duration queue_timeout{std::chrono::milliseconds(50)};
  bool queue_tx = false;
  bool queue_noleader = false;
  std::uint64_t queue_spool_bytes = 1 << 30;
  Duration queue_sync_interval{std::chrono::milliseconds(100)};
  std::uint64_t queue_failed_bytes = 64 << 20;
  Duration queue_drain_timeout{std::chrono::seconds(10)};

  std::string raft_log_level = "WARN";
  std::uint64_t raft_snap = 8192;  // 0: 8192
  std::uint64_t raft_snap_wal_size = 4 << 20;
  Duration raft_snap_int{std::chrono::seconds(10)};
  // Whether the user has set each of these three.
  bool has_raft_snap = false;
  bool has_raft_snap_wal_size = false;
  bool has_raft_snap_int = false;
  Duration raft_heartbeat_timeout{std::chrono::seconds(1)};
  Duration raft_election_timeout{std::chrono::seconds(1)};
  Duration raft_leader_lease_timeout{0};                        // 0: 500 ms
  Duration raft_commit_timeout{std::chrono::milliseconds(50)};  // 0: 50 ms
  Duration raft_apply_timeout{std::chrono::seconds(10)};        // 0: no limit
  bool raft_shutdown_stepdown = true;
  bool raft_remove_shutdown = false;
  bool raft_cluster_remove_shutdown = false;
  Duration raft_reap_node_timeout{0};  // 0: never
  Duration raft_reap_read_only_node_timeout{0};

  std::string otlp_endpoint;  // "host:port" of the collector; empty: metrics are not sent
  Duration otlp_metrics_interval{std::chrono::seconds(30)};
  bool otlp_insecure = false;  // without TLS, and so without the next four
  bool otlp_no_verify = false;
  std::string otlp_ca_cert;
  std::string otlp_cert;  // and otlp_key: both or neither
  std::string otlp_key;

  // Output files; empty: none.
  std::string cpu_profile;
  std::string mem_profile;
  std::string trace_profile;

  // Flags of rqlite that have nothing to control here.
  struct Unused {
    std::int64_t queue_retry = 0;
    std::string cdc_as;
    std::string node_request_size;
    bool http_pprof = false;
  } unused;

  std::string data_directory;  // absolute

  // The parsed disco_mode; nullopt if it is empty.
  [[nodiscard]] std::optional<discovery::DiscoMode> disco() const {
    return discovery::disco_mode_of(disco_mode);
  }
  // `level`, or cluster_level_max if that is lower.
  [[nodiscard]] std::uint32_t held(std::uint32_t level) const;
  // The port of raft_addr, which may have no host.
  [[nodiscard]] std::uint16_t raft_port() const;
  // Whether a new node founds a cluster by itself.
  [[nodiscard]] bool is_alone() const {
    return join_text.empty() && disco_mode.empty() && !raft_non_voter;
  }
  // Warnings for the log about valid settings that hardly do what was intended.
  [[nodiscard]] std::vector<std::string> warnings() const;
  // Whether clients must authenticate.
  [[nodiscard]] bool has_auth() const { return !auth.empty() || !auth_jwt_key_file.empty(); }
  // The parts of join_text.
  [[nodiscard]] std::vector<std::string> join() const;
  // The parts of extensions_path.
  [[nodiscard]] std::vector<std::string> extensions() const;
};

// What to do with a command line: run, check, or print `output` to standard error and exit.
struct CommandLine {
  bool run = false;
  bool is_check = false;
  Options options;
  std::vector<std::string> settings;  // for the log: what was set, and by what
  std::vector<std::string> notices;   // for the log: flags that have no effect
  // With `is_check`, all that is wrong with the flags. A start reports the first, as in rqlite.
  Mistakes mistakes;
  std::string output;
  int exit_code = 0;
};

// Parses main()'s arguments without the program's name. Defines all flags, the order of checks, the
// messages and the exit codes. Arguments override variables of `environment` ("NAME=value"), and
// these override the file of -config.
CommandLine parse_command_line(const std::vector<std::string>& arguments,
                               const std::string& version_line,
                               const std::vector<std::string>& environment = {});

// Splits "host:port", "[v6]:port" or ":port"; false: it is none of them.
bool split_address(const std::string& address, std::string& host, std::string& port);

// Parses a log level, ignoring case. Unknown text means the default.
raft::LogLevel log_level_of(const std::string& text);

}  // namespace rqlite::rqlited

#include "rqlited/flags/node_options.h"

#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/auth/bcrypt.h"
#include "api/auth/credentials_file.h"
#include "api/http/origin_policy.h"
#include "common/base/base64.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/memory_limit.h"
#include "common/base/text_encoding.h"
#include "rqlited/version.h"
#include "storage/replica/consensus.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"

namespace rqlite::rqlited {

namespace {

using namespace std::chrono_literals;

// Zero means the default.
Options::Duration effective(Options::Duration given, Options::Duration usual) {
  return given == Options::Duration::zero() ? usual : given;
}

Options::Duration snapshot_interval(const Options& options) {
  return effective(options.raft_snap_int, 2min);
}

Status set_timeouts(const Options& options, replica::Consensus::Options& to) {
  to.heartbeat_timeout = heartbeat_timeout(options);
  to.election_timeout = election_timeout(options);
  to.lease_timeout = effective(options.raft_leader_lease_timeout, 500ms);
  to.commit_timeout = effective(options.raft_commit_timeout, 50ms);
  to.apply_timeout = options.raft_apply_timeout;
  const std::string context = "creating the raft system failed: ";
  for (const auto& [name, time, least] : {std::tuple("HeartbeatTimeout", to.heartbeat_timeout, 5ms),
                                          {"ElectionTimeout", to.election_timeout, 5ms},
                                          {"CommitTimeout", to.commit_timeout, 1ms},
                                          {"SnapshotInterval", snapshot_interval(options), 5ms},
                                          {"LeaderLeaseTimeout", to.lease_timeout, 5ms}}) {
    if (time < least) return {Code::kInvalid, context + name + " is too low"};
  }
  if (to.lease_timeout > to.heartbeat_timeout) {
    return {Code::kInvalid, context + "LeaderLeaseTimeout (" + format_duration(to.lease_timeout) +
                                ") cannot be larger than heartbeat timeout (" +
                                format_duration(to.heartbeat_timeout) + ")"};
  }
  if (to.election_timeout < to.heartbeat_timeout) {
    return {Code::kInvalid, context + "ElectionTimeout (" + format_duration(to.election_timeout) +
                                ") must be equal or greater than Heartbeat Timeout (" +
                                format_duration(to.heartbeat_timeout) + ")"};
  }
  return {};
}

}  // namespace

execution::SlowLog slow_log_of(const Options& options) {
  return execution::SlowLog(
      {.threshold = options.slow_query, .shows_parameters = options.slow_query_parameters});
}

Result<replica::Store::Options> store_options(const Options& options) {
  replica::Store::Options store;
  store.directory = options.data_directory;
  store.node_id = options.node_id;
  store.raft_address = options.raft_adv_addr;
  store.connection.foreign_keys = options.foreign_keys;
  store.write_timeout = options.write_timeout;
  store.slow_log = slow_log_of(options);
  store.snapshots.entries_max = options.raft_snap == 0 ? 8192 : options.raft_snap;
  // An interval of zero disables this, too.
  store.snapshots.wal_bytes_max =
      options.raft_snap_int == Options::Duration::zero() ? 0 : options.raft_snap_wal_size;
  store.snapshots.urgent_wal_bytes = 4 * options.raft_snap_wal_size;
  if (options.has_raft_snap_wal_size) store.snapshots.grown_replay_max = {};
  store.snapshots.past_bytes_max = std::min(store.snapshots.past_bytes_max, memory_limit() / 8);
  store.snapshots.interval = snapshot_interval(options);
  store.asked = {.heartbeat_timeout = options.raft_heartbeat_timeout,
                 .election_timeout = options.raft_election_timeout,
                 .commit_timeout = options.raft_commit_timeout,
                 .snapshot_interval = options.raft_snap_int,
                 .snapshot_threshold = options.raft_snap};
  store.maintenance = {options.auto_vacuum_int, options.auto_optimize_int, options.raft_scrub_int};
  RETURN_IF_ERROR(set_timeouts(options, store.consensus));
  // Lets followers that are slightly behind catch up without a snapshot.
  store.consensus.retention.entries = store.snapshots.entries_max + store.snapshots.entries_max / 4;
  store.consensus.log_level = log_level_of(options.raft_log_level);
  store.shuts_down_on_removal = options.raft_remove_shutdown;
  return store;
}

restore::Context restore_context(const Options& options, const Clock& clock,
                                 const sqlite::ConnectionSettings& connection,
                                 std::stop_token stop) {
  return {.files = posix_file_system(),
          .clock = clock,
          .connection = connection,
          .environment = process_environment(),
          .stop = std::move(stop),
          .release = kRelease,
          .directory = options.data_directory,
          .backup_file = options.auto_backup,
          .restore_file = options.auto_restore,
          .recipients = options.auto_backup_recipient,
          .identity_file = options.auto_backup_identity,
          .database = options.database,
          .has_history = options.history != Nanos::zero(),
          .is_voter = !options.raft_non_voter,
          .level_held = options.cluster_level_max};
}

Options::Duration heartbeat_timeout(const Options& options) {
  return effective(options.raft_heartbeat_timeout, 1s);
}

Options::Duration election_timeout(const Options& options) {
  return effective(options.raft_election_timeout, 1s);
}

Result<net::HeaderFields> join_login(const Options& options) {
  if (options.join_as.empty() || options.auth.empty()) return net::HeaderFields();
  const Result<Bytes> text = read_text_file(posix_file_system(), options.auth);
  if (!text.ok()) return text.error();
  const Result<std::vector<auth::UserEntry>> users = auth::parse_credentials_file(*text);
  if (!users.ok()) return users.error();
  net::HeaderFields login;
  for (const auth::UserEntry& each : *users) {
    if (each.user != options.join_as || !each.password) continue;
    if (auth::begins_like_bcrypt(*each.password)) {
      return Status(Code::kInvalid, "-join-as needs the password of " + each.user +
                                        " in clear, and the credentials file has a hash");
    }
    login = {{"Authorization", "Basic " + encode_base64(each.user + ":" + *each.password)}};
  }
  return login;
}

std::vector<std::string> reflected_origins(const Options& options) {
  if (!http::is_origin_list(options.http_allow_origin)) return {};
  return http::origins_in(options.http_allow_origin);
}

std::vector<std::pair<std::string, std::string>> http_headers(const Options& options) {
  const bool auth = options.has_auth();
  std::vector<std::pair<std::string, std::string>> headers = {
      {"X-Rqlite-Version", kVersion},
      {"Access-Control-Allow-Methods", "OPTIONS, GET, POST, DELETE"},
      // Pages from other origins may send idempotency keys, too.
      {"Access-Control-Allow-Headers",
       auth ? "Content-Type, Authorization, Idempotency-Key" : "Content-Type, Idempotency-Key"}};
  if (auth) {
    headers.emplace_back("Access-Control-Allow-Credentials", "true");
    headers.emplace_back("Www-Authenticate", "Basic realm=\"rqlite\", charset=\"UTF-8\"");
  }
  if (!options.http_allow_origin.empty()) {
    if (!http::is_origin_list(options.http_allow_origin)) {
      headers.emplace_back("Access-Control-Allow-Origin", options.http_allow_origin);
    } else {
      headers.emplace_back("Vary", "Origin");
    }
    // Browsers hide all other headers from the page.
    headers.emplace_back("Access-Control-Expose-Headers",
                         "Idempotency-Replayed, Retry-After, X-Rqlite-Sequence-Number, "
                         "X-Rqlite-Node, X-Rqlite-Outcome, X-Rqlite-Served-By, X-Rqlite-Version");
  }
  return headers;
}

namespace {

std::string describe(const net::TlsContext::Options& tls) {
  std::string text = "cert: " + tls.certificate_file + ", key: " + tls.key_file;
  if (!tls.ca_file.empty()) text += ", CA cert " + tls.ca_file;
  text += tls.verify_client ? ", mutual TLS enabled" : ", mutual TLS disabled";
  if (!tls.common_name.empty()) {
    text += ", required peer common name \"" + tls.common_name + "\"";
  }
  return text;
}

}  // namespace

Result<NodeTls> NodeTls::open(const Options& options, FileSystem& files, const Clock& clock) {
  NodeTls tls;
  if (options.node_cert.empty()) {
    // Other nodes may join this one later. It then forwards its clients' requests to them.
    if (options.has_auth()) {
      warn("rqlited",
           "this node sends passwords to any other nodes in cleartext, because -node-cert and "
           "-node-key are not set");
    }
    return tls;
  }
  net::TlsContext::Options accepting;
  accepting.certificate_file = options.node_cert;
  accepting.key_file = options.node_key;
  accepting.ca_file = options.node_ca_cert;
  accepting.verify_client = options.node_verify_client;
  accepting.common_name = options.node_verify_common_name;
  accepting.component = "mux";
  Result<std::unique_ptr<net::TlsContext>> context =
      net::TlsContext::open(std::move(accepting), files, clock);
  if (!context.ok()) {
    return context.error().with_context(
        "failed to start node mux: failed to create node-to-node mux");
  }
  tls.accepting = std::move(*context);
  net::TlsDialer::Options dialing;
  dialing.certificate_file = options.node_cert;
  dialing.key_file = options.node_key;
  dialing.ca_file = options.node_ca_cert;
  dialing.verify_server = !options.node_no_verify;
  dialing.server_name = options.node_verify_server_name;
  dialing.component = "mux";
  Result<std::unique_ptr<net::TlsDialer>> dialer =
      net::TlsDialer::open(std::move(dialing), files, clock);
  if (!dialer.ok()) return dialer.error().with_context("failed to create cluster client");
  tls.dialing = std::move(*dialer);
  log("rqlited", "enabling node-to-node encryption with {}", describe(tls.accepting->options()));
  return tls;
}

}  // namespace rqlite::rqlited

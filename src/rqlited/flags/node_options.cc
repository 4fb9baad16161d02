#include "rqlited/flags/node_options.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/auth/bcrypt.h"
#include "api/auth/credentials_file.h"
#include "api/http/origin_policy.h"
#include "api/http/request_cost.h"
#include "api/http/request_memory.h"
#include "common/base/base64.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/memory_limit.h"
#include "common/base/processor_limit.h"
#include "common/base/text_encoding.h"
#include "rqlited/start/other_release.h"
#include "rqlited/version.h"
#include "storage/replica/consensus.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/sqlite/maintenance.h"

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

snapshot::SnapshotOptions snapshot_options(const Options& options) {
  // A late commit may add another second before the next check.
  constexpr auto kReplayMax = 2s;
  // More would hardly save further bytes.
  constexpr auto kUsualAge = 10min;
  snapshot::SnapshotOptions snapshots;
  snapshots.entries_max = options.raft_snap == 0 ? 8192 : options.raft_snap;
  // An interval of zero disables this, too.
  snapshots.wal_bytes_max =
      options.raft_snap_int == Options::Duration::zero() ? 0 : options.raft_snap_wal_size;
  snapshots.urgent_wal_bytes = 4 * options.raft_snap_wal_size;
  snapshots.interval = snapshot_interval(options);
  if (!options.has_raft_snap_wal_size && snapshots.wal_bytes_max != 0)
    snapshots.replay_max = kReplayMax;
  if (!options.has_raft_snap_int) {
    if (!options.has_raft_snap) snapshots.entries_count_after = kUsualAge;
    if (!options.has_raft_snap_wal_size) snapshots.wal_counts_after = kUsualAge;
  }
  if (snapshots.wal_bytes_max != 0) {
    snapshots.idle_max = 1min;
    snapshots.age_max = kUsualAge;
  }
  snapshots.wal_buffer_bytes_max = std::min<std::uint64_t>(memory_limit() / 10, 64 << 20);
  snapshots.past_bytes_max = std::min(snapshots.past_bytes_max, memory_limit() / 8);
  return snapshots;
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

// A leader has room for all writes, reads and requests with large responses that the other nodes
// may have in flight to it.
constexpr std::size_t kPeerConnectionsMax =
    kOtherNodes *
    (kSharesOfLeader * forwarding::LeaderProxy::Options().at_once + kOtherConnections);

constexpr std::uint64_t kRequestMemoryMax = std::uint64_t{4} << 30;  // unless a flag says more

std::size_t http_threads() {
  // Leave cores for Raft and apply. One HTTP thread handles more writes than both can store.
  return std::max(1u, processor_limit() / 2);
}

// The memory from which clients get their shares. `ulimit -v` also counts the whole stack of each
// thread, which is most of a small node's limit.
std::uint64_t usable_memory_bytes() {
  constexpr std::uint64_t kStackBytes = 8 << 20;
  // Beside the two lanes of each HTTP thread. Four readers are among them.
  constexpr std::uint64_t kOtherThreads = 27;
  const std::uint64_t limit = address_space_limit();
  const std::uint64_t stacks = kStackBytes * (kOtherThreads + 2 * http_threads());
  return std::min(memory_limit(), std::max(limit - std::min(limit, stacks), limit / 8));
}

// A request that is alone leaves a quarter to caches, stacks and small requests.
std::uint64_t memory_for_one_request(const Options& options) {
  return std::max(options.request_memory, memory_limit() / 4 * 3);
}

// No budget counts a connection's buffer, or a request below MemoryBudget::kCountedBodyBytes. So
// the number of connections keeps these within half of the memory.
std::size_t client_connections_max(const OpenFiles& shares) {
  const std::uint64_t connection_bytes = memory_limit_counts_untouched() ? 32 << 10 : 16 << 10;
  return std::min<std::uint64_t>({net::ServerLimits().connections_max, shares.clients,
                                  usable_memory_bytes() / 2 / connection_bytes});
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
  store.time_zone = own_time_zone(options);
  store.write_timeout = options.write_timeout;
  store.slow_log = slow_log_of(options);
  store.snapshots = snapshot_options(options);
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

std::size_t request_bytes_max(const Options& options) {
  const std::uint64_t usual = std::min(usable_memory_bytes() / 2, kRequestMemoryMax);
  return (options.request_memory > 0 ? options.request_memory : usual) /
         http::RequestMemory::kCopies;
}

http::LocalNode::Options api_options(const Options& options, const OpenFiles& shares,
                                     MemoryBudget& budget) {
  http::LocalNode::Options api;
  api.http_address = options.http_adv_addr;
  api.raft_address = options.raft_adv_addr;
  api.allowed_hosts = options.http_allow_host;
  api.allowed_origin = options.http_allow_origin;
  api.queue_requests_are_atomic = options.queue_tx;
  api.queues_without_leader = options.queue_noleader;
  api.captures_changes = !options.cdc_config.empty();
  api.slow_log = slow_log_of(options);
  api.copies = options.vacuum_into_dir;
  api.database = options.database;
  api.level_max = options.held(command::kLevelMax);
  api.memory = {&budget, memory_for_one_request(options), memory_limit_counts_untouched(),
                allocatable_bytes};
  api.websockets = {.open_max = client_connections_max(shares) / 2, .budget = &budget};
  api.identity = {(options.http_cert.empty() ? "http://" : "https://") + options.http_adv_addr,
                  kVersion};
  return api;
}

net::Server::Options server_options(const Options& options, const OpenFiles& shares,
                                    MemoryBudget& budget) {
  net::Server::Options http;
  split_address(options.http_addr, http.host, http.port);
  http.threads = http_threads();
  http.budget = &budget;
  http.limits.connections_max = client_connections_max(shares);
  // No larger body is admitted. One that comes in chunks must be refused before it is whole.
  const http::RequestCost cheapest(http::RequestCost::Form::kSql, 0,
                                   memory_limit_counts_untouched());
  http.limits.body_bytes_max =
      std::min(http.limits.body_bytes_max, memory_for_one_request(options) / cheapest.of_size(1));
  http.headers = http_headers(options);
  http.reflected_origins = reflected_origins(options);
  return http;
}

net::TlsContext::Options tls_options(const Options& options) {
  net::TlsContext::Options tls;
  tls.certificate_file = options.http_cert;
  tls.key_file = options.http_key;
  tls.ca_file = options.http_ca_cert;
  tls.verify_client = options.http_verify_client;
  tls.common_name = options.http_verify_common_name;
  tls.component = "http";
  return tls;
}

port::Cluster::Options cluster_options(const Options& options, const OpenFiles& shares,
                                       MemoryBudget& budget) {
  port::Cluster::Options cluster;
  cluster.node_id = options.node_id;
  cluster.raft_address = options.raft_adv_addr;
  cluster.version = kVersion;
  cluster.database = options.database;
  cluster.release = {.level_max = options.held(level_max()), .sqlite = sqlite::library_source()};
  if (has_later_release() && options.queue_spool_bytes == 0) {
    warn("rqlited",
         "this node keeps the cluster at its level: without a spool, the change to the new "
         "SQLite would lose queued writes. Start it without -write-queue-spool-bytes 0");
    cluster.release.level_max = options.held(command::kLevelMax);
  }
  split_address(options.raft_addr, cluster.port.host, cluster.port.port);
  cluster.port.thread_name = "peer";
  cluster.port.budget = &budget;
  cluster.port.limits.large_bytes = 2 << 20;  // more than a batch of queued writes
  // Each node limits what it has in flight, and this node's clients must not crowd that out.
  cluster.port.limits.counted_bytes = MemoryBudget::kSmallBodyBytesMax + 1;
  cluster.port.limits.connections_max = std::min(kPeerConnectionsMax, shares.peers);
  cluster.port.limits.idle_timeout = std::chrono::seconds(30);
  cluster.packs_snapshots = options.compress_snap_transport;
  cluster.client.connect_timeout = options.cluster_connect_timeout;
  cluster.proxy.at_once = std::min(cluster.proxy.at_once, shares.leader / kSharesOfLeader);
  cluster.client.idle_connections_max = 2 * cluster.proxy.at_once;
  // A leader may spend this long on a failed leadership transfer before it serves requests again.
  cluster.proxy.retry.patience = std::max<std::chrono::nanoseconds>(cluster.proxy.retry.patience,
                                                                    2 * election_timeout(options));
  cluster.members.connect_timeout =
      std::min<Options::Duration>(std::chrono::seconds(2), options.cluster_connect_timeout);
  cluster.members.transfer_timeout = election_timeout(options);
  cluster.members.reap_voters_after = options.raft_reap_node_timeout;
  cluster.members.reap_readers_after = options.raft_reap_read_only_node_timeout;
  cluster.members.missed_after =
      std::max<Options::Duration>(std::chrono::seconds(5), election_timeout(options));
  return cluster;
}

queue::WriteQueue::Limits queue_limits(const Options& options) {
  queue::WriteQueue::Limits limits;
  limits.waiting.capacity = static_cast<std::size_t>(options.queue_capacity);
  limits.waiting.batch_size = static_cast<std::size_t>(options.queue_batch_size);
  limits.waiting.bytes_max = static_cast<std::size_t>(options.queue_bytes_max);
  limits.waiting.timeout = options.queue_timeout;
  return limits;
}

transactions::Host::Limits transaction_limits(const Options& options) {
  transactions::Host::Limits limits;
  limits.has_users = options.has_auth();
  limits.idle_max = options.transaction_idle;
  limits.interactive_max = options.transaction_interactive;
  limits.age_max = options.transaction_timeout;
  limits.bytes_max =
      std::max<std::uint64_t>(transactions::Host::Limits::kBytesMin,
                              request_bytes_max(options) * http::RequestMemory::kCopies / 2);
  return limits;
}

watch::Groups::Limits watch_limits(const OpenFiles& shares) {
  // A stream never gives way to a new connection.
  return {.streams_max =
              std::min(watch::Groups::Limits().streams_max, client_connections_max(shares) / 2)};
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

replica::OwnTimeZone own_time_zone(const Options& options) {
  if (options.time_zone.empty()) return {TimeZone::of_machine()};
  // The check of the flags has found the zone, but its files may have been replaced since.
  const Result<TimeZone> chosen = TimeZone::named(options.time_zone);
  return {chosen.ok() ? *chosen : TimeZone::without_offsets(options.time_zone), chosen.ok()};
}

}  // namespace rqlite::rqlited

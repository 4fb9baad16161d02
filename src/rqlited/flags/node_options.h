#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "api/http/local_node.h"
#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/memory_budget.h"
#include "common/base/result.h"
#include "common/net/header_fields.h"
#include "common/net/server.h"
#include "common/net/tls_context.h"
#include "rqlited/flags/options.h"
#include "rqlited/start/announcements.h"
#include "services/queue/write_queue.h"
#include "services/restore/context.h"
#include "services/transactions/host.h"
#include "services/watch/groups.h"
#include "storage/execution/slow_log.h"
#include "storage/replica/store.h"
#include "storage/replica/time_zone_keeper.h"

namespace rqlite::rqlited {

execution::SlowLog slow_log_of(const Options& options);
// The store's options as far as the flags determine them. Fails if flags contradict each other.
Result<replica::Store::Options> store_options(const Options& options);
// Of all request bodies together.
std::size_t request_bytes_max(const Options& options);
// The options of the other parts, likewise. The first three refer to `budget`.
http::LocalNode::Options api_options(const Options& options, const OpenFiles& shares,
                                     MemoryBudget& budget);
net::Server::Options server_options(const Options& options, const OpenFiles& shares,
                                    MemoryBudget& budget);
port::Cluster::Options cluster_options(const Options& options, const OpenFiles& shares,
                                       MemoryBudget& budget);
net::TlsContext::Options tls_options(const Options& options);  // for clients
queue::WriteQueue::Limits queue_limits(const Options& options);
transactions::Host::Limits transaction_limits(const Options& options);
watch::Groups::Limits watch_limits(const OpenFiles& shares);
// The result refers to `clock` and `connection`.
restore::Context restore_context(const Options& options, const Clock& clock,
                                 const sqlite::ConnectionSettings& connection,
                                 std::stop_token stop);

// The effective -raft-heartbeat-timeout: how long a leader may be silent.
Options::Duration heartbeat_timeout(const Options& options);

// The effective -raft-election-timeout: how long a candidate waits before it tries again.
Options::Duration election_timeout(const Options& options);

// The login with which this node asks to join or leave: the user of -join-as, with the password
// from this node's own credentials file. Empty: no login.
Result<net::HeaderFields> join_login(const Options& options);

// For net::Server::Options. Empty unless several origins are allowed: a single one is a fixed
// header.
std::vector<std::string> reflected_origins(const Options& options);
// Headers of every response to a client.
std::vector<std::pair<std::string, std::string>> http_headers(const Options& options);

// TLS for connections between nodes, in both directions, as set by -node-cert and related flags.
struct NodeTls {
  // `files` and `clock` must outlive the result. Logs what is encrypted, and what should be.
  static Result<NodeTls> open(const Options& options, FileSystem& files, const Clock& clock);

  // Null: no encryption.
  std::unique_ptr<net::TlsContext> accepting;
  std::unique_ptr<net::TlsDialer> dialing;
};

// The zone of -time-zone, or else that of the machine.
replica::OwnTimeZone own_time_zone(const Options& options);

}  // namespace rqlite::rqlited

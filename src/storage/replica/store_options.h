#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "common/base/memory_budget.h"
#include "common/base/status.h"
#include "storage/command/level.h"
#include "storage/execution/slow_log.h"
#include "storage/raft/core.h"
#include "storage/raft/transport.h"
#include "storage/replica/change_sink.h"
#include "storage/replica/consensus.h"
#include "storage/replica/maintenance.h"
#include "storage/replica/members/membership.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/recovery/skipped_requests.h"
#include "storage/replica/store.h"
#include "storage/replica/time_zone_keeper.h"
#include "storage/snapshot/observer.h"
#include "storage/snapshot/options.h"
#include "storage/sqlite/changes/change_capture.h"
#include "storage/sqlite/connection.h"

namespace rqlite::replica {

struct Store::Options {
  std::string directory;  // absolute; created if missing
  std::string node_id;
  std::string raft_address;  // where other members reach this node
  sqlite::ConnectionSettings connection = {};
  OwnTimeZone time_zone = {};
  Nanos write_timeout{0};  // as in Resources
  // How long the writes of a limited user may run; 0: no limit. Called from any thread.
  std::function<Nanos(std::string_view user)> time_limit_of;
  // Its memory; null: no limit. Called from any thread, at most ten times a second.
  std::function<std::uint64_t()> memory_bytes;
  std::size_t read_connections_max = 256;
  MemoryBudget* budget = nullptr;  // for reads of large values; null: no limit
  execution::SlowLog slow_log = {};
  snapshot::SnapshotOptions snapshots;
  Maintenance::Options maintenance;
  Consensus::Options consensus;  // except for what the store fills in
  // The operator's settings, shown in the status; 0: the default.
  struct Asked {
    std::chrono::nanoseconds heartbeat_timeout{0};
    std::chrono::nanoseconds election_timeout{0};
    std::chrono::nanoseconds commit_timeout{0};
    std::chrono::nanoseconds snapshot_interval{0};
    std::uint64_t snapshot_threshold = 0;
  };
  Asked asked;
  // Replaces the members that the log specifies; nullopt: no recovery.
  struct Recovery {
    std::vector<RecoveredPeer> peers;
    std::string file;  // as in PeersRecovery::Options
    std::string done_file;
    SkippedRequests skipped = {};
  };
  std::optional<Recovery> recovery;
  // Gets the rows that all entries change; null: nobody wants them. Must outlive the store.
  ChangeSink* changes = nullptr;
  sqlite::ChangeCapture::Options capture = {};  // with `changes`
  snapshot::Observer* observer = nullptr;       // may be null; must outlive the store
  bool is_suspect = false;                      // see Damage
  // Compares the members' databases; null: no scrubs.
  MaintenanceTarget::Work scrub;
  // Whether a node with an empty directory founds a cluster of its own. If not, it waits for
  // ClusterMember::found(), or for a member that adds it to a cluster.
  bool founds = true;
  std::string new_cluster_id = {};  // with `founds`; empty: a random one
  // Whether Raft counts as stopped once this node was removed as the leader.
  bool shuts_down_on_removal = false;
  raft::Transport* transport = nullptr;          // null: there are no other members
  std::uint32_t level_max = command::kLevelMax;  // as in Machine
  // As in Machine. The store then applies nothing any more, and does not call `on_failure`.
  std::function<void(std::uint32_t level)> on_other_level = {};
  std::function<void(const Status&)> on_failure;
  // Called during close(), on another thread, if a statement cannot be interrupted. close() does
  // not return before it ends. The process may exit instead, as in a crash.
  std::function<void()> on_unstoppable;
  // on_members is called with the cluster's id, its secret and the members, by open() and, on the
  // apply thread, when one of them changes. on_status is called on the Raft thread when the role,
  // term or leader changes.
  std::function<void(const std::string&, const std::string&, const Membership&)> on_members;
  std::function<void(const raft::Core::Status&)> on_status;
};

}  // namespace rqlite::replica

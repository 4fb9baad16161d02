#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/auth/identity.h"
#include "api/http/activity.h"
#include "api/http/counters.h"
#include "api/http/request_cost.h"
#include "api/http/request_memory.h"
#include "api/http/upload.h"
#include "api/monitoring/components.h"
#include "api/monitoring/disk_usage.h"
#include "api/monitoring/samples.h"
#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/base/worker.h"
#include "common/json/json_tree.h"
#include "common/net/message.h"
#include "common/net/websocket.h"
#include "services/requests/statements.h"
#include "storage/command/level.h"
#include "storage/command/user.h"
#include "storage/execution/slow_log.h"
#include "storage/raft/types.h"

namespace rqlite::history {
class Service;
}
namespace rqlite::port {
class Cluster;
}
namespace rqlite::queue {
class WriteQueue;
}
namespace rqlite::requests {
class Requests;
}
namespace rqlite::scrub {
class Scrubber;
}
namespace rqlite::transactions {
class Transactions;
}
namespace rqlite::watch {
class Service;
}
namespace rqlite::replica {
class ClusterMember;
class Database;
class DataDirectory;
class Store;
}  // namespace rqlite::replica

namespace rqlite::http {

// This node, as the functions see it that answer its clients. Outlives all requests.
//
// Thread-safe.
class LocalNode {
 public:
  // What this node reports of itself in lists of members.
  struct Identity {
    std::string api_url;  // "http://host:port", as clients reach it
    std::string version;
  };
  struct Options {
    std::string http_address;                // as clients reach this node, "host:port"
    std::string raft_address;                // as other nodes reach it
    std::string allowed_origin;              // -http-allow-origin: see OriginPolicy
    bool queue_requests_are_atomic = false;  // -write-queue-tx
    bool queues_without_leader = false;      // -write-queue-noleader
    bool captures_changes = false;           // -cdc-config
    std::string copies;                      // -vacuum-into-dir: see refusal()
    std::string database = {};               // -database
    std::string allowed_hosts = {};          // -http-allow-host
    // The highest cluster level that this node supports, or -cluster-level-max.
    std::uint32_t level_max = command::kLevelMax;
    RequestMemory::Options memory = {};
    net::WebSockets::Options websockets = {};
    execution::SlowLog slow_log = {};
    Identity identity;
    // They add to `/status`, `/metrics` and `/debug/vars` what this layer does not know.
    monitoring::Components components;
    // Blocks until a crash cannot lose a loaded database. Null: the data directory keeps it.
    std::function<Status()> back_up_load = nullptr;
  };

  // Who sends a request, for the routes that need more than the check of their permissions.
  class Users {
   public:
    virtual ~Users() = default;
    // A text that only requests with the same name and password have, or with tokens of the same
    // subject and access. The name alone would not do: the user `*` also lets a request with a
    // wrong password in. Empty without a login, and if the node asks for none.
    [[nodiscard]] virtual std::string user_of(const net::Request& request) = 0;
    // The name that the request gives, for lists of clients; empty as above.
    [[nodiscard]] virtual std::string name_of(const net::Request& request) = 0;
    // What every request with SQL must carry: the name that was authenticated, and the limits, as
    // they were when the request was allowed. Empty if the node asks for no login; without limits,
    // also below cluster level 4. A request that neither its route nor may_query() has checked gets
    // limits that allow nothing. Precondition: its headers are valid, or kept.
    [[nodiscard]] virtual command::User sender_of(const net::Request& request) = 0;
    // See auth::Credentials.
    [[nodiscard]] virtual command::User writer_named(std::string_view name) = 0;
    // The authenticated sender of an allowed request, as the subject of a line in the log.
    [[nodiscard]] virtual std::string describe(const net::Request& request) = 0;
    // Whether the sender of an allowed request can write nothing. It must then add no entry to the
    // log either.
    [[nodiscard]] virtual bool only_reads(const net::Request& request) = 0;

    // These two call `then` at once, or later on any thread. Limited users pass both.
    //
    // For a request whose route has not checked it. `then` gets the checked request, which is valid
    // during the call. kInvalid: it lacks the permission. Other errors pass with time.
    virtual void may_query(const net::Request& request,
                           std::function<void(const Result<net::Request>&)> then) = 0;
    // For a checked request.
    virtual void may_write(const net::Request& request, std::function<void(bool)> then) = 0;

    // Decides as the route of `head` would, without logging a refusal. Calls `then` at once, or
    // later on any thread.
    virtual void would_allow(net::Request head, std::function<void(auth::Decision)> then) = 0;
  };

  // `api`, `users` and the clock must outlive *this.
  LocalNode(Options options, net::Handler& api, Users& users, const Clock& clock);

  // Serves requests from these parts from now on. They must outlive the requests.
  struct Parts {
    replica::Store& store;
    queue::WriteQueue& queue;
    port::Cluster& cluster;
    requests::Requests& requests;
    transactions::Transactions& transactions;
    scrub::Scrubber& scrubber;
    history::Service& history;
    watch::Service& live_queries;
  };
  void open(const Parts& parts);
  [[nodiscard]] bool is_open() const { return is_open_; }
  // This node's id at open(), percent-encoded for headers and URLs. Precondition: is_open().
  [[nodiscard]] const std::string& encoded_id() const { return encoded_id_; }
  // The last entry of its log at open(), with the same precondition.
  [[nodiscard]] raft::Index log_end_at_open() const { return log_end_at_open_; }
  // The number of a queued request as clients see it, with the same precondition. It is spaced from
  // level 9 on, because until then the node may go back to a release that cannot read that form.
  [[nodiscard]] std::uint64_t shown_number(std::uint64_t contiguous) const;
  // The three sides of the store. Precondition: is_open().
  [[nodiscard]] replica::Database& database() const;
  [[nodiscard]] replica::ClusterMember& member() const;
  [[nodiscard]] replica::DataDirectory& directory() const;
  // The services, with the same precondition.
  [[nodiscard]] requests::Requests& requests() const { return parts_->requests; }
  [[nodiscard]] transactions::Transactions& transactions() const { return parts_->transactions; }
  [[nodiscard]] scrub::Scrubber& scrubber() const { return parts_->scrubber; }
  [[nodiscard]] history::Service& history() const { return parts_->history; }
  [[nodiscard]] watch::Service& live_queries() const { return parts_->live_queries; }
  // The whole store, for the routes that report on all of it. These three are null until open().
  [[nodiscard]] replica::Store* store() const { return is_open() ? &parts_->store : nullptr; }
  [[nodiscard]] queue::WriteQueue* queue() const { return is_open() ? &parts_->queue : nullptr; }
  [[nodiscard]] port::Cluster* cluster() const { return is_open() ? &parts_->cluster : nullptr; }

  // Shows the figures of `cluster`, even before the store is open. It must outlive the requests.
  void show(port::Cluster& cluster) { shown_cluster_ = &cluster; }
  [[nodiscard]] port::Cluster* shown_cluster() const { return shown_cluster_; }

  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const Clock& clock() const { return clock_; }
  // For a route that answers through another one.
  [[nodiscard]] net::Handler& api() const { return api_; }
  [[nodiscard]] Users& users() const { return users_; }
  [[nodiscard]] Counters& counters() { return counters_; }
  // When the counters were 0.
  [[nodiscard]] WallTime started_at() const { return started_at_; }
  [[nodiscard]] monitoring::SampleWindow& samples() { return samples_; }
  [[nodiscard]] Activity& activity() { return activity_; }
  [[nodiscard]] net::WebSockets& websockets() { return websockets_; }
  // This node's address for clients or, if another node forwarded the request, for other nodes.
  [[nodiscard]] const std::string& served_by(const net::Request& request) const {
    return request.is_forwarded ? options_.raft_address : options_.http_address;
  }

  [[nodiscard]] const RequestMemory& memory() const { return memory_; }
  // What a request of this form takes here, with the present members.
  [[nodiscard]] RequestCost cost(RequestCost::Form form, bool may_write) const;

  // Why the statements must not be written, as text for the client; empty if they may.
  [[nodiscard]] std::string refusal(const requests::Statements& statements) const {
    return requests::refusal(statements, options_.copies);
  }

  // Receives a body that may be too large for memory. Null: the store is not open.
  std::shared_ptr<Upload> new_upload();
  // Precondition for its refresh(): is_open().
  [[nodiscard]] monitoring::DiskMeter& disk() { return disk_; }
  // These wait for a client or the queue, so they take no reader. A client may change dead letters
  // while it reads their list.
  [[nodiscard]] Executor& letter_lister() { return letter_lister_; }
  [[nodiscard]] Executor& letter_changer() { return letter_changer_; }
  // Blocks until the work of these threads is done, and that for uploads and the disk's usage. If
  // the server has stopped, nothing refers to it or to the store afterwards.
  void finish_disk_work() {
    uploads_.finish();
    disk_reader_.finish();
    letter_lister_.finish();
    letter_changer_.finish();
  }

  // The end of the last successful /db/backup.
  void note_backup() { last_backup_ = clock_.wall_now(); }
  [[nodiscard]] std::optional<WallTime> last_backup() const;

 private:
  const Options options_;
  net::Handler& api_;
  Users& users_;
  const Clock& clock_;
  const RequestMemory memory_{options_.memory};
  net::WebSockets websockets_{options_.websockets};
  Counters counters_;
  const WallTime started_at_ = clock_.wall_now();
  monitoring::SampleWindow samples_;
  Activity activity_;
  std::atomic<WallTime> last_backup_{WallTime()};  // the epoch: none
  Worker uploads_{"uploads"};
  // These three are constant once is_open_ is set.
  std::optional<Parts> parts_;
  std::string encoded_id_;
  raft::Index log_end_at_open_;
  std::atomic<bool> is_open_{false};
  // Once set, it stays, or the numbers would go back.
  mutable std::atomic<bool> shows_spaced_numbers_{false};
  std::atomic<port::Cluster*> shown_cluster_{nullptr};
  Worker letter_lister_{"letters-list"};
  Worker letter_changer_{"letters-change"};
  Worker disk_reader_{"disk-usage"};
  monitoring::DiskMeter disk_{[this](bool with_details) {
                                return monitoring::read_disk_usage(parts_->store, with_details);
                              },
                              disk_reader_, clock_};
};

}  // namespace rqlite::http

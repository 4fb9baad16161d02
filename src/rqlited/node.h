#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "api/auth/credentials.h"
#include "api/http/api.h"
#include "api/monitoring/backups.h"
#include "api/monitoring/components.h"
#include "cluster/port/cluster.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/memory_budget.h"
#include "common/net/server.h"
#include "common/net/tls_context.h"
#include "rqlited/captured_changes.h"
#include "rqlited/drain.h"
#include "rqlited/exported_metrics.h"
#include "rqlited/flags/node_options.h"
#include "rqlited/flags/options.h"
#include "rqlited/process_status.h"
#include "rqlited/profiles.h"
#include "rqlited/recorded_history.h"
#include "rqlited/sampled_metrics.h"
#include "rqlited/scheduled_jobs.h"
#include "rqlited/services.h"
#include "rqlited/start/announcements.h"
#include "rqlited/start/clustering.h"
#include "rqlited/start/other_release.h"
#include "rqlited/start/peers_file.h"
#include "rqlited/start/readiness_wait.h"
#include "rqlited/start/second_cluster.h"
#include "rqlited/teardown.h"
#include "rqlited/users_file.h"
#include "rqlited/voter_poll.h"
#include "services/queue/write_queue.h"
#include "services/restore/service.h"
#include "storage/replica/members/identity.h"
#include "storage/snapshot/database_files.h"
#include "storage/sqlite/extensions.h"

namespace rqlite::replica {
class Store;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// A running server, built from all components. Only the main thread uses it, except for add_to().
class Node final : private Drain::Node {
 public:
  explicit Node(Options options) : options_(std::move(options)) {}
  ~Node() override { stop(false); }

  // Serves HTTP, opens the store, and joins a cluster if the options say so. On failure, call
  // stop() before logging the error: the node may have served clients. Long operations poll
  // `stop_is_wanted`, also on other threads.
  Status start(const std::function<bool()>& stop_is_wanted);
  // What start() runs in order, until one fails. stop() works after any of them.
  using Step = std::function<Status()>;
  [[nodiscard]] std::vector<Step> steps_of_start(const std::function<bool()>& stop_is_wanted);

  // After start(): whether the cluster has removed this node. Then stop it and start a new Node,
  // which joins under a new Raft id.
  [[nodiscard]] bool was_removed() const { return was_removed_; }

  // The release that must take over, because this one does not apply the cluster's level. A start
  // then ends early. Stop the node with stop_for_other_release(). On any thread.
  [[nodiscard]] std::optional<OtherRelease> other_release() const { return other_release_; }

  // After a successful start(), which does not wait for an election or the replay of the log.
  [[nodiscard]] ReadinessWait::State readiness();

  // Reloads the credentials file and the keys of tokens, if they have changed. Ignores an invalid
  // file. Also logs refused logins.
  // `is_asked`: log the result even if nothing has changed. Call this often.
  void look_at_users_file(bool is_asked);
  // Only on request, so that no half-edited DELETE runs.
  void reload_jobs() { jobs_.reload(); }

  // Whether this node has found the cluster that it belonged to before it lost its data. Then stop
  // it and start a new Node, which joins that cluster. Call this often; blocks for seconds at most.
  bool has_old_cluster(const std::function<bool()>& stop_is_wanted);

  // See restore::Service::should_step_down(). Call this often.
  void step_down_without_storage();
  // Whether the deployment that took over from this node has failed. Then this node has stopped:
  // start a new one, which takes writes again. Call this often.
  bool resumes_after_handover();

  // Finishes the accepted work (drain.h), and ends all threads (teardown.h). `leaves`: first
  // removes this node from its cluster, if the options say so. Returns false if a queued request
  // may be lost, the storage lacks writes, or the node could not leave. A second call does nothing.
  bool stop(bool leaves);
  [[nodiscard]] bool has_failed_to_leave() const { return has_failed_to_leave_; }
  // Waits for nothing, because the store applies no more entries. Queued requests go to the spool.
  void stop_for_other_release();

  // Adds the ports, their TLS, and discovery to /status and /metrics. On any thread, while the node
  // serves HTTP.
  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;

 private:
  Status read_peers();
  Status needs_earlier_release(const std::string& why);
  Status prepare_restore();
  Status open_api();
  // The components that report on themselves, in the order of their lines in /metrics.
  [[nodiscard]] monitoring::Components monitored() const;
  Status serve_http();
  // A node without data may be a member that lost its disk. It must not bootstrap a second cluster.
  Status look_for_old_cluster(const std::function<bool()>& stop_is_wanted);
  // Refuses a harmful recovery, and a copy of a running member's data directory.
  Status check_data_with_peers(const std::function<bool()>& stop_is_wanted);
  Status open_tls();
  // Creates and locks the data directory, and fills its folder of extensions.
  Status take_directory();
  Status open_cluster();
  // Checks whether the node was started with this data before, and logs it.
  void see_what_is_there();
  // Whether this node may found a cluster alone, or through discovery. After a removal or a loss of
  // data, it joins one instead.
  [[nodiscard]] bool may_found() const { return !waits_after_removal_ && peers_.join.empty(); }
  // How many nodes found a cluster together, if this node is new; 0: it only joins.
  [[nodiscard]] std::uint64_t founders() const;
  // Whether this node, if it is new, founds a cluster by itself.
  [[nodiscard]] bool founds() const;
  Status open_store();
  // Gives clients and other nodes access to the store.
  Status open_to_all();
  void sample_metrics();
  void export_metrics();
  void finish_start();
  // Compares the databases of all members as soon as there is a scrubber. On any thread.
  void start_scrub(const scrub::Scrubber::Done& done);
  [[nodiscard]] queue::Spooler::Options spooler_options() const;
  void open_queue(queue::SequenceNumbers numbers, std::unique_ptr<queue::Spooler> spooler);
  Status open_discovery();
  Status get_into_cluster(const std::function<bool()>& stop_is_wanted);
  // Moves the data of a removed node aside. forget_put_away() deletes it once the cluster has sent
  // this node all of its data again.
  Status put_away_if_removed();
  void forget_put_away();

  // It is unknown which of the last writes are on disk, and no destructor can change that.
  [[noreturn]] static void fail_hard(const Status& why);
  bool stop(const Drain::Options& options, bool completes_archive);
  bool leads() override;
  bool has_leader() override;
  bool is_member() override;
  bool has_other_voters() override;
  bool votes() override;
  Drain::OtherVoters ask_other_voters() override;
  Drain::Queued drain_queue(Nanos timeout) override;
  void drain_clients(Nanos timeout) override;
  bool leave() override;
  void transfer_leadership() override;

  const Options options_;
  const snapshot::DatabaseFiles paths_{options_.data_directory};
  const SystemClock clock_;
  const ProcessStatus process_{clock_};
  MemoryBudget budget_{request_bytes_max(options_)};

  Teardown teardown_;
  VoterPoll voter_poll_;
  OpenFiles shares_;
  Profiles profiles_{clock_};
  ReloadStates reload_states_;
  std::optional<UsersFile> users_file_;
  std::optional<TokenKeysFile> token_keys_file_;
  std::optional<snapshot::DirectoryLock> lock_;  // until the store takes it
  sqlite::ConnectionSettings connection_;        // only the extensions
  std::stop_source start_stop_;
  PeersFile peers_;
  // If this node bootstraps a cluster alone. A handover needs the ID before the store opens.
  const std::string new_cluster_id_ = replica::make_cluster_id();
  bool is_new_ = false;  // the data directory belongs to no cluster
  bool has_cluster_ = false;
  std::atomic<bool> has_started_{false};
  bool has_stopped_ = false;
  bool has_failed_to_leave_ = false;
  bool was_removed_ = false;
  std::atomic<std::optional<OtherRelease>> other_release_;
  bool waits_after_removal_ = false;  // must not found a cluster until it has rejoined

  // Destroyed from the last to the first, after stop(). The server outlives the store and the
  // queue, because their replies refer to its connections.
  std::unique_ptr<http::Api> api_;
  std::unique_ptr<net::TlsContext> tls_;  // null: plain HTTP
  CapturedChanges changes_;
  RecordedHistory history_{options_, clock_};
  NodeTls node_tls_;
  std::unique_ptr<net::Server> server_;
  std::unique_ptr<replica::Store> store_;
  std::unique_ptr<port::Cluster> cluster_;
  std::unique_ptr<Services> services_;
  std::atomic<scrub::Scrubber*> scrubber_{nullptr};  // that of services_, for the store's threads
  std::unique_ptr<queue::WriteQueue> queue_;
  std::unique_ptr<Discovery> discovery_;  // null: no -disco-mode
  Clustering* clustering_ = nullptr;      // set while get_into_cluster() runs
  restore::Service restore_{
      restore_context(options_, clock_, connection_, start_stop_.get_token())};
  const monitoring::Backups monitored_backups_{restore_, clock_};
  ExportedMetrics exported_{options_, clock_};
  std::optional<SampledMetrics> samples_;
  ScheduledJobs jobs_{options_.jobs, options_.vacuum_into_dir, clock_, reload_states_};
  SecondCluster second_cluster_;
};

}  // namespace rqlite::rqlited

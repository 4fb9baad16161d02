#include "deployments/container.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "common/base/pause.h"
#include "common/base/thread.h"
#include "fakes/sim_vfs.h"
#include "rqlited/drain.h"
#include "services/history/recorder.h"
#include "services/restore/service.h"
#include "storage/command/request.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"

namespace rqlite::deployments {
namespace {

using namespace std::chrono_literals;

constexpr const char* kDirectory = "/data";
constexpr const char* kStorageFile = "/storage.json";

Bytes request_of(const std::vector<std::string>& statements, BytesView key = {}) {
  Bytes batch;
  {
    command::RequestBuilder request(batch, {}, key);
    for (const std::string& sql : statements) request.begin_statement(sql);
  }
  return batch;
}

// A queued write may be delivered again after a crash.
Bytes insert_once(const std::string& row) {
  // Volume::has() must find the row, and not only its key.
  return request_of({"CREATE TABLE IF NOT EXISTS t(a)",
                     "INSERT INTO t SELECT '" + row + "' EXCEPT SELECT a FROM t"},
                    "key of " + row.substr(1));
}

}  // namespace

bool Volume::has(const std::string& text, const std::string& folder) {
  if (std::ranges::count(spool, text) > 0) return true;
  const Result<std::vector<std::string>> names = files.list(folder);
  return names.ok() && std::ranges::any_of(*names, [&](const std::string& name) {
           const std::string path = folder + "/" + name;
           const Result<Bytes> content = files.read_file(path);
           return content.ok() ? content->find(text) != Bytes::npos : has(text, path);
         });
}

// Follows rqlited::Node: the same calls, in the same order.
class Container::Node final : private rqlited::Drain::Node {
 public:
  explicit Node(Container& container)
      : container_(container),
        files_(container.volume().files),
        connection_{.base_vfs = vfs_.name()},
        service_({.files = files_,
                  .clock = clock_,
                  .connection = connection_,
                  .environment = process_environment(),
                  .stop = container.stop_.get_token(),
                  .release = "test",
                  .directory = kDirectory,
                  .backup_file = kStorageFile,
                  .restore_file = kStorageFile,
                  .connect = [&container](Pause& pause) -> backup::Send {
                    return [&container, &pause](const curl::Request& request) {
                      return container.setup_.bucket.send(request, container.link_, pause);
                    };
                  }}) {
    container_.node_ = this;
  }
  ~Node() override { container_.node_ = nullptr; }
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  Status start() {
    RETURN_IF_ERROR(files_.make_directories(kDirectory));
    RETURN_IF_ERROR(replica::make_fresh_start(files_, paths_).status());
    RETURN_IF_ERROR(service_.prepare_backups());
    RETURN_IF_ERROR(files_.make_directories(paths_.raft()));
    const Result<raft::RaftId> id = replica::read_or_make_raft_id(files_, paths_);
    if (!id.ok()) return id.error();
    had_cluster_ = replica::has_data(files_, paths_);
    RETURN_IF_ERROR(service_.prepare_restore(*id, !had_cluster_));
    const std::string cluster = replica::make_cluster_id();
    if (!had_cluster_) RETURN_IF_ERROR(service_.download(cluster));
    RETURN_IF_ERROR(open_store(cluster));
    service_.open(
        {*store_, *recorder_, [](bool) {}, [this](const std::string& why) { held_back_ = why; },
         [this](const std::string& why) { ended_ = why; }, [this] { return !spool().empty(); }});
    queue_ = Thread("queue", [this] { keep_delivering(); });
    has_clients_ = true;
    client_ = Thread("client", [this] { keep_writing(); });
    replica::ClusterMember& member = store_->member();
    if (service_.has_backup()) {
      member.found(cluster, {{member.raft_id(), {"n1", "localhost:4002"}}}, true, true,
                   command::kLevelMax);
    }
    service_.start();
    if (member.waits() || store_->view().awaits_backup()) return {};
    log("rqlited", "this node has cluster {}", member.cluster_id());
    return replica::forget_put_away(files_, paths_, member.cluster_id()).status();
  }

  bool resumes() { return *service_.resumes(); }

  bool stop(bool completes_archive) {
    rqlited::Drain::Archive* const archive = completes_archive ? service_.begin_stop() : nullptr;
    Pause sleeper(clock_);
    const bool is_complete = !store_ || rqlited::Drain(*this, archive, clock_, sleeper, {}).run();
    const bool has_left_nothing = service_.end_stop(is_complete, had_cluster_);
    service_.stop();
    if (recorder_) recorder_->stop();
    if (store_) store_->close(10s);
    history_.join();
    return is_complete && has_left_nothing;
  }

  [[nodiscard]] const std::string& refusal() const { return ended_.empty() ? held_back_ : ended_; }
  [[nodiscard]] bool takes_writes() const { return has_clients_ && refusal().empty(); }

  // Nullopt after an error.
  std::optional<command::RequestResult> write(Bytes request) {
    const Awaited<Result<replica::Applied>> applied;
    store_->database().write(std::move(request), replica::on_outcome(applied.taker()));
    Result<replica::Applied> outcome = applied.get();
    if (!outcome.ok() || !outcome->results.front().ok()) return std::nullopt;
    return std::move(outcome->results.front());
  }

 private:
  Status open_store(const std::string& cluster) {
    recorder_.emplace(
        history::Recorder::Options{.directory = kDirectory,
                                   .engine = *history::Engine::of("test", connection_, files_),
                                   .retention = history::Recorder::kDefaultRetention},
        files_, clock_);
    replica::Store::Options options;
    options.directory = kDirectory;
    options.node_id = "n1";
    options.raft_address = "localhost:4002";
    options.connection = connection_;
    options.consensus.log_segment_bytes = 64 << 10;
    // A node that is alone needs no ticks, and they would take most of the test's time.
    options.consensus.heartbeat_timeout = options.consensus.election_timeout = 100s;
    options.consensus.lease_timeout = options.consensus.commit_timeout = 50s;
    options.observer = &*recorder_;
    options.founds = !had_cluster_ && !service_.has_backup();
    options.new_cluster_id = cluster;
    // The lock is the operating system's, and a crashed container never releases it.
    auto lock = snapshot::DirectoryLock::take(
        fmt::format("{}/{}", container_.setup_.locks, container_.id()));
    if (!lock.ok()) return lock.error();
    auto opened = replica::Store::open(std::move(options), files_, clock_, std::move(*lock));
    if (!opened.ok()) return opened.error();
    store_ = std::move(*opened);
    history_ = Thread("history", [this] {
      while (recorder_->wait()) (void)recorder_->work();
    });
    return {};
  }

  // SQL takes no simulated time, so this stands in for a slow statement.
  void occupy_writer(Nanos time) {
    store_->database().on_writer([time](const Result<execution::Writer*>& writer) {
      if (writer.ok()) scheduler::sleep(time);
    });
  }

  void keep_writing() {
    const Setup& setup = container_.setup_;
    while (client_pause_.sleep(any_time(setup.random, 0s, 2 * setup.writes_apart))) {
      if (!takes_writes()) continue;
      const std::string row = fmt::format("(row {} of {})", ++container_.rows_, container_.id());
      if (setup.random.chance(0.4)) {
        queue_pause_.change([&] { spool().push_back(row); });
      } else {
        if (setup.random.chance(0.2)) occupy_writer(any_time(setup.random, 0s, 4s));
        if (!write(insert_once(row))) continue;
      }
      setup.on_acknowledged(container_, row);
    }
  }

  // As the write queue: also what an earlier start has left, and while the node refuses clients.
  void keep_delivering() {
    while (queue_pause_.wait([this] { return !spool().empty(); }, TimePoint::max()) &&
           queue_pause_.sleep(any_time(container_.setup_.random, 0s, 1s))) {
      const std::uint64_t number = ++container_.volume().batches;
      const command::StreamPlace place{store_->member().raft_id().value(), number, number};
      const Awaited<Status> done;
      store_->database().write(insert_once(spool().front()), place, replica::on_done(done.taker()));
      if (done.get().ok()) spool().erase(spool().begin());
    }
  }
  std::vector<std::string>& spool() { return container_.volume().spool; }

  bool leads() override { return store_->member().is_leader(); }
  bool has_leader() override { return store_->member().has_leader(); }
  bool is_member() override {
    return store_->member().membership().contains(store_->member().raft_id());
  }
  bool has_other_voters() override { return false; }
  bool votes() override { return is_member(); }
  rqlited::Drain::OtherVoters ask_other_voters() override { return {}; }
  rqlited::Drain::Queued drain_queue(Nanos /*timeout*/) override {
    store_->begin_stop();
    client_pause_.stop();
    client_.join();
    has_clients_ = false;
    for (int looks = 0; !spool().empty() && looks < 100; looks++) scheduler::sleep(100ms);
    queue_pause_.stop();
    queue_.join();
    using enum rqlited::Drain::Queued;
    return spool().empty() ? kStored : kSpooled;
  }
  void drain_clients(Nanos /*timeout*/) override {}
  bool leave() override { return true; }
  void transfer_leadership() override {}

  Container& container_;
  FileSystem& files_;
  const Clock& clock_ = system_clock();
  const snapshot::DatabaseFiles paths_{kDirectory};
  const SimVfs vfs_{files_};
  const sqlite::ConnectionSettings connection_;
  std::optional<history::Recorder> recorder_;
  std::unique_ptr<replica::Store> store_;
  restore::Service service_;
  bool had_cluster_ = false;
  bool has_clients_ = false;
  std::string held_back_;
  std::string ended_;
  Pause client_pause_{clock_};
  Pause queue_pause_{clock_};
  Thread history_;
  Thread queue_;
  Thread client_;
};

Container::Container(Setup setup)
    : setup_(std::move(setup)), group_(scheduler::start_group([this] {
        exit_status_ = run();
        life_ = Life::kExited;
        log("rqlited", "exits with status {}", *exit_status_);
        setup_.on_exit(*this);
      })) {}

// Follows main().
int Container::run() {
  CHECK(volume().files.replace_file(kStorageFile, setup_.storage_file).ok());
  Pause pause(system_clock());
  const std::stop_callback on_stop(stop_.get_token(), [&pause] { pause.stop(); });
  while (true) {
    Node node(*this);
    if (const Status started = node.start(); !started.ok()) {
      log("rqlited", "{}", started.text());
      node.stop(/*completes_archive=*/true);
      return 1;
    }
    do {
      if (!pause.sleep(1s)) return node.stop(/*completes_archive=*/true) ? 0 : 1;
    } while (!node.resumes());
    node.stop(/*completes_archive=*/false);
  }
}

void Container::kill() {
  scheduler::suspend(group_);
  life_ = Life::kCrashed;
}

void Container::pause() {
  scheduler::suspend(group_);
  life_ = Life::kPaused;
}

void Container::resume() {
  scheduler::resume(group_);
  life_ = Life::kRunning;
  link_.disturbed_until = std::max(link_.disturbed_until, scheduler::elapsed());
}

bool Container::takes_writes() const {
  return life_ == Life::kRunning && node_ != nullptr && node_->takes_writes();
}

std::string Container::refusal() const { return node_ == nullptr ? "" : node_->refusal(); }

std::vector<std::string> Container::lacks(const std::vector<std::string>& rows) {
  std::vector<std::string> statements{"CREATE TABLE IF NOT EXISTS t(a)"};
  for (const std::string& row : rows) statements.push_back("DELETE FROM t WHERE a = '" + row + "'");
  const std::vector<command::StatementResult> deleted =
      node_->write(request_of(statements)).value().statements;
  CHECK(deleted.size() == statements.size());
  std::vector<std::string> lacking;
  for (std::size_t i = 0; i < rows.size(); i++) {
    CHECK(deleted[i + 1].rows_affected <= 1);
    if (deleted[i + 1].rows_affected == 0) lacking.push_back(rows[i]);
  }
  return lacking;
}

bool Container::knows_key_of(const std::string& row) {
  return node_->write(insert_once(row)).value().key == command::RequestResult::Key::kReplayed;
}

}  // namespace rqlite::deployments

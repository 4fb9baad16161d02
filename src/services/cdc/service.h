#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/thread.h"
#include "common/curl/client.h"
#include "services/cdc/change_queue.h"
#include "services/cdc/config.h"
#include "services/cdc/transmitter.h"

namespace rqlite::cdc {

// Change data capture: keeps the changed rows of all log entries, and sends them to a receiver
// while this node leads.
//
// Thread-safe. Its own thread, "cdc", reads the queue and sends. Stop: stop(), which ends a request
// in progress.
class Service {
 public:
  struct Options {
    Config config;
    std::string directory;  // of the queue
    std::string node_id;
  };

  // The arguments must outlive the service.
  static Result<std::unique_ptr<Service>> open(Options options, FileSystem& files,
                                               const Clock& clock);
  ~Service() { stop(); }
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // Takes the changed rows; see replica::ChangeSink.
  [[nodiscard]] ChangeQueue& queue() { return *queue_; }
  // See ChangeQueue::erase().
  Status erase(raft::Index erasure);

  // Starts to send. `members` must exist until stop().
  void start(OtherMembers& members) EXCLUDES(mutex_);
  void stop() EXCLUDES(mutex_);

  // Call whenever this node begins or ceases to lead.
  void set_leads(bool leads) EXCLUDES(mutex_);

  // Call before this node leads.
  void set_cluster_id(const std::string& id) EXCLUDES(mutex_);

  // Call when the cluster has other voters than before. They hear at once what this node knows.
  void voters_changed() EXCLUDES(mutex_);

  // The leader says how far it is.
  void note(const OtherMembers::Progress& progress) EXCLUDES(mutex_);
  // The leader asks for the changes after `sent`; see ChangeQueue::missed_after(). Calls `then` on
  // the service's thread.
  using Then = std::function<void(const Result<MissedChanges>&)>;
  void ask(const Position& sent, Then then) EXCLUDES(mutex_);

  struct Report {
    std::string node_id;
    std::string directory;
    std::string endpoint;  // without its secrets
    std::string service_id;
    std::uint64_t delivered = 0;
    std::uint64_t length = 0;  // requests that the waiting changes need
    bool leads = false;
    std::optional<Gap> awaited;  // see Transmitter
    // Under the names of rqlite's debug variables.
    std::vector<std::pair<const char*, std::uint64_t>> counters;
  };
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  struct Question {
    Position sent;
    Then then;
  };

  Service(Options options, const Clock& clock);

  void run() EXCLUDES(mutex_);
  void on_added() EXCLUDES(mutex_);

  const Options options_;
  const Clock& clock_;
  Pause pause_{clock_};
  std::unique_ptr<Receiver> receiver_;
  std::unique_ptr<ChangeQueue> queue_;
  std::unique_ptr<Transmitter> transmitter_;  // set by start(), used by the thread

  Mutex mutex_;
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool leads_ GUARDED_BY(mutex_) = false;
  bool voters_changed_ GUARDED_BY(mutex_) = false;
  std::string cluster_id_ GUARDED_BY(mutex_);
  std::vector<Question> questions_ GUARDED_BY(mutex_);

  Thread thread_;
};

}  // namespace rqlite::cdc

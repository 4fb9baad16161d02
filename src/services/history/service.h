#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/base/thread.h"
#include "common/base/worker.h"
#include "services/history/catalog.h"
#include "services/history/eraser.h"
#include "services/history/jobs.h"
#include "services/history/past_state.h"
#include "services/history/progress.h"
#include "services/history/recorder.h"
#include "services/history/state_cache.h"

namespace rqlite::history {

// History on a running node: drives the recorder, and runs the jobs that read the past.
//
// Threads: any. The thread `history` does the recorder's work, `history-sweep` deletes past states,
// and each job has a thread `history-job`.
class Service {
 public:
  // What a job may use, on its own thread. All calls block, and fail once the job is cancelled.
  class Context {
   public:
    ~Context();
    Context(const Context&) = delete;
    Context& operator=(const Context&) = delete;

    [[nodiscard]] Progress& progress() const { return *progress_; }
    [[nodiscard]] Recorder& recorder() const { return service_.recorder_; }
    Result<Catalog> catalog();
    // As Catalog::resolve().
    Result<Point> resolve(const Target& target);

    // The state lasts until the next open() or the job's end: close all connections to it before.
    // Later jobs reuse it, so only advance() may change it.
    Result<PastState*> open(Point point, bool inexact);
    // Like open(), but only if an earlier job has left this very state. Otherwise null.
    PastState* reopen(Point point, bool inexact);
    // As PastState::advance(), for the state of open().
    Status advance(Point point);
    // Like open(), but lets the next job begin. The job must not open or advance a state
    // afterwards.
    Result<PastState*> open_to_read(Point point, bool inexact);

    // Whether a call has failed because this node's history lacks what was asked for.
    [[nodiscard]] bool has_missed() const { return has_missed_; }

   private:
    friend class Service;
    Context(Service& service, std::uint64_t id, std::shared_ptr<Progress> progress, bool may_open)
        : service_(service), id_(id), progress_(std::move(progress)), may_open_(may_open) {}
    Result<PastState*> open_for(StateCache::Use use, Point point, bool inexact);
    void note(const Status& status) { has_missed_ = status.code() == Code::kInvalid; }

    Service& service_;
    const std::uint64_t id_;
    const std::shared_ptr<Progress> progress_;
    bool may_open_;
    bool has_missed_ = false;
  };
  using Job = std::move_only_function<void(Context&)>;

  struct Options {
    std::string directory;  // the data directory
    StateCache::Options states;
    std::function<void()> request_snapshot;  // must not block
    Eraser* eraser = nullptr;  // for the files outside of history; it must outlive the service
  };

  // The last three must outlive it.
  Service(Options options, Recorder& recorder, FileSystem& files, const Clock& clock);
  ~Service();

  // Runs one job at a time. Unless this fails, as in Jobs::submit(), `job` is called once. If it is
  // cancelled while it waits, it is called out of turn, only to report that. An erasure cancels it.
  // A job in the lane kLists does not wait for the others, and must not open a state.
  Status submit(std::string description, std::string user, std::shared_ptr<Progress> progress,
                Job job, Jobs::Lane lane = Jobs::Lane::kStates);

  [[nodiscard]] Jobs& jobs() { return jobs_; }
  [[nodiscard]] Recorder& recorder() const { return recorder_; }

  // Ok if nothing is left on the disk of what was erased up to `report`. Otherwise names what the
  // erasure waits for.
  [[nodiscard]] Status erasure_state(const Recorder::Report& report);

  // Cancels the jobs, and deletes the past states, that must not stay. Does not block. The service
  // does that by itself about once a second. `then` is called on its thread.
  void sweep(std::move_only_function<void()> then);

  // Ends the thread `history`, so that no more snapshots are requested, and cancels all jobs.
  void stop();
  // Blocks until the jobs and sweeps have ended.
  void join();

 private:
  void run();

  const Options options_;
  Recorder& recorder_;
  FileSystem& files_;
  StateCache states_;
  Jobs jobs_;
  std::atomic<bool> is_sweeping_{false};
  Worker sweeper_{"history-sweep"};
  Thread thread_;
};

}  // namespace rqlite::history

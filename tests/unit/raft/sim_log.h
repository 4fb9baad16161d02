#pragma once

#include <memory>

#include "common/base/file_system.h"
#include "common/base/random.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "raft/log_model.h"
#include "raft/raft_checker.h"
#include "raft/watched_log.h"
#include "storage/raft/core.h"
#include "storage/raft/segment_log.h"

namespace rqlite::raft {

// Of a simulated member, which ticks about every 50 ms. The simulation adds the limits in bytes.
Core::Options sim_core_options(RaftId id, Random& random);

// The log of a simulated member, with the core that was started from it. The model and the checker
// hear of everything that is written.
struct SimLog {
  std::unique_ptr<SegmentLog> log;
  std::unique_ptr<WatchedLog> watched;
  std::unique_ptr<Core> core;
  bool was_torn = false;  // the last crash left a batch that was written in part

  // Opens the log on `files` behind `snapshot`. It must hold what `model` says. All must outlive
  // the result.
  static Result<SimLog> open(const Core::Options& core, const SegmentLog::Options& log,
                             const Snapshot& snapshot, FileSystem& files, Executor& executor,
                             LogModel& model, RaftChecker& checker);
  void close();
};

}  // namespace rqlite::raft

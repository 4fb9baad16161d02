#pragma once

#include <atomic>
#include <memory>

#include "api/monitoring/writers.h"
#include "common/base/clock.h"
#include "common/json/json_tree.h"
#include "rqlited/flags/options.h"
#include "services/history/recorder.h"
#include "services/history/service.h"
#include "services/undo/commit/sweeper.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {

// -history: connects the recorder and its service to the store, which it must outlive.
//
// Threads: the main thread; add_to() on any.
class RecordedHistory {
 public:
  // Both must outlive it.
  RecordedHistory(const Options& options, const Clock& clock) : options_(options), clock_(clock) {}
  ~RecordedHistory();

  // Creates the recorder, as the observer of the store that is about to open.
  Status observe(replica::Store::Options& store);
  // After observe(). It also exists if history is off.
  [[nodiscard]] history::Recorder& recorder() const { return *recorder_; }

  history::Service& start(replica::Store& store, history::Eraser::Options erased);
  // The steps of a stop: the first before the node waits for its clients, the second before the
  // store closes, the third while the store and the servers still exist.
  void cancel_jobs();
  void stop();
  void join();

  void add_to(json::JsonTree& tree) const;
  void add_to(monitoring::MetricsText& text) const;

 private:
  const Options& options_;
  const Clock& clock_;
  std::unique_ptr<history::Recorder> recorder_;
  std::unique_ptr<history::Eraser> eraser_;
  std::unique_ptr<history::Service> service_;
  std::unique_ptr<undo::Sweeper> sweeper_;
  std::atomic<bool> has_started_{false};
};

}  // namespace rqlite::rqlited

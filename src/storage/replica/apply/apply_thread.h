#pragma once

#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "storage/raft/state_machine.h"
#include "storage/replica/apply/applier.h"

namespace rqlite::replica {

// The thread that applies entries: calls an applier's work() whenever there is some. During an
// inline commit, it wakes the committing thread instead.
class ApplyThread final : public raft::StateMachine {
 public:
  // All must outlive *this.
  ApplyThread(Applier& applier, const Clock& clock, Applier::Listener& listener);
  ~ApplyThread() override;

  void apply(std::vector<raft::Committed> entries) override EXCLUDES(mutex_);
  [[nodiscard]] bool accept_inline() override EXCLUDES(mutex_);
  void apply_inline() override EXCLUDES(mutex_);
  // Blocks until the snapshot is installed that was passed to Applier::expect().
  Status restore(const raft::Snapshot& snapshot) override EXCLUDES(mutex_);
  void snapshot_wanted() override { listener_.on_snapshot_wanted(); }
  [[nodiscard]] Status stalled() override { return applier_.stalled(); }
  [[nodiscard]] bool is_disk_full() override { return applier_.is_disk_full(); }
  [[nodiscard]] std::uint64_t free_bytes() override { return applier_.free_bytes(); }
  void status_changed(const raft::Core::Status& status) override { listener_.on_status(status); }

  // There is something to do that only the machine or the listener knows. From any thread.
  void wake();
  // See Applier::run_between(). From any thread.
  void run_between(Applier::Job job);
  // Applies the remaining entries, unless the disk is full, and ends the thread. Waits for an
  // inline commit that is under way.
  void stop() EXCLUDES(mutex_);

 private:
  // The steps of an inline commit. There is one at a time.
  enum class Inline { kNone, kAwaitsCommit, kApplies };

  void run() EXCLUDES(mutex_);
  void wait() EXCLUDES(mutex_);
  void notify() EXCLUDES(mutex_);

  Applier& applier_;
  const Clock& clock_;
  Applier::Listener& listener_;

  // What the thread and restore() wait for is the applier's, which locks by itself.
  Mutex mutex_;
  CondVar changed_;         // there may be work
  CondVar worked_;          // some work is done
  CondVar inline_changed_;  // inline_ has changed
  Inline inline_ GUARDED_BY(mutex_) = Inline::kNone;

  Thread thread_;
};

}  // namespace rqlite::replica

#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/inline_commit.h"
#include "common/base/mutex.h"
#include "common/base/thread.h"
#include "common/base/worker.h"
#include "storage/raft/driver.h"
#include "storage/raft/update_schedule.h"

namespace rqlite::raft {

// Owns the Raft thread, which collects events from all threads and passes them to the driver.
//
// Group commit without a timer: events that arrive during one round are handled in the next, with a
// single sync.
//
// A turn takes all waiting events, runs a round, and sets the timers. One thread at a time takes a
// turn, and usually it is the Raft thread. But if that sleeps and nothing waits, the turn for a
// small proposal or message is offered to the thread that brings it (base/inline_commit.h). The
// driver cannot tell the difference. Afterwards that thread wakes the Raft thread if more has
// arrived. If it has brought a proposal and has nothing else to do, it also applies the entry,
// after the turn: see "Inline commit" in ARCHITECTURE.md.
//
// Threads: all methods but the constructor may be called from any thread. Stop: stop() fails
// everything that waits, then joins; later proposals fail too. The destructor calls stop().
class DriverThread {
 public:
  struct Options {
    std::chrono::nanoseconds tick;
    std::chrono::nanoseconds update_delay{0};  // see UpdateSchedule
    // How long a proposal may wait for the driver to take it; 0: without limit.
    std::chrono::nanoseconds patience{0};
    const Clock& clock = system_clock();
  };

  // `driver` must outlive *this, and from now on only turns may use it. `reader` reads
  // old entries for it, and must have finished all its jobs when *this is destroyed. `on_failure`
  // is called once, in a turn, when the driver fails: the node cannot continue.
  DriverThread(Driver& driver, Executor& reader, Options options,
               std::function<void(const Status&)> on_failure);
  ~DriverThread();
  DriverThread(const DriverThread&) = delete;
  DriverThread& operator=(const DriverThread&) = delete;

  void propose(std::unique_ptr<Proposal> proposal) EXCLUDES(mutex_);
  // Fails the waiting proposals whose time is up at `now`, even if the Raft thread is blocked in a
  // round by a slow disk. They are not in the log and never will be.
  void expire(TimePoint now) EXCLUDES(mutex_);
  void read(std::vector<std::unique_ptr<Read>> reads) EXCLUDES(mutex_);
  void deliver(Bytes message) EXCLUDES(mutex_);
  void applied(Index index) EXCLUDES(mutex_);
  void stop() EXCLUDES(mutex_);
  // For rarer events. Runs `what` on the Raft thread before its next round. Returns false if the
  // thread has stopped and will not run it.
  bool call(std::function<void(Driver&)> what) EXCLUDES(mutex_);

  // As of the last round.
  [[nodiscard]] Core::Status status() EXCLUDES(mutex_);
  [[nodiscard]] Index last_command() EXCLUDES(mutex_);
  [[nodiscard]] bool can_write() EXCLUDES(mutex_);
  [[nodiscard]] bool is_majority_full() const { return is_majority_full_; }
  [[nodiscard]] std::uint64_t majority_free_bytes() const { return majority_free_bytes_; }
  [[nodiscard]] bool is_stuck() EXCLUDES(mutex_);

 private:
  struct Waiting {
    std::unique_ptr<Proposal> proposal;
    TimePoint until;
  };
  struct Inbox {
    std::vector<Waiting> proposals;  // ordered by `until`
    std::vector<std::unique_ptr<Read>> reads;
    std::vector<Bytes> messages;
    std::vector<std::function<void(Driver&)>> calls;
    Index applied;
    std::size_t bytes = 0;  // of the proposals and messages
    bool any = false;
  };

  // Notes that an event of this size is in the inbox. Returns whether the Raft thread must be
  // woken.
  bool needs_thread(std::size_t bytes) REQUIRES(mutex_);
  void run() EXCLUDES(turn_mutex_, mutex_);
  // Waits until a turn is due. Returns false to stop.
  bool wait() EXCLUDES(mutex_);
  // The work that another thread was offered.
  void work_inline(InlineCommit::Time time) EXCLUDES(turn_mutex_, mutex_);
  // Leaves the turn to the Raft thread if much has come. Returns whether the state machine has
  // accepted an inline commit, which is offered only if `may_apply`.
  bool take_offered_turn(bool may_apply) EXCLUDES(turn_mutex_, mutex_);
  Inbox begin_turn() REQUIRES(turn_mutex_, mutex_);
  void finish_turn(Inbox& inbox) REQUIRES(turn_mutex_) EXCLUDES(mutex_);
  void take_in(Inbox& inbox) REQUIRES(turn_mutex_);
  void run_round() REQUIRES(turn_mutex_) EXCLUDES(mutex_);

  // Constant after construction.
  const Options options_;
  const std::function<void(const Status&)> on_failure_;
  StateMachine& machine_;

  std::atomic<bool> is_majority_full_{false};                   // each write asks
  std::atomic<std::uint64_t> majority_free_bytes_{UINT64_MAX};  // likewise

  Mutex turn_mutex_;  // held during a turn; taken before mutex_
  Driver& driver_ GUARDED_BY(turn_mutex_);
  bool reported_ GUARDED_BY(turn_mutex_) = false;
  TimePoint tick_due_ GUARDED_BY(turn_mutex_);
  UpdateSchedule updates_ GUARDED_BY(turn_mutex_);

  Mutex mutex_;
  CondVar changed_;  // inbox_.any or stopping_ was set, or due_ is before sleeps_until_
  TimePoint due_ GUARDED_BY(mutex_);                          // the next turn without an event
  std::optional<TimePoint> sleeps_until_ GUARDED_BY(mutex_);  // nullopt: the Raft thread is awake
  bool is_in_turn_ GUARDED_BY(mutex_) = false;
  bool was_turn_short_ GUARDED_BY(mutex_) = true;  // the last one
  Inbox inbox_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;  // the thread accepts no more events
  Core::Status status_ GUARDED_BY(mutex_);
  Index last_command_ GUARDED_BY(mutex_);
  bool can_write_ GUARDED_BY(mutex_) = true;
  bool is_stuck_ GUARDED_BY(mutex_) = false;
  bool holding_back_ GUARDED_BY(mutex_) = false;

  Thread thread_;
};

}  // namespace rqlite::raft

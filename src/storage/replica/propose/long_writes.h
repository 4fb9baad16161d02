#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/execution/run_ahead.h"
#include "storage/raft/types.h"
#include "storage/replica/propose/deferred_write.h"
#include "storage/replica/propose/write_gate.h"
#include "storage/replica/propose/write_plan.h"

namespace rqlite::replica {

// The leader's side of open entries. It holds the gate from a write's open entry until it has
// proposed the next entry, which decides:
//
//   the request has finished in time, and fits   Keep
//   it was cancelled, or has used up its steps   a refused request with its origin or place
//   it is not queued, and the node had an error  likewise
//   its time is up                               another open entry, without its slow statements
//   any other end                                the next entry of any kind
//
// Only this object ever proposes the Keep. Until it has, a failed write is certainly not stored.
//
// Thread-safe; nothing blocks.
class LongWrites {
 public:
  // None of the functions may block.
  struct Parts {
    WriteGate& gate;
    WriteGate::Destination propose_now;  // past the gate
    std::function<command::Header()> make_header;
    std::function<Status()> leads;  // as in ClusterView
    std::function<Resources()> measure;
    const Clock& clock;
  };

  explicit LongWrites(Parts parts) : parts_(std::move(parts)) {}
  ~LongWrites();

  // Proposes the only request of `write` as an open entry: at once with a `hold`, else in its turn.
  void open(DeferredWrite write, WritePlan plan, WriteGate::Hold hold = nullptr) EXCLUDES(mutex_);
  // Whether a request with the same SQL, apart from its values, was long when it last ran. Says so
  // once for each such run, so that a rare long run does not open thousands of short ones.
  bool was_long(BytesView request) EXCLUDES(mutex_);

  // `index` is 0 until the request runs.
  using Match = std::function<bool(raft::Index index, BytesView request)>;
  // Cancels the open write if it matches, and calls `done` once its refusal is applied. Returns
  // false, and does not call `done`, if none matches.
  bool cancel(const Match& match, std::move_only_function<void(const Status&)> done)
      EXCLUDES(mutex_);

  // Call it several times a second.
  void look() EXCLUDES(mutex_);

 private:
  struct Attempt;
  class OpenEntry;
  // A write, and the right to propose the next entry.
  struct Held {
    DeferredWrite write;
    WriteGate::Hold hold;
  };

  // With `runs_max`, only so many statements run.
  void propose(Held held, WritePlan plan, std::optional<std::size_t> runs_max) EXCLUDES(mutex_);
  // Lets the caller decide about the attempt; nullopt if another thread has done so.
  std::optional<Held> decide(Attempt& attempt) EXCLUDES(mutex_);
  void ran(const std::shared_ptr<Attempt>& attempt, const execution::RunAhead& run)
      EXCLUDES(mutex_);
  void note_long(BytesView request) EXCLUDES(mutex_);
  void keep(const std::shared_ptr<Attempt>& attempt, Held held) EXCLUDES(mutex_);
  void refuse(const Attempt& attempt, Held held, BytesView why);
  void give_up(Held held, const Status& why);
  // The callback of a write whose Keep is proposed; null if it was taken before.
  std::unique_ptr<WriteCallback> take_callback(Attempt& attempt) EXCLUDES(mutex_);
  // For the entry after that of `attempt`.
  [[nodiscard]] command::Header next_header(const Attempt& attempt) const;
  // The error of a write that is not stored, such that its client looks for a new leader.
  [[nodiscard]] Status not_stored(const Status& why) const;
  void propose_owed_entry();

  const Parts parts_;
  // An open entry may be the last one of the log, and the next write may be far off.
  std::atomic<bool> owes_entry_{false};

  Mutex mutex_;
  std::shared_ptr<Attempt> undecided_ GUARDED_BY(mutex_);
  std::deque<std::size_t> long_sql_ GUARDED_BY(mutex_);  // hashes, the latest last
  std::atomic<bool> knows_long_sql_{false};
};

}  // namespace rqlite::replica

#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/random.h"
#include "storage/dedup/queue_sessions.h"
#include "storage/replica/write.h"

namespace rqlite::queue {

// An in-memory consensus and state machine that does to batches, at random, what can happen in the
// store. A batch may be refused. It may get into the log and be lost with its leader, or survive,
// while its waiter gets kUnknown. A second copy may arrive at any time, and every answer may be
// late. The queue's own node applies committed entries before or after the leader. The real
// QueueSessions decides which batches count.
//
// Threads: write() and listen() from any; all others from one thread, which also gives all answers,
// except for immediate refusals by write().
class FakeConsensus final : public replica::BatchSink {
 public:
  // The probability of each fault.
  struct Faults {
    double refused = 0.1;      // for each batch: it is not logged
    double hopeless = 0.02;    // likewise, with a final error
    double repeated = 0.1;     // for each batch: there is a second copy
    double leader_lost = 0.1;  // for each step
    double stalled = 0.05;     // for each step: the outcome of committed entries becomes unknown
  };
  struct Executed {
    std::uint64_t number;
    std::string name;   // as names_in() has it
    std::string error;  // its result
  };

  FakeConsensus(std::uint64_t seed, Faults faults);

  raft::RaftId raft_id() override { return raft::RaftId(1); }
  void write(Bytes batch, const command::StreamPlace& place,
             std::unique_ptr<replica::WriteCallback> callback) override EXCLUDES(mutex_);
  void confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) override
      EXCLUDES(mutex_);
  void listen(replica::BatchListener* listener) override EXCLUDES(listener_mutex_);

  // Runs one event.
  void step() EXCLUDES(mutex_);
  // No faults from now on.
  void heal() EXCLUDES(mutex_);
  // Commits, applies and answers everything, second copies included.
  void settle() EXCLUDES(mutex_);

  // All requests that the leader has executed, in order.
  [[nodiscard]] std::vector<Executed> executed() EXCLUDES(mutex_);
  // The number of the last one; 0: none.
  [[nodiscard]] std::uint64_t executed_to() EXCLUDES(mutex_);
  // The last number that is certain to be executed, because all entries up to it are committed.
  [[nodiscard]] std::uint64_t durable_to() EXCLUDES(mutex_);

 private:
  // The waiter for an entry, until it is called.
  using Waiting = std::shared_ptr<std::unique_ptr<replica::WriteCallback>>;
  struct Entry {
    std::uint64_t epoch;
    std::uint64_t first;
    std::vector<std::string> names;
    Waiting waiting;  // null: no waiter
  };
  // A call of confirm(): has the leader applied this entry?
  struct Question {
    raft::Index index;
    Waiting waiting;
  };
  using Saying = std::function<void()>;

  void append(Entry entry) REQUIRES(mutex_);
  void commit() REQUIRES(mutex_);
  void apply() REQUIRES(mutex_);
  void apply_here() REQUIRES(mutex_);
  void repeat() REQUIRES(mutex_);
  // Whether a copy of it may still arrive, or is in the log before `end`, so that it may still be
  // applied.
  [[nodiscard]] bool comes_again(const Entry& entry, std::size_t end) const REQUIRES(mutex_);
  void answer_questions() REQUIRES(mutex_);
  void lose_leader() REQUIRES(mutex_);
  void stall() REQUIRES(mutex_);
  Saying take(std::deque<Saying>& says) REQUIRES(mutex_);
  std::vector<command::RequestResult> execute(const Entry& entry) REQUIRES(mutex_);
  std::vector<command::RequestResult> results_before(const Entry& entry) REQUIRES(mutex_);
  void tell_listener(const Entry& entry, raft::Index index,
                     std::vector<command::RequestResult> results) EXCLUDES(listener_mutex_);

  Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
  Faults faults_ GUARDED_BY(mutex_);
  std::uint64_t leaderless_ GUARDED_BY(mutex_) = 0;  // remaining steps without a leader
  std::deque<Entry> log_ GUARDED_BY(mutex_);
  std::deque<Entry> copies_ GUARDED_BY(mutex_);
  std::deque<Question> questions_ GUARDED_BY(mutex_);
  std::size_t committed_ GUARDED_BY(mutex_) = 0;      // entries of the log
  std::size_t applied_ GUARDED_BY(mutex_) = 0;        // likewise
  dedup::QueueSessions promised_ GUARDED_BY(mutex_);  // by what is committed
  dedup::QueueSessions table_ GUARDED_BY(mutex_);     // by what is applied
  std::size_t applied_here_ GUARDED_BY(mutex_) = 0;   // likewise, by the queue's node
  dedup::QueueSessions here_ GUARDED_BY(mutex_);
  std::uint64_t durable_to_ GUARDED_BY(mutex_) = 0;
  std::vector<Executed> executed_ GUARDED_BY(mutex_);
  // Pending calls by the leader's two store threads and by one of this node's, each in order.
  std::deque<Saying> raft_says_ GUARDED_BY(mutex_);
  std::deque<Saying> apply_says_ GUARDED_BY(mutex_);
  std::deque<Saying> here_says_ GUARDED_BY(mutex_);

  Mutex listener_mutex_;
  replica::BatchListener* listener_ GUARDED_BY(listener_mutex_) = nullptr;
};

}  // namespace rqlite::queue

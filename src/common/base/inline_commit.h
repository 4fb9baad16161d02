#pragma once

#include <functional>
#include <utility>

namespace rqlite {

// Lets a network thread run Raft and SQLite itself, for which it would otherwise wake two other
// threads. A wake-up takes longer than a short write. The connection of a client that writes alone
// (net/connection.cc) offers itself to the driver (raft/driver_thread.cc) and the applier
// (replica/apply/apply_thread.cc):
//
//   connection's thread                    Raft thread, apply thread
//   | creates an InlineCommit              | asleep
//   | handles the request
//   |   DriverThread::propose(): offer()   | not woken
//   | run()
//   |   takes the Raft turn
//   |   appends and syncs the entry        | woken only if more has arrived
//   |   releases the turn
//   |   waits for the commit, up to 2 ms   | after that, the apply thread takes over
//   |   applies the entry to its end
//   | sends the response
//
// The thread that reads Raft's messages from other members (net/frame_stream.cc) takes only turns.
//
// The thread creates this object around code that may offer work, and calls run() afterwards, when
// it holds no lock. So only a thread that may block accepts work. Others can still learn that they
// were offered some.
class InlineCommit {
 public:
  // How long the thread can spare. kBrief: others wait for it, so the work may sync a file but must
  // run no SQL. kUnlimited: the thread has nothing to do but to wait for the outcome of the work.
  enum class Time { kBrief, kUnlimited };
  using Work = std::function<void(Time)>;

  explicit InlineCommit(bool accepts) : accepts_(accepts), outer_(std::exchange(current(), this)) {}
  ~InlineCommit() { run(); }
  InlineCommit(const InlineCommit&) = delete;
  InlineCommit& operator=(const InlineCommit&) = delete;

  // Returns whether the calling thread will do `work`. It accepts one piece at most.
  [[nodiscard]] static bool offer(Work work) {
    InlineCommit* const own = current();
    if (own == nullptr || std::exchange(own->was_offered_, true) || !own->accepts_) return false;
    own->work_ = std::move(work);
    return true;
  }

  // Says that a later request will commit what this one does, so the lack of an offer does not show
  // that its client has stopped writing alone.
  static void postpone() {
    if (InlineCommit* const own = current()) own->was_postponed_ = true;
  }

  [[nodiscard]] bool was_postponed() const { return was_postponed_; }
  [[nodiscard]] bool was_offered() const { return was_offered_; }
  [[nodiscard]] bool has_work() const { return work_ != nullptr; }
  // Does the work, if there is any, and accepts no more.
  void run(Time time = Time::kBrief) {
    if (current() == this) current() = outer_;
    if (work_) std::exchange(work_, nullptr)(time);
  }

 private:
  static InlineCommit*& current() {
    thread_local InlineCommit* innermost = nullptr;
    return innermost;
  }

  const bool accepts_;
  InlineCommit* const outer_;
  bool was_offered_ = false;
  bool was_postponed_ = false;
  Work work_;
};

}  // namespace rqlite

#pragma once

#include <cstdint>
#include <map>

#include "common/base/status.h"
#include "raft/raft_checker.h"

namespace rqlite::simulation {

// Checks how long clients wait while no fault is active, in simulated time. Whatever begins then
// must succeed within its bound.
//
// A message takes up to 20 ms, so a forwarded request takes up to 80 ms. It may wait for those of
// other clients, and for a snapshot that paces the writes. A full queue has 21 requests, and the
// slowest one sends them singly. Long writes hold all others up, so their time comes on top.
class SimWaits {
 public:
  enum class Kind : std::uint8_t {
    kRead,         // of any level but none
    kPlainWrite,   // through any member
    kQueuedWrite,  // from its acceptance until it is applied: the age of the backlog
  };
  static constexpr std::uint64_t kReadMsMax = 250;
  static constexpr std::uint64_t kPlainWriteMsMax = 400;
  static constexpr std::uint64_t kQueuedWriteMsMax = 4000;
  static constexpr std::uint64_t kLongWriteMs = 120;  // three entries, one after the other
  static constexpr std::uint64_t kLongPauseMs = 150;
  static constexpr std::uint64_t kCatchUpMs = 1000;

  // Both must outlive it.
  SimWaits(const std::uint64_t& now_ms, raft::RaftChecker& checker)
      : now_ms_(now_ms), checker_(checker) {}

  void set_fault_free(bool is_fault_free) { is_fault_free_ = is_fault_free; }
  [[nodiscard]] bool is_fault_free() const { return is_fault_free_; }

  // Returns the ticket for end(), or 0 while faults are active.
  [[nodiscard]] std::uint64_t begin(Kind kind);
  // Ignores 0, and a wait that has ended before.
  void end(std::uint64_t ticket, const Status& outcome);
  // The leader has proposed an open entry.
  void note_long_write();
  // A snapshot pauses a member's writes for so long. The bounds include short pauses. A long one
  // comes on top for writes. It excuses reads, which the server would forward to the leader.
  void note_pause(std::uint64_t ms);
  // Whether a follower may still catch up after a long pause, and so leave reads to the leader.
  [[nodiscard]] bool follows_long_pause() const { return now_ms_ < pause_ends_ms_ + kCatchUpMs; }
  // Fails the history if a wait has exceeded its bound.
  void check();

  // The longest wait of each kind that has ended, without the time of long writes.
  [[nodiscard]] const std::map<Kind, std::uint64_t>& longest_ms() const { return longest_ms_; }
  [[nodiscard]] bool any_write_waits() const;
  static const char* name_of(Kind kind);

 private:
  struct Wait {
    Kind kind;
    std::uint64_t since_ms;  // later by the time of long writes, and so perhaps in the future
  };

  [[nodiscard]] std::uint64_t length_ms(const Wait& wait) const;

  const std::uint64_t& now_ms_;
  raft::RaftChecker& checker_;
  bool is_fault_free_ = false;
  std::uint64_t last_ticket_ = 0;
  std::uint64_t long_write_ends_ms_ = 0;
  std::uint64_t pause_ends_ms_ = 0;
  std::map<std::uint64_t, Wait> waits_;  // by ticket
  std::map<Kind, std::uint64_t> longest_ms_;
};

}  // namespace rqlite::simulation

#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "storage/command/request.h"

namespace rqlite::transactions {

// Makes transactions take turns at statements that recently caused a conflict, so that fewer are
// refused. A transaction keeps its turns until it ends. Turns are only a hint: a transaction that
// has waited too long, or would wait in a circle, goes on without one, and the commit decides.
//
// Has no thread, lock or clock: the caller passes the time. Not thread-safe.
class Turns {
 public:
  using Key = std::uint64_t;  // of a statement with its parameters
  using Id = std::uint64_t;   // of a transaction

  static constexpr std::chrono::milliseconds kWaitMax{60};
  // Turns are taken at a statement for so long after a conflict or a wait.
  static constexpr std::chrono::seconds kContestedFor{10};

  // The key of the current statement of `reader`.
  static Key key_of(const command::RequestReader& reader);

  void note_conflict(Key key, TimePoint now) { turns_[key].until = now + kContestedFor; }
  [[nodiscard]] bool empty() const { return turns_.empty(); }

  enum class Answer {
    kGoOn,   // no turn is needed, `id` has it already, or its holder waits for `id`
    kTaken,  // others may have changed what the statement reads
    kWait,   // until leave() returns `id`, or the caller calls stop_waiting()
  };
  // Precondition: `id` does not wait.
  Answer take(Key key, Id id, TimePoint now);
  // `id` has waited for kWaitMax. If the holder had the turn all that time, it loses it to `id`, so
  // that a client which sleeps delays only one other.
  void stop_waiting(Id id, TimePoint now);
  // The transaction has ended. Returns those that waited and have their turn now.
  std::vector<Id> leave(Id id, TimePoint now);

  // Forgets the statements that are no longer contested.
  void tidy(TimePoint now);

 private:
  struct Turn {
    TimePoint until;
    std::optional<Id> holder;
    TimePoint taken;
    std::deque<Id> waiting;
  };
  void give(Key key, Turn& turn, Id id, TimePoint now);
  [[nodiscard]] bool waits_for(Id waiter, Id holder) const;

  std::map<Key, Turn> turns_;
  std::map<Id, Key> awaited_;
  std::multimap<Id, Key> held_;  // also those that were lost
};

}  // namespace rqlite::transactions

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/status.h"
#include "services/queue/pacing/batcher.h"

namespace rqlite::queue {

// Waits for space in a full queue. The queue's thread calls either method, once. Must not block.
class AdmissionWaiter {
 public:
  virtual ~AdmissionWaiter() = default;
  // The request was queued. The returned waiter, if not null, gets its outcome.
  virtual std::unique_ptr<Waiter> accepted(std::uint64_t number) = 0;
  // Whether a client waits for that outcome.
  [[nodiscard]] virtual bool awaits_outcome() const { return false; }
  // The request was not queued.
  virtual void refused(const Status& why) = 0;
};

// Requests that wait for space in a full queue, each until its client's deadline, first come, first
// served. Not thread-safe.
class AdmissionQueue {
 public:
  struct Entry {
    Bytes encoded;
    std::unique_ptr<AdmissionWaiter> waiter;
    TimePoint deadline;
    std::size_t statements = 0;
    Original original = {};
  };

  // Tickets must increase.
  void enter(std::uint64_t ticket, Entry guest);

  [[nodiscard]] std::size_t size() const { return guests_.size(); }
  [[nodiscard]] bool empty() const { return guests_.empty(); }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;
  // Precondition: not empty.
  [[nodiscard]] const Entry& first() const { return guests_.begin()->second; }

  // These remove and return entries.
  Entry take_first();  // Precondition: not empty
  std::optional<Entry> take(std::uint64_t ticket);
  std::vector<Entry> take_late(TimePoint now);
  std::vector<Entry> take_all();

 private:
  std::map<std::uint64_t, Entry> guests_;                    // by ticket
  std::set<std::pair<TimePoint, std::uint64_t>> deadlines_;  // with the tickets
};

}  // namespace rqlite::queue

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "services/queue/request.h"

namespace rqlite::queue {

// Requests that wait for space in a full queue, each until its client's deadline, first come, first
// served. Not thread-safe.
class AdmissionQueue {
 public:
  struct Entry {
    Arrival arrival;
    std::size_t statements = 0;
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

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "services/queue/request.h"

namespace rqlite::queue {

// Holds the requests that wait for admission, each until its client's deadline, and says which one
// is next.
//
// That is the oldest request, unless another sender's may pass it. A sender's *bulk* is the size of
// all its waiting requests. The sender with the least bulk passes if it has at most half the bulk
// of the oldest request's sender. So a small sender does not wait behind large ones.
//
// Each oldest request lets as many bytes pass as it has itself. What is too little for the sender
// that wants to pass is saved, and added to what the next oldest request grants. So the oldest
// requests keep at least half of the queue's rate, whether they are larger or smaller than those
// that pass. The requests of one sender keep their order.
//
// Not thread-safe.
class AdmissionQueue {
 public:
  struct Entry {
    Arrival arrival;
    std::size_t statements = 0;
  };

  // Tickets must increase. A request with an empty `sender` is a sender of its own.
  void enter(std::uint64_t ticket, Bytes sender, Entry entry);

  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

  struct Next {
    std::uint64_t ticket = 0;
    std::size_t bytes = 0;
    std::int64_t balance_bytes = 0;  // of the queue, once this request is admitted
  };
  // No request counts as larger than `passed_bytes_max` for those that pass it. Precondition: not
  // empty.
  [[nodiscard]] Next next(std::size_t passed_bytes_max) const;

  // These remove and return entries.
  Entry take_next(std::size_t passed_bytes_max);  // Precondition: not empty
  std::optional<Entry> take(std::uint64_t ticket);
  std::vector<Entry> take_late(TimePoint now);
  std::vector<Entry> take_all();

 private:
  struct Waiting {
    Bytes sender;
    Entry entry;

    [[nodiscard]] std::size_t bytes() const { return entry.arrival.encoded.size(); }
  };
  struct Sender {
    std::size_t bulk = 0;
    std::set<std::uint64_t> tickets;  // not empty
  };
  // A sender's bulk, and the ticket of its first request.
  using Rank = std::pair<std::size_t, std::uint64_t>;

  // That of the sender of this request.
  [[nodiscard]] Rank rank_of(std::uint64_t ticket, const Waiting& waiting) const;

  std::map<std::uint64_t, Waiting> waiting_;                 // by ticket
  std::set<std::pair<TimePoint, std::uint64_t>> deadlines_;  // with the tickets
  std::map<Bytes, Sender> named_;
  std::set<Rank> ranks_;  // one for each sender
  // What earlier requests have saved, less what has passed the oldest one. Nothing is saved while
  // no sender wants to pass, so that none can save up for a burst.
  std::int64_t balance_bytes_ = 0;
};

}  // namespace rqlite::queue

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/random.h"
#include "queue/fake_consensus.h"
#include "services/queue/write_queue.h"

namespace rqlite::queue {

// Records the requests to the queue and its answers. Requests have ids from 0, which are the names
// of their statements. Thread-safe.
class Ledger {
 public:
  struct Opened {
    std::size_t id;
    Arrival arrival;  // its waiter may be null
  };
  Opened open(Random& random, TimePoint deadline) EXCLUDES(mutex_);

  void decided(std::size_t id, const Result<std::uint64_t>& number) EXCLUDES(mutex_);
  void verdict(std::size_t id, std::uint64_t number, std::string error) EXCLUDES(mutex_);

  // Blocks until the request has a number or was refused.
  void await_room(std::size_t id) EXCLUDES(mutex_);
  // Precondition: nothing is in flight.
  void check(const std::vector<FakeConsensus::Executed>& executed) EXCLUDES(mutex_);

 private:
  struct Request {
    bool waits = false;
    bool checkpoint = false;
    std::vector<std::uint64_t> numbers;  // that it was given
    int refusals = 0;
    struct Verdict {
      std::uint64_t number;
      std::string error;
    };
    std::vector<Verdict> verdicts;
  };

  Mutex mutex_;
  CondVar changed_;
  std::deque<Request> requests_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue

#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite::execution {

// The statements that took most time of late, each text once. Thread-safe.
class SlowestStatements {
 public:
  static constexpr std::size_t kEntriesMax = 20;
  // More are kept, so that a frequent statement can add up its runs before it is listed.
  static constexpr std::size_t kKeptEntriesMax = 200;
  static constexpr std::size_t kSqlBytesMax = 4096;  // of longer texts, only the start is kept
  static constexpr std::chrono::hours kKept{1};
  // Shorter runs are not worth a lock.
  static constexpr std::chrono::milliseconds kShortest{10};

  struct Entry {
    std::string_view kind;  // "read" or "write"
    std::string sql;
    Nanos took;          // the longest run
    Nanos total;         // all runs and attempts that were not too short
    std::uint64_t runs;  // that were not too short; 0: there were only attempts
    TimePoint last;      // the end of the last one
    bool was_stopped;    // the last one did not reach its end
  };
  struct Run {
    std::string_view kind;  // a constant
    BytesView sql;
    Nanos took;
    bool was_stopped = false;
  };

  // Those of all connections of the process.
  static SlowestStatements& of_process();

  // Hashes of texts whose runs are not counted yet: the server may undo a write and run it again.
  using Attempts = std::vector<std::size_t>;

  // With `attempts`, the run is listed now, but left to count().
  void note(const Run& run, TimePoint now, Attempts* attempts = nullptr) {
    if (run.took >= kShortest) add(run, now, attempts);
  }
  void count(const Attempts& attempts) EXCLUDES(mutex_);

  // By their total time, the longest first.
  [[nodiscard]] std::vector<Entry> entries(TimePoint now) EXCLUDES(mutex_);

 private:
  void add(const Run& run, TimePoint now, Attempts* attempts) EXCLUDES(mutex_);
  void forget_old(TimePoint now) REQUIRES(mutex_);

  Mutex mutex_;
  std::vector<Entry> entries_ GUARDED_BY(mutex_);  // in that order
};

}  // namespace rqlite::execution

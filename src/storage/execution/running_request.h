#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/mutex.h"

namespace rqlite::execution {

// The request that the writing connection runs, as other threads see it. They may interrupt it.
//
// Threads: begin(), reach() and end() are called by the thread that writes, the others by any.
class RunningRequest {
 public:
  struct Report {
    std::uint64_t entry = 0;     // its index; 0: a dry run, before the request enters the log
    std::size_t request = 0;     // in that entry, from 1
    std::string sql;             // the beginning of the current statement, on one line
    Nanos time{0};               // since the request began
    bool is_open = false;        // it runs ahead of the decision about its entry
    std::string first_sql = {};  // the beginning of its first statement
    std::string user = {};       // its sender; empty: not known

    // Such as "4711.3".
    [[nodiscard]] std::string name() const;
  };

  // `clock` must outlive *this.
  explicit RunningRequest(const Clock& clock) : clock_(clock) {}

  // `encoded` must stay valid until the next begin() or end().
  void begin(std::uint64_t entry, std::size_t request, BytesView encoded, bool is_open = false)
      EXCLUDES(mutex_);
  // The request has come to its statement `number`, from 0.
  void reach(std::size_t number) { statement_.store(number, std::memory_order_relaxed); }
  void end() EXCLUDES(mutex_);

  // Nullopt if no request runs.
  [[nodiscard]] std::optional<Report> report() EXCLUDES(mutex_);

  // Makes the running request and all later ones stop with kUnavailable, until resume(). They stay
  // in the log, so this decides nothing.
  void interrupt() { is_interrupted_ = true; }
  void resume() { is_interrupted_ = false; }
  [[nodiscard]] bool is_interrupted() const { return is_interrupted_; }

 private:
  struct Current {
    std::uint64_t entry;
    std::size_t request;
    BytesView encoded;
    TimePoint began;
    bool is_open;
  };

  const Clock& clock_;
  std::atomic<std::size_t> statement_{0};
  std::atomic<bool> is_interrupted_{false};
  Mutex mutex_;
  std::optional<Current> current_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::execution

#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>

#include "common/base/bytes.h"
#include "storage/command/request.h"

namespace rqlite::execution {

// Logs statements that take long. Thread-safe.
class SlowLog {
 public:
  struct Options {
    std::chrono::nanoseconds threshold{0};  // 0: logs nothing
    // Values may be personal data, which does not belong into a log.
    bool shows_parameters = false;
  };

  SlowLog() = default;
  explicit SlowLog(Options options) : options_(options) {}

  [[nodiscard]] bool is_slow(std::chrono::nanoseconds took) const {
    return is_on() && took >= threshold();
  }
  [[nodiscard]] bool is_on() const { return threshold().count() > 0; }
  [[nodiscard]] std::chrono::nanoseconds threshold() const {
    const std::int64_t changed = changed_threshold_.load(std::memory_order_relaxed);
    return changed < 0 ? options_.threshold : std::chrono::nanoseconds(changed);
  }
  // Replaces the threshold of all slow logs in the process, which has one log.
  static void change_threshold(std::chrono::nanoseconds threshold) {
    changed_threshold_ = threshold.count();
  }
  // Precondition: is_slow(took). `kind`: "read" or "write".
  void add(std::string_view kind, BytesView sql, std::span<const command::Parameter> parameters,
           std::chrono::nanoseconds took) const;

 private:
  static inline std::atomic<std::int64_t> changed_threshold_{-1};  // -1: none
  Options options_;
};

// `sql` on one line, cut to `bytes_max`.
std::string one_line(BytesView sql, std::size_t bytes_max);

}  // namespace rqlite::execution

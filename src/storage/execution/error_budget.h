#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "storage/command/result.h"
#include "storage/execution/slow_log.h"
#include "storage/sqlite/meter.h"

namespace rqlite::execution {

// Bounds the error texts of a request by its size. The schema decides how long an error is, and
// each statement of a few bytes may have one. About 1 MiB of requests is applied at a time.
class ErrorBudget {
 public:
  ErrorBudget(const sqlite::Budget& budget, std::size_t request_bytes)
      : left_(kFloorBytes + budget.result_bytes() / 8 / kAppliedTogetherBytes *
                                std::min(request_bytes, kAppliedTogetherBytes)) {}

  // Shortens the error if it is not the first, and exceeds what is left.
  void charge(command::StatementResult& result) {
    if (result.error.size() <= kShortBytes || result.is_local || std::exchange(is_first_, false))
      return;
    if (result.error.size() <= left_) {
      left_ -= result.error.size();
    } else {
      result.error = one_line(result.error, kShortBytes);
      result.error.shrink_to_fit();
    }
  }

 private:
  static constexpr std::size_t kAppliedTogetherBytes = 1 << 20;
  static constexpr std::size_t kFloorBytes = 4096;
  static constexpr std::size_t kShortBytes = 64;
  std::uint64_t left_;
  bool is_first_ = true;
};

}  // namespace rqlite::execution

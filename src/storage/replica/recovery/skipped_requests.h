#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/command/command.h"

namespace rqlite::replica {

// Requests in the log that an operator leaves out of a recovery, because no member can apply them.
class SkippedRequests {
 public:
  // `text` has names such as "4711.3", the third request of entry 4711, between whitespace.
  static Result<SkippedRequests> parse(std::string_view text);

  [[nodiscard]] bool empty() const { return requests_.empty(); }
  // Equal for equal sets.
  [[nodiscard]] std::string to_text() const;
  // Fails unless all are in entries after `applied`, up to `last`.
  [[nodiscard]] Status check_range(std::uint64_t applied, std::uint64_t last) const;
  // Replaces those of the entry at `index` by requests that only fail. So they keep their numbers
  // in a queue, and their clients can learn of it. Fails if the entry has no such request.
  Status leave_out(std::uint64_t index, command::Command& command) const;

 private:
  std::set<std::pair<std::uint64_t, std::uint64_t>> requests_;  // the entry, and the place from 1
};

}  // namespace rqlite::replica

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/history/author.h"
#include "services/history/catalog.h"
#include "services/history/point.h"
#include "services/history/progress.h"

namespace rqlite::history {

// Who has written what in a range, for a person who is about to undo it.
struct RangeSummary {
  static constexpr std::size_t kGroupsMax = 100;
  static constexpr std::ptrdiff_t kGroupsOfUserMax = 20;  // so that one user cannot hide the others

  // The writes of one user that begin with the same word and name the same tables.
  struct Group {
    std::string user;
    std::vector<std::string> tables;
    std::string statement;  // the beginning of one of them
    std::uint64_t writes = 0;
    std::uint64_t rows = 0;
  };
  std::vector<Group> groups;
  std::uint64_t writes = 0;  // with those beyond the bounds
};

// Has the writes that the list shows, or only those of `author`.
Result<RangeSummary> summarize_range(const Catalog& catalog, const WriteRange& range,
                                     const std::optional<Author>& author, Progress& progress);

}  // namespace rqlite::history

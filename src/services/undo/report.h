#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/json_text.h"

namespace rqlite::undo {

struct Conflict {
  std::string table;
  std::string key;  // "id=88", or "index by_name" for a part of the schema
  std::string reason;
  // JSON objects; empty if there is no such row. Long values are cut.
  std::string before = {};
  std::string after = {};
  std::string now = {};
};

// What an undo would do.
struct Report {
  static constexpr std::size_t kConflictsMax = 100;

  struct Rows {
    std::string table;
    std::int64_t restore = 0;  // these three without the skipped rows
    std::int64_t revert = 0;
    std::int64_t remove = 0;
    std::int64_t conflicts = 0;
    std::int64_t changed_since = 0;  // reverted rows with a later change in another column
  };
  struct SchemaAction {
    std::string action;  // create, drop, replace or copy
    std::string type;
    std::string name;
  };

  std::vector<Rows> tables;
  std::vector<SchemaAction> schema;
  std::int64_t conflict_count = 0;
  std::int64_t partial_count = 0;   // the conflicts whose other columns are reverted
  std::vector<Conflict> conflicts;  // the first ones
  std::vector<std::string> warnings;
  std::string undone_by;  // an earlier undo that explains conflicts; empty: none

  void add_to(JsonMembers& json) const;
};

}  // namespace rqlite::undo

#pragma once

#include <set>
#include <string>
#include <utility>

#include "storage/sqlite/changes/change_counts.h"
#include "storage/sqlite/error.h"

namespace rqlite::sqlite {

class Connection;

// What a request has changed, for a client that must learn all consequences.
struct ChangeReport {
  ChangeCounts::Tables tables = {};
  bool schema_changed = false;

  // The foreign keys that were not enforced for these changes, as pairs of parent and child table.
  using References = std::set<std::pair<std::string, std::string>>;
  References orphaned = {};   // rows of the parent are gone, or have other keys
  References unchecked = {};  // rows of the child have new values
};

// Sets all but `schema_changed`. Call it after the statements that `counts` has seen.
Error report_changes(Connection& connection, const ChangeCounts& counts, ChangeReport& report);

}  // namespace rqlite::sqlite

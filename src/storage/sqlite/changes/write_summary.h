#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "common/base/bytes.h"
#include "storage/sqlite/changes/taken_ids.h"

namespace rqlite::sqlite {

// Hears of each row of an ordinary table before it changes, even if that is rolled back later. The
// rowid is 0 in a table that has none. SQLite calls it, so it must not throw.
using RowWatcher = std::function<void(std::string_view table, std::int64_t rowid)>;

// What clients' statements have written. Unlike their results, it includes the work of triggers and
// foreign key actions.
struct WriteSummary {
  std::uint64_t rows = 0;       // of the statements that have succeeded
  std::int64_t last_rowid = 0;  // after the last of these that has changed rows
  Bytes tables;                 // that they can change or define, as a list of names
  TakenIds ids;
  std::uint64_t dropped_rows = 0;  // of dropped tables and columns, unless `rows` has them
  bool has_written =
      false;           // a statement that writes has succeeded, or has kept a part of its work
  RowWatcher watcher;  // may be empty; set it before Connection::summarize_in()
};

// In a list of names, a NUL follows each. These two leave out names that `list` has already.
void add_name(Bytes& list, std::string_view name);
void add_names(Bytes& list, BytesView more);

}  // namespace rqlite::sqlite

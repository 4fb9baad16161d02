#pragma once

#include <cstdint>
#include <string>
#include <string_view>

struct sqlite3_stmt;

namespace rqlite::sqlite {

// The rows that DROP TABLE removes, which SQLite's hooks do not report. ChangeCounts counts them as
// deleted.
struct DroppedRows {
  std::string table;  // as in the schema
  std::uint64_t count = 0;
};

// Call it before the first step of `statement`. Finds none unless that drops an ordinary table of
// the main database.
DroppedRows rows_dropped_by(sqlite3_stmt* statement);

// Whether `statement` is a DROP TABLE of a table with this name.
bool drops_table(sqlite3_stmt* statement, std::string_view table);

}  // namespace rqlite::sqlite

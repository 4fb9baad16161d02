#pragma once

#include <cstdint>
#include <string_view>

namespace rqlite::sqlite {

// Chooses the rowids of new rows in place of SQLite: for every form of INSERT, also in triggers and
// in the tables behind virtual tables, but not for temporary tables and SQLite's own.
class RowidSource {
 public:
  virtual ~RowidSource() = default;
  // `own` is SQLite's choice, which is greater than all rowids of `table`. SQLite keeps it if a row
  // has the result.
  virtual std::int64_t choose(std::string_view table, std::int64_t own) = 0;
};

// While this object exists, all statements on this thread ask `source`. Scopes do not nest.
class RowidScope {
 public:
  explicit RowidScope(RowidSource& source);
  ~RowidScope();
  RowidScope(const RowidScope&) = delete;
  RowidScope& operator=(const RowidScope&) = delete;
};

}  // namespace rqlite::sqlite

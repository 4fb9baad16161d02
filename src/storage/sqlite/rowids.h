#pragma once

#include <cstdint>
#include <string_view>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {

// Chooses the rowids of new rows in place of SQLite: for every form of INSERT, also in triggers and
// in the tables behind virtual tables, but not for temporary tables and SQLite's own.
class RowidSource {
 public:
  virtual ~RowidSource() = default;
  // `own` is SQLite's choice, which is greater than all rowids of `table`. SQLite keeps it if a row
  // has the result.
  virtual std::int64_t choose(std::string_view table, std::int64_t own) = 0;
  // A row has the result of the last choose(), so SQLite keeps `own`. It may insert no row with it,
  // for example in an upsert.
  virtual void note_taken(std::string_view /*table*/, std::int64_t /*own*/) {}
  // SQLite inserts a row, with a rowid from any origin.
  virtual void note_inserted(std::string_view /*table*/, std::int64_t /*rowid*/) {}
};

// While this object exists, all statements on this thread ask `source`. Scopes do not nest.
class RowidScope {
 public:
  explicit RowidScope(RowidSource& source) {
    rqlite_set_rowid_source(
        &source,
        [](void* self, const char* table, long long own) -> long long {
          return static_cast<RowidSource*>(self)->choose(table, own);
        },
        [](void* self, const char* table, long long own) {
          static_cast<RowidSource*>(self)->note_taken(table, own);
        },
        [](void* self, const char* table, long long rowid) {
          static_cast<RowidSource*>(self)->note_inserted(table, rowid);
        });
  }
  ~RowidScope() { rqlite_set_rowid_source(nullptr, nullptr, nullptr, nullptr); }
  RowidScope(const RowidScope&) = delete;
  RowidScope& operator=(const RowidScope&) = delete;
};

}  // namespace rqlite::sqlite

#include "sqlite/rowids.h"

#include <sqlite3.h>

// In src/sqlite/amalgamation/sqlite.c.
extern "C" void rqlite_set_rowid_source(void* source,
                                        sqlite3_int64 (*choose)(void*, const char*, sqlite3_int64));

namespace rqlite::sqlite {

RowidScope::RowidScope(RowidSource& source) {
  rqlite_set_rowid_source(&source,
                          [](void* self, const char* table, sqlite3_int64 own) -> sqlite3_int64 {
                            return static_cast<RowidSource*>(self)->choose(table, own);
                          });
}

RowidScope::~RowidScope() { rqlite_set_rowid_source(nullptr, nullptr); }

}  // namespace rqlite::sqlite

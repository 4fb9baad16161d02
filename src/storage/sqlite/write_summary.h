#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "storage/sqlite/taken_ids.h"

namespace rqlite::sqlite {

// What clients' statements have written. Unlike their results, it includes the work of triggers and
// foreign key actions.
struct WriteSummary {
  std::uint64_t rows = 0;       // of the statements that have succeeded
  std::int64_t last_rowid = 0;  // after the last of these that has changed rows
  Bytes tables;                 // that they can change or define, as a list of names
  TakenIds ids;
};

// In a list of names, a NUL follows each. These two leave out names that `list` has already.
void add_name(Bytes& list, std::string_view name);
void add_names(Bytes& list, BytesView more);

}  // namespace rqlite::sqlite

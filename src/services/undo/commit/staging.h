#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "services/undo/database.h"

namespace rqlite::undo {

// Statements, each without its semicolon.
using Script = std::vector<std::string>;

// "_rqlite_undo_<16 hexadecimal digits>_", with which the tables of one undo begin.
std::string staging_prefix(std::uint64_t random_number);
bool is_staging_name(std::string_view table);

// A table that takes rows to the final transaction. It is temporary in the preview, and if that
// transaction has all rows itself. So statements name it without a schema.
struct StagingTable {
  std::string name;
  std::string definition;

  [[nodiscard]] std::string create(bool is_temporary) const;
};

// Drops all staging tables of `database`. A user's table stays, even if it has such a name.
Script drop_staging_tables(Database& database);

}  // namespace rqlite::undo

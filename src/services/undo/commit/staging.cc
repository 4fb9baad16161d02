#include "services/undo/commit/staging.h"

#include <fmt/format.h>

#include "common/sql/scanner.h"

namespace rqlite::undo {
namespace {

constexpr std::string_view kStagingStart = "_rqlite_undo_";
constexpr std::string_view kStagingComment = "/* the leader drops this table after the undo */";

}  // namespace

std::string staging_prefix(std::uint64_t random_number) {
  return fmt::format("{}{:016x}_", kStagingStart, random_number);
}

bool is_staging_name(std::string_view table) {
  constexpr std::size_t kDigitsEnd = kStagingStart.size() + 16;
  return table.starts_with(kStagingStart) &&
         table.find_first_not_of("0123456789abcdef", kStagingStart.size()) == kDigitsEnd &&
         table[kDigitsEnd] == '_';
}

std::string StagingTable::create(bool is_temporary) const {
  return is_temporary ? fmt::format("CREATE TEMP TABLE {} {}", name, definition)
                      : fmt::format("CREATE TABLE {} {} {}", name, kStagingComment, definition);
}

Script drop_staging_tables(Database& database) {
  Script script;
  Cursor tables = database.query(
      fmt::format("SELECT name FROM main.sqlite_schema WHERE type = 'table' AND instr(sql, '{}')",
                  kStagingComment));
  while (tables.next()) {
    if (!is_staging_name(tables.text(0))) continue;
    script.push_back("DROP TABLE IF EXISTS main." + sql::quoted_name(tables.text(0)));
  }
  return script;
}

}  // namespace rqlite::undo

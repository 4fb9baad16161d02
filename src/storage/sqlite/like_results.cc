#include "storage/sqlite/like_results.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <functional>
#include <memory>
#include <string_view>

#include "common/sql/scanner.h"

namespace rqlite::sqlite {
namespace {

// For each table whose definitions may call the functions: its name, an assignment of each ordinary
// column to itself, and whether it has a stored generated column.
constexpr const char* kTablesThatMentionLike = R"(
  SELECT t.name,
         (SELECT group_concat(format('"%w" = "%w"', name, name))
          FROM pragma_table_xinfo(t.name, 'main') WHERE hidden = 0),
         EXISTS(SELECT 1 FROM pragma_table_xinfo(t.name, 'main') WHERE hidden = 3)
  FROM main.sqlite_schema AS t
  WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL %' AND t.name COLLATE NOCASE IN (
    SELECT tbl_name FROM main.sqlite_schema
    WHERE type IN ('table', 'index') AND (sql LIKE '%like%' OR sql LIKE '%glob%')))";

int visit_rows(sqlite3* database, const std::string& sql,
               const std::function<void(sqlite3_stmt*)>& visit) {
  sqlite3_stmt* row = nullptr;
  int code = sqlite3_prepare_v2(database, sql.c_str(), -1, &row, nullptr);
  const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> owner(row, &sqlite3_finalize);
  if (code != SQLITE_OK) return code;
  while ((code = sqlite3_step(row)) == SQLITE_ROW) visit(row);
  return code == SQLITE_DONE ? SQLITE_OK : code;
}

std::string text_in(sqlite3_stmt* row, int column) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(row, column));
  return text != nullptr ? text : "";
}

// For a row of EXPLAIN.
bool calls_like(sqlite3_stmt* instruction) {
  constexpr int kOpcode = 1;
  constexpr int kFunction = 5;
  const std::string opcode = text_in(instruction, kOpcode);
  const std::string function = text_in(instruction, kFunction);
  return (opcode == "Function" || opcode == "PureFunc") &&
         (function.starts_with("like(") || function.starts_with("glob("));
}

}  // namespace

int find_like_results(sqlite3* database, std::vector<LikeResults>& found) {
  struct Candidate {
    std::string table;
    std::string assignments;
    bool has_stored_column = false;
  };
  std::vector<Candidate> candidates;
  int code = visit_rows(database, kTablesThatMentionLike, [&](sqlite3_stmt* row) {
    candidates.push_back({text_in(row, 0), text_in(row, 1), sqlite3_column_int(row, 2) != 0});
  });
  if (code != SQLITE_OK) return code;
  for (const Candidate& each : candidates) {
    const std::string table = "main." + sql::quoted_name(each.table);
    // It computes each generated column and each index entry.
    const std::string update = fmt::format("UPDATE OR ABORT {} SET {};", table, each.assignments);
    bool has_results = false;
    code = visit_rows(database, "EXPLAIN " + update,
                      [&](sqlite3_stmt* instruction) { has_results |= calls_like(instruction); });
    if (code != SQLITE_OK && (code & 0xff) != SQLITE_ERROR) return code;
    if (!has_results) continue;
    // The indexes come first, because an UPDATE fails if it does not find their entries.
    found.push_back(
        {each.table, fmt::format("REINDEX {};{}", table, each.has_stored_column ? update : "")});
  }
  return SQLITE_OK;
}

}  // namespace rqlite::sqlite

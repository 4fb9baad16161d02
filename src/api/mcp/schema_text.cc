#include "api/mcp/schema_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "common/json/json_tree.h"
#include "storage/sqlite/user_limits.h"

namespace rqlite::mcp {

using json::JsonTree;
using json::JsonView;
using sqlite::UserLimits;

namespace {

// The statements of schema_statements(), in order. Each returns one column.
enum SchemaPart : std::uint8_t { kAskedTable, kNames, kDefinitions };

std::vector<std::string> texts_in(JsonView response, SchemaPart part) {
  const std::vector<JsonView> results = response["results"].elements();
  std::vector<std::string> texts;
  if (part >= results.size()) return texts;
  for (const JsonView row : results[part]["values"].elements()) {
    for (const JsonView value : row.elements()) texts.push_back(value.string().value_or(""));
  }
  return texts;
}

std::string rights_on(const std::string& table, const Rights& rights) {
  using enum sqlite::Right;
  std::vector<std::string_view> names;
  const auto add_if_allowed = [&](BytesView limits, sqlite::Right right) {
    if (limits.empty() || UserLimits(limits).allows(right, table)) names.push_back(name_of(right));
  };
  add_if_allowed(rights.to_read, kRead);
  for (const sqlite::Right right : {kInsert, kUpdate, kDelete}) {
    if (rights.to_write) add_if_allowed(*rights.to_write, right);
  }
  return names.empty() ? "no rights" : fmt::to_string(fmt::join(names, ", "));
}

std::string limits_text(const Rights& rights) {
  if (!rights.to_write) return "You cannot write.";
  if (rights.to_write->empty()) return "You can change all rows and the schema.";
  const std::optional<std::uint64_t> rows = UserLimits(*rights.to_write).max_rows();
  return fmt::format("You cannot change the schema. One write may change {} rows (max_rows).",
                     rows ? fmt::format("at most {}", *rows) : "any number of");
}

}  // namespace

Bytes schema_statements(std::string_view table) {
  // The list omits the tables that SQLite and virtual tables keep for themselves.
  const std::string objects =
      " FROM sqlite_schema WHERE sql NOT NULL AND iif(?1 != '', tbl_name = ?1 COLLATE NOCASE,"
      " name NOT GLOB 'sqlite_*' AND"
      " name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow'))";
  const auto with_table = [table](const std::string& sql) { return JsonTree::array({sql, table}); };
  return JsonTree::array(
             {with_table("SELECT ?1 WHERE ?1 != ''"),
              with_table("SELECT name" + objects + " AND type IN ('table', 'view') ORDER BY name"),
              with_table("SELECT sql" + objects + " ORDER BY tbl_name, name != tbl_name, name")})
      .to_json();
}

Result<std::string> schema_text(JsonView response, const Rights& rights) {
  const std::vector<std::string> tables = texts_in(response, kNames);
  std::string text = limits_text(rights);
  if (tables.empty()) {
    const std::vector<std::string> asked = texts_in(response, kAskedTable);
    if (!asked.empty()) return invalid("no such table: " + asked.front());
    return text + "\nThe database has no tables.";
  }
  text += "\n\nTables and views, with your rights:\n";
  for (const std::string& table : tables) {
    text += fmt::format("{}: {}\n", table, rights_on(table, rights));
  }
  for (const std::string& sql : texts_in(response, kDefinitions)) text += "\n" + sql + ";";
  return text;
}

}  // namespace rqlite::mcp

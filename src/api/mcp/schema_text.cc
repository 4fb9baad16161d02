#include "api/mcp/schema_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "api/mcp/route_response.h"
#include "common/json/json_tree.h"
#include "storage/sqlite/rights/user_limits.h"

namespace rqlite::mcp {

using json::JsonTree;
using json::JsonView;
using sqlite::UserLimits;

namespace {

// The statements of schema_statements(), in order. Each returns one column.
enum SchemaPart : std::uint8_t { kForeignKeys, kAskedTable, kNames, kOutlines, kDefinitions };

// The list omits the tables that SQLite and virtual tables keep for themselves.
constexpr std::string_view kObjects =
    " FROM sqlite_schema s WHERE sql NOT NULL AND iif(?1 != '', tbl_name = ?1 COLLATE NOCASE,"
    " name NOT GLOB 'sqlite_*' AND"
    " name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow'))"
    " AND (?2 IS NULL OR tbl_name COLLATE NOCASE IN (SELECT value FROM json_each(?2)))";
// Such as "(id, customer -> customers), with triggers". A view or a virtual table may be broken, so
// this does not ask for their columns.
constexpr std::string_view kOutline =
    "iif(rootpage > 0, '(' || (SELECT group_concat(c.name || coalesce(' -> ' || (SELECT "
    R"(k."table" FROM pragma_foreign_key_list(s.name) k WHERE k."from" = c.name), ''), ', '))"
    " FROM pragma_table_xinfo(s.name) c) || ')', iif(type = 'view', ', a view', ', virtual')) || "
    "iif(name COLLATE NOCASE IN (SELECT tbl_name FROM sqlite_schema WHERE type = 'trigger'), "
    "', with triggers', '')";

bool is_limited(const Rights& rights) {
  return !rights.to_read.empty() || (rights.to_write && !rights.to_write->empty());
}

// The tables on which the caller has a right, as a text with a JSON list; null: all.
JsonTree granted_tables(const Rights& rights) {
  if (rights.to_read.empty() || rights.to_write == "") return JsonTree::null();
  std::vector<JsonTree> names;
  for (const Bytes& limits : {rights.to_read, rights.to_write.value_or("")}) {
    for (const std::string& name : UserLimits(limits).tables()) {
      if (name == UserLimits::kAllTables) return JsonTree::null();
      names.emplace_back(name);
    }
  }
  return JsonTree::array(std::move(names)).to_json();
}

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

std::string settings_text(JsonView response, bool has_history) {
  const bool has_foreign_keys = texts_in(response, kForeignKeys) == std::vector<std::string>{"1"};
  return fmt::format(
      "{}\n{}",
      has_foreign_keys
          ? "Foreign keys are on: deletes and updates cascade as declared."
          : "Foreign keys are OFF: references are not checked, and ON DELETE or ON UPDATE does "
            "nothing. Delete child rows yourself, or begin the sql with PRAGMA foreign_keys=ON, "
            "but not to rebuild a table: DROP TABLE would cascade.",
      has_history ? "History is on, so writes can be undone."
                  : "History is OFF or paused: no write can be undone.");
}

}  // namespace

Bytes schema_statements(std::string_view table, const Rights& rights) {
  const JsonTree granted = granted_tables(rights);
  const auto select = [&](std::string_view what, std::string_view rest) {
    return JsonTree::array({fmt::format("SELECT {}{} {}", what, kObjects, rest), table, granted});
  };
  constexpr std::string_view kTables = "AND type IN ('table', 'view') ORDER BY name";
  return JsonTree::array({"SELECT '' || foreign_keys FROM pragma_foreign_keys",
                          JsonTree::array({"SELECT ?1 WHERE ?1 != ''", table}),
                          select("name", kTables), select(kOutline, kTables),
                          select("sql", "ORDER BY tbl_name, name != tbl_name, name")})
      .to_json();
}

Result<std::string> schema_text(JsonView response, bool is_partial, const Rights& rights,
                                bool has_history) {
  const std::vector<std::string> tables = texts_in(response, kNames);
  const std::string head = limits_text(rights) + "\n" + settings_text(response, has_history);
  if (tables.empty()) {
    const std::vector<std::string> asked = texts_in(response, kAskedTable);
    if (!asked.empty()) return invalid("no such table: " + asked.front());
    return head + (is_limited(rights) ? "\nYou have no right on any table."
                                      : "\nThe database has no tables.");
  }
  const auto has_all = [&](SchemaPart part) {
    return part + (is_partial ? 1U : 0U) < response["results"].elements().size();
  };
  const auto list = [&](std::string_view title, const std::vector<std::string>& outlines) {
    std::string text = fmt::format("{}\n\n{}:", head, title);
    for (std::size_t i = 0; i < tables.size(); i++) {
      text += "\n" + tables[i] + (i < outlines.size() ? outlines[i] : "");
      if (is_limited(rights)) text += ": " + rights_on(tables[i], rights);
    }
    return text;
  };
  std::string text = is_limited(rights) ? list("Your rights", {}) + "\n" : head + "\n";
  for (const std::string& sql : texts_in(response, kDefinitions)) text += "\n" + sql + ";";
  if (has_all(kDefinitions) && text.size() <= kResultBytesMax) return text;
  text = list(
      "The definitions are too long to show. Call schema with `table` for types, constraints, "
      "indexes and triggers, or query sqlite_schema. Tables, columns and references",
      texts_in(response, kOutlines));
  if (has_all(kOutlines) && text.size() <= kResultBytesMax) return text;
  return list("Call schema with `table` for a definition, or query sqlite_schema. Tables and views",
              {});
}

}  // namespace rqlite::mcp

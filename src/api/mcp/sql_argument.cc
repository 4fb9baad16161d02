#include "api/mcp/sql_argument.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::mcp {

using json::JsonView;

namespace {

struct Placeholders {
  std::uint64_t positions = 0;  // as SQLite numbers `?` and `?1`
  std::set<std::string> names;  // without their first character
};

Placeholders placeholders_in(std::string_view statement) {
  Placeholders found;
  sql::Scanner scanner(statement);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token == "?") {
      const std::string_view rest = statement.substr(scanner.place());
      const auto number = to_number(rest.substr(0, rest.find_first_not_of("0123456789")));
      found.positions = std::max(found.positions, number.value_or(found.positions + 1));
    } else if (token.size() > 1 && token.find_first_of(":@$#") == 0) {
      found.names.emplace(token.substr(1));
    }
  }
  return found;
}

Status check_params(std::string_view statement, JsonView params) {
  const Placeholders wanted = placeholders_in(statement);
  std::vector<JsonView> values = params.elements();
  const std::size_t positions = values.size();
  std::set<std::string> names;
  for (const auto& [name, value] : params.members()) {
    names.insert(name);
    values.push_back(value);
  }
  // A list would fill `$2, $1` from left to right, unlike in PostgreSQL.
  if (names != wanted.names) {
    return invalid("params does not match the named placeholders: use ? or ?1, and a list");
  }
  if (positions != wanted.positions) {
    return invalid(fmt::format("params needs one value for each ?: the SQL has {}, and params {}",
                               wanted.positions, positions));
  }
  // The routes would take a list for a BLOB, and an object for named values.
  if (std::ranges::any_of(values, [](JsonView v) { return v.is_array() || v.is_object(); })) {
    return invalid("a value in params cannot be a list or an object: pass JSON as a string");
  }
  return {};
}

Status check_sql(std::string_view sql) {
  // SQLite would ignore the rest, which may be a WHERE.
  if (sql.find('\0') != std::string_view::npos) return invalid("sql has a NUL character");
  const sqlite::CheckedText checked = sqlite::check_text(sql);
  // The routes refuse this too, but in the form of an unknown outcome.
  if (checked.forbidden) {
    return invalid(fmt::format("{}: no user may run this statement", *checked.forbidden));
  }
  // Its failure would not undo the other statements, and no undo removes its file.
  if (!checked.copies.empty()) {
    return invalid("tools cannot run VACUUM INTO: ask an operator for a backup");
  }
  return {};
}

}  // namespace

Result<Bytes> statements_body(std::string_view sql, JsonView params) {
  RETURN_IF_ERROR(check_sql(sql));
  const std::vector<std::string_view> statements = sql::split_statements(sql);
  if (statements.empty()) return invalid("sql has no statement");
  Bytes values;
  for (const JsonView value : params.elements()) values.append(",").append(value.json());
  if (!params.members().empty()) values.append(",").append(params.json());
  if (!values.empty()) {
    if (statements.size() > 1) {
      return invalid("params needs a single statement: put the values into the SQL, or split it");
    }
    RETURN_IF_ERROR(check_params(statements.front(), params));
  }
  Bytes body;
  for (const std::string_view statement : statements) {
    body += body.empty() ? "[[" : ",[";
    append_json_string(body, statement);
    body.append(values).append("]");
  }
  return body + "]";
}

}  // namespace rqlite::mcp

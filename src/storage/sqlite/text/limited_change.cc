#include "storage/sqlite/text/limited_change.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

Error refused(std::string why) { return {Fault::kStatement, std::move(why)}; }

// Numbers each `?` in the text as SQLite would, so that parts of the text can be reordered.
std::string with_numbered_parameters(std::string_view sql) {
  std::string text;
  std::map<std::string, std::size_t, std::less<>> names;
  std::size_t largest = 0;
  std::size_t copied = 0;
  sql::Scanner scanner(sql);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    const char c = token.front();
    const auto end = static_cast<std::size_t>(token.data() - sql.data()) + token.size();
    if (c == '?' && end < sql.size() && is_digit(sql[end])) {
      std::size_t number = 0;
      for (std::size_t i = end; i < sql.size() && is_digit(sql[i]) && number < 1'000'000; i++) {
        number = 10 * number + static_cast<std::size_t>(sql[i] - '0');
      }
      largest = std::max(largest, number);
    } else if (c == '?') {
      text.append(sql.substr(copied, end - copied)).append(std::to_string(++largest));
      copied = end;
    } else if ((c == ':' || c == '@' || c == '$') && token.size() > 1) {
      if (names.try_emplace(std::string(token), largest + 1).second) largest++;
    }
  }
  return text.append(sql.substr(copied));
}

// The parts of such a statement, in order; views into its text.
struct Parts {
  std::string_view head;  // up to the table
  std::string_view table;
  std::string_view index;  // INDEXED BY, or NOT INDEXED
  std::string_view assignments;
  std::string_view condition;
  std::string_view returning;  // including the word, like `tail`
  std::string_view tail;       // from ORDER BY or LIMIT on
  std::string schema;
  std::string name;  // of the table
  bool has_from = false;
  bool has_limit = false;
};

// Splits a statement at its clauses outside of parentheses.
class Reader {
 public:
  explicit Reader(std::string_view sql) : sql_(sql), scanner_(sql) {}

  // Returns false if it is another statement, has neither ORDER BY nor LIMIT, or closes parentheses
  // that it did not open, which could end those of the rewritten statement.
  bool read(Parts& parts) {
    if (!skip_to_verb()) return false;
    advance();
    if (updates_ && equal_ignoring_case(token_, "or")) {
      advance();
      advance();
    } else if (!updates_) {
      if (!equal_ignoring_case(token_, "from")) return false;
      advance();
    }
    parts.head = sql_.substr(0, at());
    read_table(parts);
    if (equal_ignoring_case(token_, "indexed") || equal_ignoring_case(token_, "not")) {
      parts.index = up_to({"set", "where", "returning", "order", "limit"});
    }
    if (updates_) parts.assignments = up_to({"from", "where", "returning", "order", "limit"});
    if (equal_ignoring_case(token_, "from")) {
      parts.has_from = true;
      up_to({"where", "returning", "order", "limit"});
    }
    if (equal_ignoring_case(token_, "where")) {
      advance();
      parts.condition = up_to({"returning", "order", "limit"});
    }
    if (equal_ignoring_case(token_, "returning")) parts.returning = up_to({"order", "limit"});
    if (equal_ignoring_case(token_, "order")) parts.tail = sql_.substr(at());
    up_to({"limit"});
    parts.has_limit = equal_ignoring_case(token_, "limit");
    if (parts.tail.empty()) parts.tail = sql_.substr(at());
    up_to({});
    return !parts.tail.empty() && is_balanced_ && depth_ == 0;
  }

 private:
  // The statement may begin with EXPLAIN and WITH.
  bool skip_to_verb() {
    for (advance(); !token_.empty(); advance()) {
      updates_ = equal_ignoring_case(token_, "update");
      if (depth_ == 0 && (updates_ || equal_ignoring_case(token_, "delete"))) return true;
    }
    return false;
  }

  void read_table(Parts& parts) {
    const std::size_t begin = at();
    parts.name = sql::unquoted(token_);
    advance();
    if (token_ == ".") {
      advance();
      parts.schema = std::exchange(parts.name, sql::unquoted(token_));
      advance();
    }
    if (equal_ignoring_case(token_, "as")) {
      advance();
      advance();
    }
    parts.table = sql_.substr(begin, at() - begin);
  }

  // Moves to the first of `words`, or to the end, and returns the text before it.
  std::string_view up_to(std::initializer_list<std::string_view> words) {
    const std::size_t begin = at();
    for (; !token_.empty(); advance()) {
      if (depth_ != 0 || before_is_distinct_) continue;
      if (is_one_of(token_, words)) return sql_.substr(begin, at() - begin);
    }
    return sql_.substr(begin);
  }

  void advance() {
    before_is_distinct_ = equal_ignoring_case(token_, "distinct");  // IS DISTINCT FROM
    token_ = scanner_.next();
    if (token_ == "(") depth_++;
    if (token_ == ")") depth_--;
    is_balanced_ = is_balanced_ && depth_ >= 0;
  }

  [[nodiscard]] std::size_t at() const {
    return token_.empty() ? sql_.size() : static_cast<std::size_t>(token_.data() - sql_.data());
  }

  const std::string_view sql_;
  sql::Scanner scanner_;
  std::string_view token_;
  int depth_ = 0;
  bool is_balanced_ = true;
  bool updates_ = false;
  bool before_is_distinct_ = false;
};

// Returns the first column of the rows of `sql`.
std::vector<std::string> names_in(Connection& connection, std::string_view sql, Error& error) {
  std::vector<std::string> names;
  error = connection.for_each_row(
      sql, [&names](const Statement& row) { names.emplace_back(row.column(0).bytes); });
  return names;
}

// What identifies the table's rows: a name of the rowid, or the columns of the primary key.
std::string key_of(Connection& connection, const Parts& parts, Error& error) {
  const std::string table = "(" + quoted_text(parts.name) + ")";
  // Without a schema name, a temporary table takes precedence.
  const std::string schema =
      parts.schema.empty() ? "schema" : "lower(" + quoted_text(parts.schema) + ")";
  const std::vector<std::string> kinds =
      names_in(connection,
               "SELECT iif(type IN ('table', 'virtual'), iif(wr, 'key', 'rowid'), type) FROM "
               "pragma_table_list" +
                   table + " WHERE schema = " + schema + " ORDER BY schema <> 'temp'",
               error);
  if (!error.ok()) return {};
  if (kinds.empty()) {
    error = refused("no such table: " + parts.name);
    return {};
  }
  if (kinds.front() == "key") {
    std::string key;
    for (const std::string& column :
         names_in(connection,
                  "SELECT name FROM pragma_table_info" + table + " WHERE pk ORDER BY pk", error)) {
      key += (key.empty() ? "(" : ", ") + sql::quoted_name(column);
    }
    return key + ")";
  }
  if (kinds.front() == "rowid") {
    const std::vector<std::string> columns =
        names_in(connection, "SELECT lower(name) FROM pragma_table_xinfo" + table, error);
    for (const char* name : {"rowid", "_rowid_", "oid"}) {
      if (std::find(columns.begin(), columns.end(), name) == columns.end()) return name;
    }
  }
  error = refused("ORDER BY and LIMIT need a table with rowids that have a name: " + parts.name);
  return {};
}

// Returns the parameters in `part`. They are repeated at its old place, so that they keep their
// numbers after it has moved.
std::string mentions_of_parameters(std::string_view part) {
  std::string mentions;
  sql::Scanner scanner(part);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    std::string parameter(token);
    if (token == "?") {
      parameter += scanner.next();
    } else if (token.size() < 2 || (token[0] != ':' && token[0] != '@' && token[0] != '$')) {
      continue;
    }
    mentions += " AND " + parameter + " IS " + parameter;
  }
  return mentions;
}

}  // namespace

std::optional<std::string> rewrite_limited_change(Connection& connection, std::string_view sql,
                                                  std::size_t& end, Error& error) {
  sql::Scanner scanner(sql);
  const bool has_semicolon = scanner.skip_statement();
  end = scanner.place();
  const std::string text = with_numbered_parameters(sql.substr(0, has_semicolon ? end - 1 : end));
  Parts parts;
  if (!Reader(text).read(parts)) return std::nullopt;
  if (parts.has_from) {
    error = refused("UPDATE with FROM takes neither ORDER BY nor LIMIT");
    return std::nullopt;
  }
  if (!parts.has_limit) {
    error = refused("ORDER BY without LIMIT on UPDATE or DELETE");
    return std::nullopt;
  }
  const std::string key = key_of(connection, parts, error);
  if (!error.ok()) return std::nullopt;
  std::string rewritten;
  const auto add = [&rewritten](std::string_view part) { rewritten.append(part).append(" "); };
  add(parts.head);
  add(parts.table);
  add(parts.assignments);
  add("WHERE " + key + " IN (SELECT");
  // Without the parentheses, which would make it a single value.
  add(key.starts_with('(') ? std::string_view(key).substr(1, key.size() - 2) : key);
  add("FROM");
  add(parts.table);
  add(parts.index);
  add("WHERE (");
  add(parts.condition.empty() ? "1" : parts.condition);
  // The line feed ends a comment at the end of the condition.
  add("\n)" + mentions_of_parameters(parts.returning));
  add(parts.tail);
  add("\n)");
  add(parts.returning);
  return rewritten;
}

}  // namespace rqlite::sqlite

#include "storage/sqlite/sql_text.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/scoped_flag.h"

namespace rqlite::sqlite {

namespace {

Keyword keyword_of(std::string_view word) {
  static constexpr std::array<std::pair<std::string_view, Keyword>, 16> kKeywords{{
      {"begin", Keyword::kBegin},
      {"commit", Keyword::kCommit},
      {"end", Keyword::kCommit},
      {"rollback", Keyword::kRollback},
      {"savepoint", Keyword::kSavepoint},
      {"release", Keyword::kRelease},
      {"pragma", Keyword::kPragma},
      {"attach", Keyword::kAttach},
      {"detach", Keyword::kDetach},
      {"vacuum", Keyword::kVacuum},
      {"explain", Keyword::kExplain},
      {"create", Keyword::kDefinition},
      {"drop", Keyword::kDefinition},
      {"alter", Keyword::kDefinition},
      {"reindex", Keyword::kDefinition},
      {"analyze", Keyword::kDefinition},
  }};
  for (const auto& [text, keyword] : kKeywords) {
    if (equal_ignoring_case(word, text)) return keyword;
  }
  return Keyword::kOther;
}

// The file that VACUUM INTO writes, as in CheckedText; nullopt for another VACUUM. `scanner` is
// after the word VACUUM.
std::optional<std::string> vacuums_into(sql::Scanner scanner) {
  std::string_view token = scanner.next();
  if (!equal_ignoring_case(token, "into")) token = scanner.next();  // after a schema name
  if (!equal_ignoring_case(token, "into")) return std::nullopt;
  const std::string_view path = scanner.next();
  const std::string_view end = scanner.next();
  const bool is_plain = path.starts_with('\'') && (end.empty() || end == ";");
  return is_plain ? sql::unquoted(path) : "";
}

struct Pragma {
  std::string name;
  bool has_value = false;
  std::string value = {};  // its first token
};

// `scanner` is after the word PRAGMA.
Pragma read_pragma(sql::Scanner scanner) {
  std::string name = sql::unquoted(scanner.next());
  std::string_view token = scanner.next();
  if (token == ".") {
    name = sql::unquoted(scanner.next());
    token = scanner.next();
  }
  if (token != "=" && token != "(") return {std::move(name)};
  return {std::move(name), true, sql::unquoted(scanner.next())};
}

// SQLite takes a word that it does not know for off.
bool is_on(std::string_view value) {
  return equal_ignoring_case(value, "on") || equal_ignoring_case(value, "yes") ||
         equal_ignoring_case(value, "true") || to_number(value).value_or(0) != 0;
}

// Moves `scanner` past the first word.
Keyword read_keyword(sql::Scanner& scanner) {
  std::string_view word = scanner.next();
  while (word == ";") word = scanner.next();  // SQLite skips leading empty statements
  if (word.empty()) return Keyword::kNone;
  const Keyword keyword = keyword_of(word);
  if (keyword == Keyword::kVacuum && vacuums_into(scanner)) return Keyword::kVacuumInto;
  if (keyword == Keyword::kPragma && equal_ignoring_case(read_pragma(scanner).name, "optimize")) {
    return Keyword::kOptimize;
  }
  return keyword;
}

}  // namespace

Keyword first_keyword(std::string_view sql) {
  sql::Scanner scanner(sql);
  return read_keyword(scanner);
}

SqlShape shape_of(std::string_view sql) {
  sql::Scanner scanner(sql);
  SqlShape shape{read_keyword(scanner), true};
  if (shape.first == Keyword::kNone) return {};
  // Most texts have no `;` at all, which is fast to check.
  if (sql.find(';') == std::string_view::npos) return shape;
  if (scanner.skip_statement()) shape.single = scanner.only_white_space_left();
  return shape;
}

bool is_groupable(SqlShape shape) {
  if (!shape.single) return false;
  switch (shape.first) {
    case Keyword::kNone:
    case Keyword::kDefinition:
    case Keyword::kOther:
      return true;
    case Keyword::kExplain:  // a PRAGMA acts as soon as it is prepared, explained or not
    case Keyword::kBegin:
    case Keyword::kCommit:
    case Keyword::kRollback:
    case Keyword::kSavepoint:
    case Keyword::kRelease:
    case Keyword::kPragma:
    case Keyword::kOptimize:
    case Keyword::kAttach:
    case Keyword::kDetach:
    case Keyword::kVacuum:
    case Keyword::kVacuumInto:
      return false;
  }
  return false;
}

bool is_answered_when_prepared(Keyword first) {
  return first == Keyword::kExplain || first == Keyword::kPragma || first == Keyword::kOptimize;
}

std::string_view without_empty_end(std::string_view sql) {
  // Most texts have no `;`, or nothing after it.
  const std::size_t first = sql.find(';');
  if (first == std::string_view::npos) return sql;
  const std::string_view behind = sql.substr(first + 1);
  if (behind.find(';') == std::string_view::npos && behind.find("--") == std::string_view::npos &&
      behind.find("/*") == std::string_view::npos) {
    return sql;
  }
  sql::Scanner scanner(sql);
  std::size_t end = 0;  // after the last statement's `;`, if it has one
  bool in_statement = false;
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token != ";") {
      in_statement = true;
    } else if (std::exchange(in_statement, false)) {
      end = scanner.place();
    }
  }
  return in_statement || end == 0 ? sql : sql.substr(0, end);
}

namespace {

bool contains(std::span<const std::string_view> words, std::string_view word) {
  return std::ranges::any_of(
      words, [word](std::string_view each) { return equal_ignoring_case(word, each); });
}

// Whether it sets what the server's own connections keep: settings whose values suit all clients,
// and a schema that statements cannot write to.
bool sets_kept(const Pragma& pragma) {
  static constexpr std::array<std::string_view, 6> kKept{
      "locking_mode",         "journal_size_limit", "temp_store_directory",
      "data_store_directory", "hard_heap_limit",    "soft_heap_limit"};
  static constexpr std::array<std::string_view, 4> kOff{"off", "0", "no", "false"};
  if (!pragma.has_value) return false;
  return contains(kKept, pragma.name) ||
         (equal_ignoring_case(pragma.name, "writable_schema") && contains(kOff, pragma.value));
}

// PRAGMAs for which a request is refused as a whole, as rqlite does.
bool refuses_request(std::string_view pragma, bool has_value) {
  static constexpr std::array<std::string_view, 4> kNotToBeSet{"journal_mode", "synchronous",
                                                               "query_only", "wal_autocheckpoint"};
  if (equal_ignoring_case(pragma, "wal_checkpoint")) return true;
  return has_value && contains(kNotToBeSet, pragma);
}

}  // namespace

bool take_out_settings(std::string& sql) {
  sql::Scanner scanner(sql);
  bool any = false;
  do {
    std::string_view word = scanner.next();
    while (word == ";") word = scanner.next();
    if (!equal_ignoring_case(word, "pragma")) continue;
    const Pragma pragma = read_pragma(scanner);
    if (!sets_kept(pragma)) continue;
    for (word = scanner.next(); word != "=" && word != "(";) word = scanner.next();
    const std::size_t begin = scanner.place() - 1;
    sql::Scanner rest = scanner;
    const std::size_t end = rest.skip_statement() ? rest.place() - 1 : sql.size();
    std::fill(sql.begin() + static_cast<std::ptrdiff_t>(begin),
              sql.begin() + static_cast<std::ptrdiff_t>(end), ' ');
    any = true;
  } while (scanner.skip_statement());
  return any;
}

CheckedText check_text(std::string_view sql) {
  CheckedText checked;
  const bool several = sql.find(';') != std::string_view::npos;
  sql::Scanner scanner(sql);
  do {
    std::string_view first = scanner.next();
    while (first == ";") first = scanner.next();  // empty statements
    Keyword keyword = keyword_of(first);
    if (keyword == Keyword::kVacuum) {
      if (std::optional<std::string> file = vacuums_into(scanner)) {
        checked.copies.push_back(*std::move(file));
      }
    }
    if (keyword == Keyword::kExplain) {
      // EXPLAIN runs nothing, but preparing a PRAGMA already has its effect.
      std::string_view word = scanner.next();
      if (equal_ignoring_case(word, "query")) {
        scanner.next();  // PLAN
        word = scanner.next();
      }
      keyword = keyword_of(word);
    }
    if (keyword == Keyword::kPragma) {
      const Pragma pragma = read_pragma(scanner);
      if (refuses_request(pragma.name, pragma.has_value)) checked.forbidden = "disallowed pragma";
      checked.has_settings |= sets_kept(pragma);
    }
    if (keyword == Keyword::kAttach || keyword == Keyword::kDetach) {
      checked.forbidden = "disallowed attach";
    }
  } while (!checked.forbidden && several && scanner.skip_statement());
  return checked;
}

std::optional<std::string_view> forbidden(std::string_view sql) {
  return check_text(sql).forbidden;
}

std::string pragma_name(std::string_view sql) {
  sql::Scanner scanner(sql);
  while (scanner.next() == ";") {
  }
  return read_pragma(scanner).name;
}

std::optional<bool> foreign_keys_set_by(std::string_view statement) {
  sql::Scanner scanner(statement);
  if (!equal_ignoring_case(scanner.next(), "pragma")) return std::nullopt;
  const Pragma pragma = read_pragma(scanner);
  if (!pragma.has_value || !equal_ignoring_case(pragma.name, "foreign_keys")) return std::nullopt;
  return is_on(pragma.value);
}

bool may_change_session(std::string_view sql) {
  sql::StatementReader reader(sql);
  while (const auto next = reader.next()) {
    sql::Scanner scanner(next->text);
    if (!equal_ignoring_case(scanner.next(), "pragma")) continue;
    const Pragma pragma = read_pragma(scanner);
    if (pragma.has_value && !leaves_session_alone(pragma.name)) return true;
  }
  return false;
}

bool changes_meaning_of_sql(std::string_view statement) {
  static constexpr std::array<std::string_view, 4> kOffByDefault{
      "case_sensitive_like", "legacy_alter_table", "recursive_triggers",
      "reverse_unordered_selects"};
  sql::Scanner scanner(statement);
  if (!equal_ignoring_case(scanner.next(), "pragma")) return false;
  const Pragma pragma = read_pragma(scanner);
  return pragma.has_value && contains(kOffByDefault, pragma.name) && is_on(pragma.value);
}

bool leaves_session_alone(std::string_view pragma) {
  static constexpr std::array<std::string_view, 14> kHarmless{
      "table_info",   "table_xinfo",      "table_list",        "index_list",        "index_info",
      "index_xinfo",  "foreign_key_list", "foreign_key_check", "integrity_check",   "quick_check",
      "user_version", "application_id",   "optimize",          "incremental_vacuum"};
  return contains(kHarmless, pragma);
}

bool ends_with_local_report(std::string_view sql) {
  static constexpr std::array<std::string_view, 10> kOfContent{
      "table_info",  "table_xinfo",      "table_list",        "index_list",   "index_info",
      "index_xinfo", "foreign_key_list", "foreign_key_check", "user_version", "application_id"};
  std::string_view last;
  sql::StatementReader reader(sql);
  while (const auto next = reader.next()) last = next->text;
  const Keyword keyword = first_keyword(last);
  if (keyword == Keyword::kPragma) return !contains(kOfContent, pragma_name(last));
  return is_answered_when_prepared(keyword);
}

bool is_forbidden_pragma(std::string_view name, bool has_value) {
  // Each would change how the server's connections store or share the database.
  static constexpr std::array<std::string_view, 12> kNotToBeSet{
      "journal_mode",         "synchronous",     "query_only",         "wal_autocheckpoint",
      "locking_mode",         "writable_schema", "journal_size_limit", "temp_store_directory",
      "data_store_directory", "hard_heap_limit", "soft_heap_limit",    "schema_version"};
  if (equal_ignoring_case(name, "wal_checkpoint")) return true;
  return has_value && contains(kNotToBeSet, name);
}

namespace {

// SQLite uses one error code for everything. These are the messages of its tokenizer and parser;
// all others come from later checks.
bool is_syntax_error(std::string_view text) {
  return (text.starts_with("near \"") && text.ends_with("\": syntax error")) ||
         text.starts_with("unrecognized token: ") || text == "incomplete input" ||
         text == "parser stack overflow" || text == "string or blob too big";
}

}  // namespace

std::optional<std::string> syntax_error(Connection& connection, std::string_view sql) {
  const ScopedFlag text_only(connection.authorizer().rules().checks_text_only);
  sql = sql.substr(0, sql.find('\0'));
  bool any = false;
  while (!sql.empty()) {
    Error error;
    const std::string_view before = sql;
    const Statement statement = connection.prepare(sql, false, error);
    if (!error.ok() && is_syntax_error(error.text)) return error.text;
    any = any || !error.ok() || statement.has_value();
    // SQLite stopped where it noticed an error: after the `;`, unless it gave up reading.
    const std::string_view read = before.substr(0, before.size() - sql.size());
    if (read.empty() || (!error.ok() && !read.ends_with(';'))) break;
  }
  return any ? std::nullopt : std::optional<std::string>("EOF");
}

}  // namespace rqlite::sqlite

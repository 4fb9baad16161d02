#include "storage/sqlite/text/sql_text.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/scoped_flag.h"

namespace rqlite::sqlite {

bool is_groupable(sql::Shape shape) {
  using enum sql::Keyword;
  if (!shape.single) return false;
  switch (shape.first) {
    case kNone:
    case kDefinition:
    case kOther:
      return true;
    case kExplain:  // a PRAGMA acts as soon as it is prepared, explained or not
    case kBegin:
    case kCommit:
    case kRollback:
    case kSavepoint:
    case kRelease:
    case kPragma:
    case kOptimize:
    case kAttach:
    case kDetach:
    case kVacuum:
    case kVacuumInto:
      return false;
  }
  return false;
}

bool is_answered_when_prepared(sql::Keyword first) {
  return first == sql::Keyword::kExplain || first == sql::Keyword::kPragma ||
         first == sql::Keyword::kOptimize;
}

namespace {

bool contains(std::span<const std::string_view> words, std::string_view word) {
  return std::ranges::any_of(
      words, [word](std::string_view each) { return equal_ignoring_case(word, each); });
}

// Whether it sets what the server's own connections keep: settings whose values suit all clients,
// and a schema that statements cannot write to.
bool sets_kept(const sql::Pragma& pragma) {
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
    const sql::Pragma pragma = sql::read_pragma(scanner);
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
    sql::Keyword keyword = sql::keyword_of(first);
    if (keyword == sql::Keyword::kVacuum) {
      if (std::optional<std::string> file = sql::vacuums_into(scanner)) {
        checked.copies.push_back(*std::move(file));
      }
    }
    if (keyword == sql::Keyword::kExplain) {
      // EXPLAIN runs nothing, but preparing a PRAGMA already has its effect.
      std::string_view word = scanner.next();
      if (equal_ignoring_case(word, "query")) {
        scanner.next();  // PLAN
        word = scanner.next();
      }
      keyword = sql::keyword_of(word);
    }
    if (keyword == sql::Keyword::kPragma) {
      const sql::Pragma pragma = sql::read_pragma(scanner);
      if (refuses_request(pragma.name, pragma.has_value)) checked.forbidden = "disallowed pragma";
      checked.has_settings |= sets_kept(pragma);
    }
    if (keyword == sql::Keyword::kAttach || keyword == sql::Keyword::kDetach) {
      checked.forbidden = "disallowed attach";
    }
  } while (!checked.forbidden && several && scanner.skip_statement());
  return checked;
}

std::optional<std::string_view> forbidden(std::string_view sql) {
  return check_text(sql).forbidden;
}

bool may_change_session(std::string_view sql) {
  sql::StatementReader reader(sql);
  while (const auto next = reader.next()) {
    sql::Scanner scanner(next->text);
    if (!equal_ignoring_case(scanner.next(), "pragma")) continue;
    const sql::Pragma pragma = sql::read_pragma(scanner);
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
  const sql::Pragma pragma = sql::read_pragma(scanner);
  return pragma.has_value && contains(kOffByDefault, pragma.name) && sql::is_on(pragma.value);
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
  const sql::Keyword keyword = sql::first_keyword(last);
  if (keyword == sql::Keyword::kPragma) return !contains(kOfContent, sql::pragma_name(last));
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

std::optional<std::string> with_backticks(std::string_view sql) {
  std::string text;
  std::size_t copied = 0;
  sql::Scanner scanner(sql);
  for (std::string_view token = scanner.next(); !token.empty(); token = scanner.next()) {
    if (token.front() != '"') continue;
    text.append(sql.substr(copied, scanner.place() - token.size() - copied)).append(" `");
    for (const char c : sql::unquoted(token)) text.append(c == '`' ? 2 : 1, c);
    text += "` ";
    copied = scanner.place();
  }
  if (copied == 0) return std::nullopt;
  return text.append(sql.substr(copied));
}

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

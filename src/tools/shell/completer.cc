#include "tools/shell/completer.h"

#include <algorithm>
#include <array>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "tools/output/output_mode.h"
#include "tools/shell/commands.h"

namespace rqlite::shell {
namespace {

constexpr std::array<std::string_view, 92> kKeywords{
    "ADD",     "ALL",       "ALTER",         "ANALYZE",      "AND",
    "AS",      "ASC",       "AUTOINCREMENT", "BEFORE",       "BEGIN",
    "BETWEEN", "BY",        "CASE",          "CAST",         "CHECK",
    "COLLATE", "COLUMN",    "COMMIT",        "CONFLICT",     "CONSTRAINT",
    "CREATE",  "CROSS",     "CURRENT_DATE",  "CURRENT_TIME", "CURRENT_TIMESTAMP",
    "DEFAULT", "DELETE",    "DESC",          "DISTINCT",     "DROP",
    "ELSE",    "END",       "ESCAPE",        "EXCEPT",       "EXISTS",
    "EXPLAIN", "FOREIGN",   "FROM",          "FULL",         "GLOB",
    "GROUP",   "HAVING",    "IGNORE",        "IN",           "INDEX",
    "INNER",   "INSERT",    "INTERSECT",     "INTO",         "IS",
    "JOIN",    "KEY",       "LEFT",          "LIKE",         "LIMIT",
    "NATURAL", "NOT",       "NULL",          "OFFSET",       "ON",
    "OR",      "ORDER",     "OVER",          "PARTITION",    "PRAGMA",
    "PRIMARY", "RECURSIVE", "REFERENCES",    "REINDEX",      "RENAME",
    "REPLACE", "RETURNING", "RIGHT",         "ROLLBACK",     "ROWID",
    "SELECT",  "SET",       "TABLE",         "THEN",         "TO",
    "TRIGGER", "UNION",     "UNIQUE",        "UPDATE",       "USING",
    "VACUUM",  "VALUES",    "VIEW",          "WHEN",         "WHERE",
    "WITH",    "WITHOUT"};

// Whether only the name of a table can follow.
bool expects_table(std::string_view before) {
  const std::string_view text = trimmed(before);
  const std::string_view word = text.substr(text.find_last_of(" \t\n(") + 1);
  return text.size() < before.size() &&
         is_one_of(word, {"FROM", "INTO", "JOIN", "TABLE", "UPDATE"});
}

// A name as SQL needs it, with quotes only if it has other characters than a word.
std::string sql_name(const std::string& name) {
  const bool is_word =
      !name.empty() && !is_digit(name.front()) && std::ranges::all_of(name, sql::is_word_character);
  return is_word ? name : sql::quoted_name(name);
}

}  // namespace

terminal::Completions Completer::complete(std::string_view line) const {
  terminal::Completions found;
  const std::size_t blank = line.find(' ');
  const Command* const command = find_command(line);
  if (line.starts_with('.') && blank == std::string_view::npos) {
    for (const Command& each : commands()) {
      if (!each.syntax.empty() && starts_ignoring_case(each.name, line))
        found.words.emplace_back(each.name);
    }
  } else if (command != nullptr && !command->syntax.ends_with(" SQL")) {
    found.begin = line.rfind(' ') + 1;
    const std::string word(line.substr(found.begin));
    if (is_one_of(command->name, {".backup", ".boot", ".dump", ".import", ".once", ".output",
                                  ".read", ".restore", ".restore-table", ".sysdump"})) {
      found.words = file_names(word);
      // The second argument is a table.
      const bool may_be_table = line.substr(blank + 1).find(' ') != std::string_view::npos;
      if (may_be_table && found.words.empty()) found.words = table_names(word);
    }
    if (is_one_of(command->name, {".describe", ".indexes", ".schema", "\\d"})) {
      found.words = table_names(word);
    }
    const auto add_matching = [&](const auto& choices) {
      for (const std::string_view each : choices) {
        if (each.starts_with(word)) found.words.emplace_back(each);
      }
    };
    if (command->name == ".mode") add_matching(output::mode_names());
    if (command->name == ".queue") {
      const std::string_view before = trimmed(line.substr(blank, found.begin - blank));
      if (before.empty()) add_matching(std::array{"discard", "failed", "resend"});
      if (before == "discard" || before == "resend") add_matching(std::array{"--to"});
      if (before == "resend") add_matching(std::array{"all"});
      if (before.starts_with("resend")) add_matching(std::array{"--force"});
    }
    if (command->name == ".consistency") {
      add_matching(std::array{"linearizable", "none", "strong", "weak"});
    }
    if (is_one_of(command->name, {".bail", ".blobarray", ".changes", ".forcewrites", ".headers",
                                  ".pager", ".timer"})) {
      add_matching(std::array{"off", "on"});
    }
  } else {
    found.begin = line.size();
    while (found.begin > 0 && sql::is_word_character(line[found.begin - 1])) found.begin--;
    found.words = sql_words(line.substr(0, found.begin), line.substr(found.begin));
  }
  std::ranges::sort(found.words);
  const auto repeated = std::ranges::unique(found.words);
  found.words.erase(repeated.begin(), repeated.end());
  return found;
}

std::vector<std::string> Completer::file_names(const std::string& start) const {
  const std::size_t slash = start.rfind('/');
  const std::string folder = start.substr(0, slash + 1);  // with its slash; empty without one
  const std::string name = start.substr(slash + 1);
  const Result<std::vector<std::string>> names =
      files_.list(folder.empty() ? "." : parent_directory(start));
  std::vector<std::string> matching;
  if (!names.ok()) return matching;
  for (const std::string& each : *names) {
    const bool is_hidden = each.starts_with('.') && name.empty();
    if (!each.starts_with(name) || is_hidden) continue;
    const Result<FileSystem::Kind> kind = files_.kind(folder + each);
    const bool is_folder = kind.ok() && *kind == FileSystem::Kind::kDirectory;
    matching.push_back(folder + each + (is_folder ? "/" : ""));
  }
  return matching;
}

std::vector<std::string> Completer::table_names(const std::string& start) const {
  std::vector<std::string> names;
  for (const SchemaNames::Column& each : schema_().columns) {
    if (starts_ignoring_case(each.table, start)) names.push_back(sql_name(each.table));
  }
  return names;
}

// `before` is the line before the word. After "table." only columns of that table can follow.
std::vector<std::string> Completer::sql_words(std::string_view before,
                                              std::string_view word) const {
  if (expects_table(before)) return table_names(std::string(word));
  std::vector<std::string> words;
  const SchemaNames names = schema_();
  std::string_view table;
  if (before.ends_with('.')) {
    table = before.substr(0, before.size() - 1);
    std::size_t begin = table.size();
    while (begin > 0 && sql::is_word_character(table[begin - 1])) begin--;
    table.remove_prefix(begin);
  }
  const auto add = [&](const std::string& name) {
    if (starts_ignoring_case(name, word)) words.push_back(sql_name(name));
  };
  for (const SchemaNames::Column& each : names.columns) {
    if (table.empty()) add(each.table);
    if (table.empty() || equal_ignoring_case(table, each.table)) add(each.name);
  }
  if (word.empty() || before.ends_with('.')) return words;
  const bool is_lower = word.front() == to_lower(word.front());
  for (const std::string_view each : kKeywords) {
    if (starts_ignoring_case(each, word))
      words.push_back(is_lower ? to_lower(each) : std::string(each));
  }
  return words;
}

}  // namespace rqlite::shell

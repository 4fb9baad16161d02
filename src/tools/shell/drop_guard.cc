#include "tools/shell/drop_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/grammar.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/commands.h"
#include "tools/shell/statement_input.h"

namespace rqlite::shell {
namespace {

// Whether `matches` accepts a statement that the script would run, or a command on which later
// statements may rely.
bool any_statement(std::string_view script, const std::function<bool(std::string_view)>& matches) {
  ScriptReader reader = ScriptReader::of_text(script);
  while (true) {
    const Result<std::optional<ScriptReader::Piece>> piece = reader.next();
    if (!piece.ok() || !*piece) return false;
    const std::string_view text = (*piece)->text;
    const Command* const command = find_command(trimmed(text));
    if (command != nullptr && command->run == nullptr) return false;  // it ends the script
    if (command != nullptr && command->is_relied_on && matches(trimmed(text))) return true;
    if (is_hash_comment(text) || is_command(trimmed(text))) continue;
    sql::StatementReader statements(text);
    while (const std::optional<sql::StatementReader::Statement> each = statements.next()) {
      if (matches(each->text)) return true;
    }
  }
}

// "main" or "temp"; empty if there is no such table.
Result<std::string> schema_of(const sql::TableName& table, const DropGuard::Ask& ask) {
  const Result<std::vector<std::string>> found = ask({fmt::format(
      R"(SELECT db FROM (SELECT 'temp' db, type, name FROM temp.sqlite_master UNION ALL
                         SELECT 'main', type, name FROM main.sqlite_master)
         WHERE type = 'table' AND name COLLATE NOCASE = {} AND {} IN (db, '') ORDER BY db DESC)",
      output::text_literal(table.name), output::text_literal(table.schema))});
  if (!found.ok()) return found.error();
  return found->empty() ? std::string() : found->front();
}

// For each foreign key with an action by which a row refers to `parent`, two values: the table of
// that row, and the action.
Result<std::vector<std::string>> references_to(const std::string& schema, const std::string& parent,
                                               const DropGuard::Ask& ask) {
  const Result<std::vector<std::string>> queries = ask({fmt::format(
      R"(SELECT format('SELECT * FROM (VALUES (%Q), (%Q))
                        WHERE EXISTS (SELECT 1 FROM {0}."%w" WHERE %s)',
                       child.name, "key".on_delete, child.name,
                       group_concat(format('"%w" NOTNULL', "key"."from"), ' AND '))
         FROM {0}.sqlite_master child, pragma_foreign_key_list(child.name, '{0}') "key"
         WHERE child.type = 'table' AND "key"."table" COLLATE NOCASE = {1}
           AND "key".on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')
         GROUP BY child.name, "key".id)",
      schema, output::text_literal(parent))});
  return !queries.ok() || queries->empty() ? queries : ask(*queries);
}

// Whether the table `copy` has at least as many rows as `table`.
bool can_hold_all(const std::string& copy, const std::string& table, const DropGuard::Ask& ask) {
  const Result<std::vector<std::string>> holds =
      ask({fmt::format("SELECT 1 WHERE (SELECT count(*) FROM {}) >= (SELECT count(*) FROM {})",
                       sql::quoted_name(copy), sql::quoted_name(table))});
  return holds.ok() && !holds->empty();
}

// Whether the table `copy` has the rows of `table` and no others, with all their columns.
bool has_same_rows(const std::string& copy, const sql::TableName& table,
                   const DropGuard::Ask& ask) {
  const Result<std::vector<std::string>> columns = ask({fmt::format(
      R"(SELECT group_concat(format('t."%w" COLLATE BINARY', name)) FROM pragma_table_info({}, '{}'))",
      output::text_literal(table.name), table.schema)});
  if (!columns.ok() || columns->empty()) return false;
  const Result<std::vector<std::string>> same = ask({fmt::format(
      R"(SELECT 1 WHERE (SELECT count(*) FROM {1}.{2}) = (SELECT count(*) FROM {3})
           AND NOT EXISTS (SELECT {0}, count(*) FROM {1}.{2} t GROUP BY {0}
                           EXCEPT SELECT {0}, count(*) FROM {3} t GROUP BY {0}))",
      columns->front(), table.schema, sql::quoted_name(table.name), sql::quoted_name(copy))});
  return same.ok() && !same->empty();
}

// Whether the script drops the table before anything may read it: by its name, under a new name,
// through a view, or in a command.
bool drops_unread(const sql::TableName& table, std::string_view script, const DropGuard::Ask& ask) {
  std::set<std::string> read;
  bool is_dropped = false;
  any_statement(script, [&](std::string_view each) {
    read.merge(sql::tables_read_by(each));
    if (const std::optional<sql::TableRename> rename = sql::table_rename_by(each))
      read.insert(rename->from);
    const std::optional<sql::TableName> dropped = sql::table_dropped_by(each);
    is_dropped = dropped && dropped->name == table.name &&
                 (dropped->schema.empty() || dropped->schema == table.schema);
    return is_dropped || is_command(each) || read.contains(table.name);
  });
  if (!is_dropped) return false;
  const Result<std::vector<std::string>> views =
      ask({"SELECT lower(name) FROM main.sqlite_master WHERE type = 'view'",
           "SELECT lower(name) FROM temp.sqlite_master WHERE type = 'view'"});
  return views.ok() && std::ranges::find_first_of(*views, read) == views->end();
}

// The first table that the script renames to `name`, or to any name without one.
std::optional<std::string> renamed_to(std::optional<std::string_view> name,
                                      std::string_view script) {
  // A dump may drop thousands of tables, and parsing is slow.
  if (to_lower(script).find("rename") == std::string::npos) return std::nullopt;
  std::optional<std::string> found;
  any_statement(script, [&](std::string_view each) {
    const std::optional<sql::TableRename> rename = sql::table_rename_by(each);
    if (rename && (!name || rename->to == *name)) found = rename->from;
    return found.has_value();
  });
  return found;
}

}  // namespace

void DropGuard::note(std::string_view statement) {
  if (const std::optional<sql::NewTable> table = sql::table_created_by(statement)) {
    uncreated_.erase(table->name);
    if (table->may_exist) uncreated_.insert(table->name);
  }
  if (const std::optional<sql::RowCopy> copy = sql::row_copy_by(statement);
      copy && !copy->is_update) {
    for (const std::string& source : copy->sources) copies_[source].insert(copy->target);
  }
}

void DropGuard::note_failure(std::string_view statement) {
  note(statement);
  if (const std::optional<sql::NewTable> table = sql::table_created_by(statement))
    uncreated_.insert(table->name);
  if (std::optional<sql::RowCopy> copy = sql::row_copy_by(statement))
    return uncopied_.merge(copy->sources);
  // Text that is no statement may be a copy after a stray line, or the part of one that came after
  // a pause in a pipe.
  if (sqlite::Grammar().fit_of(statement) != sqlite::Grammar::Fit::kAll) {
    uncopied_.merge(sql::tables_read_by(statement));
  }
}

Status DropGuard::check_is_copied_once(const sql::TableName& table, const Ask& ask,
                                       const Peek& peek) const {
  const auto copies = copies_.find(table.name);
  if (copies == copies_.end()) return {};
  for (const std::string& copy : copies->second) {
    if (!uncreated_.contains(copy) || renamed_to(table.name, peek()) != copy) continue;
    const Result<std::vector<std::string>> has_more =
        ask({fmt::format("SELECT 1 WHERE (SELECT count(*) FROM {}) > (SELECT count(*) FROM {})",
                         sql::quoted_name(copy), sql::quoted_name(table.name))});
    if (!has_more.ok() || has_more->empty()) continue;
    return invalid(fmt::format(
        "it drops the table {0}, but {1} has more rows, and may have those of an earlier "
        "run. Drop {1}, and run the script again, without IF NOT EXISTS",
        table.name, copy));
  }
  return {};
}

Status DropGuard::check_copy(const sql::TableName& table, const Ask& ask, const Peek& peek) const {
  if (!uncopied_.contains(table.name)) return check_is_copied_once(table, ask, peek);
  const std::optional<std::string> successor = renamed_to(table.name, peek());
  if (!successor) return {};
  const Result<std::string> schema = schema_of(table, ask);
  if (schema.ok() && schema->empty()) return {};
  if (schema.ok()) {
    const Result<std::vector<std::string>> rows =
        ask({fmt::format("SELECT 1 FROM {}.{} LIMIT 1", *schema, sql::quoted_name(table.name))});
    if (rows.ok() && rows->empty()) return {};
    // The success of a later copy proves nothing: it may be one of other rows or columns.
    if (has_same_rows(*successor, {*schema, table.name}, ask)) return {};
  }
  return invalid(fmt::format(
      "it drops the table {}, but an earlier statement has failed to copy its rows", table.name));
}

Status DropGuard::check_rebuild(const sql::TableName& table, const Ask& ask,
                                const Peek& peek) const {
  const auto unknown = [&](const Status& why) {
    return may_rebuild(table, peek()) ? why : Status();
  };
  const Result<std::string> schema = schema_of(table, ask);
  if (!schema.ok()) return unknown(schema.error());
  if (schema->empty()) return {};
  std::vector<std::string> emptied{table.name};
  for (std::size_t next = 0; next < emptied.size(); next++) {
    const Result<std::vector<std::string>> found = references_to(*schema, emptied[next], ask);
    if (!found.ok()) return unknown(found.error());
    for (std::size_t i = 0; i + 1 < found->size(); i += 2) {
      const std::string child = to_lower((*found)[i]);
      const bool is_emptied = (*found)[i + 1] == "CASCADE";
      if (std::ranges::find(emptied, child) != emptied.end()) continue;
      if (is_emptied) emptied.push_back(child);
      if (!is_rebuilt(table.name, peek()) && !(is_emptied && is_rebuilt(child, peek()))) continue;
      if (!uncopied_.contains(child)) {
        if (drops_unread({*schema, child}, peek(), ask)) continue;
        const std::optional<std::string> copy = restored_copy(child, is_emptied, peek());
        if (copy && *copy != table.name && can_hold_all(*copy, child, ask)) continue;
      }
      return invalid(fmt::format(
          "it drops the table {} while foreign keys are on, which would delete or change the rows "
          "of {} that refer to it. Put PRAGMA foreign_keys=OFF before the DROP TABLE, outside any "
          "transaction",
          table.name, (*found)[i]));
    }
  }
  return {};
}

bool DropGuard::may_rebuild(const sql::TableName& table, std::string_view ahead) const {
  return renamed_to(std::nullopt, ahead) || restored_copy(table.name, /*is_emptied=*/true, ahead);
}

bool DropGuard::is_rebuilt(const std::string& table, std::string_view ahead) const {
  return renamed_to(table, ahead) || restored_copy(table, /*is_emptied=*/true, ahead);
}

std::optional<std::string> DropGuard::restored_copy(const std::string& table, bool is_emptied,
                                                    std::string_view ahead) const {
  const auto copies = copies_.find(table);
  if (copies == copies_.end()) return std::nullopt;
  std::optional<std::string> found;
  const auto is_copy = [&](const std::string& name) {
    if (copies->second.contains(name)) found = name;
    return found.has_value();
  };
  any_statement(ahead, [&](std::string_view each) {
    if (const std::optional<sql::TableRename> rename = sql::table_rename_by(each)) {
      return rename->to == table && is_copy(rename->from);
    }
    const std::optional<sql::RowCopy> copy = sql::row_copy_by(each);
    return copy && copy->target == table && !(is_emptied && copy->is_update) &&
           std::ranges::any_of(copy->sources, is_copy);
  });
  return found;
}

}  // namespace rqlite::shell

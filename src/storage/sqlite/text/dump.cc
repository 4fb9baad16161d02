#include "storage/sqlite/text/dump.h"

#include <sqlite3.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/text/virtual_table.h"

namespace rqlite::sqlite {
namespace {

struct Table {
  std::string name;
  std::string sql;
  bool is_virtual = false;
  bool without_rowid = false;
  bool last = false;  // comes after all tables without this flag
};

// Whether the text contains the word. In a comment or a name it means nothing, and then
// sqlite_sequence stays in its place by name.
bool has_autoincrement(const Table& table) {
  return to_lower(table.sql).find("autoincrement") != std::string::npos;
}

// Returns the text that ends the statement `sql`, which may itself end in a comment.
std::string_view end_of(const std::string& sql) {
  for (std::string_view end : {";\n", "\n;\n", "*/;\n"}) {
    if (sqlite3_complete((sql + std::string(end)).c_str()) != 0) return end;
  }
  return ";\n";
}

std::string one_line(std::string text) {
  std::replace_if(text.begin(), text.end(), [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return text;
}

// All reads within its scope see the database at one moment.
class ReadTransaction {
 public:
  explicit ReadTransaction(Connection& connection)
      : connection_(connection), error_(connection.execute("BEGIN")) {}
  // A reader that stayed in its transaction would block checkpoints forever.
  ~ReadTransaction() { CHECK(connection_.roll_back().ok()); }
  ReadTransaction(const ReadTransaction&) = delete;

  [[nodiscard]] const Error& error() const { return error_; }

 private:
  Connection& connection_;
  const Error error_;
};

class Dump {
 public:
  Dump(Connection& connection, std::span<const std::string> only, const TextSink& sink)
      : connection_(connection), only_(only), out_(connection, sink) {}

  Status run() {
    RETURN_IF_ERROR(check_names());
    out_.text(kDumpStart);
    Error error = find_tables();
    for (const Table& table : tables_) {
      if (error.ok() && out_.status().ok()) error = write_table(table);
    }
    if (error.ok()) error = write_rest();
    RETURN_IF_ERROR(out_.status());
    if (!error.ok()) return status_of(error, "dump");
    out_.text("COMMIT;\n");
    return out_.finish();
  }

 private:
  // Calls visit(const Statement&) for each row of `sql`, until the sink returns an error.
  template <typename Visit>
  Error read(std::string_view sql, Visit visit) {
    Error error;
    Statement statement = connection_.prepare(sql, false, error);
    while (error.ok() && out_.status().ok() && statement.step(error) == Statement::Step::kRow) {
      visit(statement);
    }
    return error;
  }

  [[nodiscard]] bool is_wanted(const std::string& name) const {
    return only_.empty() || std::ranges::any_of(only_, [&](const std::string& each) {
             return equal_ignoring_case(each, name);
           });
  }

  // Fills tables_ with the tables to write, in order, and shadows_ with all shadow tables.
  Error find_tables() {
    struct Kind {
      bool is_shadow;
      bool without_rowid;
    };
    std::map<std::string, Kind> kinds;
    Error error = read("PRAGMA main.table_list", [&kinds](const Statement& row) {
      kinds[std::string(row.column(1).bytes)] = {row.column(2).bytes == "shadow",
                                                 row.column(4).integer != 0};
    });
    if (!error.ok()) return error;

    bool any_autoincrement = false;
    error = read(
        "SELECT name, sql, rootpage FROM main.sqlite_master WHERE type = 'table' AND sql IS NOT "
        "NULL",
        [&](const Statement& row) {
          Table table{.name = std::string(row.column(0).bytes),
                      .sql = std::string(row.column(1).bytes)};
          const Kind kind = kinds[table.name];
          table.is_virtual = table.last = row.column(2).integer == 0;
          table.without_rowid = kind.without_rowid;
          any_autoincrement |= has_autoincrement(table);
          if (kind.is_shadow) {
            shadows_.push_back(std::move(table));
          } else if (is_wanted(table.name)) {
            tables_.push_back(std::move(table));
          }
        });
    if (!error.ok()) return error;

    const auto order = [](const Table& table) { return std::tie(table.last, table.name); };
    std::ranges::sort(tables_, {}, order);
    const auto sequence = std::ranges::find(tables_, "sqlite_sequence", &Table::name);
    if (sequence != tables_.end() && std::none_of(tables_.begin(), sequence, has_autoincrement)) {
      if (any_autoincrement || !only_.empty()) {
        sequence->last = true;
        std::ranges::sort(tables_, {}, order);
      } else {
        tables_.erase(sequence);
      }
    }
    return {};
  }

  // A misspelled name would otherwise go unnoticed until the dump is needed.
  Status check_names() {
    if (only_.empty()) return {};
    std::set<std::string, std::less<>> known;
    const Error error =
        read("SELECT name FROM main.sqlite_master WHERE type IN ('table', 'view')",
             [&known](const Statement& row) { known.insert(to_lower(row.column(0).bytes)); });
    RETURN_IF_ERROR(status_of(error, "dump"));
    for (const std::string& name : only_) {
      if (!known.contains(to_lower(name)))
        return invalid("no such table or view: " + one_line(name));
    }
    return {};
  }

  Error write_table(const Table& table) {
    if (table.name == "sqlite_sequence") {
      out_.text("DELETE FROM \"sqlite_sequence\";;\n");
    } else if (table.name == "sqlite_stat1") {
      out_.text("ANALYZE \"sqlite_master\";;\n");
    } else if (table.name.starts_with("sqlite_")) {
      return {};
    } else {
      write_statement(table.sql);
    }
    return table.is_virtual ? write_virtual_rows(table) : write_rows(table);
  }

  Error write_virtual_rows(const Table& table) {
    const VirtualTable declared = VirtualTable::parse(table.sql).value_or(VirtualTable());
    if (declared.is_contentless()) return write_shadow_tables(table);
    Error error = declared.module == "fts5" ? write_settings(table) : Error();
    // An index may leave out rows of its content table, such as drafts.
    const std::string sizes = table.name + "_docsize";
    std::string filter;
    if (declared.content && std::ranges::contains(shadows_, sizes, &Table::name)) {
      filter = " WHERE rowid IN (SELECT rowid FROM main." + sql::quoted_name(sizes) + ")";
    }
    if (error.ok()) error = write_rows(table, filter);
    if (error.fault != Fault::kStatement) return error;
    // An error of one module, such as a missing table that it needs, must not prevent the rest.
    out_.text(std::string(kUnreadableRows) + one_line(error.text) + "\n");
    return {};
  }

  Error write_shadow_tables(const Table& owner) {
    for (const Table& shadow : shadows_) {
      // SQLite finds the owner in the same way.
      if (!equal_ignoring_case(shadow.name.substr(0, shadow.name.rfind('_')), owner.name)) continue;
      out_.text("DELETE FROM " + sql::quoted_name(shadow.name) + ";\n");
      if (Error error = write_rows(shadow); !error.ok()) return error;
    }
    return {};
  }

  // Such as `rank`, which orders the results of a search.
  Error write_settings(const Table& table) {
    const std::string name = sql::quoted_name(table.name);
    return read("SELECT k, v FROM main." + sql::quoted_name(table.name + "_config") +
                    " WHERE k != 'version'",
                [&](const Statement& row) {
                  write_row("INSERT INTO " + name + "(" + name + ",rank) VALUES(", row);
                });
  }

  void write_statement(const std::string& sql) {
    out_.text(sql);
    out_.text(end_of(sql));
  }

  // `filter` is a WHERE clause, or empty.
  Error write_rows(const Table& table, const std::string& filter = "") {
    const std::string name = sql::quoted_name(table.name);
    std::string columns;
    bool has_rowid_column = false;
    // The columns of an INSERT without a column list: neither generated nor hidden ones.
    Error error = read("PRAGMA main.table_info(" + name + ")", [&](const Statement& row) {
      const std::string column(row.column(1).bytes);
      if (!columns.empty()) columns += ',';
      columns += sql::quoted_name(column);
      has_rowid_column |= sqlite3_stricmp(column.c_str(), "rowid") == 0;
    });
    if (!error.ok() || columns.empty()) return error;

    std::string source = "main." + name;
    std::string target = name;
    if (table.is_virtual) {
      if (!is_writable(name)) return {};
      if (!table.without_rowid && !has_rowid_column) {
        columns.insert(0, "rowid,");
        target += "(" + columns + ")";
      }
    } else if (table.without_rowid) {
      // An index with all columns may be faster to read, but has another order.
      std::string key;
      error = read("PRAGMA main.index_list(" + name + ")", [&key](const Statement& row) {
        if (row.column(3).bytes == "pk") key = row.column(1).bytes;
      });
      if (!error.ok()) return error;
      if (!key.empty()) source += " INDEXED BY " + sql::quoted_name(key);
    } else {
      source += " NOT INDEXED";
    }

    const std::string start = "INSERT INTO " + target + " VALUES(";
    return read("SELECT " + columns + " FROM " + source + filter,
                [&](const Statement& row) { write_row(start, row); });
  }

  void write_row(const std::string& start, const Statement& row) {
    out_.text(start);
    for (int i = 0, count = row.column_count(); i < count; i++) {
      if (i > 0) out_.text(",");
      out_.value(row.column(i));
    }
    out_.text(");\n");
  }

  // `name` is quoted. SQLite does not compile changes of a virtual table that is not writable.
  bool is_writable(const std::string& name) {
    const std::string sql = "INSERT INTO main." + name + " DEFAULT VALUES";
    std::string_view rest = sql;
    Error error;
    const Statement never_run = connection_.prepare(rest, false, error);
    return error.ok();
  }

  Error write_rest() {
    return read(
        "SELECT sql, tbl_name FROM main.sqlite_master WHERE type IN ('index', 'trigger', 'view') "
        "AND sql IS NOT NULL ORDER BY rowid",
        [this](const Statement& row) {
          // For a view, this is its own name.
          if (!is_wanted(std::string(row.column(1).bytes))) return;
          write_statement(std::string(row.column(0).bytes));
        });
  }

  Connection& connection_;
  const std::span<const std::string> only_;
  SqlWriter out_;
  std::vector<Table> tables_;
  std::vector<Table> shadows_;
};

}  // namespace

Status write_dump(Connection& connection, std::span<const std::string> tables,
                  const TextSink& sink) {
  CHECK(connection.is_autocommit());
  const ReadTransaction transaction(connection);
  if (!transaction.error().ok()) return status_of(transaction.error(), "dump");
  return Dump(connection, tables, sink).run();
}

}  // namespace rqlite::sqlite

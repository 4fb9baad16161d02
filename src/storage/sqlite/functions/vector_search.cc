#include <fmt/format.h>

#include <cmath>
#include <memory>
#include <string>
#include <string_view>

#include "common/sql/scanner.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/functions/table_function.h"
#include "storage/sqlite/functions/vector_functions.h"
#include "storage/sqlite/rights/authorizer.h"

namespace rqlite::sqlite {
namespace {

struct Finalize {
  void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};

std::string_view text_of(sqlite3_value* value) {
  const unsigned char* text = sqlite3_value_text(value);
  return text != nullptr ? reinterpret_cast<const char*>(text) : "";
}

bool is_count(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  const double number = sqlite3_value_double(value);
  return (type == SQLITE_INTEGER || type == SQLITE_FLOAT) && number >= 0 &&
         number == std::floor(number);
}

// The search is a statement of its own, so the meter counts it, and an interrupt ends it.
class VectorSearch {
 public:
  static constexpr const char* kDefinition =
      "CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)";

  static int plan(FunctionTable& table, sqlite3_index_info& info) {
    for (int column = 0, passed = 0; column < kId; column++) {
      const int code = pass_argument(info, column, passed);
      if (code == SQLITE_CONSTRAINT) return code;
      if (code == SQLITE_OK) continue;
      return table.fail(fmt::format("{}got {} parameters, expected 3", kErrorStart, passed));
    }
    // So high that SQLite does not repeat the search for each row of a join.
    info.estimatedCost = 1e12;
    info.estimatedRows = 10;
    return SQLITE_OK;
  }

  int start(FunctionTable& table, const char*, std::span<sqlite3_value*> arguments) {
    if (!is_count(arguments[2])) {
      return table.fail(
          fmt::format("{}third parameter (k) must be a non-negative integer", kErrorStart));
    }
    std::string_view name = text_of(arguments[0]);
    if (name.starts_with("main.")) name.remove_prefix(name.find('.') + 1);
    if (const int code = find_definition(table, name); code != SQLITE_OK) return code;
    const auto parsed =
        VectorIndex::parse(is_at_end_ ? "" : text_of(sqlite3_column_value(statement_.get(), 0)));
    if (!parsed.ok()) return table.fail(parsed.error().text());
    if (!parsed->has_value()) {
      return table.fail(fmt::format("{}no such vector index: {}", kErrorStart, name));
    }
    const VectorIndex& index = **parsed;
    if (const auto* authorizer = static_cast<const Authorizer*>(table.data)) {
      const std::string denial = authorizer->denial_of_reading(index.table);
      if (!denial.empty()) return table.fail(denial, SQLITE_AUTH);
    }
    return search(table, index, arguments[1], sqlite3_value_int64(arguments[2]));
  }

  int next(FunctionTable& table) {
    const int code = sqlite3_step(statement_.get());
    is_at_end_ = code != SQLITE_ROW;
    return check(table, code == SQLITE_ROW || code == SQLITE_DONE ? SQLITE_OK : code);
  }
  [[nodiscard]] bool is_at_end() const { return is_at_end_; }
  void column(sqlite3_context* context, int index) const {
    if (index == kId) sqlite3_result_value(context, sqlite3_column_value(statement_.get(), 0));
  }
  // libSQL's first documentation joined by it.
  [[nodiscard]] sqlite3_int64 rowid() const { return sqlite3_column_int64(statement_.get(), 0); }

 private:
  static constexpr int kId = 3;
  static constexpr std::string_view kErrorStart = "vector index(search): ";

  static int check(FunctionTable& table, int code) {
    return code == SQLITE_OK ? code : table.fail(sqlite3_errmsg(table.database), code);
  }

  int prepare(FunctionTable& table, const std::string& sql) {
    sqlite3_stmt* prepared = nullptr;
    statement_.reset();
    const int code = sqlite3_prepare_v2(table.database, sql.c_str(), -1, &prepared, nullptr);
    statement_.reset(prepared);
    return code;
  }

  int find_definition(FunctionTable& table, std::string_view name) {
    int code = prepare(table, "SELECT sql FROM main.sqlite_schema WHERE name = ? COLLATE NOCASE");
    if (code == SQLITE_OK) {
      code = sqlite3_bind_text64(statement_.get(), 1, name.data(), name.size(), SQLITE_TRANSIENT,
                                 SQLITE_UTF8);
    }
    return code == SQLITE_OK ? next(table) : check(table, code);
  }

  int search(FunctionTable& table, const VectorIndex& index, sqlite3_value* wanted,
             sqlite3_int64 count) {
    const Result<VectorColumn> column = column_of(table.database, index);
    if (!column.ok()) return table.fail(column.error().text());
    Bytes parsed;
    const Result<Vector> vector = vector_in(wanted, parsed);
    if (vector.status().code() == Code::kFailed) return SQLITE_NOMEM;
    const Status fits = vector.ok() ? column->check(*vector, "search") : vector.error();
    if (!fits.ok()) return table.fail(fits.text());
    // The condition may end with a comment.
    int code = prepare(
        table, fmt::format("SELECT {0} FROM main.{1} WHERE {2} NOT NULL AND ({3}\n) ORDER BY "
                           "vector_distance_{4}({2}, ?) NULLS LAST, {0} LIMIT {5}",
                           sql::quoted_name(rqlite_single_key(table.database, index.table.c_str())),
                           sql::quoted_name(index.table), sql::quoted_name(index.column),
                           index.condition, index.is_euclidean ? "l2" : "cos", count));
    if (code == SQLITE_OK) {
      const Bytes blob = vector->to_blob(vector->type);
      code = sqlite3_bind_blob64(statement_.get(), 1, blob.data(), blob.size(), SQLITE_TRANSIENT);
    }
    return code == SQLITE_OK ? next(table) : check(table, code);
  }

  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
  bool is_at_end_ = true;
};

}  // namespace

const sqlite3_module& vector_search_module() { return table_function<VectorSearch>(); }

}  // namespace rqlite::sqlite

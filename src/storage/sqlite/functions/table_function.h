#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <span>
#include <string>

namespace rqlite::sqlite {

// A table-valued function on one connection.
struct FunctionTable : sqlite3_vtab {
  sqlite3* database = nullptr;
  void* data = nullptr;  // as given to sqlite3_create_module()

  // Returns `code`.
  int fail(const std::string& text, int code = SQLITE_ERROR) {
    sqlite3_free(zErrMsg);
    zErrMsg = sqlite3_mprintf("%s", text.c_str());
    return code;
  }
};

// The module of a harmless table-valued function. `Rows` is its cursor, with these members:
//
//   kDefinition                   its CREATE TABLE
//   static plan(table, info)      xBestIndex
//   start(table, plan, arguments) xFilter; `plan` is the idxStr
//   next(table), is_at_end(), column(context, index), rowid()
template <typename Rows>
const sqlite3_module& table_function() {
  struct Cursor : sqlite3_vtab_cursor {
    Rows rows;
  };
  static constexpr auto kRowsOf = [](sqlite3_vtab_cursor* cursor) -> Rows& {
    return static_cast<Cursor*>(cursor)->rows;
  };
  static constexpr auto kTableOf = [](sqlite3_vtab* table) -> FunctionTable& {
    return *static_cast<FunctionTable*>(table);
  };
  static const sqlite3_module kModule = [] {
    sqlite3_module module{};
    module.xConnect = [](sqlite3* database, void* data, int, const char* const*,
                         sqlite3_vtab** table, char**) {
      const int code = sqlite3_declare_vtab(database, Rows::kDefinition);
      if (code != SQLITE_OK) return code;
      sqlite3_vtab_config(database, SQLITE_VTAB_INNOCUOUS);
      *table = new FunctionTable{{}, database, data};
      return SQLITE_OK;
    };
    module.xDisconnect = [](sqlite3_vtab* table) {
      delete &kTableOf(table);
      return SQLITE_OK;
    };
    module.xBestIndex = [](sqlite3_vtab* table, sqlite3_index_info* info) {
      return Rows::plan(kTableOf(table), *info);
    };
    module.xOpen = [](sqlite3_vtab*, sqlite3_vtab_cursor** cursor) {
      *cursor = new Cursor{};
      return SQLITE_OK;
    };
    module.xClose = [](sqlite3_vtab_cursor* cursor) {
      delete static_cast<Cursor*>(cursor);
      return SQLITE_OK;
    };
    module.xFilter = [](sqlite3_vtab_cursor* cursor, int, const char* plan, int count,
                        sqlite3_value** arguments) {
      return kRowsOf(cursor).start(kTableOf(cursor->pVtab), plan,
                                   std::span(arguments, static_cast<std::size_t>(count)));
    };
    module.xNext = [](sqlite3_vtab_cursor* cursor) {
      return kRowsOf(cursor).next(kTableOf(cursor->pVtab));
    };
    module.xEof = [](sqlite3_vtab_cursor* cursor) { return kRowsOf(cursor).is_at_end() ? 1 : 0; };
    module.xColumn = [](sqlite3_vtab_cursor* cursor, sqlite3_context* context, int index) {
      kRowsOf(cursor).column(context, index);
      return SQLITE_OK;
    };
    module.xRowid = [](sqlite3_vtab_cursor* cursor, sqlite3_int64* rowid) {
      *rowid = kRowsOf(cursor).rowid();
      return SQLITE_OK;
    };
    return module;
  }();
  return kModule;
}

// Passes the value that the query gives to a hidden column as the next argument of start(). Returns
// SQLITE_NOTFOUND if there is none, and SQLITE_CONSTRAINT if this plan cannot know it.
inline int pass_argument(sqlite3_index_info& info, int column, int& passed) {
  int code = SQLITE_NOTFOUND;
  for (int i = 0; i < info.nConstraint; i++) {
    const auto& each = info.aConstraint[i];
    if (each.iColumn != column || each.op != SQLITE_INDEX_CONSTRAINT_EQ) continue;
    code = SQLITE_CONSTRAINT;
    if (each.usable == 0) continue;
    info.aConstraintUsage[i] = {.argvIndex = ++passed, .omit = 1};
    return SQLITE_OK;
  }
  return code;
}

// generate_series(start, stop, step), as in the program sqlite3.
const sqlite3_module& series_module();
// libSQL's vector_top_k(index, vector, k). Its data is the connection's Authorizer, or null.
const sqlite3_module& vector_search_module();

}  // namespace rqlite::sqlite

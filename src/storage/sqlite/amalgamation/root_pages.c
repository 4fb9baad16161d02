// Hides the column rootpage of the schema from statements that write, because members may have equal rows in different
// pages. sqlite.c includes this file twice: before SQLite's source for the declarations, and after it.
#ifndef SQLITE_VERSION

struct Parse;
struct Table;

static int hides_root_pages(const struct Parse *, const struct Table *);
static int code_root_page(struct Parse *, const struct Table *, int cursor, int column, int target);

#else

// SQLite needs the real numbers to read and change the schema.
static int hides_root_pages(const Parse *parse, const Table *table) {
  return IsOrdinaryTable(table) && table->tnum == SCHEMA_ROOT && hides_history(parse->db) && !parse->nested &&
         !parse->db->init.busy;
}

// The arguments are the root page and the rowid. Like a real number, the substitute is unique, and larger than that of
// the schema itself. It is decided at run time, because a module uses the same statement for reads and writes.
static void root_page_function(sqlite3_context *call, int count, sqlite3_value **arguments) {
  if (sqlite3_context_db_handle(call)->nVdbeWrite > 0 && sqlite3_value_int64(arguments[0]) != 0) {
    sqlite3_result_int64(call, sqlite3_value_int64(arguments[1]) + SCHEMA_ROOT);
  } else {
    sqlite3_result_value(call, arguments[0]);
  }
}

// Generates the instructions that read `column`, if that is the root page. Returns whether it is.
static int code_root_page(Parse *parse, const Table *table, int cursor, int column, int target) {
  static const FuncDef kFunction = {
    .nArg = 2, .funcFlags = SQLITE_UTF8, .xSFunc = root_page_function, .zName = "root_page"};
  const int root_page_column = 3;
  if (column != root_page_column || !hides_root_pages(parse, table)) return 0;
  const int arguments = sqlite3GetTempRange(parse, 2);
  sqlite3VdbeAddOp3(parse->pVdbe, OP_Column, cursor, column, arguments);
  sqlite3VdbeAddOp2(parse->pVdbe, OP_Rowid, cursor, arguments + 1);
  sqlite3VdbeAddFunctionCall(parse, 0, arguments, target, 2, &kFunction, 0);
  sqlite3ReleaseTempRange(parse, arguments, 2);
  return 1;
}

#endif

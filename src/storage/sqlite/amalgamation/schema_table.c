// Decides what statements see in the table sqlite_schema, whose rows may have been edited by hand. sqlite.c includes
// this file twice: before SQLite's source for the declarations, and after it.
#ifndef SQLITE_VERSION

struct Parse;
struct Schema;
struct sqlite3;
struct Table;

static int hides_root_pages(const struct Parse *, const struct Table *);
static int code_root_page(struct Parse *, const struct Table *, int cursor, int column, int target);
static const char *collation_of_column(const struct Parse *, const struct Table *, int column);
static int is_definition(const struct sqlite3 *, const char *sql);
static int check_copy(struct sqlite3 *, const struct Schema *original, const struct Schema *copy, char **error);

#else

// The columns before it are type, name and tbl_name.
#define ROOT_PAGE_COLUMN 3

static int is_schema_table(const Table *table) { return IsOrdinaryTable(table) && table->tnum == SCHEMA_ROOT; }

// Whether SQLite has made the statement, to read, change or copy the schema. It sets this flag for its nested
// statements, and for all of VACUUM.
static int is_sqlites_own(const Parse *parse) {
  return parse->db->init.busy || (parse->db->mDbFlags & DBFLAG_PreferBuiltin) != 0;
}

// Members may have equal rows in different pages.
static int hides_root_pages(const Parse *parse, const Table *table) {
  return is_schema_table(table) && hides_history(parse->db) && !is_sqlites_own(parse);
}

// The arguments are the root page and the rowid. Like a real number, the substitute is larger than that of the schema
// itself. The choice is made at run time, because a module uses the same statement for all that call it.
static void root_page_function(sqlite3_context *call, int count, sqlite3_value **arguments) {
  (void)count;
  if (sqlite3_context_db_handle(call)->localRead.runs || sqlite3_value_int64(arguments[0]) == 0) {
    sqlite3_result_value(call, arguments[0]);
    return;
  }
  const int64_t rowid = sqlite3_value_int64(arguments[1]);
  sqlite3_result_int64(call, rowid < 1 || rowid == LARGEST_INT64 ? LARGEST_INT64 : rowid + SCHEMA_ROOT);
}

// Generates the instructions that read `column`, if that is a hidden root page. Returns whether it is.
static int code_root_page(Parse *parse, const Table *table, int cursor, int column, int target) {
  static const FuncDef kFunction = {
    .nArg = 2, .funcFlags = SQLITE_UTF8, .xSFunc = root_page_function, .zName = "root_page"};
  if (column != ROOT_PAGE_COLUMN || !hides_root_pages(parse, table)) return 0;
  const int arguments = sqlite3GetTempRange(parse, 2);
  sqlite3VdbeAddOp3(parse->pVdbe, OP_Column, cursor, column, arguments);
  sqlite3VdbeAddOp2(parse->pVdbe, OP_Rowid, cursor, arguments + 1);
  sqlite3VdbeAddFunctionCall(parse, 0, arguments, target, 2, &kFunction, 0);
  sqlite3ReleaseTempRange(parse, arguments, 2);
  return 1;
}

// VACUUM INTO needs no cluster level, because its file belongs to one node.
static int handles_edited_rows(const sqlite3 *db) {
  return hides_history(db) || (db->mDbFlags & DBFLAG_VacuumInto) != 0;
}

// SQLite ignores the case of types and names when it reads the schema, so it must when it changes it.
static const char *collation_of_column(const Parse *parse, const Table *table, int column) {
  if (is_schema_table(table) && column < ROOT_PAGE_COLUMN && handles_edited_rows(parse->db) && is_sqlites_own(parse)) {
    return "NOCASE";
  }
  return sqlite3ColumnColl(&table->aCol[column]);
}

// Whether VACUUM is to run this text from the schema.
static int is_definition(const sqlite3 *db, const char *sql) {
  return handles_edited_rows(db) ? sqlite3_strnicmp(sql, "CRE", 3) == 0 : strncmp(sql, "CRE", 3) == 0;
}

// The name of a table or an index that `copy` lacks; null if there is none.
static const char *find_missing(const Schema *original, const Schema *copy) {
  for (HashElem *each = sqliteHashFirst(&original->tblHash); each != nullptr; each = sqliteHashNext(each)) {
    const Table *table = sqliteHashData(each);
    // The copy has sqlite_sequence only if a table needs it.
    if (!IsOrdinaryTable(table) || is_schema_table(table) || table == original->pSeqTab) continue;
    if (sqlite3HashFind(&copy->tblHash, table->zName) == nullptr) return table->zName;
    for (const Index *index = table->pIndex; index != nullptr; index = index->pNext) {
      if (index->idxType != SQLITE_IDXTYPE_APPDEF) continue;
      if (sqlite3HashFind(&copy->idxHash, index->zName) == nullptr) return index->zName;
    }
  }
  return nullptr;
}

// Called by VACUUM when it has created the tables and indexes of its copy.
static int check_copy(sqlite3 *db, const Schema *original, const Schema *copy, char **error) {
  const char *missing = handles_edited_rows(db) ? find_missing(original, copy) : nullptr;
  if (missing == nullptr) return SQLITE_OK;
  sqlite3DbFree(db, *error);
  *error = sqlite3MPrintf(db, "VACUUM would lose %s, whose row in sqlite_schema is malformed", missing);
  return SQLITE_ERROR;
}

#endif

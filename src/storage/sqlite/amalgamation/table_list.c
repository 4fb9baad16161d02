// Makes the number of columns in PRAGMA table_list independent of earlier statements. sqlite.c includes this file
// twice: before SQLite's source for the declarations, and after it.
//
// SQLite finds the columns of a view or a virtual table when a statement first needs them. The PRAGMA does so for
// the others, but only up to the first one that fails.
#ifndef SQLITE_VERSION

struct Parse;
struct Db;
static int find_listed_columns(struct Parse *, const struct Db *, const char *name);

#else

// No statement gets there with fewer levels, so if this fails, no earlier one has succeeded.
static void find_columns(sqlite3 *db, Table *table) {
  Parse *const pragma = db->pParse;
  db->pParse = nullptr;  // an error must not reach it
  Parse own;
  sqlite3ParseObjectInit(&own, db);
  (void)sqlite3ViewGetColumnNames(&own, table);
  sqlite3DbFree(db, own.zErrMsg);
  sqlite3ParseObjectReset(&own);
  resume_compiling(db);
  db->pParse = pragma;
}

// For the table `name`, or for all if that is null. Returns false if SQLite is to do it as in earlier releases.
static int find_listed_columns(Parse *parse, const Db *database, const char *name) {
  sqlite3 *db = parse->db;
  if (db->meter.allows_any_depth) return 0;
  // The names come first, because a module may change the schema when it connects.
  ExprList *names = nullptr;
  for (HashElem *each = sqliteHashFirst(&database->pSchema->tblHash); each != nullptr; each = sqliteHashNext(each)) {
    const Table *table = sqliteHashData(each);
    if (table->nCol != 0 || (name != nullptr && sqlite3StrICmp(name, table->zName) != 0)) continue;
    names = sqlite3ExprListAppend(parse, names, nullptr);
    if (names == nullptr) return 1;
    names->a[names->nExpr - 1].zEName = sqlite3DbStrDup(db, table->zName);
  }
  for (int i = 0; names != nullptr && i < names->nExpr && !db->mallocFailed; i++) {
    Table *table = sqlite3HashFind(&database->pSchema->tblHash, names->a[i].zEName);
    if (table != nullptr) find_columns(db, table);
  }
  sqlite3ExprListDelete(db, names);
  return 1;
}

#endif

// Decides which tables and indexes a loaded file may have; ../file_check.cc runs the check. sqlite.c
// includes this file twice: before SQLite's source for the declarations, and after it.
#ifndef SQLITE_VERSION

struct Index;
struct Parse;
struct sqlite3;
struct Table;

static void connect_to_check(struct Parse *, struct Table *);
static int fails_file_check(const struct sqlite3 *, const struct Index *, const char *type, const char *table);

#else

void rqlite_begin_file_check(sqlite3 *db) {
  db->derived.checks_file = db->derived.ignores_content = 1;
  // SQLite would skip the CHECK constraints, which the members' writers must read. The pager stays read-only.
  db->aDb[0].pBt->pBt->btsFlags &= ~BTS_READ_ONLY;
}

// Until the schema is read again.
void rqlite_forget_index(sqlite3 *db, const char *name) {
  sqlite3BtreeEnterAll(db);
  sqlite3UnlinkAndDeleteIndex(db, 0, name);
  sqlite3BtreeLeaveAll(db);
}

// A view would keep the table from connecting only during the check. Returns false after any error.
static int check_shadow_table(Parse *parse, Table *table, const char *suffix) {
  sqlite3 *db = parse->db;
  char *name = sqlite3MPrintf(db, "%s_%s", table->zName, suffix);
  if (name != nullptr && sqlite3IsShadowTableOf(db, table, name)) {
    const Table *found = sqlite3HashFind(&table->pSchema->tblHash, name);
    if (found == nullptr || !IsOrdinaryTable(found) || (found->tabFlags & TF_HasGenerated) != 0) {
      sqlite3ErrorMsg(parse, "%s must be an ordinary table without generated columns", name);
    }
  }
  sqlite3DbFree(db, name);
  return parse->nErr == 0;
}

static void connect_to_check(Parse *parse, Table *table) {
  const int checks_file = parse->db->derived.checks_file;
  // FTS5 and R-trees use these while they connect, without a budget.
  static const char *const kSuffixes[] = {"config", "node", "parent", "rowid"};
  for (int i = 0; checks_file && i < ArraySize(kSuffixes); i++) {
    if (!check_shadow_table(parse, table, kSuffixes[i])) return;
  }
  (void)sqlite3ViewGetColumnNames(parse, table);
  // Errors of the disk and the memory, and corrupt pages, have other codes.
  if (!checks_file || (parse->rc != SQLITE_ERROR && parse->rc != SQLITE_LOCKED)) return;
  sqlite3DbFree(parse->db, parse->zErrMsg);
  parse->zErrMsg = nullptr;
  parse->nErr = 0;
  parse->rc = SQLITE_OK;
}

// For a row of the schema without SQL, which must be the index of a constraint. DROP TABLE finds it by these columns.
static int fails_file_check(const sqlite3 *db, const Index *index, const char *type, const char *table) {
  return db->derived.checks_file &&
         (index->idxType == SQLITE_IDXTYPE_APPDEF || sqlite3_stricmp(type, "index") != 0 ||
          sqlite3_stricmp(table, index->pTable->zName) != 0);
}

// SQLite writes to its own tables without looking at their definitions. Returns the name of one that has another form
// than SQLite gives it, or null. The schema must have been read.
const char *rqlite_malformed_own_table(sqlite3 *db) {
  static const char *const kNames[] = {"sqlite_sequence", "sqlite_stat1", "sqlite_stat2", "sqlite_stat3", "sqlite_stat4"};
  const Schema *schema = db->aDb[0].pSchema;
  for (int i = 0; i < ArraySize(kNames); i++) {
    if (sqlite3HashFind(&schema->idxHash, kNames[i]) != nullptr) return kNames[i];
    const Table *table = sqlite3HashFind(&schema->tblHash, kNames[i]);
    if (table == nullptr) continue;
    if (strcmp(table->zName, kNames[i]) != 0 || !IsOrdinaryTable(table) || table->pIndex != nullptr ||
        table->iPKey >= 0 || (table->tabFlags & TF_HasGenerated) != 0) {
      return kNames[i];
    }
  }
  return nullptr;
}

#endif

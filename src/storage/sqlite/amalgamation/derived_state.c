// Keeps what a connection derives from the database equal to what a new connection would derive. sqlite.c includes
// this file twice: before SQLite's source for the declarations, and after it.
//
// SQLite finds the columns of a view, and connects a virtual table, when a statement first needs them. The results
// depend on other tables, on settings and on statistics, but SQLite keeps them when those change.
#ifndef SQLITE_VERSION

struct sqlite3;
struct Index;
struct Module;
struct Parse;
struct Table;

struct DerivedState {
  int exists;  // any may have been derived since it was last forgotten
  unsigned long long settings;  // under which that happened
  unsigned changes;  // of the schema and the statistics
  int is_outdated;
  int is_outdated_in_transaction;  // only for the virtual tables that the transaction has written to
  int checks_file;  // from outside, which may replace the database
  int ignores_content;  // FTS4 connects and checks a table without its content
  int hides_known_views;
};

enum { kExpiresStatistics = 1 };  // the third operand of OP_Expire

static void outdate_derived_state(struct sqlite3 *);
static void note_written_table(struct Parse *, const struct Table *);
static struct Index *stored_indexes(const struct sqlite3 *, const struct Table *);
static int connect_to_drop(struct Parse *, struct Table *);
static struct Module *find_module(struct sqlite3 *, const char *name);
static int may_change_encoding(struct Parse *);
static int errors_at_known_view(const struct Parse *, const struct Table *);

#else

static void outdate_derived_state(sqlite3 *db) {
  if (!hides_history(db)) return;
  db->derived.changes++;
  db->derived.is_outdated = 1;
}

// No instruction marks a change of these: a PRAGMA takes effect when it compiles. The others belong to a transaction.
static u64 settings_of(const sqlite3 *db) { return db->flags & ~(u64)(SQLITE_DeferFKs | SQLITE_CorruptRdOnly); }

// Changes whenever the derived state becomes outdated.
static u64 derived_stamp(const sqlite3 *db) {
  const u64 spreads_bits = 0x9e3779b97f4a7c15;
  return db->derived.changes + settings_of(db) * spreads_bits;
}

// An R-tree reads its statistics when it connects.
static void note_written_table(Parse *parse, const Table *table) {
  if (!hides_history(parse->db) || sqlite3StrICmp(table->zName, "sqlite_stat1") != 0) return;
  Vdbe *program = sqlite3GetVdbe(parse);
  if (program != nullptr) sqlite3VdbeAddOp3(program, OP_Expire, 0, 1, kExpiresStatistics);
}

// The index of a virtual table only describes its key, and exists only while the table is connected.
static Index *stored_indexes(const sqlite3 *db, const Table *table) {
  return IsVirtual(table) && hides_history(db) ? nullptr : table->pIndex;
}

// Returns nonzero after an error.
static int connect_to_drop(Parse *parse, Table *table) {
  sqlite3 *db = parse->db;
  db->derived.ignores_content = hides_history(db);
  const int failed = sqlite3ViewGetColumnNames(parse, table);
  db->derived.ignores_content = 0;
  outdate_derived_state(db);  // the statement may never run
  return failed;
}

// For a table in the schema. Leaves out the modules that a new connection lacks.
static Module *find_module(sqlite3 *db, const char *name) {
  Module *found = sqlite3HashFind(&db->aModule, name);
  if (found == nullptr || !hides_history(db)) return found;
  return found->pModule == &pragmaVtabModule || found->pModule == &jsonEachModule ? nullptr : found;
}

// Such a table may have changes in memory. It is connected on every member, because the request has used it.
static int is_in_transaction(sqlite3 *db, Table *table) {
  const VTable *connected = sqlite3GetVTable(db, table);
  for (int i = 0; i < db->nVTrans; i++) {
    if (db->aVTrans[i] == connected) return 1;
  }
  return 0;
}

static void disconnect(sqlite3 *db, Table *table) {
  sqlite3VtabDisconnect(db, table);
  sqlite3DeleteColumnNames(db, table);
  if (table->pIndex != nullptr) sqlite3FreeIndex(db, table->pIndex);
  table->pIndex = nullptr;
  table->tabFlags &= ~(u32)(TF_WithoutRowid | TF_NoVisibleRowid | TF_HasHidden | TF_OOOHidden);
}

// Call it before preparing a client's statement. Other statements that are prepared already will be prepared again.
void rqlite_forget_outdated_state(sqlite3 *db) {
  struct DerivedState *state = &db->derived;
  // A hook prepares inside of another statement. SQLite hides the list of tables while they commit.
  if (db->nVdbeExec > 0 || db->pParse != nullptr || (db->nVTrans > 0 && db->aVTrans == nullptr)) return;
  if (state->settings != settings_of(db) && hides_history(db)) state->is_outdated = 1;
  state->settings = settings_of(db);
  if (!state->is_outdated && !(state->is_outdated_in_transaction && db->nVTrans == 0)) return;
  state->is_outdated = 0;
  state->is_outdated_in_transaction = db->nVTrans > 0;
  if (!state->exists) return;
  state->exists = db->nVTrans > 0;
  sqlite3BtreeEnterAll(db);
  for (int i = 0; i < db->nDb; i++) {
    sqliteViewResetAll(db, i);
    for (HashElem *each = sqliteHashFirst(&db->aDb[i].pSchema->tblHash); each != nullptr; each = sqliteHashNext(each)) {
      Table *table = sqliteHashData(each);
      if (IsVirtual(table) && !is_in_transaction(db, table)) disconnect(db, table);
    }
  }
  sqlite3BtreeLeaveAll(db);
  sqlite3ExpirePreparedStatements(db, 1);
}

// Returns 0 for a file that has never had a table, and -1 after an error.
static int stored_encoding(Parse *parse, Btree *file) {
  if (file == nullptr) return 0;
  const int begins = sqlite3BtreeTxnState(file) == SQLITE_TXN_NONE;
  const int code = begins ? sqlite3BtreeBeginTrans(file, 0, nullptr) : SQLITE_OK;
  if (code != SQLITE_OK) {
    sqlite3ErrorMsg(parse, "%s", sqlite3ErrStr(code));
    parse->rc = code;
    return -1;
  }
  u32 encoding = 0;
  sqlite3BtreeGetMeta(file, BTREE_TEXT_ENCODING, &encoding);
  if (begins) (void)sqlite3BtreeCommit(file);
  return (int)(encoding & 3);
}

// SQLite asks whether the connection has ever read a row of a schema.
static int may_change_encoding(Parse *parse) {
  sqlite3 *db = parse->db;
  if (!hides_history(db)) return (db->mDbFlags & DBFLAG_EncodingFixed) == 0;
  return stored_encoding(parse, db->aDb[0].pBt) == 0 && stored_encoding(parse, db->aDb[1].pBt) == 0;
}

void rqlite_hide_known_views(sqlite3 *db, int hides) { db->derived.hides_known_views = hides; }

// After an error, SQLite stops at a view whose columns it must compute, but goes on at one whose columns it knows. A
// later error would then replace the first, on some members only. SQLite also asks this about ordinary tables.
static int errors_at_known_view(const Parse *parse, const Table *table) {
  const sqlite3 *db = parse->db;
  return db->mallocFailed + (db->derived.hides_known_views && IsView(table) ? parse->nErr : 0);
}

#endif

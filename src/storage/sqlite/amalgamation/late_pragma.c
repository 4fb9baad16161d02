// PRAGMA foreign_keys=OFF inside a transaction, which SQLite itself ignores. sqlite.c includes this file twice:
// before SQLite's source for the declarations, and after it.
//
// Until an ON or the end of the transaction, DROP TABLE leaves other tables alone, and a rename acts as without
// foreign keys.
//
// Tools send the ON too early: after the first of several rebuilds. A rebuild drops the old table while its copy
// still has the name that it was created with. So at such a moment, DROP TABLE keeps the children even after an ON.
// But the client has asked for foreign keys, so the commit fails unless these rows have a parent again.
//
// A connection may also act as if each of its transactions had begun with an OFF that no ON ends. An actual OFF
// then suspends foreign keys for all statements, until an ON or the end of the transaction.
//
// Any change of a rule changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

struct sqlite3;
struct Parse;
struct SrcList;
struct Table;

// The values of sqlite3.mLatePragma.
enum { kNoLatePragma, kIsSwitchedOff, kIsOnAgain, kIsSuspended };

static int is_off_for_schema(const struct sqlite3 *);
static void note_late_pragma(struct sqlite3 *, int is_on);
static void note_new_table(struct Parse *, const char *name);
static void delete_before_drop(struct Parse *, struct SrcList *, struct Table *);
static int note_dropped_table(struct sqlite3 *, int schema, const char *name);
static int find_orphans(struct sqlite3 *);
static void end_late_pragma(struct sqlite3 *);

#else

static int is_off_for_schema(const sqlite3 *db) {
  return db->mLatePragma == kIsSwitchedOff || db->bHonorsLatePragma == kRqliteAssumeLatePragma;
}

// A DROP TABLE that is prepared already must be prepared again.
static void forget_new_tables(sqlite3 *db) {
  sqlite3DbFree(db, db->pCreatedWhileOn);
  db->pCreatedWhileOn = nullptr;
  sqlite3ExpirePreparedStatements(db, 1);
}

static int is_new_table(const sqlite3 *db, const char *name) {
  return sqlite3VListNameToNum(db->pCreatedWhileOn, name, sqlite3Strlen30(name));
}

static void suspend_foreign_keys(sqlite3 *db) {
  if ((db->flags & SQLITE_ForeignKeys) == 0) return;
  db->flags &= ~(u64)SQLITE_ForeignKeys;
  db->mLatePragma = kIsSuspended;
  sqlite3ExpirePreparedStatements(db, 1);
}

static void note_late_pragma(sqlite3 *db, int is_on) {
  if (db->bHonorsLatePragma == kRqliteAssumeLatePragma) {
    is_on ? end_late_pragma(db) : suspend_foreign_keys(db);
    return;
  }
  if (is_on && db->mLatePragma != kIsSwitchedOff) return;
  db->mLatePragma = is_on ? kIsOnAgain : kIsSwitchedOff;
  forget_new_tables(db);
}

// Called when a CREATE TABLE is compiled, which one member may do more often than another.
static void note_new_table(Parse *pParse, const char *name) {
  sqlite3 *db = pParse->db;
  if (db->mLatePragma != kIsOnAgain || db->init.busy || db->nVdbeExec > 0) return;
  if (pParse->nested || pParse->explain || IN_SPECIAL_PARSE || is_new_table(db, name)) return;
  db->pCreatedWhileOn = sqlite3VListAdd(db, db->pCreatedWhileOn, name, sqlite3Strlen30(name), 1);
  sqlite3ExpirePreparedStatements(db, 1);
}

static int drop_keeps_children(sqlite3 *db, const Table *table) {
  if ((db->flags & SQLITE_ForeignKeys) == 0 || !IsOrdinaryTable(table)) return 0;
  if (is_off_for_schema(db)) return 1;
  if (db->mLatePragma != kIsOnAgain) return 0;
  // SQLite cannot delete rows whose parent table was dropped without them.
  for (const FKey *key = table->u.tab.pFKey; key != nullptr; key = key->pNextFrom) {
    if (sqlite3HashFind(&table->pSchema->tblHash, key->zTo) == nullptr) return 1;
  }
  for (int i = 0; i < db->nDb; i++) {
    for (HashElem *each = sqliteHashFirst(&db->aDb[i].pSchema->tblHash); each != nullptr; each = each->next) {
      const Table *copy = sqliteHashData(each);
      if (copy != table && is_new_table(db, copy->zName)) return 1;
    }
  }
  return 0;
}

// A table that keeps its children is dropped as if it had none, so deferred violations of its own rows end with it.
static void delete_before_drop(Parse *parse, SrcList *name, Table *table) {
  FKey *children = sqlite3FkReferences(table);
  HashElem *hidden = nullptr;
  if (children != nullptr && drop_keeps_children(parse->db, table)) {
    hidden = findElementWithHash(&table->pSchema->fkeyHash, table->zName, nullptr);
    hidden->data = nullptr;
  }
  sqlite3FkDropTable(parse, name, table);
  if (hidden != nullptr) hidden->data = children;
}

static int note_dropped_table(sqlite3 *db, int schema, const char *name) {
  if (db->mLatePragma != kIsOnAgain || schema != 0) return SQLITE_OK;
  const Table *table = sqlite3FindTable(db, name, "main");
  if (table == nullptr || !drop_keeps_children(db, table)) return SQLITE_OK;
  char *before = db->zDroppedWhileOn;
  char *names = before == nullptr ? sqlite3_mprintf("%Q", name) : sqlite3_mprintf("%s,%Q", before, name);
  if (names == nullptr) return SQLITE_NOMEM;
  sqlite3_free(before);
  db->zDroppedWhileOn = names;
  return SQLITE_OK;
}

// Returns SQLITE_ROW if the commit must fail for them, SQLITE_OK, or an error, which only this member may have.
static int find_orphans(sqlite3 *db) {
  // Without a transaction, this query would commit what the caller is about to.
  if (db->zDroppedWhileOn == nullptr || db->autoCommit) return SQLITE_OK;
  char *sql = sqlite3_mprintf(
      "SELECT 1 FROM main.sqlite_schema AS child"
      " CROSS JOIN pragma_foreign_key_list(child.name, 'main') AS link"
      " CROSS JOIN pragma_foreign_key_check(child.name, 'main') AS orphan"
      " WHERE child.type = 'table' AND link.seq = 0 AND link.\"table\" COLLATE NOCASE IN (%s)"
      "   AND orphan.fkid = link.id",
      db->zDroppedWhileOn);
  sqlite3_stmt *query = nullptr;
  int code = sql == nullptr ? SQLITE_NOMEM : sqlite3_prepare_v2(db, sql, -1, &query, nullptr);
  sqlite3_free(sql);
  if (code == SQLITE_OK) code = sqlite3_step(query);
  sqlite3_finalize(query);
  return code == SQLITE_DONE ? SQLITE_OK : code;
}

static void end_late_pragma(sqlite3 *db) {
  if (db->mLatePragma == kNoLatePragma) return;
  if (db->mLatePragma == kIsSuspended) db->flags |= SQLITE_ForeignKeys;
  db->mLatePragma = kNoLatePragma;
  forget_new_tables(db);
  sqlite3_free(db->zDroppedWhileOn);
  db->zDroppedWhileOn = nullptr;
}

// Which rules of this file hold for the connection. No DROP TABLE that is prepared already may run afterwards.
void rqlite_treat_late_pragma(sqlite3 *db, enum RqliteLatePragma treatment) {
  db->bHonorsLatePragma = (int)treatment;
  if (treatment == kRqliteIgnoreLatePragma) end_late_pragma(db);
}

#endif

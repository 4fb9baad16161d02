// PRAGMA foreign_keys=OFF inside a transaction, which SQLite itself ignores. sqlite.c includes this file twice:
// before SQLite's source for the declarations, and after it.
//
// DROP TABLE then leaves other tables alone, and until the transaction ends a rename acts as without foreign keys.
//
// After an ON, DROP TABLE cascades again. But tools send the ON too early: after the first of several rebuilds.
// Each rebuild creates a table first, so once the transaction has done that, DROP TABLE keeps the children again.
// The dropped table may still be meant to go, so the commit fails if it is missing and rows refer to it.
//
// Any change of a rule changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

struct sqlite3;
static void note_late_pragma(struct sqlite3 *, int is_on);
static void note_new_btree(struct sqlite3 *);
static int drop_keeps_children(struct sqlite3 *);
static int note_dropped_table(struct sqlite3 *, const char *table);
static int find_orphans(struct sqlite3 *);
static void end_late_pragma(struct sqlite3 *);

#else

// The bits of sqlite3.mLatePragma.
enum { kWasSwitchedOff = 1, kIsOnAgain = 2, kHasCreatedWhileOn = 4 };

static void note_late_pragma(sqlite3 *db, int is_on) {
  if (!is_on) {
    db->mLatePragma = (db->mLatePragma | kWasSwitchedOff) & ~kIsOnAgain;
  } else if (db->mLatePragma != 0) {
    db->mLatePragma |= kIsOnAgain;
  }
}

// Called when a table or an index is created. That change of the schema makes each DROP TABLE compile again.
static void note_new_btree(sqlite3 *db) {
  if ((db->mLatePragma & kIsOnAgain) != 0) db->mLatePragma |= kHasCreatedWhileOn;
}

// Called when a DROP TABLE is compiled, which one member may do more often than another.
static int drop_keeps_children(sqlite3 *db) {
  return db->mLatePragma != 0 && (db->mLatePragma & (kIsOnAgain | kHasCreatedWhileOn)) != kIsOnAgain;
}

static int note_dropped_table(sqlite3 *db, const char *table) {
  const int is_on = (db->flags & SQLITE_ForeignKeys) != 0 && (db->mLatePragma & kIsOnAgain) != 0;
  if (!is_on || !drop_keeps_children(db)) return SQLITE_OK;
  char *before = db->zDroppedWhileOn;
  char *names = before == 0 ? sqlite3_mprintf("%Q", table) : sqlite3_mprintf("%s,%Q", before, table);
  if (names == 0) return SQLITE_NOMEM;
  sqlite3_free(before);
  db->zDroppedWhileOn = names;
  return SQLITE_OK;
}

// Returns SQLITE_ROW, SQLITE_DONE or an error.
static int find_row(sqlite3 *db, const char *sql) {
  sqlite3_stmt *query = 0;
  int code = sql == 0 ? SQLITE_NOMEM : sqlite3_prepare_v2(db, sql, -1, &query, 0);
  if (code == SQLITE_OK) code = sqlite3_step(query);
  sqlite3_finalize(query);
  return code;
}

// Returns SQLITE_ROW if the commit must fail for them, SQLITE_OK, or an error, which only this member may have.
static int find_orphans(sqlite3 *db) {
  // Without a transaction, these queries would commit what the caller is about to.
  if (db->zDroppedWhileOn == 0 || db->autoCommit) return SQLITE_OK;
  // A query for each foreign key whose table is missing.
  static const char kQueries[] =
      "SELECT format('SELECT 1 FROM main.\"%w\" WHERE %s', child.name,"
      "              group_concat(format('\"%w\" NOT NULL', link.\"from\"), ' AND '))"
      " FROM main.sqlite_schema AS child, pragma_foreign_key_list(child.name, 'main') AS link"
      " WHERE child.type = 'table'"
      "   AND link.\"table\" COLLATE NOCASE NOT IN (SELECT name FROM main.sqlite_schema WHERE type = 'table')"
      "   AND link.\"table\" COLLATE NOCASE IN";
  char *sql = sqlite3_mprintf("%s (%s) GROUP BY child.name, link.id", kQueries, db->zDroppedWhileOn);
  sqlite3_stmt *queries = 0;
  int code = sql == 0 ? SQLITE_NOMEM : sqlite3_prepare_v2(db, sql, -1, &queries, 0);
  sqlite3_free(sql);
  while (code == SQLITE_OK && (code = sqlite3_step(queries)) == SQLITE_ROW) {
    code = find_row(db, (const char *)sqlite3_column_text(queries, 0));
    if (code == SQLITE_DONE) code = SQLITE_OK;
  }
  sqlite3_finalize(queries);
  return code == SQLITE_DONE ? SQLITE_OK : code;
}

// A DROP TABLE that is prepared already must be prepared again.
static void end_late_pragma(sqlite3 *db) {
  if (db->mLatePragma != 0) sqlite3ExpirePreparedStatements(db, 1);
  db->mLatePragma = 0;
  sqlite3_free(db->zDroppedWhileOn);
  db->zDroppedWhileOn = 0;
}

// Whether the rules of this file hold for the connection.
void rqlite_honor_late_pragma(sqlite3 *db, int honors) {
  db->bHonorsLatePragma = honors;
  if (!honors) end_late_pragma(db);
}

#endif

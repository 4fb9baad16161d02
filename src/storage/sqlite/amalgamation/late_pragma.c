// PRAGMA foreign_keys=OFF inside a transaction, which SQLite itself ignores. sqlite.c includes this file twice:
// before SQLite's source for the declarations, and after it.
//
// Until the transaction ends, DROP TABLE leaves other tables alone, and a rename acts as without foreign keys.
// That goes on after an ON, because tools send it too early: after the first of several rebuilds. But a table
// that is dropped after the ON may be meant to go, so the commit then fails if rows refer to a missing table.
//
// Any change of a rule changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

struct sqlite3;
static void note_late_pragma(struct sqlite3 *, int is_on);
static int drop_keeps_children(struct sqlite3 *);
static int find_orphans(struct sqlite3 *);
static void end_late_pragma(struct sqlite3 *);

#else

// The bits of sqlite3.mLatePragma.
enum { kWasSwitchedOff = 1, kIsOnAgain = 2, kHasDroppedWhileOn = 4 };

static void note_late_pragma(sqlite3 *db, int is_on) {
  if (!is_on) {
    db->mLatePragma = (db->mLatePragma | kWasSwitchedOff) & ~kIsOnAgain;
  } else if (db->mLatePragma != 0) {
    db->mLatePragma |= kIsOnAgain;
  }
}

// Called when a DROP TABLE is compiled.
static int drop_keeps_children(sqlite3 *db) {
  if ((db->mLatePragma & kIsOnAgain) != 0) db->mLatePragma |= kHasDroppedWhileOn;
  return db->mLatePragma != 0;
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
  if ((db->mLatePragma & kHasDroppedWhileOn) == 0 || db->autoCommit) return SQLITE_OK;
  // A query for each foreign key whose table is missing.
  static const char kQueries[] =
      "SELECT format('SELECT 1 FROM main.\"%w\" WHERE %s', child.name,"
      "              group_concat(format('\"%w\" NOT NULL', link.\"from\"), ' AND '))"
      " FROM main.sqlite_schema AS child, pragma_foreign_key_list(child.name, 'main') AS link"
      " WHERE child.type = 'table'"
      "   AND link.\"table\" COLLATE NOCASE NOT IN (SELECT name FROM main.sqlite_schema WHERE type = 'table')"
      " GROUP BY child.name, link.id";
  sqlite3_stmt *queries = 0;
  int code = sqlite3_prepare_v2(db, kQueries, -1, &queries, 0);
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
}

// Whether the rules of this file hold for the connection.
void rqlite_honor_late_pragma(sqlite3 *db, int honors) {
  db->bHonorsLatePragma = honors;
  if (!honors) end_late_pragma(db);
}

#endif

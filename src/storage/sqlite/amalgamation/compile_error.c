// Ends the preparation of a statement at a limit. sqlite.c includes this file twice: before SQLite's source for the
// declarations, and after it.
//
// The compiler stops soon only after an allocation has failed, so a limit pretends that. The meter keeps the real
// cause for the connection's owner.
#ifndef SQLITE_VERSION

#include "meter.h"

struct sqlite3;
static void stop_compiling(struct sqlite3 *, enum RqliteCompileExcess);
static int code_of_failed_allocation(const struct sqlite3 *);

#else

static void stop_compiling(sqlite3 *db, enum RqliteCompileExcess cause) {
  if (db->mallocFailed || db->bBenignMalloc) return;
  db->meter.compile_excess = cause;
  // SQLite would interrupt the running statements, which resume_compiling() could not tell from a real interrupt.
  const int running = db->nVdbeExec;
  db->nVdbeExec = 0;
  sqlite3OomFault(db);
  db->nVdbeExec = running;
}

// For a caller that expects errors. Only the parsers that were active have noticed the limit.
static void resume_compiling(sqlite3 *db) {
  if (db->meter.compile_excess == kRqliteNoCompileExcess) return;
  db->meter.compile_excess = kRqliteNoCompileExcess;
  if (!db->mallocFailed) return;
  db->mallocFailed = 0;
  EnableLookaside;
}

// For a running statement, which may prepare others. After SQLITE_NOMEM, even a read would roll back its transaction.
static int code_of_failed_allocation(const sqlite3 *db) {
  return db->meter.compile_excess == kRqliteNoCompileExcess ? SQLITE_NOMEM : SQLITE_TOOBIG;
}

#endif

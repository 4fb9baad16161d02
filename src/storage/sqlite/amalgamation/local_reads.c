// Finds the reads of what differs between members, and keeps them from changing the database. sqlite.c includes this
// file twice: before SQLite's source for the declarations, and after it.
//
// The authorizer knows which modules show such things.
#ifndef SQLITE_VERSION

#include "rights.h"

struct sqlite3;
struct Table;
struct Vdbe;
struct VTable;

struct LocalRead {
  int runs;
  int has_tried_to_write;
};

static void report_opened_table(struct sqlite3 *, struct Table *);
static int may_open_table(struct sqlite3 *, const struct VTable *);
static int refuses_write(struct sqlite3 *);
static void explain_refused_write(struct Vdbe *);
static const char *compile_option(const struct sqlite3 *, int number);
static int uses_compile_option(const struct sqlite3 *, const char *name);

#else

// While a statement compiles. Only some members connect a table at that time, so its statements do not count.
static void report_opened_table(sqlite3 *db, Table *table) {
  if (!hides_history(db) || db->pVtabCtx != nullptr || db->xAuth == nullptr) return;
  (void)db->xAuth(db->pAuthArg, kRqliteOpen, table->u.vtab.azArg[0], nullptr, nullptr, nullptr);
}

// While a statement runs.
static int may_open_table(sqlite3 *db, const VTable *table) {
  if (!hides_history(db) || db->nVdbeExec == 1 || db->xAuth == nullptr) return 1;
  return db->xAuth(db->pAuthArg, kRqliteNestedOpen, table->pMod->zName, nullptr, nullptr, nullptr) == SQLITE_OK;
}

// Whether the statement that runs from now on may do other work on other members.
void rqlite_set_local_read(sqlite3 *db, int is_local) { db->localRead = (struct LocalRead){.runs = is_local}; }

// Call it before a function or a module changes anything.
static int refuses_write(sqlite3 *db) {
  if (!db->localRead.runs) return 0;
  db->localRead.has_tried_to_write = 1;
  return 1;
}

// Modules drop the error texts of their own statements.
static void explain_refused_write(Vdbe *program) {
  if (!program->db->localRead.has_tried_to_write) return;
  sqlite3VdbeError(program, "a statement that reads what differs between members cannot write");
}

// Members may come from different compilers. Below level 9, they may also have an option that is now a setting.
static const char *compile_option(const sqlite3 *db, int number) {
  static const char kLikeOption[] = "LIKE_DOESNT_MATCH_BLOBS";
  const char *option = sqlite3_compileoption_get(number);
  if (db->bLikeSkipsBlobs && (option == nullptr || strcmp(option, kLikeOption) > 0)) {
    const char *before = sqlite3_compileoption_get(number - 1);
    option = before != nullptr && strcmp(before, kLikeOption) < 0 ? kLikeOption : before;
  }
  if (option == nullptr || !hides_history(db)) return option;
  return sqlite3_strglob("COMPILER=*", option) == 0 ? "COMPILER=unknown" : option;
}

// Like sqlite3_compileoption_used(), for the options above.
static int uses_compile_option(const sqlite3 *db, const char *name) {
  if (sqlite3StrNICmp(name, "SQLITE_", 7) == 0) name += 7;
  const int length = sqlite3Strlen30(name);
  const char *option = nullptr;
  for (int number = 0; (option = compile_option(db, number)) != nullptr; number++) {
    if (sqlite3StrNICmp(name, option, length) == 0 && !sqlite3IsIdChar((u8)option[length])) return 1;
  }
  return 0;
}

#endif

// SQLite, and what the server needs to do inside of it. CMake puts sqlite3_patched.c into the build
// folder.
#define _GNU_SOURCE  // as SQLite itself defines it, before the first header
#include <malloc.h>
#include <math.h>  // whose functions sqlite3_patched.c gives other names
#include <stdlib.h>

#include "additions.h"

// SQLite reports the same error when the system has no memory and when a statement asks for more than
// it allows in one piece. Only the first depends on the host.
static _Thread_local int out_of_memory = 0;

static void *noted(void *memory) {
  if (memory == 0) out_of_memory = 1;
  return memory;
}

// Defined by tests only: whether there is no memory now.
__attribute__((weak)) int rqlite_test_refuses_memory(void);
static int is_refused(void) { return rqlite_test_refuses_memory != 0 && rqlite_test_refuses_memory(); }

// For src/storage/sqlite/allocation_guard.h.
static _Thread_local struct {
  void *self;
  int (*permits)(void *self, size_t bytes);
  size_t from_bytes;
} guard;

void rqlite_guard_allocations(void *self, int (*permits)(void *, size_t), size_t from_bytes) {
  guard.self = self;
  guard.permits = permits;
  guard.from_bytes = from_bytes;
}

static int is_permitted(size_t bytes) {
  return guard.self == 0 || bytes < guard.from_bytes || guard.permits(guard.self, bytes);
}

static void *noting_malloc(size_t bytes) {
  if (!is_permitted(bytes)) return 0;
  return noted(is_refused() ? 0 : malloc(bytes));
}
static void *noting_realloc(void *memory, size_t bytes) {
  if (!is_permitted(bytes)) return 0;
  return noted(is_refused() ? 0 : realloc(memory, bytes));
}

// For src/storage/sqlite/rights/trigger_scope.h.
static _Thread_local int reads_triggers = 0;
void rqlite_read_triggers(int reads) { reads_triggers = reads; }

// Who chooses the rowids of new rows on this thread, if not SQLite.
static _Thread_local void *rowid_source = 0;
static _Thread_local long long (*choose_rowid)(void *source, const char *table, long long own) = 0;
static _Thread_local void (*note_rowid_taken)(void *source, const char *table, long long own) = 0;
static _Thread_local void (*note_row_inserted)(void *source, const char *table, long long rowid) = 0;
struct Vdbe;
struct VdbeOp;
struct VdbeCursor;
static int ask_for_rowid(struct Vdbe *, struct VdbeOp *, struct VdbeCursor *, long long *rowid);

// Geopoly's arithmetic, with the bits that "not a number" has on amd64. There, a new one is negative, and
// of two that meet, the left one stays.
union float_bits {
  unsigned int bits;
  float value;
};

static float coordinate(double value) {
  return isnan(value) ? (union float_bits){.bits = 0xffc00000}.value : (float)value;
}

static float quiet(float nan) {
  return (union float_bits){.bits = (union float_bits){.value = nan}.bits | 0x00400000}.value;
}

// The factors and the offset are values of SQL, which are always numbers.
static float transformed(double x_factor, float x, double y_factor, float y, double offset) {
  if (isnan(x)) return quiet(x);
  if (isnan(y) && !isnan(x_factor * x)) return quiet(y);
  return coordinate(x_factor * x + y_factor * y + offset);
}

struct sqlite3;
static int hides_history(const struct sqlite3 *);

struct Db;
static int report_cleared_rows(struct Vdbe *, struct Db *, unsigned int root_page);

struct Wal;
static void publish(struct Wal *);

#include "alter_column.c"
#include "compile_error.c"
#include "depth.c"
#include "derived_state.c"
#include "file_check.c"
#include "late_pragma.c"
#include "local_reads.c"
#include "meter.c"
#include "pending_commits.h"
#include "rights.c"
#include "savepoint_journal.c"
#include "schema_table.c"
#include "table_list.c"
#include "taken_ids.c"

static void randomness_for_extensions(int size, void *to);
#define sqlite3_randomness rqlite_randomness_for_sqlite
#define malloc(bytes) noting_malloc(bytes)
#define realloc(memory, bytes) noting_realloc(memory, bytes)
#include "sqlite3_patched.c"

#include "grammar.c"
#include "alter_column.c"  // uses grammar.c
#include "compile_error.c"
#include "depth.c"
#include "derived_state.c"
#include "file_check.c"
#include "late_pragma.c"
#include "local_reads.c"
#include "meter.c"
#include "pending_commits.c"
#include "rights.c"
#include "savepoint_journal.c"
#include "schema_table.c"
#include "table_list.c"  // uses compile_error.c
#include "taken_ids.c"
#include "wal_lock.c"  // uses pending_commits.c
#include "added_functions.c"  // uses meter.c

// These give way to src/storage/sqlite/randomness.cc, where that is linked in.
#undef sqlite3_randomness
void sqlite3_randomness(int size, void *to);
__attribute__((weak)) void rqlite_randomness_for_sqlite(int size, void *to) { sqlite3_own_randomness(size, to); }
__attribute__((weak)) void sqlite3_randomness(int size, void *to) { sqlite3_own_randomness(size, to); }

static void randomness_for_extensions(int size, void *to) { sqlite3_randomness(size, to); }

// Whether an allocation on this thread failed since the last call.
int rqlite_take_out_of_memory(void) {
  const int result = out_of_memory;
  out_of_memory = 0;
  return result;
}

// Whether a commit would fail for foreign keys. SQLite counts rows without a match and those that found
// one; it refuses any sum but zero, of which sqlite3_db_status() tells the positive ones alone.
int rqlite_has_deferred_violations(sqlite3 *database) {
  return database->nDeferredCons + database->nDeferredImmCons != 0;
}

// Whether it would fail for the orphans of late_pragma.c. False after an error, which only the commit reports.
int rqlite_has_orphans(sqlite3 *database) {
  return find_orphans(database) == SQLITE_ROW;
}

// How many frames of the main database's WAL are committed.
unsigned long rqlite_wal_frames(sqlite3 *database) {
  Wal *wal = wal_of(database);
  return wal != 0 ? newest_header(wal)->mxFrame : 0;
}

// The same if SQLite has not reported the last commit to the WAL hook, which it then never does. Otherwise 0.
unsigned long rqlite_take_unreported_frames(sqlite3 *database) { return sqlite3WalCallback(wal_of(database)); }

// The size of the main database with the commits in the WAL; 0 if that has none.
long long rqlite_wal_database_bytes(sqlite3 *database) {
  Wal *wal = wal_of(database);
  return wal != 0 ? (long long)newest_header(wal)->nPage * sqlite3BtreeGetPageSize(database->aDb[0].pBt) : 0;
}

// The size of the main database's free pages; 0 if its header cannot be read. Runs no statement, so it changes
// nothing that a later one can see.
long long rqlite_free_page_bytes(sqlite3 *database) {
  Btree *tree = database->aDb[0].pBt;
  u32 pages = 0;
  DbPage *first = sqlite3PagerLookup(sqlite3BtreePager(tree), 1);
  if (first != 0) {
    pages = sqlite3Get4byte((const u8 *)sqlite3PagerGetData(first) + 36);
    sqlite3PcacheRelease(first);
  } else if (tree->inTrans == TRANS_NONE && sqlite3BtreeBeginTrans(tree, 0, 0) == SQLITE_OK) {
    sqlite3BtreeGetMeta(tree, BTREE_FREE_PAGE_COUNT, &pages);
    sqlite3BtreeCommit(tree);
  }
  return (long long)pages * sqlite3BtreeGetPageSize(tree);
}

// Lets the main database's cache hold `kib`, if PRAGMA cache_size allows less. Unlike that PRAGMA, this changes
// nothing that a statement can see, such as the memory of its sorters.
void rqlite_enlarge_cache(sqlite3 *database, int kib) {
  const Db *main = &database->aDb[0];
  // A negative size is in KiB.
  const int usual = main->pSchema->cache_size;
  if (usual < 0) sqlite3BtreeSetCacheSize(main->pBt, MIN(usual, -kib));
}

// The changed pages in that cache, and how many it can hold.
int rqlite_dirty_pages(sqlite3 *database, int *pages_max) {
  PCache *cache = sqlite3BtreePager(database->aDb[0].pBt)->pPCache;
  *pages_max = numberOfCachePages(cache);
  return cache->nDirty;
}

// Whether another process has the main database's file open: SQLite then holds a lock on it.
int rqlite_is_open_elsewhere(sqlite3 *database) {
  const sqlite3_file *file = sqlite3PagerFile(sqlite3BtreePager(database->aDb[0].pBt));
  if (file->pMethods != &posixIoMethods) return 0;  // of a test
  struct flock lock = {
    .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = SHARED_FIRST, .l_len = SHARED_SIZE};
  return fcntl(((const unixFile *)file)->h, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

// The mode that PRAGMA auto_vacuum has chosen for the next VACUUM; negative: none.
signed char *rqlite_next_auto_vacuum(sqlite3 *database) { return &database->nextAutovac; }

// A number that grows with each transaction that is committed to the main database's WAL.
unsigned int rqlite_commits(sqlite3 *database) {
  Wal *wal = wal_of(database);
  return wal != 0 ? newest_header(wal)->iChange : 0;
}

// Functions whose calls take no longer than reading their arguments.
static int is_short_function(const char *name) {
  static const char *const kNames[] = {
    "abs", "changes", "coalesce", "current_date", "current_time", "current_timestamp", "date", "datetime",
    "ifnull", "julianday", "last_insert_rowid", "length", "lower", "max", "min", "nullif", "random", "round",
    "strftime", "substr", "substring", "time", "total_changes", "typeof", "unixepoch", "upper"};
  for (unsigned int i = 0; i < sizeof kNames / sizeof *kNames; i++) {
    if (sqlite3_stricmp(name, kNames[i]) == 0) return 1;
  }
  return 0;
}

static int has_short_steps(const Op *steps, int count, const Schema *schema, int is_nested) {
  for (int i = 0; i < count; i++) {
    const Op *step = &steps[i];
    switch (step->opcode) {
      case OP_Transaction:
        // After a change of the schema, the first step prepares the statement again.
        if (step->p1 == 0 && step->p5 != 0 &&
            (step->p3 != schema->schema_cookie || step->p4.i != schema->iGeneration)) return 0;
        break;
      case OP_Program: {  // a trigger, or the action of a foreign key
        const SubProgram *program = step->p4.pProgram;
        if (is_nested || !has_short_steps(program->aOp, program->nOp, schema, 1)) return 0;
        break;
      }
      case OP_Halt:
      case OP_HaltIfNull:
        // The limit on the values of a short statement would change the text of this error.
        if (step->p4type == P4_DYNAMIC && sqlite3Strlen30(step->p4.z) > 4096) return 0;
        break;
      case OP_Function:
      case OP_PureFunc:
        if (!is_short_function(step->p4.pCtx->pFunc->zName)) return 0;
        break;
      // These work on a whole table or index, on all rows gathered before, or run SQL of their own.
      case OP_AggFinal:
      case OP_Checkpoint:
      case OP_Clear:
      case OP_Count:
      case OP_Destroy:
      case OP_IncrVacuum:
      case OP_IntegrityCk:
      case OP_JournalMode:
      case OP_LoadAnalysis:
      case OP_ParseSchema:
      case OP_Sort:
      case OP_SorterOpen:
      case OP_SorterSort:
      case OP_SqlExec:
      case OP_VBegin:
      case OP_VColumn:
      case OP_VCreate:
      case OP_VDestroy:
      case OP_VFilter:
      case OP_VNext:
      case OP_VOpen:
      case OP_VRename:
      case OP_VUpdate:
      case OP_Vacuum:
        return 0;
    }
  }
  return 1;
}

// Whether no single step of the statement takes longer the more rows there are. SQLite can be interrupted
// only between two steps. False if the first step would prepare the statement again.
int rqlite_has_short_steps(sqlite3_stmt *statement) {
  const Vdbe *program = (const Vdbe *)statement;
  sqlite3 *database = program->db;
  if (program->expired || !DbHasProperty(database, 0, DB_SchemaLoaded)) return 0;
  // A virtual table that the transaction has changed may write all its changes for a statement journal.
  // And a program that depends on the values of its parameters is prepared again for each run.
  if (!program->readOnly && (database->nVTrans > 0 || program->expmask != 0)) return 0;
  return has_short_steps(program->aOp, program->nOp, database->aDb[0].pSchema, 0);
}

// Sets whether the statement keeps a journal, until it is prepared again. Returns whether it did.
int rqlite_set_journal(sqlite3_stmt *statement, int keeps) {
  Vdbe *program = (Vdbe *)statement;
  const int kept = program->usesStmtJournal;
  program->usesStmtJournal = keeps;
  return kept;
}

static int has_loop(const Op *steps, int count) {
  for (int i = 0; i < count; i++) {
    switch (steps[i].opcode) {
      case OP_Next:
      case OP_Prev:
      case OP_Rewind:
      case OP_RowSetRead:
      case OP_SorterNext:
      case OP_VNext:
      case OP_Yield:
      // These have their loop inside.
      case OP_Clear:
      case OP_Destroy:
      case OP_VDestroy:
      case OP_VUpdate:
        return 1;
    }
  }
  return 0;
}

// Whether the statement goes through rows, or has a trigger or a foreign key action.
int rqlite_has_loop(sqlite3_stmt *statement) {
  const Vdbe *program = (const Vdbe *)statement;
  if (program->pProgram != 0) return 1;
  // The first instruction jumps to a prologue at the end, which looks up the counters of AUTOINCREMENT.
  const int prologue = program->aOp[0].p2;
  return has_loop(program->aOp, prologue > 1 ? prologue : program->nOp);
}

// The version that the statement gives to the main database's schema; -1 if it leaves that alone.
long long rqlite_new_schema_version(sqlite3_stmt *statement) {
  const Vdbe *program = (const Vdbe *)statement;
  for (const Op *step = program->aOp; step < program->aOp + program->nOp; step++) {
    if (step->opcode == OP_SetCookie && step->p1 == 0 && step->p2 == BTREE_SCHEMA_VERSION) return (u32)step->p3;
  }
  return -1;
}

// Whether the program writes to a database. Unlike sqlite3_stmt_readonly(), this knows that
// CREATE TABLE IF NOT EXISTS has found its table.
int rqlite_begins_to_write(sqlite3_stmt *statement) {
  const Vdbe *program = (const Vdbe *)statement;
  for (const Op *step = program->aOp; step < program->aOp + program->nOp; step++) {
    if (step->opcode == OP_Transaction && step->p2 != 0) return 1;
  }
  return 0;
}

// Visits each parameter that has a name. For all of them, sqlite3_bind_parameter_name() would take quadratic time.
void rqlite_parameter_names(sqlite3_stmt *statement, void (*visit)(void *, int, const char *), void *visitor) {
  // Two integers for the list's size, and then for each name its index, the size of its entry, and its text.
  const VList *list = ((const Vdbe *)statement)->pVList;
  for (int at = 2; list != 0 && at < list[1]; at += list[at + 1]) visit(visitor, list[at], (const char *)&list[at + 2]);
}

// Whether the conflict resolution FAIL has ended the statement, which is not reset yet.
int rqlite_ended_with_fail(sqlite3_stmt *statement) {
  return ((const Vdbe *)statement)->errorAction == OE_Fail;
}

static int hides_history(const sqlite3 *database) { return database->bHidesHistory; }

int rqlite_hides_history(const sqlite3 *database) { return hides_history(database); }

// Whether statements act as if the connection had run none before them.
void rqlite_hide_history(sqlite3 *database, int hidden) { database->bHidesHistory = hidden; }

// Whether LIKE and GLOB compare a BLOB's bytes as text, as they do at first. Otherwise they are false for it.
void rqlite_let_like_match_blobs(sqlite3 *database, int matches) {
  if (database->bLikeSkipsBlobs == !matches) return;
  database->bLikeSkipsBlobs = !matches;
  sqlite3ExpirePreparedStatements(database, 1);
}

// Unlike SQLite's own function, it leaves statements prepared: only writes are compiled differently.
void rqlite_set_foreign_keys_of_reader(sqlite3 *database, int on) {
  database->flags &= ~(u64)SQLITE_ForeignKeys;
  if (on) database->flags |= SQLITE_ForeignKeys;
}

// SQLite itself does that only while no statement is open, and a virtual table may keep one open for
// as long as the transaction.
void rqlite_forget_interrupt(sqlite3 *database) { AtomicStore(&database->u1.isInterrupted, 0); }

// Whether a statement has opened the temporary database.
int rqlite_has_temporary_database(sqlite3 *database) { return database->aDb[1].pBt != 0; }

// During a call of the commit hook: the bytes that the temporary database uses, or the largest number
// if it has a virtual table. -1 if the transaction has not written to it.
long long rqlite_temporary_bytes(sqlite3 *database) {
  const Db *temporary = &database->aDb[1];
  if (sqlite3BtreeTxnState(temporary->pBt) != SQLITE_TXN_WRITE) return -1;
  for (HashElem *each = sqliteHashFirst(&temporary->pSchema->tblHash); each != 0; each = each->next) {
    if (IsVirtual((Table *)sqliteHashData(each))) return LARGEST_INT64;
  }
  u32 free_pages = 0;
  sqlite3BtreeGetMeta(temporary->pBt, BTREE_FREE_PAGE_COUNT, &free_pages);
  const long long pages = sqlite3BtreeLastPage(temporary->pBt) - free_pages;
  return pages * sqlite3BtreeGetPageSize(temporary->pBt);
}

// A number that changes whenever the schema in memory does, also by a rollback.
unsigned long long rqlite_schema_stamp(sqlite3 *database) {
  unsigned long long stamp = derived_stamp(database);
  for (int i = 0; i < 2; i++) {
    const Schema *schema = database->aDb[i].pSchema;
    // The generation grows when the schema is read anew. Until then, the cookie only grows.
    stamp += ((unsigned long long)schema->iGeneration << 32) + (u32)schema->schema_cookie;
  }
  return stamp;
}

struct RqliteFields rqlite_fields(sqlite3 *database) {
  return (struct RqliteFields){&database->autoCommit, &database->lastRowid, &database->nChange,
                               &database->nTotalChange};
}

// Sets what changes() and sqlite3_changes64() return.
void rqlite_set_changes(sqlite3 *database, sqlite3_int64 changes) { database->nChange = changes; }

// What provides the rows of a table that the authorizer is told of: the module of a virtual table, or one
// of SQLite's own tables. Empty for a client's table or view, and for what a module names while it connects,
// which only some members do. `schema` may be null.
const char *rqlite_provider_of(sqlite3 *database, const char *table, const char *schema) {
  if (hides_history(database) && database->pVtabCtx != 0) return "";
  const Table *found = sqlite3FindTable(database, table, schema);
  if (found == 0) return table;  // a module is its own table, without a place in the schema
  if (IsVirtual(found)) return found->u.vtab.azArg[0];
  return sqlite3_strnicmp(table, "sqlite_", 7) == 0 ? table : "";
}

// For src/storage/sqlite/rowids.h.

void rqlite_set_rowid_source(void *source, long long (*choose)(void *, const char *, long long),
                             void (*note_taken)(void *, const char *, long long),
                             void (*note_inserted)(void *, const char *, long long)) {
  rowid_source = source;
  choose_rowid = choose;
  note_rowid_taken = note_taken;
  note_row_inserted = note_inserted;
}

// The client's table for which the instruction `step` needs a rowid, or null. Only the instruction that
// inserts the row names it.
static const char *table_of_new_row(const Vdbe *program, const Op *step, const VdbeCursor *cursor) {
  if (cursor->isEphemeral || cursor->iDb != 0) return 0;
  for (const Op *each = step; each < program->aOp + program->nOp; each++) {
    if (each->opcode != OP_Insert || each->p1 != step->p1) continue;
    if (each->p4type != P4_TABLE || sqlite3_strnicmp(each->p4.pTab->zName, "sqlite_", 7) == 0) return 0;
    return each->p4.pTab->zName;
  }
  return 0;
}

// Replaces SQLite's own choice in `rowid` by that of the source, unless a row has that one.
static int ask_for_rowid(Vdbe *program, Op *step, VdbeCursor *cursor, long long *rowid) {
  const char *table = table_of_new_row(program, step, cursor);
  if (table == 0) return SQLITE_OK;
  const long long chosen = choose_rowid(rowid_source, table, *rowid);
  int order = 1;
  if (chosen < *rowid) {
    const int code = sqlite3BtreeTableMoveto(cursor->uc.pCursor, chosen, 0, &order);
    if (code != SQLITE_OK) return code;
  }
  if (order == 0) {
    note_rowid_taken(rowid_source, table, *rowid);
  } else {
    *rowid = chosen;
  }
  return SQLITE_OK;
}

// For src/storage/sqlite/changes/change_capture.cc and step_effect.h.

// Calls the pre-update hook for each row of a table that is about to be cleared.
static int report_cleared_rows(Vdbe *program, Db *file, Pgno root_page) {
  sqlite3 *db = program->db;
  Table *table = 0;
  for (HashElem *each = sqliteHashFirst(&file->pSchema->tblHash); each != 0; each = each->next) {
    Table *candidate = sqliteHashData(each);
    if (IsOrdinaryTable(candidate) && candidate->tnum == root_page) table = candidate;
  }
  if (table == 0) return SQLITE_CORRUPT_BKPT;
  KeyInfo unused_key = {0};  // no keys are compared, but a cursor without it expects rowids
  BtCursor rows;
  sqlite3BtreeCursorZero(&rows);
  VdbeCursor cursor = {.eCurType = CURTYPE_BTREE, .uc.pCursor = &rows};
  cursor.nField = HasRowid(table) ? table->nNVCol : sqlite3PrimaryKeyIndex(table)->nColumn;
  int is_empty = 0;
  int code = sqlite3BtreeCursor(file->pBt, root_page, 0, HasRowid(table) ? 0 : &unused_key, &rows);
  if (code == SQLITE_OK) code = sqlite3BtreeFirst(&rows, &is_empty);
  while (code == SQLITE_OK && !is_empty) {
    const i64 rowid = HasRowid(table) ? sqlite3BtreeIntegerKey(&rows) : 0;
    sqlite3VdbePreUpdateHook(program, &cursor, SQLITE_DELETE, file->zDbSName, table, rowid, -1, -1);
    const struct RqliteMeter *meter = &db->meter;
    if (meter->is_interrupted != 0 && counts(db) && meter->is_interrupted(meter->owner)) {
      stop_meter(&db->meter, kRqliteMeterInterrupted);
    }
    const int stops = AtomicLoad(&db->u1.isInterrupted) || meter->stop == kRqliteMeterInterrupted ||
                      meter->stop == kRqliteMeterRows;
    code = stops ? SQLITE_INTERRUPT : sqlite3BtreeNext(&rows, 0);
  }
  sqlite3BtreeCloseCursor(&rows);
  return code == SQLITE_DONE ? SQLITE_OK : code;
}

// The table of the main database that `program` drops, or `first_table` if it drops a column.
static const char *table_losing_data(const Vdbe *program, const char *first_table) {
  for (int i = 0; i < program->nOp && !program->explain; i++) {
    const Op *op = &program->aOp[i];
    if (op->opcode == OP_DropTable && op->p1 == 0) return op->p4.z;
    if (op->p4type == P4_FUNCCTX && op->p4.pCtx->pFunc->xSFunc == dropColumnFunc) {
      return first_table;
    }
  }
  return 0;
}

// Before the first step of DROP TABLE or DROP COLUMN: the rows of that table. 0 for other
// statements, for the staging tables of an undo, and after an error. Only members with history ask,
// so it runs no SQL, which would be metered.
long long rqlite_rows_to_drop(sqlite3_stmt *statement, const char *first_table) {
  sqlite3 *db = ((Vdbe *)statement)->db;
  const char *name = table_losing_data((Vdbe *)statement, first_table);
  const Table *table = name ? sqlite3FindTable(db, name, "main") : 0;
  if (!table || !IsOrdinaryTable(table) || sqlite3_strglob("_rqlite_undo_*", name) == 0) return 0;
  Btree *tree = db->aDb[0].pBt;
  const int begins = sqlite3BtreeTxnState(tree) == SQLITE_TXN_NONE;
  i64 count = 0;
  sqlite3BtreeEnter(tree);
  if (!begins || sqlite3BtreeBeginTrans(tree, 0, 0) == SQLITE_OK) {
    KeyInfo no_key = {0};  // counting compares nothing
    BtCursor rows;
    sqlite3BtreeCursorZero(&rows);
    if (sqlite3BtreeLockTable(tree, (int)table->tnum, 0) ||
        sqlite3BtreeCursor(tree, table->tnum, 0, HasRowid(table) ? 0 : &no_key, &rows) ||
        sqlite3BtreeCount(db, &rows, &count)) {
      count = 0;
    }
    sqlite3BtreeCloseCursor(&rows);
    if (begins) sqlite3BtreeCommit(tree);
  }
  sqlite3BtreeLeave(tree);
  return count;
}

// Whether what a statement had changed before it failed stays in the open transaction.
int rqlite_keeps_changes(sqlite3_stmt *statement) {
  const Vdbe *program = (Vdbe *)statement;
  return program->errorAction == OE_Fail || !program->usesStmtJournal;
}

// 0: the statement is not about savepoints; 1: SAVEPOINT, 2: RELEASE, 3: ROLLBACK TO.
int rqlite_savepoint_action(sqlite3_stmt *statement) {
  const Vdbe *program = (Vdbe *)statement;
  for (int i = 0; i < program->nOp && i < 8; i++) {
    if (program->aOp[i].opcode == OP_Savepoint) return program->aOp[i].p1 + 1;
  }
  return 0;
}

// How many savepoints are open, including one that began the transaction.
int rqlite_savepoints(sqlite3 *database) {
  int count = 0;
  for (const Savepoint *each = database->pSavepoint; each != 0; each = each->pNext) count++;
  return count;
}

// During a call of the preupdate hook: the name of a column, or null if its values are not stored.
const char *rqlite_changed_column(sqlite3 *database, int column) {
  const Column *changed = &database->pPreUpdate->pTab->aCol[column];
  return (changed->colFlags & COLFLAG_VIRTUAL) != 0 ? 0 : changed->zCnName;
}

// During a call of the preupdate hook: whether the table has rowids.
int rqlite_changed_table_has_rowid(sqlite3 *database) {
  return HasRowid(database->pPreUpdate->pTab);
}

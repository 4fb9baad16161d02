// Counts what a request uses, inside of SQLite. The patches put the calls into SQLite's source, and
// sqlite.c includes this file twice: before that source for the declarations, and after it.
//
// All members must stop a request at the same step. So a count depends only on the statement and on the
// rows, never on a cache, the allocator, or the place of a row in the file. Any change of a number or a
// rule in this file changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

#include "meter.h"

// SQLite's modules fill their caches with short statements of their own, which only some members run. So
// the first steps of a statement that another one runs are free, until it uses a virtual table itself.
#define FREE_NESTED_STEPS 1024
#define STEPS_BETWEEN_CHECKS 65536
// So many bytes that an instruction reads or produces count as one more step.
#define BYTES_PER_STEP 32
#define SPEND_BYTES(steps, bytes) (*(steps) -= (bytes) / BYTES_PER_STEP)

// The work inside of one call of a function, for those whose time grows with the product of their arguments'
// sizes. The beginning of each call is free, because its arguments pay for that.
#define WORK_PER_STEP 4
#define WORK_BETWEEN_CHECKS 4096
static _Thread_local struct {
  struct Vdbe *program;  // null outside of a call
  int64_t work_left;
  int is_stopped;  // the function may return anything, because its statement fails
} running_call;
// False if the function must end.
#define SPEND_WORK(work) ((running_call.work_left -= (work)) >= 0 || more_work())

struct sqlite3;
struct sqlite3_context;
struct BtCursor;
struct BtShared;
struct MemPage;
struct Parse;
struct sqlite3_value;
struct Vdbe;
struct VdbeFrame;
struct VdbeSorter;

// The state that the meter restores after work that only some members do, such as a pre-update hook.
struct Unmetered {
  int was_on;
  struct sqlite3_value *zeroblob;  // a record that ends with one; may be null
  int bytes;
  int zeros;
};

static const unsigned char kExtraSteps[256];
static int64_t *steps_for(struct Vdbe *);
static int64_t *more_steps(struct Vdbe *, int64_t *steps);
static int call_function(struct Vdbe *, struct sqlite3_context *);
static int more_work(void);
static int bytes_differ(const unsigned char *, const unsigned char *, int count);
static void end_free_steps(struct Vdbe *);
static int may_expand(const struct sqlite3_value *);
static int may_hold(struct sqlite3 *, int64_t bytes);
static int is_stopped(const struct sqlite3 *);
static int fail_like_allocation(struct sqlite3_value *);
static struct Unmetered begin_unmetered(struct sqlite3 *, struct sqlite3_value *record);
static void end_unmetered(struct sqlite3 *, const struct Unmetered *);
static void charge_conversion(const struct sqlite3_value *);
static void charge_skipping(struct sqlite3 *, const int64_t *steps, int64_t bytes);
static int charge_decoding(struct sqlite3 *, int bytes);
static void release_values(struct VdbeFrame *);
static struct RqliteDiskMark disk_mark(const struct sqlite3 *);
static struct RqliteDiskMark open_savepoint(struct sqlite3 *);
static void return_to(struct sqlite3 *, struct RqliteDiskMark);
static int64_t argument_bytes(const struct sqlite3_context *);
static int64_t result_bytes(const struct sqlite3_context *);
static struct RqliteFileSpace *space_of(struct BtShared *);
static int charge_row(struct BtShared *, int is_table, int64_t payload_bytes);
static int refund_row(const struct MemPage *, int64_t payload_bytes);
static void note_gap(const struct MemPage *, int64_t charged_before, int64_t old_bytes, int64_t new_bytes);
static int is_append(struct BtCursor *, int comparison);
static int charge_rewrite(const struct BtCursor *);
static int charge_root(struct BtShared *, int added);
static int charge_copy_back(const struct BtShared *);
static int limits_memory(const struct sqlite3 *);
static int64_t cache_bytes_max(const struct sqlite3 *);
static void charge_sorter(struct VdbeSorter *, int64_t record_bytes);
static void refund(struct sqlite3 *, int64_t *charged);
static void charge_compiling(struct sqlite3 *, int64_t bytes);
static char *copy_name(struct sqlite3 *, const char *name);
static int64_t exchange_compiled_bytes(struct Parse *, int64_t bytes);

#else

// An instruction counts as one step, and as these further ones. They make the steps roughly proportional to
// time, and rather too few than too many: a statement must not fail before its time is up.
static const unsigned char kExtraSteps[256] = {
  [OP_Column] = 2, [OP_Next] = 2, [OP_Prev] = 2, [OP_SorterNext] = 4, [OP_SorterData] = 2, [OP_RowData] = 4,
  [OP_Rewind] = 4, [OP_Last] = 4, [OP_NewRowid] = 4, [OP_MakeRecord] = 6, [OP_Concat] = 4,
  [OP_Function] = 4, [OP_PureFunc] = 4, [OP_AggStep] = 2, [OP_AggStep1] = 2, [OP_AggInverse] = 2,
  [OP_SeekLT] = 8, [OP_SeekLE] = 8, [OP_SeekGE] = 8, [OP_SeekGT] = 8, [OP_SeekRowid] = 6, [OP_NotExists] = 6,
  [OP_Found] = 8, [OP_NotFound] = 8, [OP_NoConflict] = 8,
  [OP_Insert] = 24, [OP_IdxInsert] = 24, [OP_SorterInsert] = 12, [OP_Delete] = 24, [OP_IdxDelete] = 24,
  [OP_OpenRead] = 8, [OP_OpenWrite] = 8, [OP_OpenEphemeral] = 32, [OP_OpenAutoindex] = 32,
  [OP_SorterOpen] = 64, [OP_Program] = 8,
  [OP_VFilter] = 32, [OP_VUpdate] = 64, [OP_VNext] = 4, [OP_VColumn] = 4,
};

// Whether the work that is being done counts. Members prepare statements and read the schema at different
// times, and VACUUM INTO may fail on some of them.
static int counts(const sqlite3 *db) {
  return (db->pParse == nullptr ? db->meter.is_on : db->meter.counts_preparing) && !db->init.busy &&
         (db->mDbFlags & DBFLAG_VacuumInto) == 0;
}

// Makes the next instruction fail.
static void stop_meter(struct RqliteMeter *meter, enum RqliteMeterStop why) {
  if (meter->stop == kRqliteMeterRuns) meter->stop = why;
  meter->steps_to_check = -1;
}

// A program without a text reads a blob for a module, and stays open for as long as that likes.
static int counts_steps(const Vdbe *program) { return counts(program->db) && program->zSql != nullptr; }

// The counter from which a statement's next steps are taken.
static int64_t *steps_for(Vdbe *program) {
  sqlite3 *db = program->db;
  return counts_steps(program) && db->nVdbeExec == 1 ? &db->meter.steps_to_check : &program->nFreeSteps;
}

static void end_free_steps(Vdbe *program) {
  if (counts_steps(program)) program->nFreeSteps = 0;
}

// Called before a text is read as a number. Shorter ones are not worth the count.
static void charge_conversion(const Mem *value) {
  if (value->n > 1024 && value->db != nullptr && counts(value->db)) {
    SPEND_BYTES(&value->db->meter.steps_to_check, value->n);
  }
}

// The usual counts for bytes are far too low for the slowest work, so that no statement fails early. But a first attempt
// only begins again when it has too many steps, and cannot be cancelled until then. So it pays for the slowest work. The
// checks stay where they are, because history replays a request without a first attempt.
static void charge_first_attempt(sqlite3 *db, int64_t steps) {
  if (!counts(db)) return;
  db->meter.surcharge += steps;
  if (db->meter.is_first_attempt) db->meter.steps_after_check -= steps;
}

// A strict first attempt that has used up its steps does not wait for the next check, which slow work may put off for
// seconds.
static int ends_first_attempt(struct RqliteMeter *meter) {
  if (!meter->is_strict || meter->steps_to_check + meter->steps_after_check >= 0) return 0;
  stop_meter(meter, kRqliteMeterSteps);
  return 1;
}

// Called before a column is read from overflow pages. SQLite walks through the pages of all `bytes` before it.
static void charge_skipping(sqlite3 *db, const int64_t *steps, int64_t bytes) {
  struct RqliteMeter *meter = &db->meter;
  if (steps != &meter->steps_to_check || (meter->is_first_attempt && !meter->is_strict)) return;
  charge_first_attempt(db, bytes / BYTES_PER_STEP);
  (void)ends_first_attempt(meter);
}

// Called by a module before it takes `bytes` apart. One instruction may do that very often.
static int charge_decoding(sqlite3 *db, int bytes) {
  const int bytes_per_step = 4;
  if (!counts(db)) return SQLITE_OK;
  struct RqliteMeter *meter = &db->meter;
  meter->steps_to_check -= bytes / bytes_per_step;
  charge_first_attempt(db, 4 * (int64_t)bytes);
  if (meter->steps_to_check + meter->steps_after_check >= 0) return SQLITE_OK;
  stop_meter(meter, kRqliteMeterSteps);
  return SQLITE_INTERRUPT;
}

// Called before a zeroblob gets its memory. One instruction may do that for all its operands, so the next check
// would come too late.
static int may_expand(const Mem *zeroblob) {
  sqlite3 *db = zeroblob->db;
  if (db == nullptr || !counts(db)) return 1;
  struct RqliteMeter *meter = &db->meter;
  if (meter->stop != kRqliteMeterRuns) return 0;
  SPEND_BYTES(&meter->steps_to_check, zeroblob->u.nZero);
  // A check is due below zero, so all that is missing was spent by this instruction.
  if (!limits_memory(db) || -meter->steps_to_check <= meter->memory_bytes_max / BYTES_PER_STEP) return 1;
  // The end of a first attempt brings the check forward, so only a whole run can tell.
  const int must_begin_again = meter->is_first_attempt && meter->steps_to_check + meter->steps_after_check < 0;
  stop_meter(meter, must_begin_again ? kRqliteMeterSteps : kRqliteMeterMemory);
  return 0;
}

static struct Unmetered begin_unmetered(sqlite3 *db, Mem *record) {
  const int was_on = db->meter.is_on;
  db->meter.is_on = 0;
  if (record == nullptr || (record->flags & MEM_Zero) == 0) return (struct Unmetered){.was_on = was_on};
  return (struct Unmetered){was_on, record, record->n, record->u.nZero};
}

static void end_unmetered(sqlite3 *db, const struct Unmetered *before) {
  db->meter.is_on = before->was_on;
  Mem *record = before->zeroblob;
  if (record == nullptr || db->mallocFailed) return;
  record->flags |= MEM_Zero;
  record->n = before->bytes;
  record->u.nZero = before->zeros;
}

// Called by a full-text module before it adds a token to the `bytes` that it holds outside of registers.
static int may_hold(sqlite3 *db, int64_t bytes) {
  charge_first_attempt(db, 32);
  if (!counts(db) || !limits_memory(db) || bytes <= db->meter.memory_bytes_max) return 1;
  stop_meter(&db->meter, kRqliteMeterMemory);
  return 0;
}

static int is_stopped(const sqlite3 *db) { return counts(db) && db->meter.stop != kRqliteMeterRuns; }

// SQLite's functions expect just this state after a value got no memory.
static int fail_like_allocation(Mem *value) {
  sqlite3VdbeMemSetNull(value);
  sqlite3OomFault(value->db);
  return SQLITE_NOMEM;
}

static int64_t bytes_of_value(const Mem *value) {
  return (value->flags & (MEM_Str | MEM_Blob)) != 0 ? value->n : 0;
}

static int64_t argument_bytes(const sqlite3_context *call) {
  // A part of a blob takes no longer to find in a large one.
  if (call->pFunc->xSFunc == substrFunc && (call->argv[0]->flags & MEM_Blob) != 0) return 0;
  int64_t bytes = 0;
  for (int i = 0; i < call->argc; i++) bytes += bytes_of_value(call->argv[i]);
  return bytes;
}

static int64_t result_bytes(const sqlite3_context *call) { return bytes_of_value(call->pOut); }

static int is_structure(const Mem *value) {
  return (value->flags & MEM_Dyn) != 0 &&
         (value->xDel == sqlite3VdbeFrameMemDel || value->xDel == sqlite3RowSetDelete);
}

// A trigger that has ended keeps its registers for its next run, and memory_of() does not see them.
static void release_values(VdbeFrame *trigger) {
  const int kept_bytes_max = 4096;
  for (Mem *value = VdbeFrameMem(trigger), *end = value + trigger->nChildMem; value < end; value++) {
    if ((value->flags & MEM_Agg) != 0 || is_structure(value)) continue;
    if ((value->flags & MEM_Dyn) != 0 || value->szMalloc > kept_bytes_max) sqlite3VdbeMemRelease(value);
    value->flags = MEM_Undefined;
  }
}

static int64_t memory_of_register(const Mem *value) {
  if ((value->flags & MEM_Agg) != 0) {
    void (*const step)(sqlite3_context *, int, sqlite3_value **) = value->u.pDef->xSFunc;
    if (step == groupConcatStep) return ((const GroupConcatCtx *)value->z)->str.nChar;
    // At the end, the text may be translated to JSONB.
    if (step == jsonArrayStep || step == jsonObjectStep) return 2 * (int64_t)((const JsonString *)value->z)->nUsed;
    const Mem *kept = nullptr;
    if (step == minmaxStep) kept = (const Mem *)value->z;
    if (step == last_valueStepFunc) kept = ((const struct LastValueCtx *)value->z)->pVal;
    if (step == nth_valueStepFunc || step == first_valueStepFunc) {
      kept = ((const struct NthValueCtx *)value->z)->pValue;
    }
    return kept == nullptr ? 0 : bytes_of_value(kept);
  }
  if ((value->flags & (MEM_Static | MEM_Ephem)) != 0) return 0;
  return is_structure(value) ? 0 : bytes_of_value(value);
}

static int64_t memory_of_cursor(const VdbeCursor *cursor) {
  // A sorter writes a run whenever the writer's cache is full, and holds a key of each while it merges.
  const int64_t run_bytes = 16 << 20;
  const int64_t temporary_cache_bytes = 2 << 20;
  if (cursor->eCurType == CURTYPE_SORTER && cursor->uc.pSorter != nullptr) {
    const VdbeSorter *sorter = cursor->uc.pSorter;
    const int64_t runs = sorter->nCharged / MAX(run_bytes, sorter->mxKeysize);
    return MIN(sorter->nCharged, run_bytes) + runs * sorter->mxKeysize;
  }
  if (cursor->eCurType == CURTYPE_BTREE && cursor->isEphemeral && cursor->ub.pBtx != nullptr) {
    return MIN(cursor->ub.pBtx->pBt->space.bytes / 2, temporary_cache_bytes);
  }
  return 0;
}

static int64_t memory_of_frame(const Mem *registers, int count, VdbeCursor **cursors, int cursor_count) {
  int64_t bytes = 0;
  for (int i = 0; i < count; i++) bytes += memory_of_register(&registers[i]);
  for (int i = 0; i < cursor_count; i++) {
    if (cursors[i] != nullptr) bytes += memory_of_cursor(cursors[i]);
  }
  return bytes;
}

// The size of all values that a statement and its running triggers hold.
static int64_t memory_of(const Vdbe *program) {
  int64_t bytes = memory_of_frame(program->aMem, program->nMem, program->apCsr, program->nCursor);
  for (const VdbeFrame *frame = program->pFrame; frame != nullptr; frame = frame->pParent) {
    bytes += memory_of_frame(frame->aMem, frame->nMem, frame->apCsr, frame->nCursor);
  }
  return bytes;
}

// With a limit on memory, no PRAGMA can keep a request's pages, sorters or temporary tables out of files.
// That changes no result.
static int limits_memory(const sqlite3 *db) { return db->meter.memory_bytes_max != 0; }

static int64_t cache_bytes_max(const sqlite3 *db) {
  return limits_memory(db) ? MAX(db->meter.memory_bytes_max / 16, 16 << 20) : LARGEST_INT64;
}

static void limit_caches(sqlite3 *db) {
  for (int i = 0; i < db->nDb; i++) {
    if (db->aDb[i].pBt == nullptr) continue;
    Pager *pager = sqlite3BtreePager(db->aDb[i].pBt);
    const int pages_max = (int)MIN(cache_bytes_max(db) / pager->pageSize, 1 << 30);
    // What a PRAGMA has asked for; a negative size is in KiB. rqlite_enlarge_cache() may give more.
    const int64_t asked = db->aDb[i].pSchema->cache_size;
    if ((asked < 0 ? -asked * 1024 / pager->pageSize : asked) > pages_max) sqlite3PagerSetCachesize(pager, pages_max);
    if (pager->pPCache->szSpill > pages_max) sqlite3PagerSetSpillsize(pager, pages_max);
    pager->doNotSpill &= ~SPILLFLAG_OFF;
  }
}

// Called when `steps` has fallen below zero. Returns the counter to go on with, or null to stop.
static SQLITE_NOINLINE int64_t *more_steps(Vdbe *program, int64_t *steps) {
  struct RqliteMeter *meter = &program->db->meter;
  if (steps == &program->nFreeSteps) {
    if (counts_steps(program)) return &meter->steps_to_check;
    *steps = STEPS_BETWEEN_CHECKS;
    return steps;
  }
  const int64_t left = meter->steps_after_check + meter->steps_to_check;
  if (left < 0) stop_meter(meter, kRqliteMeterSteps);
  if (limits_memory(program->db)) {
    if (memory_of(program) > meter->memory_bytes_max) stop_meter(meter, kRqliteMeterMemory);
    limit_caches(program->db);
  }
  if (meter->is_interrupted != nullptr && meter->is_interrupted(meter->owner)) {
    stop_meter(meter, kRqliteMeterInterrupted);
  }
  if (meter->stop != kRqliteMeterRuns) return nullptr;
  meter->steps_to_check = MIN(left, STEPS_BETWEEN_CHECKS);
  meter->steps_after_check = left - meter->steps_to_check;
  return steps;
}

// Returns false if the call was stopped.
static int call_function(Vdbe *program, sqlite3_context *call) {
  running_call.program = program;
  running_call.work_left = WORK_BETWEEN_CHECKS;
  call->pFunc->xSFunc(call, call->argc, call->argv);
  running_call.program = nullptr;
  // Not in a nested statement, which may only fill a cache.
  if (program->db->nVdbeExec == 1) charge_first_attempt(program->db, (argument_bytes(call) + result_bytes(call)) / 4);
  if (!running_call.is_stopped) return 1;
  running_call.is_stopped = 0;
  call->isError = 0;
  return 0;
}

static SQLITE_NOINLINE int more_work(void) {
  Vdbe *program = running_call.program;
  if (program != nullptr && !running_call.is_stopped) {
    int64_t *steps = &program->db->meter.steps_to_check;
    if (counts_steps(program)) {
      *steps -= (WORK_BETWEEN_CHECKS - running_call.work_left) / WORK_PER_STEP;
      running_call.is_stopped = *steps < 0 && more_steps(program, steps) == nullptr;
    }
    if (AtomicLoad(&program->db->u1.isInterrupted)) running_call.is_stopped = 1;
  }
  running_call.work_left = running_call.is_stopped ? -1 : WORK_BETWEEN_CHECKS;
  return !running_call.is_stopped;
}

// In place of memcmp() in a search.
static int bytes_differ(const unsigned char *a, const unsigned char *b, int count) {
  const int piece_bytes = 256;
  for (int at = 0; at < count && SPEND_WORK(WORK_PER_STEP); at += piece_bytes) {
    if (memcmp(a + at, b + at, MIN(piece_bytes, count - at)) != 0) return 1;
  }
  return 0;
}

// The part of a page that a cell takes among others of its size.
static int64_t share_of_page(const BtShared *file, int64_t payload_bytes) {
  const uint32_t cell_overhead = 8;
  return file->pageSize / MAX(file->usableSize / ((uint32_t)payload_bytes + cell_overhead), 1);
}

// The part of a row that is not in overflow pages: SQLite's "Database File Format", 1.6.
static int64_t local_bytes_of_row(const BtShared *file, int is_table, int64_t payload_bytes) {
  const int64_t local_max = is_table ? file->maxLeaf : file->maxLocal;
  if (payload_bytes <= local_max) return payload_bytes;
  const int64_t local = file->minLocal + (payload_bytes - file->minLocal) % (file->usableSize - 4);
  return local > local_max ? file->minLocal : local;
}

// The disk space for a row of a table or an index. It counts twice: a row is written to the WAL and then to
// the database. Inserts may also leave pages half empty. Then these still fit into the WAL, and the server
// moves them into the database without a second copy.
static int64_t disk_bytes_of_row(const BtShared *file, int is_table, int64_t payload_bytes) {
  const int64_t local = local_bytes_of_row(file, is_table, payload_bytes);
  if (local == payload_bytes) return 2 * share_of_page(file, local);
  const int64_t overflow_bytes = file->usableSize - 4;
  const int64_t pages = (payload_bytes - local + overflow_bytes - 1) / overflow_bytes;
  return 2 * (share_of_page(file, local) + pages * file->pageSize);
}

// What the request has added to a file. A file that it has opened itself, such as the copy that VACUUM
// makes, gives that back when it is closed.
static struct RqliteFileSpace *space_of(BtShared *file) {
  sqlite3 *db = file->db;
  if (db->aDb[0].pBt->pBt == file) return &db->meter.main;
  return db->aDb[1].pBt != nullptr && db->aDb[1].pBt->pBt == file ? &db->meter.temporary : &file->space;
}

// Only the main and the temporary database have a WAL or a journal.
static int is_database(BtShared *file) { return space_of(file) != &file->space; }

// The gaps that can still exist between rows of that count. SQLite merges a page that a delete leaves less than a
// third full, and the count already allows for half. It never merges a page whose rows have only become smaller.
int64_t rqlite_gap_bytes(const struct RqliteGaps *gaps, int64_t row_bytes) {
  return MIN(gaps->shrunk_bytes + MIN(gaps->deleted_bytes, MAX(row_bytes, 0) / 2), gaps->bytes_max);
}

static int64_t gap_bytes(const struct RqliteFileSpace *space) { return rqlite_gap_bytes(&space->gaps, space->bytes); }

static int64_t used_bytes(const struct RqliteFileSpace *space) { return space->bytes + gap_bytes(space); }

// Call it whenever a file may use more.
static void raise_peak(struct RqliteMeter *meter, struct RqliteFileSpace *space) {
  const int64_t missing = MAX(used_bytes(space) - space->peak, 0);
  space->peak += missing;
  meter->disk_bytes += missing;
}

// Those that the request has opened itself. Such a request runs alone. Any other one runs inside of a savepoint
// on some members only.
static int open_savepoints(const sqlite3 *db) { return db->meter.copies.bytes_at_savepoint < 0 ? 0 : db->nSavepoint; }

static void add_rewritten(struct RqliteMeter *meter, int64_t bytes) {
  struct RqlitePageCopies *copies = &meter->copies;
  meter->rewritten_bytes += bytes;
  copies->bytes = MAX(copies->bytes, MIN(copies->bytes + bytes, copies->bytes_max));
}

// Called before each statement of a request. Pages that the statement adds itself need no copy.
void rqlite_begin_statement(sqlite3 *db, int may_begin_transaction) {
  struct RqliteMeter *meter = &db->meter;
  struct RqlitePageCopies *copies = &meter->copies;
  if (copies->database_bytes == 0) return;
  const int64_t new_bytes = meter->main.peak + meter->temporary.peak;
  // Such a request runs alone. Others run inside of a transaction on some members only.
  if (may_begin_transaction && db->autoCommit) copies->committed_bytes = new_bytes;
  // The journal of the statement may get each page. The WAL keeps the committed version of a page, and
  // earlier requests may have put all pages there.
  const int64_t all_bytes = copies->database_bytes + new_bytes;
  copies->bytes_max = all_bytes + copies->database_bytes + copies->committed_bytes;
  const int savepoints = open_savepoints(db);
  if (savepoints > 0) {
    // Only the journal of the innermost savepoint grows, and savepoint_journal.c bounds each.
    const int64_t journal_bytes = all_bytes / 4 * 5;
    const int outer = savepoints - 1;
    copies->bytes_max += journal_bytes;
    if (outer > 0) copies->bytes_max += MIN(copies->bytes_at_savepoint / outer, journal_bytes) * outer;
  }
}

static int64_t rewritten_bytes(const struct RqliteMeter *meter, int64_t at_most) {
  // A small write always has the space for its pages, as it has for its rows.
  const int64_t free_bytes = 2 << 20;
  return MIN(MAX(meter->rewritten_bytes - free_bytes, 0), at_most);
}

// Negative if the request has exceeded its limit.
int64_t rqlite_disk_bytes_left(const struct RqliteMeter *meter) {
  return meter->disk_bytes_max - meter->disk_bytes -
         rewritten_bytes(meter, meter->rewritten_bytes_max + meter->copies.bytes);
}

static int check_disk(struct RqliteMeter *meter) {
  meter->disk_bytes_peak = MAX(meter->disk_bytes_peak, meter->disk_bytes);
  if (rqlite_disk_bytes_left(meter) >= 0) return SQLITE_OK;
  // The error names the largest.
  const int64_t rewritten = rewritten_bytes(meter, meter->rewritten_bytes_max);
  const int64_t gaps = gap_bytes(&meter->main) + gap_bytes(&meter->temporary);
  meter->exceeded_by = meter->disk_bytes - gaps > meter->disk_bytes_max ? kRqliteNoWorstCase
                       : gaps >= MAX(rewritten, meter->copies.bytes)    ? kRqliteWorstGaps
                       : rewritten >= meter->copies.bytes               ? kRqliteWorstRewrites
                                                                        : kRqliteWorstCopies;
  stop_meter(meter, kRqliteMeterDisk);
  return SQLITE_INTERRUPT;
}

static int add_to_file(BtShared *file, int64_t bytes) {
  struct RqliteMeter *meter = &file->db->meter;
  struct RqliteFileSpace *space = space_of(file);
  // Rows that take the place of others still go through the WAL or a journal.
  const int64_t spare = is_database(file) ? space->peak - used_bytes(space) : 0;
  if (spare > 0) add_rewritten(meter, MIN(bytes, spare));
  space->bytes += bytes;
  raise_peak(meter, space);
  return check_disk(meter);
}

// No file gives back more than the request has added to it: a rollback may bring deleted rows back.
static int64_t take_from_file(BtShared *file, int64_t bytes) {
  struct RqliteFileSpace *space = space_of(file);
  bytes = MIN(bytes, space->bytes);
  space->bytes -= bytes;
  return bytes;
}

// Called when a temporary file is closed.
static void refund(sqlite3 *db, int64_t *charged) {
  db->meter.disk_bytes -= *charged;
  *charged = 0;
}

static struct RqliteDiskMark disk_mark(const sqlite3 *db) {
  return (struct RqliteDiskMark){db->meter.main, db->meter.temporary, db->meter.growth};
}

// Called by SAVEPOINT, whose journal keeps each page that is written again.
static struct RqliteDiskMark open_savepoint(sqlite3 *db) {
  if (counts(db) && db->nVdbeExec == 1) db->meter.copies.bytes_at_savepoint = db->meter.copies.bytes;
  return disk_mark(db);
}

static void return_file_to(sqlite3 *db, struct RqliteFileSpace *space, struct RqliteFileSpace mark) {
  space->gaps = mark.gaps;
  if (!counts(db) || db->nVdbeExec > 1) return;
  space->bytes = MAX(space->bytes, mark.bytes);
  raise_peak(&db->meter, space);
}

// Called by the rollback of a statement, a savepoint or a transaction. It brings deleted rows back, so
// their refunds end. Charges stay, because the WAL may have the pages.
static void return_to(sqlite3 *db, struct RqliteDiskMark mark) {
  db->meter.growth = mark.growth;
  return_file_to(db, &db->meter.main, mark.main);
  return_file_to(db, &db->meter.temporary, mark.temporary);
}

// A journal gets one copy of each page that its transaction has freed and uses again. With auto_vacuum, new rows
// may end up in any existing page without a change of a b-tree: SQLite moves them there, or cuts the file before.
static void note_reuse(const BtShared *file, int64_t new_bytes) {
  struct RqlitePageCopies *copies = &file->db->meter.copies;
  const int64_t freed = file->autoVacuum ? copies->database_bytes : MIN(copies->freed_bytes, copies->database_bytes);
  const int64_t reused = MIN(new_bytes, freed - copies->reused_bytes);
  if (reused <= 0) return;
  copies->reused_bytes += reused;
  add_rewritten(&file->db->meter, reused);
}

// At most: a large row takes a page of its own, and splits that of its neighbours.
#define PAGES_PER_INSERT 2

// Called before a row is written. As one function, it finds the file's space and its gaps only once.
__attribute__((flatten)) static int charge_row(BtShared *file, int is_table, int64_t payload_bytes) {
  sqlite3 *db = file->db;
  if (!counts(db)) return SQLITE_OK;
  SPEND_BYTES(&db->meter.steps_to_check, payload_bytes);
  const int64_t bytes = disk_bytes_of_row(file, is_table, payload_bytes);
  if (file == db->aDb[0].pBt->pBt) db->meter.growth += bytes;
  if (is_database(file)) {
    space_of(file)->gaps.bytes_max += PAGES_PER_INSERT * file->pageSize;
    note_reuse(file, bytes);
  }
  return add_to_file(file, bytes);
}

// One instruction may delete a whole table, and reach no check for minutes. Returns false if it must stop.
static int spend_within_instruction(struct RqliteMeter *meter, int64_t steps) {
  const int64_t periods = meter->steps_to_check / STEPS_BETWEEN_CHECKS;
  meter->steps_to_check -= steps;
  if (meter->steps_to_check / STEPS_BETWEEN_CHECKS < MIN(periods, 0) && meter->is_interrupted != nullptr &&
      meter->is_interrupted(meter->owner)) {
    stop_meter(meter, kRqliteMeterInterrupted);
    return 0;
  }
  return !ends_first_attempt(meter);
}

// Called for each cell that is deleted or overwritten.
static int refund_row(const MemPage *page, int64_t payload_bytes) {
  sqlite3 *db = page->pBt->db;
  // The inner pages of a table have no rows.
  if (!counts(db) || (page->intKey && !page->leaf)) return SQLITE_OK;
  const int64_t bytes = disk_bytes_of_row(page->pBt, page->intKey, payload_bytes);
  if (!spend_within_instruction(&db->meter, 1 + bytes / (8 * BYTES_PER_STEP))) return SQLITE_INTERRUPT;
  if (page->pBt == db->aDb[0].pBt->pBt) db->meter.growth -= bytes;
  const int64_t refunded = take_from_file(page->pBt, bytes);
  if (!is_database(page->pBt)) return SQLITE_OK;
  const int64_t freed = MAX(bytes, 2 * page->pBt->pageSize);  // it may be the only row of its page
  db->meter.copies.freed_bytes += freed - refunded;
  // PRAGMA secure_delete erases the pages that it leaves, and each savepoint keeps the free list's changes.
  // With auto_vacuum, the commit moves other pages there; note_reuse() has counted that for existing ones.
  const int writes_pages = (page->pBt->btsFlags & BTS_SECURE_DELETE) != 0 || open_savepoints(db) > 0;
  if (!writes_pages && !page->pBt->autoVacuum) return SQLITE_OK;
  add_rewritten(&db->meter, writes_pages ? 2 * freed : refunded);
  return check_disk(&db->meter);
}

// Called after the refund for a row that another one replaces, or none if `new_bytes` is negative.
// `charged_before` is the file's bytes before that refund. Overflow pages leave no gap.
static void note_gap(const MemPage *page, int64_t charged_before, int64_t old_bytes, int64_t new_bytes) {
  BtShared *file = page->pBt;
  struct RqliteMeter *meter = &file->db->meter;
  if (!counts(file->db) || !is_database(file)) return;
  struct RqliteFileSpace *space = space_of(file);
  const int64_t local = local_bytes_of_row(file, page->intKey, old_bytes);
  const int64_t new_local = local_bytes_of_row(file, page->intKey, new_bytes);
  // A larger row may split its page like a new one, unless a dry run has shown that the request fits.
  const int may_split = new_local > local && meter->copies.database_bytes != 0;
  if (new_bytes >= 0 && !may_split) space->gaps.bytes_max -= PAGES_PER_INSERT * file->pageSize;
  const int64_t refunded = charged_before - space->bytes;
  if (refunded == 0 || new_bytes == old_bytes) return;
  // Without such a row, its page is merged. Full-text tables delete many of them.
  if (new_bytes < 0 && 3 * local > 2 * file->usableSize) return;
  int64_t gap = share_of_page(file, local);
  if (new_bytes >= 0) gap -= share_of_page(file, new_local);
  *(new_bytes < 0 ? &space->gaps.deleted_bytes : &space->gaps.shrunk_bytes) += MIN(MAX(2 * gap, 0), refunded);
  raise_peak(meter, space);
}

// Whether the key that `cursor` has searched is beyond all others, which does not depend on the pages. Such a
// row counts no rewrite, unless many savepoints may each keep a copy of the last page.
static int is_append(BtCursor *cursor, int comparison) {
  const int few_savepoints = 16;
  const MemPage *page = cursor->pPage;
  if (cursor->pBt->db->nSavepoint > few_savepoints) return 0;
  if (cursor->eState != CURSOR_VALID) return 1;  // the b-tree is empty
  return comparison < 0 && page->leaf && cursor->ix + 1 == page->nCell && cursorOnLastPage(cursor);
}

static int charge_change(BtShared *file) {
  // A split writes three siblings and their parent, to the WAL and to a journal.
  const int pages = 8;
  sqlite3 *db = file->db;
  if (is_database(file)) add_rewritten(&db->meter, pages * file->pageSize);
  return check_disk(&db->meter);
}

// Called before any other change of a b-tree.
static int charge_rewrite(const BtCursor *cursor) {
  return counts(cursor->pBt->db) ? charge_change(cursor->pBt) : SQLITE_OK;
}

// Called before a b-tree is created (1) or dropped (-1), or a root or the file's header is written (0).
static int charge_root(BtShared *file, int added) {
  sqlite3 *db = file->db;
  if (!counts(db)) return SQLITE_OK;
  const int64_t bytes = 2 * file->pageSize;
  if (file == db->aDb[0].pBt->pBt) db->meter.growth += added * bytes;
  if (added < 0) {
    take_from_file(file, bytes);
    db->meter.copies.freed_bytes += bytes;
  }
  const int code = added > 0 ? add_to_file(file, bytes) : SQLITE_OK;
  // Only savepoints can keep more copies of these few pages than the leader holds back.
  return code == SQLITE_OK && open_savepoints(db) > 0 ? charge_change(file) : code;
}

// Called before VACUUM writes its copy to the WAL. If a dry run has shown that this fits, it counts nothing.
static int charge_copy_back(const BtShared *copy) {
  struct RqliteMeter *meter = &copy->db->meter;
  if (!counts(copy->db) || meter->copies.database_bytes == 0) return SQLITE_OK;
  add_rewritten(meter, (int64_t)copy->nPage * copy->pageSize);  // made of the rows alone, so equal on all members
  return check_disk(meter);
}

static void charge_sorter(VdbeSorter *sorter, int64_t record_bytes) {
  if (!counts(sorter->db)) return;
  const int64_t bytes = record_bytes + 2;  // with its length
  sorter->nCharged += bytes;
  sorter->db->meter.disk_bytes += bytes;
  (void)check_disk(&sorter->db->meter);
}

// Called for each expression, query and instruction that SQLite makes while it prepares a statement. A short
// text can stand for exponentially many of them, through views, WITH clauses or generated columns.
static void charge_compiling(sqlite3 *db, int64_t bytes) {
  if (db->meter.compile_bytes_max == 0 || db->pParse == nullptr || db->init.busy) return;
  Parse *statement = sqlite3ParseToplevel(db->pParse);
  statement->nCompiledBytes += bytes;
  if (statement->nCompiledBytes > db->meter.compile_bytes_max) stop_compiling(db, kRqliteCompiledTooMuch);
}

static char *copy_name(sqlite3 *db, const char *name) {
  if (name != nullptr) charge_compiling(db, (int64_t)strlen(name));
  return sqlite3DbStrDup(db, name);
}

static int64_t exchange_compiled_bytes(Parse *parse, int64_t bytes) {
  Parse *statement = sqlite3ParseToplevel(parse);
  const int64_t before = statement->nCompiledBytes;
  statement->nCompiledBytes = bytes;
  return before;
}

struct RqliteMeter *rqlite_meter(sqlite3 *database) { return &database->meter; }

#endif

// Keeps SQLite's recursion within a thread's stack of 8 MiB. sqlite.c includes this file twice: before SQLite's
// source for the declarations, and after it.
//
// SQLite limits the depth of an expression, of views and of triggers one by one, but generated columns and the
// flattening of subqueries multiply them. So one count covers all. It counts levels and not bytes, which differ
// between CPUs, and a level takes less than 1 kB. Other recursions need no count: they only follow a tree that a
// counted one has built, or have a small limit of their own.
//
// Any change of a number or a rule in this file changes how entries are applied, and needs a cluster level.
#ifndef SQLITE_VERSION

struct sqlite3;
struct Parse;
struct Table;
struct Vdbe;

struct Depth {
  struct sqlite3 *db;  // which compiles; null: none does
  int levels;
};

// Adds levels until the function returns. Beyond the limit, the statement fails like one that gets no memory. From
// then on, SQLite expands nothing more, so the caller may go on.
#define NEST(db, levels) __attribute__((cleanup(return_to_depth))) const struct Depth outer_depth = descend(db, levels)

// A null `db` leaves the connection as it is: a walk over a tree does not know it.
static struct Depth descend(struct sqlite3 *db, int levels);
static void return_to_depth(const struct Depth *);
static int begin_measuring_depth(void);
static void end_measuring_depth(struct Table *, int outer_peak);
static void count_measured_depth(const struct Table *);
static void count_parsed_height(struct Parse *, int height);
static int is_nested_too_deep(struct Vdbe *);

#else

// Statements that run inside of each other, through virtual tables or functions.
#define NESTED_STATEMENTS_MAX 2000

static _Thread_local struct Depth depth;
static _Thread_local int peak_levels;

static void reach_levels(int levels) {
  sqlite3 *db = depth.db;
  // Members read the schema at different times. That expands nothing.
  if (db == nullptr || db->init.busy) return;
  peak_levels = MAX(peak_levels, levels);
  if (levels > kRqliteLevelsMax && !db->meter.allows_any_depth) stop_compiling(db, kRqliteCompiledTooDeep);
}

static struct Depth descend(sqlite3 *db, int levels) {
  const struct Depth outer = depth;
  if (db != nullptr) depth.db = db;
  reach_levels(depth.levels += levels);
  return outer;
}

static void return_to_depth(const struct Depth *outer) { depth = *outer; }

// SQLite finds the columns of a view, or connects a virtual table, for the first statement that needs it. That is
// another one on each member, so later statements count the same levels again.
static int begin_measuring_depth(void) {
  const int outer_peak = peak_levels;
  peak_levels = depth.levels;
  return outer_peak;
}

static void end_measuring_depth(Table *table, int outer_peak) {
  table->nLevels = peak_levels - depth.levels;
  peak_levels = MAX(peak_levels, outer_peak);
}

static void count_measured_depth(const Table *table) { reach_levels(depth.levels + table->nLevels); }

// Called for each expression that the parser builds. That of a schema may come from a loaded file. Its limit does
// not depend on the statement for which a member reads the schema.
static void count_parsed_height(Parse *parse, int height) {
  if (!parse->db->init.busy) {
    reach_levels(depth.levels + height);
  } else if (height > kRqliteLevelsMax) {
    sqlite3ErrorMsg(parse, "nested too deep: the limit is %d levels", kRqliteLevelsMax);
  }
}

// Called before a statement uses a virtual table or a function. The innermost statements of a module do neither,
// and only some members run them.
static int is_nested_too_deep(Vdbe *program) {
  if (program->db->nVdbeExec <= NESTED_STATEMENTS_MAX || program->db->meter.allows_any_depth) return 0;
  sqlite3VdbeError(program, "statements nested too deep: the limit is %d", NESTED_STATEMENTS_MAX);
  return 1;
}

#endif

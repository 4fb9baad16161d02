// What the statements of one request may use, and have used. SQLite's connection contains it, and
// meter.c keeps it up to date. C and C++ share this header.
#pragma once

#include <stdint.h>

// Why a meter lets no more statements run.
enum RqliteMeterStop {
  kRqliteMeterRuns = 0,
  kRqliteMeterSteps,
  kRqliteMeterDisk,
  kRqliteMeterMemory,
  kRqliteMeterRows,         // set by the owner, which counts them
  kRqliteMeterInterrupted,  // only on this node
};

// Why a statement could not be prepared.
enum RqliteCompileExcess {
  kRqliteNoCompileExcess = 0,
  kRqliteCompiledTooMuch,
  kRqliteCompiledTooDeep
};
enum { kRqliteLevelsMax = 5000 };  // see depth.c

// What was taken off a file's bytes for rows whose pages may stay.
struct RqliteGaps {
  int64_t deleted_bytes;
  int64_t shrunk_bytes;
  int64_t bytes_max;  // the most that new and larger rows can have added
};

// The disk space of the rows that a request has in one file. A file keeps its size when rows are
// deleted, so only its own later rows can use their space.
struct RqliteFileSpace {
  int64_t bytes;
  struct RqliteGaps gaps;  // only of the main and the temporary database
  int64_t peak;            // of both together
};

// The earlier versions of pages, which the WAL and the journals keep for a rollback. These files do
// not shrink, so no count does.
struct RqlitePageCopies {
  int64_t database_bytes;      // before the request; 0: no copies are counted
  int64_t committed_bytes;     // that the request had added when it began a transaction
  int64_t freed_bytes;         // of existing pages that removed rows may have left
  int64_t reused_bytes;        // those of them that new rows may have taken
  int64_t bytes;               // the worst case so far
  int64_t bytes_max;           // to which the current statement can raise that
  int64_t bytes_at_savepoint;  // `bytes` when the request last opened one; negative: it never did
};

// Which worst case has taken a request over its disk space.
enum RqliteWorstCase {
  kRqliteNoWorstCase = 0,
  kRqliteWorstGaps,
  kRqliteWorstCopies,
  kRqliteWorstRewrites
};

// The counts at a point that a rollback can return to.
struct RqliteDiskMark {
  struct RqliteFileSpace main;
  struct RqliteFileSpace temporary;
  int64_t growth;
};

struct RqliteMeter {
  int is_on;             // a client's statement runs
  int counts_preparing;  // the statements that modules run meanwhile
  enum RqliteMeterStop stop;

  // The steps that are left are the sum of both. When the first is used up, the meter makes the
  // checks that are too costly for each step, and refills it from the second.
  int64_t steps_to_check;
  int64_t steps_after_check;
  int is_first_attempt;  // see charge_first_attempt()
  int is_strict;         // see ends_first_attempt()
  int64_t surcharge;     // the further steps that a first attempt pays, or would pay

  int64_t disk_bytes_max;
  int64_t disk_bytes;  // the sum of the peaks of all open files
  struct RqliteFileSpace main;
  struct RqliteFileSpace temporary;
  enum RqliteWorstCase exceeded_by;  // set with kRqliteMeterDisk
  int64_t disk_bytes_peak;
  // The worst case for pages that are written again. It adds to disk_bytes, up to the sum of both
  // limits.
  int64_t rewritten_bytes;
  int64_t rewritten_bytes_max;
  struct RqlitePageCopies copies;
  // The rows that the main database has gained, less those that it has lost. Unlike the counts
  // above, it may be negative, and a rollback restores it exactly.
  int64_t growth;
  struct RqliteDiskMark committed;

  int64_t memory_bytes_max;  // 0: no limit

  int64_t compile_bytes_max;  // for preparing one statement; 0: no limit
  int allows_any_depth;       // as entries without a budget do
  enum RqliteCompileExcess
      compile_excess;  // the cause of the last SQLITE_NOMEM; its reader resets it

  // Asked at each check; may be null.
  int (*is_interrupted)(const void* owner);
  const void* owner;
};

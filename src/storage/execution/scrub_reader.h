#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/worker.h"
#include "storage/command/command.h"
#include "storage/execution/reader_pool.h"
#include "storage/raft/types.h"
#include "storage/sqlite/connection.h"

namespace rqlite::execution {

// The digest of the rows that were read from one table.
struct TableDigest {
  std::string table;
  std::uint64_t rows = 0;
  // The sum of the rows' XXH3-64, which does not depend on their order.
  std::uint64_t hash = 0;
  // SQLite's finding of damage in the table or its indexes; empty: none. The text may differ
  // between members.
  std::string finding = {};

  friend bool operator==(const TableDigest& a, const TableDigest& b) {
    return a.table == b.table && a.rows == b.rows && a.hash == b.hash &&
           a.finding.empty() == b.finding.empty();
  }
};

// The digest of a part of a database, equal on two members if that part is equal.
struct ContentDigest {
  std::vector<TableDigest> tables;
  Bytes next;  // where the next part begins; empty: this was the last one

  friend bool operator==(const ContentDigest&, const ContentDigest&) = default;
};

// Where the part begins that comes after all rows of `table`, as ContentDigest::next says it.
Bytes position_behind(std::string_view table);

// The digest of the schema's rows has this name, and comes before the tables.
inline constexpr std::string_view kSchemaTable = "sqlite_schema";

// Digests the part of the main database that begins at `from`, which is empty or the `next` of the
// previous part, and has about `bytes_max` bytes. The order is the schema, then the tables by name,
// with their rows by key; page layout does not matter. After a table's last row, SQLite's integrity
// check reads the whole table and its indexes.
//
// A table is read in one part if it is WITHOUT ROWID and SQLite would have to sort it by its key,
// or if its columns use all three names of the rowid.
//
// Precondition: a read transaction is open, or the data may be from different moments. Failure:
// kUnavailable if interrupted. A damaged page is a finding.
Result<ContentDigest> digest_content(sqlite::Connection& connection, BytesView from,
                                     std::size_t bytes_max);

// This node's part in a scrub: for each step, computes the digest of its rows as of the step's log
// entry.
//
// The apply thread only opens the read transaction; a low-priority thread reads. It handles one
// step at a time. If the next step is applied before that is done, as on a node that catches up,
// the node skips it.
//
// Threads: any, except for begin(). Stop: after the pool is closed.
class ScrubReader {
 public:
  // kUnavailable: this node skipped the step.
  using Then = std::function<void(const Result<ContentDigest>&)>;

  explicit ScrubReader(ReaderPool& readers);  // must outlive it
  ~ScrubReader() { stop(); }

  // Called on the apply thread, before anything after the entry `at` is applied.
  void begin(raft::Index at, const command::ScrubStep& step) EXCLUDES(mutex_);

  // Calls `then`, once and on any thread, with the digest of the step at that index.
  void when_read(raft::Index at, Then then) EXCLUDES(mutex_);

  // Fails all current and later waiters.
  void stop() EXCLUDES(mutex_);

 private:
  struct Waiter {
    raft::Index at;
    Then then;
  };

  void finish(raft::Index at, Result<ContentDigest> digest) EXCLUDES(mutex_);
  // Removes and returns the waiters whose step was or will be skipped.
  std::vector<Waiter> take_hopeless() REQUIRES(mutex_);

  ReaderPool& readers_;

  Mutex mutex_;
  raft::Index reading_ GUARDED_BY(mutex_);  // or was read last
  raft::Index newest_ GUARDED_BY(mutex_);   // applied step
  std::optional<Result<ContentDigest>> digest_
      GUARDED_BY(mutex_);  // of `reading_`, once it is done
  std::vector<Waiter> waiters_ GUARDED_BY(mutex_);
  bool stopped_ GUARDED_BY(mutex_) = false;

  Worker worker_{"scrub"};  // last: its work uses the other members
};

}  // namespace rqlite::execution

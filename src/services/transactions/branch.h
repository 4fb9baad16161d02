#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/memory_budget.h"
#include "common/base/result.h"
#include "services/transactions/dry_run.h"
#include "services/transactions/memory_pool.h"
#include "services/transactions/record.h"
#include "storage/command/level.h"
#include "storage/command/result.h"
#include "storage/execution/slow_log.h"
#include "storage/execution/statement_runner.h"
#include "storage/execution/user_scope.h"
#include "storage/execution/writer.h"
#include "storage/snapshot/past.h"
#include "storage/sqlite/files/branch_vfs.h"
#include "storage/sqlite/rowids.h"

namespace rqlite::transactions {

class MemoryScope;

using TableNames = std::set<std::string, std::less<>>;

// An SQLite transaction on a private copy of the database. Its connection is a Writer like the one
// that applies the log, with the same clock, random numbers, functions and rules. So a statement
// gives the same result here as there, on the same rows.
//
// A branch serves one transaction after the other, and keeps its schema and statements in between.
//
// Bounds: Options, and a memory pool that all branches share for their caches, pages and temporary
// files.
//
// Threads: one at a time. Failure: after an error, the transaction cannot go on; call end().
class Branch {
 public:
  struct Options {
    sqlite::ConnectionSettings connection = {};
    execution::SlowLog slow_log = {};
    // The cluster's level, whose rules the members will follow at the commit. Any thread calls it.
    std::function<std::uint32_t()> level = [] { return command::kLevelMax; };
    std::function<TimeZone()> time_zone = [] { return TimeZone(); };  // likewise
    MemoryBudget* budget = nullptr;              // for large values; null: no limit
    std::uint64_t values_bytes_max = 0;          // as sqlite::Budget::memory_bytes
    std::uint64_t written_bytes_max = 64 << 20;  // beyond the connection's cache
    std::size_t record_bytes_max = 64 << 20;     // every member holds the entry in memory
    std::size_t rows_bytes_max = 64 << 20;       // of one request's results
  };
  // Stops statements that take too long, or wait too long for memory: they fail with kDeadline.
  struct Watch {
    std::function<bool()> is_over;
    Nanos at_most = Nanos::max();
  };
  static constexpr const char* kTookTooLong = "its statements took too long";

  // All must outlive *this.
  Branch(const Options& options, MemoryPool& memory_pool, const Clock& clock);
  ~Branch();
  Branch(const Branch&) = delete;
  Branch& operator=(const Branch&) = delete;

  // Begins a transaction on `view`, and runs the statements of `record` again, if there are any.
  // Returns whether they gave the same results; then `record` continues from this view. The
  // limits of its user hold until end().
  Result<bool> begin(std::unique_ptr<snapshot::View> view, Record& record, bool reads_only,
                     const Watch& watch);
  // Whether that takes only a moment, because it reads no schema and runs none of a client's SQL.
  [[nodiscard]] bool begins_quickly(const snapshot::View& view, const Record& record) const;

  // Runs the statements of `request`, and adds those to `record` that members must run again. Stops
  // after a statement that ends the transaction.
  Status run(BytesView request, Record& record, sqlite::RowidSource& rowids, const Watch& watch,
             command::RequestResult& result);
  // The same for a thread that serves other clients. Returns nullopt, and changes nothing, unless
  // `request` is one statement with small values: a read that ends in a moment, or a write without
  // a loop.
  std::optional<Status> run_if_short(BytesView request, Record& record, sqlite::RowidSource& rowids,
                                     command::RequestResult& result);

  // In place of a transaction: runs `request` on `view` as a member would apply it at `moment`,
  // with its own commits. Precondition: the branch is new. It can only be destroyed afterwards.
  Result<DryRunReply> dry_run(std::unique_ptr<snapshot::View> view, BytesView request,
                              const command::Moment& moment, const Watch& watch);

  // Precondition for these two: begin() has succeeded, and end() was not called since.
  [[nodiscard]] const snapshot::View& view() const { return *view_; }
  [[nodiscard]] const sqlite::Connection& connection() const { return writer_->connection(); }

  // Rolls back and releases the view. Returns whether the branch can serve another transaction.
  bool end();
  // Whether that takes only a moment.
  [[nodiscard]] bool is_light() const;

 private:
  enum class Values { kAny, kOnlySmall };
  enum class Excess : std::uint8_t { kNone, kOwn, kOfNode };

  [[nodiscard]] bool must_connect_for(const snapshot::View& view) const;
  Status connect(const execution::SessionState& session);
  // The part of dry_run() that uses the connection.
  Status apply(BytesView request, const Watch& watch, MemoryScope& memory, DryRunReply& reply);
  Status run_statement(const command::RequestReader& reader, Record& record,
                       sqlite::RowidSource& rowids, Values values,
                       command::StatementResult& result);
  // The two cases of run_if_short().
  std::optional<Status> read_if_short(const command::RequestReader& reader, Record& record,
                                      sqlite::RowidSource& rowids,
                                      command::StatementResult& result);
  std::optional<Status> write_if_small(const command::RequestReader& reader, Record& record,
                                       sqlite::RowidSource& rowids,
                                       command::StatementResult& result);
  // Call these after each text that has run.
  Status check_meter(const command::StatementResult& result, Record& record);
  [[nodiscard]] Status check_record(const Record& record) const;
  Status note_dropped_tables(BytesView sql);
  // Whether the text that has just run may have read what differs between members.
  bool may_be_local(BytesView sql);
  // Whether its result, which is that of its last statement, may therefore differ.
  Result<bool> has_local_result(BytesView sql);
  // Counts the branch's memory in the pool. Returns false once the branch has exceeded a limit.
  bool fits();
  // The same after a text has run.
  Status check_size(BytesView sql);
  // `watch`, which also stops statements when the branch no longer fits().
  [[nodiscard]] Watch with_size_limit(const Watch& watch);
  [[nodiscard]] execution::StatementRunner new_runner(
      execution::SlowestStatements::Attempts* attempts = nullptr);
  [[nodiscard]] Status too_large(std::string_view what, std::uint64_t limit) const;
  [[nodiscard]] Status why_ended(sqlite::Fault fault, const std::string& text) const;

  const Options& options_;
  const Clock& clock_;
  MemoryPool& memory_pool_;
  MemoryPool::Share memory_;
  MemoryPool::Share temporary_files_;          // only `vfs_` uses it
  std::atomic<Excess> excess_{Excess::kNone};  // which limit the branch has exceeded
  std::uint64_t compiled_bytes_ = 0;           // when they were last counted
  std::size_t uncounted_sql_bytes_ = 0;        // of the texts since then
  std::uint64_t result_bytes_ = 0;             // of a dry run, so far
  sqlite::ChangeCounts changes_;               // likewise
  std::unique_ptr<snapshot::View> view_;
  sqlite::BranchVfs vfs_;
  std::unique_ptr<execution::Writer> writer_;  // null until the first transaction
  command::User user_;                         // of the transaction
  std::optional<execution::UserScope> user_scope_;
  std::uint64_t schema_generation_ = 0;  // of the view that `writer_` was opened on
  // The tables that it has in common with other transactions: those of its view, unless it has
  // dropped or renamed them. A table that it has created is its own, under any name.
  TableNames shared_tables_;
  bool reads_only_ = false;  // `writer_` is set up so
  bool is_broken_ = false;
  bool is_dry_run_ = false;
};

}  // namespace rqlite::transactions

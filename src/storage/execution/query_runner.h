#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "common/base/clock.h"
#include "common/base/memory_budget.h"
#include "common/sql/shape.h"
#include "storage/command/request.h"
#include "storage/execution/database_counts.h"
#include "storage/execution/query.h"
#include "storage/execution/slow_log.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

// Runs the statements of a query on a read-only connection.
//
// If a text has several SQL statements, only the last one runs; the others are prepared and bound,
// so that their errors show. A failed statement does not stop the next ones. A transaction that the
// query leaves open is rolled back, so that no other client's read runs in it.
class QueryRunner {
 public:
  // How to treat a write in a query: a read-only connection fails by itself; on a writing one the
  // runner must refuse it.
  enum class Writes { kFail, kRefused };
  // The first three must outlive *this.
  QueryRunner(sqlite::Connection& connection, sqlite::StatementCache& cache, const Clock& clock,
              Writes writes = Writes::kFail, SlowLog slow_log = {})
      : connection_(connection),
        cache_(cache),
        clock_(clock),
        writes_(writes),
        slow_log_(slow_log) {}

  // Makes all calls to `sink` but finished(), and returns the status for that. Statements that
  // still run at `deadline` fail. Connection::end() ends the query. The read waits until `memory`,
  // if there is one, holds its largest value and what `sink` keeps. kTooLarge: a value or a row
  // does not fit into this node's memory.
  Status run(const Query& query, TimePoint deadline, QuerySink& sink,
             MemoryBudget::Share* memory = nullptr);

  // The same for a read that is quick, and waits neither for memory nor for its client. Returns
  // false if it is not: `sink` must discard what it got.
  bool run_if_small(const Query& query, TimePoint deadline, QuerySink& sink, Status& status);

  // The same for a very short read with a very small result. Returns false, too, if the read turned
  // out to be too long, or is known to be.
  bool run_if_short(const Query& query, TimePoint deadline, QuerySink& sink, Status& status);

  // The counts of the last run.
  [[nodiscard]] const DatabaseCounts& counts() const { return counts_; }

  // Runs one statement's text, and passes only its columns and rows to `sink`.
  sqlite::Error run_text(BytesView sql, const std::vector<command::Parameter>& parameters,
                         command::RequestFlags flags, QuerySink& sink);

 private:
  class Watch;

  Status run_request(const Query& query, TimePoint deadline, QuerySink& sink);
  // Returns whether the read may have so many bytes, after waiting for them if it may wait.
  bool reserve(std::size_t bytes);
  // The same for an allocation of SQLite.
  bool may_allocate(std::size_t bytes);
  // Whether this node has the memory for sending `row_`.
  [[nodiscard]] bool may_send_row() const;
  // Adds the row to the result of a read that must be small.
  bool is_too_large(std::span<const sqlite::ValueView> row);
  // Only the last statement of a text has a result.
  sqlite::Error run_statement(sqlite::Statement& statement, sql::Keyword keyword,
                              command::RequestFlags flags, QuerySink& sink, bool is_last = true);
  // Passes the columns and rows of a statement after its first `step`, which has succeeded.
  sqlite::Error pass_result(sqlite::Statement& statement, sqlite::Statement::Step step,
                            command::RequestFlags flags, QuerySink& sink);
  // Passes `row_`. Returns whether the statement goes on.
  bool pass_row(QuerySink& sink);
  // Returns false if `sink` wants no more, or there is no memory for the row.
  bool give_row_to(QuerySink& sink);

  sqlite::Connection& connection_;
  sqlite::StatementCache& cache_;
  const Clock& clock_;
  const Writes writes_;
  const SlowLog slow_log_;
  std::vector<sqlite::ValueView> row_;

  bool replaces_write_ = false;  // see Query
  bool must_be_short_ = false;
  Nanos time_max_ = Nanos::max();         // if the read must be small
  std::optional<std::size_t> bytes_max_;  // of the values, if the read must be small
  std::size_t bytes_ = 0;                 // of the values that such a read has read
  bool too_long_ = false;                 // or too large
  MemoryBudget::Share* memory_ = nullptr;
  bool lacks_memory_ = false;  // reserve() has failed
  bool has_large_value_ = false;
  // Waiting would not help: this node can never hold the value or the row.
  bool exceeds_memory_ = false;
  Watch* watch_ = nullptr;  // of the current query
  TimePoint deadline_ = TimePoint::max();
  bool timed_out_ = false;
  const char* stopped_ = nullptr;  // why
  QuerySink* sink_ = nullptr;      // of the current query
  bool unwanted_ = false;          // by the sink
  DatabaseCounts counts_;
};

}  // namespace rqlite::execution

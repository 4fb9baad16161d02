#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/sql/shape.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/execution/binder.h"
#include "storage/execution/key_spreader.h"
#include "storage/execution/schema_log.h"
#include "storage/execution/slow_log.h"
#include "storage/execution/slowest_statements.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

inline constexpr const char* kUndone =
    "nothing is changed: a statement of an atomic request has failed";
// The error of a request that does not end a transaction which it began.
inline constexpr const char* kLeftOpen =
    "the request left a transaction open, which was rolled back: a transaction ends with its "
    "request";

// Runs the SQL text of one client statement on the writing connection, and returns what it did.
//
// If the text has several SQL statements, they run in order until one fails, and the result is that
// of the last one. Parameters are bound by a Binder. In a unified request, a text that
// begins with a read is a query, and runs as in QueryRunner.
class StatementRunner {
 public:
  // Called between two SQL statements of a text. An error ends the text.
  using Between = std::function<sqlite::Error()>;

  struct Options {
    SlowLog slow_log = {};
    SchemaLog* schema_log = nullptr;  // gets the definitions, and must outlive the runner
    // Set on a branch, for which no other write waits. A statement fails if its rows exceed it.
    std::optional<std::size_t> branch_rows_bytes_max = std::nullopt;
    bool skips_copies = false;       // VACUUM INTO does nothing
    bool hides_times = false;        // from the log and the list of slow statements
    bool completes_vacuums = false;  // otherwise PRAGMA incremental_vacuum frees only one page
    // Decides the form of results. A branch and the members that replay it must have the same.
    std::uint32_t level = command::kFirstLevel;
    SlowestStatements::Attempts* attempts = nullptr;  // null: slow runs count at once
  };

  StatementRunner(sqlite::Connection& connection, sqlite::StatementCache& cache, const Clock& clock,
                  const Options& options, Between between = nullptr)
      : connection_(connection),
        cache_(cache),
        clock_(clock),
        options_(options),
        between_(std::move(between)) {}

  // Runs the text. kNone: the statement ran, or failed through its own fault;
  // `result` has the error. Anything else is an error of this node, whose text is in `result`.
  // `is_same_text`: the caller knows that the last call had this text and these flags, and that
  // nobody has used the cache since.
  sqlite::Fault run(BytesView sql, const std::vector<command::Parameter>& parameters,
                    const command::RequestFlags& flags, command::StatementResult& result,
                    bool is_same_text = false);

  // Takes the last text's result from the request's budget. One that is beyond it becomes an error.
  void count_result(command::StatementResult& result);

  // Call this after the last text, for the statistics: repeats of one may not be timed yet.
  void time_repeats();

  // Whether the last text of a unified request failed because its first statement does not compile.
  [[nodiscard]] bool failed_to_compile() const { return failed_to_compile_; }

  // Whether the last text of a unified request ran as a query.
  [[nodiscard]] bool ran_as_query() const { return ran_as_query_; }

  // Whether the last text failed because its rows exceed the branch's limit or the budget.
  [[nodiscard]] bool had_too_many_rows() const { return had_too_many_rows_; }

  // Whether `result`, of the last text, is the error of a limit that has rolled back a transaction.
  [[nodiscard]] bool limit_ended_transaction(const command::StatementResult& result) const;

  // Whether a statement since the last call wrote to a virtual table.
  bool take_virtual_table_written();

  // Whether, since the last call, a statement failed in a way that may leave some of its changes in
  // an open transaction.
  bool take_half_done() { return std::exchange(half_done_, false); }
  // Whether any statement so far has failed, and may have kept some of its changes.
  [[nodiscard]] bool has_failed_midway() const { return has_failed_midway_; }

 private:
  // Notes how long the `runs` of `sql` since the last call took together, and returns that.
  Nanos note_time(BytesView sql, int runs, bool was_stopped);
  [[nodiscard]] bool is_on_branch() const { return options_.branch_rows_bytes_max.has_value(); }
  [[nodiscard]] const char* kind() const {
    return is_on_branch() && ran_as_query_ ? "read" : "write";
  }
  sqlite::Error run_unified(BytesView sql, const std::vector<command::Parameter>& parameters,
                            command::StatementResult& result);
  sqlite::Error run_spread(BytesView sql, const std::vector<command::Parameter>& parameters,
                           command::StatementResult& result);
  sqlite::Error forget_used_tables();
  sqlite::Error too_many_rows();
  // For the next statement.
  [[nodiscard]] std::size_t rows_bytes_max() const;
  // `cached`: what the cache has for `sql`.
  sqlite::Error run_all(BytesView sql, sqlite::StatementCache::Entry* cached,
                        std::span<const command::Parameter> parameters,
                        command::StatementResult& result);
  sqlite::Error run_cached(sqlite::StatementCache::Entry& cached,
                           std::span<const command::Parameter> parameters,
                           command::StatementResult& result);
  sqlite::Error run_uncached(BytesView sql, std::span<const command::Parameter> parameters,
                             command::StatementResult& result);
  sqlite::Error run_one(sqlite::Statement& statement, sql::Keyword keyword, Binder& binder,
                        command::StatementResult& result);
  sqlite::Statement::Step step_vacuum(sqlite::Statement& statement, sql::Keyword keyword,
                                      sqlite::Error& error, command::StatementResult& result);
  sqlite::Error collect_rows(sqlite::Statement& statement, command::StatementResult& result);

  sqlite::Connection& connection_;
  sqlite::StatementCache& cache_;
  const Clock& clock_;
  const Options options_;
  const Between between_;
  std::unique_ptr<KeySpreader> spreader_;                 // null until a text needs it
  command::RequestFlags flags_;                           // of the text that runs
  sqlite::StatementCache::Entry* last_cached_ = nullptr;  // valid only with `is_same_text`
  // Every member holds a result in memory while it applies the entry. Queries, whose results go
  // only to the client, have no such limit.
  const std::size_t rows_bytes_max_ = options_.branch_rows_bytes_max.value_or(256 << 20);
  bool has_changed_rows_ = false;  // a statement of the text that runs
  bool had_too_many_rows_ = false;
  bool was_in_transaction_ = false;  // when the last SQL statement began
  bool ran_as_query_ = false;
  bool was_local_ = false;  // the last statement's result may differ between members
  bool virtual_table_written_ = false;
  bool failed_to_compile_ = false;
  bool half_done_ = false;
  bool has_failed_midway_ = false;
  // Asking for the time takes a good part of a tiny statement's. So the repeats of one are timed
  // together, unless a client or the slow log wants the time of each.
  std::optional<TimePoint> timed_until_;
  Bytes tiny_sql_;  // of the last statement, if that was tiny
  int untimed_ = 0;
};

// The kind of the first statement of `sql`: a read, a write, or a write that returns rows. kNone,
// with an error, if it does not compile. A statement in `cache` may be from before a change of the
// schema, which only running it shows; null: compiles the text in any case.
enum class StatementKind { kNone, kRead, kWrite, kReturningWrite };
StatementKind kind_of_first(sqlite::Connection& connection, sqlite::StatementCache* cache,
                            BytesView sql, sqlite::Error& error);

// Returns the names and types of a result, after the first step. `first_row`: whether there is a
// row, whose values give the types of columns without a declared one.
void describe_columns(const sqlite::Statement& statement, bool first_row,
                      command::RequestFlags flags, std::vector<std::string>& columns,
                      std::vector<std::string>& types);

}  // namespace rqlite::execution

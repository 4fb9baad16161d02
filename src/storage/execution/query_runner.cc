#include "storage/execution/query_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <new>

#include "common/base/file_system.h"
#include "common/base/memory_limit.h"
#include "common/base/text.h"
#include "common/sql/shape.h"
#include "storage/command/command.h"
#include "storage/execution/binder.h"
#include "storage/execution/description.h"
#include "storage/execution/first_rows.h"
#include "storage/execution/read_cache.h"
#include "storage/execution/request_rules.h"
#include "storage/execution/slowest_statements.h"
#include "storage/execution/statement_runner.h"
#include "storage/execution/tool_scope.h"
#include "storage/execution/user_scope.h"
#include "storage/sqlite/allocation_guard.h"
#include "storage/sqlite/rights/trigger_scope.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::execution {

using sqlite::Error;
using sqlite::Fault;
using sqlite::Statement;

namespace {

constexpr const char* kTimedOut = "query timeout";
constexpr const char* kWouldWrite = "attempt to change database via query operation";

// Limits for a short read. What matters is the time that it takes on a thread that serves other
// clients, but that is known too late. So statements, steps and bytes are limited, and the clock is
// checked between steps, because a disk may be slow.
constexpr int kShortStatements = 32;
constexpr int kShortWatches = 5;  // each after a number of steps
constexpr std::size_t kShortBytes = 32 * 1024;
constexpr std::size_t kShortSqlBytes = 16 * 1024;  // a longer text may take long to prepare
constexpr std::chrono::microseconds kShortTimeMax{2000};
// A result up to this size can be kept in memory until its client takes it.
constexpr std::size_t kSmallBytes = 256 * 1024;
// A slower read must not keep one of the last readers.
constexpr std::chrono::milliseconds kSmallTimeMax{100};

// A row is in memory about four times: in SQLite, and as a text that grows.
std::uint64_t row_bytes_max() {
  static const std::uint64_t kBytes = memory_limit() / 4;
  return kBytes;
}

// Other threads would then find no memory.
bool would_exhaust_ulimit(std::uint64_t bytes) {
  constexpr std::uint64_t kUsualBytesMax = kMemoryReserveBytes / 8;  // as for a sort
  return bytes > kUsualBytesMax && bytes > spare_memory_bytes();
}

Status too_large_for_memory() {
  return {Code::kTooLarge,
          fmt::format("a value or a row of the result does not fit into this node's memory, which "
                      "allows {} at most{}: select it as several rows",
                      format_bytes(row_bytes_max()),
                      memory_limit_counts_untouched() ? ", and less under its ulimit" : "")};
}

// Shows a request its own session while this object exists.
class SessionScope {
 public:
  SessionScope(sqlite::Connection& connection, const command::Session& session)
      : connection_(connection) {
    connection_.restore_counters({session.last_insert_rowid, session.changes, 0});
    connection_.set_foreign_keys(session.foreign_keys.value_or(foreign_keys_));
  }
  ~SessionScope() {
    connection_.restore_counters({});
    connection_.set_foreign_keys(foreign_keys_);
  }
  SessionScope(const SessionScope&) = delete;
  SessionScope& operator=(const SessionScope&) = delete;

  // The only setting that a user who may only read can change is that of foreign keys.
  [[nodiscard]] command::Session after(command::Session session) const {
    if (session.foreign_keys || connection_.foreign_keys() != foreign_keys_)
      session.foreign_keys = connection_.foreign_keys();
    return session;
  }

 private:
  sqlite::Connection& connection_;
  const bool foreign_keys_ = connection_.foreign_keys();
};

// Other statements notice an old schema when they run. But a limited user's definition is refused
// or allowed while it is prepared, by whether it would change anything.
bool needs_current_schema(sql::Keyword first) {
  return sqlite::is_answered_when_prepared(first) || first == sql::Keyword::kDefinition;
}

bool may_define_trigger(BytesView sql) {
  return sql::first_keyword(sql) == sql::Keyword::kDefinition &&
         to_lower(sql).find("trigger") != Bytes::npos;
}

}  // namespace

// Watches the statements of a request during its lifetime.
class QueryRunner::Watch {
 public:
  explicit Watch(QueryRunner& runner) : runner_(runner) {
    Nanos at_most = runner.time_max_;
    if (runner.deadline_ != TimePoint::max())
      at_most = std::min(at_most, runner.deadline_ - start_);
    if (!runner.bytes_max_) cache_.emplace(runner.connection_);
    runner.connection_.watch(
        [this] {
          if (cache_) cache_->note_steps();
          return expired();
        },
        at_most);
    runner.watch_ = this;
  }
  ~Watch() {
    runner_.connection_.end_watch();
    runner_.watch_ = nullptr;
  }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Whether the query must stop. Records the reason.
  bool expired() {
    runner_.stopped_ = runner_.connection_.ended();
    if (runner_.stopped_ != nullptr) return true;
    if (!runner_.sink_->is_wanted()) return runner_.unwanted_ = true;
    if (!runner_.bytes_max_ && runner_.deadline_ == TimePoint::max()) return false;
    const TimePoint now = runner_.clock_.now();
    if (now >= runner_.deadline_) return runner_.timed_out_ = true;
    if (!runner_.bytes_max_) return false;
    return runner_.too_long_ = (runner_.must_be_short_ && ++count_ > kShortWatches) ||
                               now - start_ > runner_.time_max_;
  }

 private:
  QueryRunner& runner_;
  const TimePoint start_ = runner_.clock_.now();
  int count_ = 0;
  std::optional<ReadCache> cache_;  // only if the read may be large
  const sqlite::AllocationGuard guard_{
      [this](std::size_t bytes) { return runner_.may_allocate(bytes); }};
};

Status QueryRunner::run(const Query& query, TimePoint deadline, QuerySink& sink,
                        MemoryBudget::Share* memory) {
  must_be_short_ = false;
  bytes_max_.reset();
  time_max_ = Nanos::max();
  memory_ = memory;
  return run_request(query, deadline, sink);
}

bool QueryRunner::run_if_small(const Query& query, TimePoint deadline, QuerySink& sink,
                               Status& status) {
  must_be_short_ = false;
  bytes_max_ = kSmallBytes;
  time_max_ = kSmallTimeMax;
  status = run_request(query, deadline, sink);
  return !too_long_;
}

bool QueryRunner::run_if_short(const Query& query, TimePoint deadline, QuerySink& sink,
                               Status& status) {
  must_be_short_ = true;
  bytes_max_ = kShortBytes;
  time_max_ = kShortTimeMax;
  status = run_request(query, deadline, sink);
  return !too_long_;
}

bool QueryRunner::reserve(std::size_t bytes) {
  const auto gives_up = [this] { return watch_->expired(); };
  has_large_value_ = true;
  // A value that grows, as in group_concat(), has up to as much again to spare.
  if (bytes > 2 * row_bytes_max() && !bytes_max_) exceeds_memory_ = true;
  if (bytes_max_ || exceeds_memory_ ||
      (memory_ != nullptr && !memory_->wait_to_hold(bytes, gives_up))) {
    lacks_memory_ = true;
  }
  return !lacks_memory_;
}

bool QueryRunner::may_allocate(std::size_t bytes) {
  if (!reserve(bytes)) return false;
  if (would_exhaust_ulimit(bytes)) exceeds_memory_ = lacks_memory_ = true;
  return !lacks_memory_;
}

bool QueryRunner::may_send_row() const {
  std::uint64_t bytes = 0;
  for (const sqlite::ValueView& value : row_) bytes += value.bytes.size();
  return bytes <= row_bytes_max() && !would_exhaust_ulimit(2 * bytes);
}

Status QueryRunner::run_request(const Query& query, TimePoint deadline, QuerySink& sink) {
  deadline_ = deadline;
  sink_ = &sink;
  replaces_write_ = query.replaces_write;
  sink.begin(/*may_block=*/!bytes_max_);
  // Nothing has run yet, so the whole request is too late.
  if (deadline_ != TimePoint::max() && clock_.now() >= deadline_) {
    return {Code::kDeadline, "context deadline exceeded"};
  }
  const std::optional<command::Command> decoded = command::decode_command(query.request);
  if (!decoded || decoded->requests.size() != 1) {
    return {Code::kInvalid, "the request is malformed"};
  }
  command::RequestReader reader(decoded->requests.front());
  command::RequestFlags flags = reader.flags();
  flags.qualify_columns = query.qualify_columns;
  std::optional<SessionScope> session;
  if (flags.has_own_session()) session.emplace(connection_, reader.session());
  const UserScope user(connection_, cache_, reader.user());
  const ToolScope tool(connection_, cache_, flags);
  counts_ = {};
  const bool unified = reader.flags().unified;
  std::uint64_t& count = unified ? counts_.requests : counts_.queries;
  if (reader.flags().transaction) {
    (unified ? counts_.request_transactions : counts_.query_transactions)++;
    if (Error error = connection_.execute_prepared("BEGIN"); !error.ok()) {
      return sqlite::status_of(error, "query");
    }
  }
  Watch watch(*this);
  int statements = 0;
  bool begins_last = false;  // the last statement began a transaction
  while (!unwanted_ && reader.next()) {
    if (reader.sql().empty()) continue;
    const bool was_open = !connection_.is_autocommit();
    too_long_ = must_be_short_ && ++statements > kShortStatements;
    if (too_long_) break;
    const TimePoint start = clock_.now();
    timed_out_ = timed_out_ || start >= deadline_;
    count++;
    if (timed_out_) {
      counts_.query_errors++;
      sink.failed(kTimedOut, {});
      continue;
    }
    sink.reach(reader.sql());
    std::optional<sqlite::TriggerScope> triggers;
    if (replaces_write_ && may_define_trigger(reader.sql())) triggers.emplace(connection_, cache_);
    Error error = run_text(reader.sql(), reader.parameters(), flags, sink);
    triggers.reset();
    if (lacks_memory_ && bytes_max_) {
      too_long_ = true;
      break;
    }
    if (exceeds_memory_) {
      counts_.query_errors++;
      sink.failed(too_large_for_memory().text(), {});
      break;  // SQLite may have ended the transaction
    }
    if (lacks_memory_) error = {Fault::kInterrupt, kTimedOut};  // it has given up waiting
    // The alarm interrupts without calling expired(), and uses its own clock.
    if (error.fault == Fault::kInterrupt && !watch.expired()) {
      (bytes_max_ ? too_long_ : timed_out_) = true;
    }
    if (stopped_ != nullptr) {
      sink.failed(stopped_, {});
      break;
    }
    if (too_long_) break;
    // SQLite only does what this server wants.
    if (error.fault == Fault::kReadOnly) {
      error = {error.fault, kWouldWrite};
      if (flags.native) error.codes = sqlite::kReadOnlyError;
    }
    if (error.fault == Fault::kInterrupt) error = {error.fault, kTimedOut};
    begins_last = !was_open && !connection_.is_autocommit() &&
                  (!replaces_write_ || sql::shape_of(reader.sql()).single);
    const Nanos all = clock_.now() - start;
    SlowestStatements::of_process().note(
        {"read", reader.sql(), all, /*was_stopped=*/unwanted_ || timed_out_}, start + all);
    if (slow_log_.is_slow(all) && !query.is_probe)
      slow_log_.add("read", reader.sql(), reader.parameters(), all);
    if (error.ok()) {
      const std::chrono::duration<double> took = all;
      sink.done(reader.flags().timings ? took.count() : 0);
    } else {
      counts_.query_errors++;
      const bool ends = flags.script ? ends_script(flags, error.codes, error.text, was_open)
                                     : query.replaces_write && flags.transaction;
      sink.failed(std::move(error.text), error.codes);
      if (ends) break;
    }
  }
  (void)connection_.roll_back();  // the request's transaction, or one that a statement began
  if (stopped_ != nullptr) return {Code::kUnavailable, stopped_};
  if (exceeds_memory_) return too_large_for_memory();
  // The client would expect its next request to be part of that transaction.
  if (begins_last && !too_long_) return {Code::kInvalid, kLeftOpen};
  if (timed_out_ && reader.flags().transaction && !query.replaces_write) {
    return {Code::kDeadline, "sql: transaction has already been committed or rolled back"};
  }
  if (replaces_write_ && flags.script && session)
    sink.set_session(command::to_text(session->after(reader.session())));
  return reader.ok() ? Status() : Status(Code::kInvalid, "the request is malformed");
}

Error QueryRunner::run_text(BytesView sql, const std::vector<command::Parameter>& parameters,
                            command::RequestFlags flags, QuerySink& sink) {
  if (flags.describes) {
    too_long_ = must_be_short_ && sql.size() > kShortBytes;
    return too_long_ ? Error() : describe(connection_, sql, sink);
  }
  Binder binder(parameters, flags.native, Binder::Shortage::kTellsRest);
  Error error;
  sqlite::StatementCache::Entry* cached = cache_.find(sql);
  if (must_be_short_) {
    too_long_ = cached == nullptr || sql.size() > kShortSqlBytes || !cached->shape.single ||
                cached->length.is_long();
    if (too_long_) {
      if (cached != nullptr) cached->length.note_run(false);
      return {};
    }
  }
  if (cached != nullptr && cached->shape.single) {
    const TimePoint start = must_be_short_ ? clock_.now() : TimePoint();
    if (!cached->statement.has_value()) {
      if (needs_current_schema(cached->shape.first)) error = connection_.refresh_schema();
      if (!error.ok()) return error;
      std::string_view rest = cached->sql;
      cached->statement = connection_.prepare(rest, true, error);
      if (!error.ok()) return error;
    }
    if (!cached->statement.has_value()) {
      sink.columns({}, {});
      return {};
    }
    error = binder.bind(cached->statement);
    if (error.ok()) error = run_statement(cached->statement, cached->shape.first, flags, sink);
    cached->statement.reset();
    cached->statement.clear_bindings();
    if (must_be_short_) {
      const bool is_late = clock_.now() - start > sqlite::RunLength::kLong;
      cached->length.note_run(too_long_ || lacks_memory_ || is_late);
    }
    return error;
  }
  // A query runs only the last statement of a text, as in rqlite.
  const bool runs_all =
      replaces_write_ &&
      (!flags.unified || kind_of_first(connection_, nullptr, sql, error) != StatementKind::kRead);
  error = {};  // the schema may be out of date
  std::string_view rest = sql;
  while (true) {
    const std::string_view before = rest;
    const sql::Keyword keyword = sql::first_keyword(before);
    if (needs_current_schema(keyword)) {
      error = connection_.refresh_schema();
      if (!error.ok()) return error;
    }
    Statement statement = connection_.prepare(rest, false, error);
    if (!error.ok()) return error;
    const bool last = rest.find_first_not_of(" \t\r\n\f") == std::string_view::npos;
    if (!statement.has_value()) {
      if (last || rest.size() == before.size()) {
        sink.columns({}, {});
        return {};
      }
      continue;
    }
    error = binder.bind(statement);
    if (error.ok() && (last || runs_all))
      error = run_statement(statement, keyword, flags, sink, last);
    if (last || !error.ok()) return error;
  }
}

bool QueryRunner::is_too_large(std::span<const sqlite::ValueView> row) {
  for (const sqlite::ValueView& value : row) bytes_ += sizeof(std::int64_t) + value.bytes.size();
  return bytes_ > *bytes_max_;
}

Error QueryRunner::run_statement(Statement& statement, sql::Keyword keyword,
                                 command::RequestFlags flags, QuerySink& sink, bool is_last) {
  // A read-only connection rejects writes itself, and more precisely than SQLite's test for
  // statements, which also reports harmless ones as writes: a DROP TABLE IF EXISTS without a table,
  // or the EXPLAIN of an INSERT. Only VACUUM INTO would create a file.
  if (keyword == sql::Keyword::kVacuum || keyword == sql::Keyword::kVacuumInto)
    return {Fault::kReadOnly, kWouldWrite};
  if (writes_ == Writes::kRefused && !statement.is_read_only() &&
      keyword != sql::Keyword::kExplain) {
    return {Fault::kStatement, kWouldWrite};
  }
  Error error;
  if (replaces_write_ && keyword == sql::Keyword::kBegin) {
    error = connection_.execute_prepared("BEGIN");
    if (error.ok() && is_last) sink.columns({}, {});
    return error;
  }
  Statement::Step step = statement.step(error);
  const bool drops_rows = !is_last || (replaces_write_ && !flags.unified);
  while (drops_rows && step == Statement::Step::kRow) step = statement.step(error);
  if (step == Statement::Step::kError || !is_last) return error;
  return pass_result(statement, step, flags, sink);
}

Error QueryRunner::pass_result(Statement& statement, Statement::Step step,
                               command::RequestFlags flags, QuerySink& sink) {
  const auto has_row = [&step] { return step == Statement::Step::kRow; };
  std::vector<std::string> names;
  std::vector<std::string> types;
  describe_columns(statement, has_row(), flags, names, types);
  row_.resize(names.size());
  Error error;
  std::optional<FirstRows> first;
  // On the writer, the first row decides: members of all releases must store the same result.
  if (has_row() && !flags.native && writes_ == Writes::kFail) {
    first.emplace(statement, types);
    while (first->matter() && has_row()) {
      statement.read_row(row_);
      if (lacks_memory_) return {};
      if (!first->add(row_)) break;
      step = statement.step(error);
    }
    first->correct(types);
  }
  sink.columns(std::move(names), std::move(types));
  if (first) {
    command::ValuesReader held(first->held().values);
    for (std::uint64_t i = 0; i < first->held().count; i++) {
      for (sqlite::ValueView& value : row_) value = held.next();
      if (!pass_row(sink)) return {};
    }
  }
  for (; has_row(); step = statement.step(error)) {
    statement.read_row(row_);
    if (!pass_row(sink)) return {};
  }
  return error;
}

bool QueryRunner::give_row_to(QuerySink& sink) {
  try {
    exceeds_memory_ = has_large_value_ && !may_send_row();
    if (!exceeds_memory_) unwanted_ = !sink.row(row_);
  } catch (const std::bad_alloc&) {
    if (watch_ == nullptr) throw;  // a write must not fail on this member alone
    exceeds_memory_ = true;
  }
  return !exceeds_memory_ && !unwanted_;
}

bool QueryRunner::pass_row(QuerySink& sink) {
  if (lacks_memory_) return false;
  if (bytes_max_ && is_too_large(row_)) {
    too_long_ = true;
    return false;
  }
  if (!give_row_to(sink)) return false;
  const std::size_t kept = sink.kept_bytes();
  // In few steps.
  return kept < sqlite::AllocationGuard::kLargeBytes || reserve(std::bit_ceil(kept));
}

}  // namespace rqlite::execution

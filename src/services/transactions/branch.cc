#include "services/transactions/branch.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/file_system.h"
#include "common/sql/control.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "services/transactions/memory_scope.h"
#include "storage/execution/replay.h"
#include "storage/execution/request_runner.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::transactions {
namespace {

using command::RequestReader;
using command::StatementResult;
using sqlite::Fault;

constexpr std::chrono::microseconds kShortReadMax{500};
constexpr int kShortValueBytesMax = 64 << 10;
constexpr int kShortPageReadsMax = 256;
constexpr int kBranchWatchSteps = 200;
constexpr std::uint64_t kLightBytesMax = 1 << 20;
// Counting the schema and the prepared statements takes long, so a branch does it after this much
// SQL. A short text counts as one of the least size.
constexpr std::size_t kUncountedSqlBytesMax = 16 << 10;
constexpr std::size_t kSqlBytesMin = 256;

constexpr const char* kControlRefused =
    "BEGIN, COMMIT and ROLLBACK cannot be statements of a transaction";
constexpr const char* kForeignKeysRefused =
    "not authorized: a limited user cannot set PRAGMA foreign_keys";
// SQLite may have ignored the error.
constexpr const char* kReadFailed = "disk I/O error";

Status result_too_large(std::uint64_t limit) {
  return {Code::kTooLarge, "its result is too large: the limit is " + format_bytes(limit)};
}

// Gives a PRAGMA that BranchVfs has ignored the result that it has elsewhere.
void hide_ignored_pragma(StatementResult& result) {
  if (result.rows && result.rows->count == 0 && result.rows->columns.size() == 1 &&
      result.rows->columns.front().empty()) {
    *result.rows = {};
  }
}

void hide_ignored_pragmas(BytesView request, command::RequestResult& result) {
  RequestReader reader(request);
  for (auto each = result.statements.begin();
       each != result.statements.end() && reader.next_sql();) {
    if (reader.sql().empty()) continue;  // it has no result
    if (sql::first_keyword(reader.sql()) == sql::Keyword::kPragma) hide_ignored_pragma(*each);
    ++each;
  }
}

sqlite::Error read_table_names(sqlite::Connection& connection, TableNames& names) {
  names.clear();
  std::string_view sql = "SELECT name FROM main.sqlite_schema WHERE type = 'table'";
  sqlite::Error error;
  sqlite::Statement statement = connection.prepare(sql, false, error);
  while (error.ok() && statement.step(error) == sqlite::Statement::Step::kRow) {
    names.emplace(statement.column(0).bytes);
  }
  return error;
}

// Notes the rowids of new rows. Another source chooses them in the tables that others share.
class RowidRecorder final : public sqlite::RowidSource {
 public:
  RowidRecorder(sqlite::RowidSource& source, const TableNames& shared,
                std::vector<command::RowidRun>& runs)
      : source_(source), shared_(shared), runs_(runs) {}

  std::int64_t choose(std::string_view table, std::int64_t own) override {
    const std::int64_t rowid = shared_.contains(table) ? source_.choose(table, own) : own;
    // With triggers, the rows of several tables come in turns.
    const auto last = std::find_if(runs_.rbegin(), runs_.rend(),
                                   [table](const auto& run) { return run.table == table; });
    if (last != runs_.rend() && static_cast<std::uint64_t>(last->first) + last->count ==
                                    static_cast<std::uint64_t>(rowid)) {
      last->count++;
    } else {
      runs_.push_back({std::string(table), rowid, 1});
    }
    return rowid;
  }

 private:
  sqlite::RowidSource& source_;
  const TableNames& shared_;
  std::vector<command::RowidRun>& runs_;
};

// Watches the statements of a connection while it exists.
class WatchScope {
 public:
  WatchScope(sqlite::Connection& connection, const Branch::Watch& watch) : connection_(connection) {
    connection_.watch(watch.is_over, watch.at_most);
  }
  ~WatchScope() { connection_.end_watch(); }
  WatchScope(const WatchScope&) = delete;
  WatchScope& operator=(const WatchScope&) = delete;

 private:
  sqlite::Connection& connection_;
};

}  // namespace

Branch::Branch(const Options& options, MemoryPool& memory_pool, const Clock& clock)
    : options_(options),
      clock_(clock),
      memory_pool_(memory_pool),
      memory_(memory_pool),
      temporary_files_(memory_pool),
      vfs_(options.connection.base_vfs, options.written_bytes_max, [this](std::uint64_t bytes) {
        if (temporary_files_.resize(bytes)) return true;
        excess_ = Excess::kOfNode;
        return false;
      }) {}

Branch::~Branch() = default;

bool Branch::must_connect_for(const snapshot::View& view) const {
  // SQLite would not notice new statistics, or other files with the same header.
  return !writer_ || writer_->has_failed_read() ||
         schema_generation_ != view.state().schema_generation;
}

Status Branch::connect(const execution::SessionState& session) {
  writer_.reset();
  sqlite::ConnectionSettings settings = options_.connection;
  settings.base_vfs = vfs_.name();
  Result<std::unique_ptr<execution::Writer>> opened =
      execution::Writer::open({.path = sqlite::BranchVfs::kPath,
                               .connection = settings,
                               .slow_log = options_.slow_log,
                               .watch_steps = kBranchWatchSteps,
                               .clock = clock_},
                              session);
  if (!opened.ok()) return opened.error();
  writer_ = std::move(*opened);
  schema_generation_ = view_->state().schema_generation;
  reads_only_ = false;
  RETURN_IF_ERROR(
      sqlite::status_of(read_table_names(writer_->connection(), shared_tables_), "begin"));
  // There may be hundreds of branches. No result depends on the size of the cache.
  const sqlite::Error error = writer_->connection().execute("PRAGMA cache_size=-2000");
  vfs_.pin_memory_settings();
  compiled_bytes_ = vfs_.compiled_bytes();
  return sqlite::status_of(error, "begin");
}

Result<bool> Branch::begin(std::unique_ptr<snapshot::View> view, Record& record, bool reads_only,
                           const Watch& watch) {
  user_scope_.reset();
  view_ = std::move(view);
  const snapshot::View::State& state = view_->state();
  vfs_.show(view_.get());
  is_broken_ = true;
  const bool must_connect =
      must_connect_for(*view_) || writer_->shared_foreign_keys() != state.foreign_keys;
  Status ready = must_connect ? connect({{}, state.foreign_keys}) : Status();
  if (ready.ok()) {
    ready = writer_->set_up_for(
        {.level = options_.level(), .foreign_keys = options_.connection.foreign_keys});
  }
  if (!ready.ok()) return why_ended(Fault::kStorage, ready.text());
  writer_->set_time_zone(options_.time_zone());
  command::Session session = record.session();
  session.foreign_keys = session.foreign_keys.value_or(state.foreign_keys);
  if (record.user().is_limited() && state.foreign_keys && !*session.foreign_keys) {
    return invalid(kForeignKeysRefused);
  }
  writer_->begin_own_session(session, {.native = record.flags().native, .replayed = true});
  sqlite::Connection& connection = writer_->connection();
  sqlite::Error error;
  if (std::exchange(reads_only_, reads_only) != reads_only) {
    error = connection.execute(reads_only ? "PRAGMA query_only=ON" : "PRAGMA query_only=OFF");
  }
  if (error.ok()) error = connection.refresh_schema();
  if (!error.ok()) return why_ended(error.fault, error.text);

  if (!fits()) return why_ended(Fault::kNone, "");
  connection.meter().start({.memory_bytes = options_.values_bytes_max});
  user_ = record.user();
  user_scope_.emplace(connection, writer_->cache(), user_.view());
  const WatchScope watched(connection, with_size_limit(watch));
  MemoryScope memory(options_.budget, memory_pool_, watch.is_over);
  if (!session.setup.empty()) error = connection.run_setup(session.setup);
  (void)connection.authorizer().take_setting_changed();
  if (error.ok()) error = connection.execute_prepared("BEGIN");
  RETURN_IF_ERROR(memory.status());
  if (!error.ok()) return why_ended(error.fault, error.text);
  execution::SlowestStatements::Attempts uncounted;
  execution::StatementRunner runner = new_runner(&uncounted);
  execution::TransactionRunner transaction(*writer_, runner, record.moment());
  std::uint64_t number = 0;
  Status status;
  const bool differs = record.any([&](const RequestReader& reader) {
    StatementResult result;
    const Fault fault = transaction.run_again(reader, number++, result);
    (void)may_be_local(reader.sql());
    status = memory.status();
    if (status.ok() && fault != Fault::kNone) status = why_ended(fault, result.error);
    if (status.ok()) status = check_meter(result, record);
    if (status.ok()) status = note_dropped_tables(reader.sql());
    if (status.ok()) status = check_size(reader.sql());
    return !status.ok() || !transaction.agrees(reader, result);
  });
  if (writer_->has_failed_read()) return why_ended(Fault::kStorage, kReadFailed);
  if (!status.ok()) return status;
  is_broken_ = false;
  if (!differs) record.set_view(state.index.value(), state.foreign_keys);
  return !differs;
}

bool Branch::begins_quickly(const snapshot::View& view, const Record& record) const {
  return !must_connect_for(view) && record.size() == 0 && record.session().setup.empty() &&
         view.wal_index().size() <= kLightBytesMax;
}

Result<DryRunReply> Branch::dry_run(std::unique_ptr<snapshot::View> view, BytesView request,
                                    const command::Moment& moment, const Watch& watch) {
  CHECK(!writer_);
  is_dry_run_ = true;
  view_ = std::move(view);
  vfs_.show(view_.get());
  const snapshot::View::State& state = view_->state();
  DryRunReply reply{.index = state.index};
  const command::Header entry{.unix_milliseconds = moment.unix_milliseconds,
                              .seed = moment.seed,
                              .level = options_.level(),
                              .foreign_keys = options_.connection.foreign_keys,
                              .budget = {.memory_bytes = options_.values_bytes_max}};
  Status status = connect({state.counters, state.foreign_keys});
  if (status.ok()) status = writer_->set_up_for(entry);
  if (status.ok() && fits()) {
    writer_->set_time_zone(options_.time_zone());
    writer_->begin_entry(entry);
    MemoryScope memory(options_.budget, memory_pool_, watch.is_over);
    status = apply(command::first_request(request), watch, memory, reply);
    if (writer_->has_failed_read()) return why_ended(Fault::kStorage, kReadFailed);
    if (!memory.keep(result_bytes_)) return memory.status();
    reply.result.memory = memory.share_of_results();
  }
  if (result_bytes_ > options_.rows_bytes_max || status.code() == Code::kTooLarge) {
    return result_too_large(std::min<std::uint64_t>(
        options_.rows_bytes_max,
        sqlite::Budget{.memory_bytes = options_.values_bytes_max}.result_bytes()));
  }
  if (status.code() == Code::kDiskFull) return why_ended(Fault::kDiskFull, "");
  if (watch.is_over()) return why_ended(Fault::kInterrupt, "");
  if (!status.ok() || !fits() || view_->why_lost() != nullptr) {
    return why_ended(Fault::kStorage, status.text());
  }
  return reply;
}

Status Branch::apply(BytesView request, const Watch& watch, MemoryScope& memory,
                     DryRunReply& reply) {
  command::RequestResult& result = reply.result;
  RETURN_IF_ERROR(writer_->hold_commits());
  const Result<execution::Writer::Mark> mark = writer_->mark();
  if (!mark.ok()) return mark.error();
  const sqlite::Meter& meter = writer_->connection().meter();
  // The meter has the results of the statements that have ended.
  const auto count_results = [&] {
    result_bytes_ = meter.budget().result_bytes() - meter.result_bytes_left();
  };
  execution::RequestRunner runner(*writer_, execution::Purpose::kTrial, options_.rows_bytes_max);
  runner.watch(
      [&] {
        count_results();
        return result_bytes_ > options_.rows_bytes_max || !memory.keep(result_bytes_) || !fits() ||
               watch.is_over();
      },
      watch.at_most);
  const Status status = runner.run_and_count(request, changes_, result);
  runner.watch(nullptr);
  RETURN_IF_ERROR(status);
  count_results();
  // This may replace the connection.
  RETURN_IF_ERROR(runner.end_request(request, *mark, result));
  hide_ignored_pragmas(request, result);
  if (result.changes) reply.changes = *std::exchange(result.changes, nullptr);
  return {};
}

execution::StatementRunner Branch::new_runner(execution::SlowestStatements::Attempts* attempts) {
  return {writer_->connection(),
          writer_->cache(),
          clock_,
          {.slow_log = options_.slow_log,
           .branch_rows_bytes_max = options_.rows_bytes_max,
           .level = writer_->level(),
           .attempts = attempts}};
}

Status Branch::run(BytesView request, Record& record, sqlite::RowidSource& rowids,
                   const Watch& watch, command::RequestResult& result) {
  const WatchScope watched(writer_->connection(), with_size_limit(watch));
  MemoryScope memory(options_.budget, memory_pool_, watch.is_over);
  RequestReader reader(command::first_request(request));
  std::size_t rows_bytes = 0;
  is_broken_ = true;
  while (!connection().is_autocommit() && reader.next()) {
    if (reader.sql().empty()) continue;  // as in other requests
    if (watch.is_over()) return why_ended(Fault::kInterrupt, "");
    StatementResult& each = result.statements.emplace_back();
    const Status status = run_statement(reader, record, rowids, Values::kAny, each);
    RETURN_IF_ERROR(memory.status());
    RETURN_IF_ERROR(status);
    rows_bytes += each.bytes();
    if (rows_bytes > options_.rows_bytes_max) return result_too_large(options_.rows_bytes_max);
    if (!memory.keep(rows_bytes)) return memory.status();
    result.memory = memory.share_of_results();
    RETURN_IF_ERROR(check_record(record));
  }
  is_broken_ = false;
  return {};
}

std::optional<Status> Branch::run_if_short(BytesView request, Record& record,
                                           sqlite::RowidSource& rowids,
                                           command::RequestResult& result) {
  RequestReader reader(command::first_request(request));
  if (command::statements_in(request) != 1 || !reader.next()) return std::nullopt;
  // First, so that the program that is judged here is the one that runs.
  writer_->cache().forget_prepared_unless(connection().compile_stamp());
  const sqlite::StatementCache::Entry* cached = writer_->cache().find(reader.sql());
  if (cached == nullptr || cached->shape.first != sql::Keyword::kOther ||
      !cached->statement.has_value() || !cached->statement.has_short_steps() ||
      cached->length.is_long()) {
    return std::nullopt;
  }
  StatementResult each;
  std::optional<Status> status;
  if (cached->statement.is_read_only()) {
    status = read_if_short(reader, record, rowids, each);
  } else if (!cached->statement.has_loop() && is_light()) {
    status = write_if_small(reader, record, rowids, each);
  }
  if (!status) return std::nullopt;
  result.statements.push_back(std::move(each));
  if (status->ok()) status = check_record(record);
  is_broken_ = !status->ok();
  return status;
}

std::optional<Status> Branch::read_if_short(const RequestReader& reader, Record& record,
                                            sqlite::RowidSource& rowids, StatementResult& result) {
  // To interrupt a read leaves the transaction as it is. Other errors come again in run().
  const TimePoint deadline = clock_.now() + kShortReadMax;
  const WatchScope watched(writer_->connection(),
                           {[this, deadline] { return clock_.now() > deadline; }});
  const Status status = run_statement(reader, record, rowids, Values::kOnlySmall, result);
  return status.ok() || connection().is_autocommit() ? std::optional(status) : std::nullopt;
}

// To interrupt a write would roll the transaction back, but without a loop it has few steps.
std::optional<Status> Branch::write_if_small(const RequestReader& reader, Record& record,
                                             sqlite::RowidSource& rowids, StatementResult& result) {
  sqlite::Connection& connection = writer_->connection();
  const sqlite::ChangeCounters counters = connection.counters();
  const sqlite::Meter::State meter = connection.meter().state();
  // The entry stays in the cache, because it is the last one used.
  sqlite::Statement& statement = writer_->cache().find(reader.sql())->statement;
  const bool had_journal = statement.set_journal(true);
  const Status status = run_statement(reader, record, rowids, Values::kOnlySmall, result);
  if (statement.has_value()) statement.set_journal(had_journal);
  if (result.codes != sqlite::kTooBigError || connection.is_autocommit()) return status;
  connection.restore_counters(counters);
  connection.meter().restore(meter);
  return std::nullopt;
}

Status Branch::check_record(const Record& record) const {
  if (record.bytes() <= options_.record_bytes_max) return {};
  return too_large("statements", options_.record_bytes_max);
}

Status Branch::run_statement(const RequestReader& reader, Record& record,
                             sqlite::RowidSource& rowids, Values values, StatementResult& result) {
  const command::RequestFlags flags = command::flags_on_branch(reader.flags(), record.flags());
  if (!flags.describes && sql::begins_or_ends_transaction(reader.sql())) {
    result.error = kControlRefused;
    result.codes = sqlite::kNotAuthorizedError;
    return {};
  }
  command::Trace trace{.qualify_columns = flags.qualify_columns};
  RowidRecorder recorder(rowids, shared_tables_, trace.rowids);
  execution::StatementRunner runner = new_runner();
  // SQLite loads, skips or deletes a value in one step, which no watch can interrupt.
  std::optional<int> usual_limit;
  if (values == Values::kOnlySmall) {
    usual_limit = writer_->connection().limit_values(kShortValueBytesMax);
    vfs_.limit_reads(kShortPageReadsMax);
  }
  const Fault fault = execution::TransactionRunner(*writer_, runner, record.moment())
                          .run(reader, flags, record.size(), recorder, result);
  if (usual_limit) writer_->connection().limit_values(*usual_limit);
  vfs_.limit_reads(std::nullopt);
  const bool is_suspect = may_be_local(reader.sql()) && runner.ran_as_query();
  const bool changes_setting = writer_->connection().authorizer().take_setting_changed();
  if (writer_->has_failed_read()) return why_ended(Fault::kStorage, kReadFailed);
  if (fault != Fault::kNone) return why_ended(fault, result.error);
  RETURN_IF_ERROR(check_meter(result, record));
  RETURN_IF_ERROR(note_dropped_tables(reader.sql()));
  RETURN_IF_ERROR(check_size(reader.sql()));
  const bool is_too_big = values == Values::kOnlySmall && result.codes == sqlite::kTooBigError;
  if (is_too_big || runner.had_too_many_rows()) {
    return result_too_large(std::min<std::uint64_t>(
        options_.rows_bytes_max, writer_->connection().meter().budget().result_bytes()));
  }
  // A member may have this text prepared for another request, and would not ask the authorizer.
  const bool is_refused = runner.failed_to_compile() && result.codes == sqlite::kNotAuthorizedError;
  if (flags.describes || is_refused) return {};
  // What differs between members must never decide whether they commit.
  const Result<bool> is_local = is_suspect ? has_local_result(reader.sql()) : Result<bool>(false);
  if (!is_local.ok()) return is_local.error();
  const sql::Shape shape = sql::shape_of(reader.sql());
  if (*is_local) hide_ignored_pragma(result);
  // Only a single read certainly has no effect on later statements.
  if (*is_local && shape.single && !changes_setting) return {};
  if (!*is_local) trace.digest = execution::digest_of(result);
  trace.only_reads = runner.ran_as_query() && shape.single && shape.first == sql::Keyword::kOther;
  record.add(reader, trace);
  return {};
}

Status Branch::check_meter(const StatementResult& result, Record& record) {
  const sqlite::Meter& meter = writer_->connection().meter();
  record.set_steps(meter.steps_used());
  // The members may have other limits than this node, so they would not agree with such an error.
  const bool is_too_big = result.codes == sqlite::kTooBigError &&
                          meter.budget().value_bytes() < sqlite::Budget::kValueBytesMax;
  if (is_too_big) return {Code::kTooLarge, result.error};
  if (meter.exceeded() != sqlite::Meter::Limit::kNone) {
    return {Code::kTooLarge, meter.excess().text};
  }
  return {};
}

Status Branch::note_dropped_tables(BytesView sql) {
  if (!connection().authorizer().schema_changed()) return {};
  const sql::Shape shape = sql::shape_of(sql);
  if (shape.single && shape.first != sql::Keyword::kDefinition) return {};
  if (shared_tables_.empty()) return {};
  TableNames present;
  const sqlite::Error error = read_table_names(writer_->connection(), present);
  if (!error.ok()) return why_ended(error.fault, error.text);
  std::erase_if(shared_tables_, [&present](const auto& name) { return !present.contains(name); });
  return {};
}

bool Branch::may_be_local(BytesView sql) {
  const bool is_local = writer_->connection().authorizer().take_local_read();
  sqlite::StatementCache::Entry* cached = writer_->cache().find(sql);
  if (cached == nullptr || !cached->shape.single) {
    return is_local || sqlite::ends_with_local_report(sql);
  }
  // SQLite reports it only while it prepares a statement.
  return cached->reads_local |= is_local;
}

Result<bool> Branch::has_local_result(BytesView sql) {
  std::string_view last;
  sql::StatementReader reader(sql);
  while (const auto next = reader.next()) last = next->text;
  if (sqlite::is_answered_when_prepared(sql::first_keyword(last))) {
    return sqlite::ends_with_local_report(last);
  }
  // It is no PRAGMA, so preparing it again has no effect.
  sqlite::Error error;
  (void)writer_->connection().prepare(last, false, error);
  const bool is_local = writer_->connection().authorizer().take_local_read();
  if (!error.ok() && error.fault != Fault::kStatement) return why_ended(error.fault, error.text);
  return is_local;
}

bool Branch::fits() {
  // Only the cache of temporary tables can grow so much: PRAGMA temp.cache_size passes no file.
  const std::uint64_t caches = vfs_.cache_bytes();
  if (caches > options_.written_bytes_max) {
    excess_ = Excess::kOwn;
  } else if (!memory_.resize(caches + compiled_bytes_ + changes_.undo_bytes() + vfs_.bytes() +
                             view_->wal_index().size())) {
    excess_ = Excess::kOfNode;
  }
  return excess_ == Excess::kNone;
}

Status Branch::check_size(BytesView sql) {
  uncounted_sql_bytes_ += std::max(sql.size(), kSqlBytesMin);
  if (uncounted_sql_bytes_ >= kUncountedSqlBytesMax) {
    uncounted_sql_bytes_ = 0;
    compiled_bytes_ = vfs_.compiled_bytes();
  }
  return fits() ? Status() : why_ended(Fault::kNone, "");
}

Branch::Watch Branch::with_size_limit(const Watch& watch) {
  return {[this, &watch] { return !fits() || watch.is_over(); }, watch.at_most};
}

Status Branch::too_large(std::string_view what, std::uint64_t limit) const {
  return {Code::kTooLarge,
          fmt::format("the {} is too large: its {} exceed the limit of {}",
                      is_dry_run_ ? "request" : "transaction", what, format_bytes(limit))};
}

Status Branch::why_ended(Fault fault, const std::string& text) const {
  if (excess_ == Excess::kOfNode) return {Code::kTooLarge, kMemoryPoolFull};
  if (excess_ == Excess::kOwn) return too_large("temporary tables", options_.written_bytes_max);
  if (const char* why = view_->why_lost()) return {Code::kUnavailable, why};
  if (fault == Fault::kInterrupt) return {Code::kDeadline, kTookTooLong};
  if (fault == Fault::kDiskFull) return too_large("changed pages", options_.written_bytes_max);
  return {Code::kUnavailable, text};
}

bool Branch::is_light() const {
  return !is_broken_ && excess_ == Excess::kNone && vfs_.bytes() <= kLightBytesMax &&
         !connection().session_changed() && !connection().authorizer().schema_changed();
}

bool Branch::end() {
  user_scope_.reset();
  const bool is_reusable = is_light() && writer_->connection().roll_back().ok();
  if (is_reusable) {
    writer_->end_own_session();
  } else {
    writer_.reset();
  }
  vfs_.show(nullptr);
  view_.reset();
  memory_.release();
  return is_reusable;
}

}  // namespace rqlite::transactions

#include "storage/sqlite/connection.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/check.h"
#include "common/base/memory_limit.h"
#include "common/base/text.h"
#include "common/sql/shape.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/amalgamation/rights.h"
#include "storage/sqlite/changes/step_effect.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/functions/utc_offset.h"
#include "storage/sqlite/like_results.h"
#include "storage/sqlite/local_time.h"
#include "storage/sqlite/rights/access_check.h"
#include "storage/sqlite/scoped_flag.h"
#include "storage/sqlite/text/limited_change.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::sqlite {
namespace {

// Nearly every statement is shorter than this.
constexpr std::size_t kFirstStatementBytes = 16 << 10;

constexpr int kBusyTimeoutMs = 5000;
constexpr int kWriterCacheKiB = 16 * 1024;

// Functions of SQLite's former user authentication, for old clients. There are never any users.
int add_user_functions(sqlite3* database) {
  static constexpr std::array<std::pair<const char*, int>, 5> kNames{{{"authenticate", 2},
                                                                      {"auth_user_add", 3},
                                                                      {"auth_user_change", 3},
                                                                      {"auth_user_delete", 1},
                                                                      {"auth_enabled", 0}}};
  int code = SQLITE_OK;
  for (const auto& [name, arguments] : kNames) {
    if (code != SQLITE_OK) break;
    code = sqlite3_create_function(
        database, name, arguments, SQLITE_UTF8, nullptr,
        [](sqlite3_context* context, int, sqlite3_value**) { sqlite3_result_int(context, 0); },
        nullptr, nullptr);
  }
  return code;
}

Connection* self(sqlite3_context* context) {
  return static_cast<Connection*>(sqlite3_user_data(context));
}

// Whether the statement changes nothing that members share, and its work may differ between them.
bool is_local(const Statement& statement, bool reads_local) {
  const sql::Keyword keyword = sql::first_keyword(statement.sql());
  if (keyword == sql::Keyword::kVacuumInto) return true;
  if (!statement.is_read_only()) return false;
  return reads_local || ((keyword == sql::Keyword::kPragma || keyword == sql::Keyword::kExplain) &&
                         statement.column_count() > 0 && ends_with_local_report(statement.sql()));
}

Error denied(std::string why) {
  return {.fault = Fault::kStatement, .text = std::move(why), .codes = kNotAuthorizedError};
}

// Whether this is SQLite's error for an UPDATE or DELETE with ORDER BY or LIMIT.
bool may_be_limited_change(std::string_view error) {
  return equal_ignoring_case(error, "near \"ORDER\": syntax error") ||
         equal_ignoring_case(error, "near \"LIMIT\": syntax error");
}

}  // namespace

Result<std::unique_ptr<Connection>> Connection::open_writer(const std::string& path, EntryVfs& vfs,
                                                            bool foreign_keys,
                                                            const Extensions& extensions) {
  keep_wal_locks();
  std::unique_ptr<Connection> connection(new Connection(AlarmThread::instance()));
  connection->vfs_ = &vfs;
  const int code =
      sqlite3_open_v2(path.c_str(), &connection->database_,
                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, vfs.name());
  Error error = connection->error_of(code);
  if (error.ok()) error = connection->set_up(/*writer=*/true, foreign_keys, extensions);
  if (!error.ok()) return status_of(error, "open " + path);
  return connection;
}

Result<std::unique_ptr<Connection>> Connection::open_reader(const std::string& path,
                                                            bool foreign_keys, const char* base_vfs,
                                                            const Extensions& extensions,
                                                            Alarm& alarm) {
  keep_wal_locks();
  std::unique_ptr<Connection> connection(new Connection(alarm));
  const int code = sqlite3_open_v2(path.c_str(), &connection->database_,
                                   SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, base_vfs);
  Error error = connection->error_of(code);
  if (error.ok()) error = connection->set_up(/*writer=*/false, foreign_keys, extensions);
  if (!error.ok()) return status_of(error, "open " + path);
  return connection;
}

Connection::Connection(Alarm& alarm) : alarm_(alarm) {
  LocalTimeScope::install();
  alarm_.add(bell_);
}

Connection::~Connection() {
  alarm_.remove(bell_);
  schema_version_ = {};
  prepared_.clear();
  close_with_extensions(database_);
}

Error Connection::set_up(bool writer, bool foreign_keys, const Extensions& extensions) {
  meter_.emplace(database_);
  fields_ = rqlite_fields(database_);
  sqlite3_extended_result_codes(database_, 1);
  sqlite3_busy_timeout(database_, kBusyTimeoutMs);
  // Closing the last connection must not checkpoint: only snapshots do.
  sqlite3_db_config(database_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  // SQL must not be able to corrupt the file.
  sqlite3_db_config(database_, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  sqlite3_db_config(database_, SQLITE_DBCONFIG_ENABLE_FKEY, foreign_keys ? 1 : 0, nullptr);
  std::string pragmas = "PRAGMA synchronous=OFF;";
  if (writer) {
    pragmas +=
        fmt::format("PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=0; PRAGMA cache_size=-{};",
                    kWriterCacheKiB);
  } else {
    // The read opens the WAL and its index. From now on this connection reads those files, even if
    // others replace them under the same names.
    pragmas += "PRAGMA query_only=ON; SELECT 1 FROM sqlite_schema;";
  }
  // SQLite silently opens a file that it cannot write as read-only.
  if (writer && sqlite3_db_readonly(database_, "main") == 1) {
    return {Fault::kStorage, "the file cannot be written"};
  }
  bell_.database = database_;
  // Before the schema is read, if possible: afterwards, SQLite must read it again.
  if (extensions.empty()) {
    if (Error error = offer_added_functions(AddedFunctions::Set::kAll); !error.ok()) return error;
  }
  if (Error error = execute(pragmas); !error.ok()) return error;
  // Before the extensions, because one of them may have real ones.
  if (const int code = add_user_functions(database_); code != SQLITE_OK) return error_of(code);
  if (const int code = writer ? SQLITE_OK : add_utc_offset(database_); code != SQLITE_OK)
    return error_of(code);
  // Before the server's own functions, so that no extension can replace these.
  if (Error error = load_extensions(database_, extensions); !error.ok()) return error;
  if (Error error = offer_added_functions(AddedFunctions::Set::kAll); !error.ok()) return error;
  authorizer_.attach(database_, writer);
  sqlite3_set_authorizer(
      database_,
      [](void* connection, int action, const char* first, const char* second, const char* schema,
         const char*) {
        auto* const own = static_cast<Connection*>(connection);
        if (action == kRqliteNestedOpen)
          return is_hidden_from_writes(first) ? SQLITE_DENY : SQLITE_OK;
        if (own->internal_) return SQLITE_OK;
        if (action == SQLITE_UPDATE && own->counts_ != nullptr) {
          own->counts_->add_assignment(first, second);
        }
        return own->authorizer_.authorize(action, first, second, schema, own->stepping_);
      },
      this);
  if (!writer) {
    static const std::uint64_t kCompileBytesMax = memory_limit() / 3;
    meter_->limit_compiling(kCompileBytesMax);
    return {};
  }
  // This hook replaces autocheckpoint, which uses the same one.
  sqlite3_wal_hook(
      database_,
      [](void* connection, sqlite3*, const char*, int frames) {
        WalPosition& position = static_cast<Connection*>(connection)->wal_position_;
        position.frames = static_cast<std::uint32_t>(frames);
        position.commits++;
        return SQLITE_OK;
      },
      this);
  sqlite3_commit_hook(
      database_,
      [](void* connection) { return static_cast<Connection*>(connection)->may_commit() ? 0 : 1; },
      this);
  sqlite3_update_hook(
      database_,
      [](void* connection, int, const char*, const char* table, sqlite3_int64) {
        auto* writing = static_cast<Connection*>(connection);
        if (writing->internal_) return;
        writing->random_.note_row();
        if (writing->table_writes_ != nullptr) writing->table_writes_->note_row(table);
      },
      this);
  return add_functions();
}

void Connection::enlarge_cache(std::uint64_t bytes) {
  rqlite_enlarge_cache(database_, static_cast<int>(bytes / 1024));
}

int Connection::take_cache_misses() {
  int misses = 0;
  int unused = 0;
  sqlite3_db_status(database_, SQLITE_DBSTATUS_CACHE_MISS, &misses, &unused, /*resetFlg=*/1);
  return misses;
}

Connection::DirtyPages Connection::dirty_pages() const {
  DirtyPages pages;
  pages.count = rqlite_dirty_pages(database_, &pages.count_max);
  return pages;
}

std::string Connection::path() const { return sqlite3_db_filename(database_, "main"); }

Error Connection::add_functions() {
  // Not marked deterministic, because they return a new value for each call within a statement.
  int code = sqlite3_create_function(
      database_, "random", 0, SQLITE_UTF8, this,
      [](sqlite3_context* context, int, sqlite3_value**) {
        sqlite3_result_int64(context, static_cast<sqlite3_int64>(self(context)->random_.next()));
      },
      nullptr, nullptr);
  if (code == SQLITE_OK) {
    code = sqlite3_create_function(
        database_, "randomblob", 1, SQLITE_UTF8, this,
        [](sqlite3_context* context, int, sqlite3_value** arguments) {
          const sqlite3_int64 size = std::max<sqlite3_int64>(1, sqlite3_value_int64(arguments[0]));
          if (size > sqlite3_limit(self(context)->database_, SQLITE_LIMIT_LENGTH, -1)) {
            return sqlite3_result_error_toobig(context);
          }
          auto* blob = static_cast<char*>(sqlite3_malloc64(static_cast<sqlite3_uint64>(size)));
          if (blob == nullptr) return sqlite3_result_error_nomem(context);
          for (sqlite3_int64 at = 0; at < size; at += 8) {
            const std::uint64_t bits = self(context)->random_.next();
            std::memcpy(blob + at, &bits,
                        static_cast<std::size_t>(std::min<sqlite3_int64>(8, size - at)));
          }
          sqlite3_result_blob64(context, blob, static_cast<sqlite3_uint64>(size), sqlite3_free);
        },
        nullptr, nullptr);
  }
  if (code == SQLITE_OK) {
    code = sqlite3_create_function(
        database_, "total_changes", 0, SQLITE_UTF8, this,
        [](sqlite3_context* context, int, sqlite3_value**) {
          sqlite3_result_int64(context, self(context)->counters().total_changes);
        },
        nullptr, nullptr);
  }
  return error_of(code);
}

Error Connection::find_virtual_tables() {
  return for_each_row(
      "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage = 0",
      [this](const Statement& row) { authorizer_.add_virtual_table(row.column(0).bytes); });
}

Statement Connection::prepare(std::string_view& sql, bool reused, Error& error) {
  if (!authorizer_.knows_virtual_tables() && vfs_ != nullptr) {
    authorizer_.set_knows_virtual_tables(true);  // finding them prepares a statement, too
    error = find_virtual_tables();
    authorizer_.set_knows_virtual_tables(error.ok());
    if (!error.ok()) return {};
  }
  sqlite3_stmt* statement = nullptr;
  const char* tail = nullptr;
  constexpr std::size_t kLengthMax = 1'000'000'000;
  if (sql.size() > kLengthMax) {
    error = {.fault = Fault::kStatement,
             .text = sqlite3_errstr(SQLITE_TOOBIG),
             .codes = {.extended = SQLITE_TOOBIG}};
    return {};
  }
  rqlite_forget_outdated_state(database_);
  authorizer_.begin_statement();
  const bool had_changed_schema = authorizer_.schema_changed();
  // SQLite copies the whole text if it does not end with a zero. In a text with many statements,
  // that would be the whole rest for each. So pass only the beginning, and more only if the first
  // statement may continue after it.
  int code = SQLITE_OK;
  std::size_t bytes = 0;
  Bytes tables = std::exchange(authorizer_.changed_tables(), {});  // of a statement that is running
  do {
    sqlite3_finalize(statement);
    const CheckingRights checking(*this);
    bytes = std::min(sql.size(), std::max(kFirstStatementBytes, bytes * 8));
    code = sqlite3_prepare_v3(database_, sql.data(), static_cast<int>(bytes),
                              reused ? SQLITE_PREPARE_PERSISTENT : 0, &statement, &tail);
  } while (bytes < sql.size() && code != SQLITE_NOMEM &&
           (code != SQLITE_OK || tail == sql.data() + bytes));
  std::swap(tables, authorizer_.changed_tables());
  error = error_of(code);
  if (!error.ok() && may_be_limited_change(error.text)) {
    return prepare_limited_change(sql, reused, error);
  }
  if (tail != nullptr) sql.remove_prefix(static_cast<std::size_t>(tail - sql.data()));
  Statement prepared(this, statement);
  prepared.tables_ = std::move(tables);
  summarized_ = nullptr;  // the new statement may have its address
  if (is_limited() && prepared.has_value()) {
    // SQLite drops some errors while it tries out what a name may mean.
    std::string denial = authorizer_.take_denial();
    if (denial.empty()) {
      denial = denial_of_statement(prepared.sql(), authorizer_.rules().has_fifth_level_rights);
    }
    if (!denial.empty()) {
      error = denied(std::move(denial));
      return {};
    }
  }
  const Authorizer::LastStatement& noted = authorizer_.last_statement();
  if (hides_history_ && prepared.has_value())
    prepared.is_local_ = is_local(prepared, noted.reads_local);
  // Statements that change the schema write to SQLite's own tables first.
  if (table_writes_ != nullptr && noted.writes && !internal_ &&
      !noted.first_written.starts_with("sqlite_") && !prepared.is_read_only()) {
    prepared.table_ = noted.first_written;
  }
  // A virtual table prepares statements that write when it is first used, even by a read.
  if (noted.writes && noted.reads_own != nullptr && vfs_ != nullptr && !prepared.is_read_only()) {
    error = {Fault::kStatement,
             fmt::format("a statement that writes cannot read {}", noted.reads_own)};
    return {};
  }
  if (noted.first_written.starts_with("sqlite_") && prepared.has_value()) {
    if (authorizer_.rules().ignores_idle_definitions && !had_changed_schema &&
        rqlite_begins_to_write(statement) == 0) {
      authorizer_.take_schema_changed();
    }
    const Status status = added_functions_.check_definition(database_, prepared.sql());
    if (!status.ok()) {
      error = {.fault = Fault::kStatement, .text = status.text(), .codes = kGenericError};
      return {};
    }
  }
  if (refuses_quoted_strings_ && !internal_ && prepared.has_value()) {
    error = check_quoted_names(prepared.sql());
    if (!error.ok()) return {};
  }
  return prepared;
}

// SQLITE_DBCONFIG_DQS_DML would also break the views and triggers that the statement uses.
Error Connection::check_quoted_names(std::string_view statement) {
  const std::optional<std::string> strict = with_backticks(statement);
  if (!strict) return {};
  const ScopedFlag only_text(authorizer_.rules().checks_text_only);
  sqlite3_stmt* unused = nullptr;
  Error error = error_of(sqlite3_prepare_v2(database_, strict->c_str(), -1, &unused, nullptr));
  sqlite3_finalize(unused);
  if (error.fault == Fault::kStatement) error.text += " (a string needs single quotes)";
  return error;
}

Statement Connection::prepare_limited_change(std::string_view& sql, bool reused, Error& error) {
  std::size_t end = 0;
  Error own;
  const std::optional<std::string> rewritten = [&] {
    const ScopedFlag internal(internal_);
    return rewrite_limited_change(*this, sql, end, own);
  }();
  if (!own.ok()) error = std::move(own);
  if (!rewritten) return {};
  error = {};
  std::string_view text = *rewritten;
  Statement statement = prepare(text, reused, error);
  if (error.ok()) sql.remove_prefix(end);
  return statement;
}

Error Connection::refresh_schema() {
  return execute_prepared("SELECT 1 FROM sqlite_schema LIMIT 1");
}

Error Connection::execute(std::string_view sql) {
  const ScopedFlag internal(internal_);
  while (!sql.empty()) {
    Error error;
    Statement statement = prepare(sql, false, error);
    if (!error.ok()) return error;
    if (!statement.has_value()) return {};
    while (true) {
      const Statement::Step step = statement.step(error);
      if (step == Statement::Step::kError) return error;
      if (step == Statement::Step::kDone) break;
    }
  }
  return {};
}

Error Connection::for_each_row(std::string_view sql,
                               const std::function<void(const Statement&)>& visit) {
  const ScopedFlag internal(internal_);
  Error error;
  Statement statement = prepare(sql, false, error);
  while (error.ok() && statement.step(error) == Statement::Step::kRow) visit(statement);
  return error;
}

Error Connection::execute_prepared(std::string_view sql) {
  const ScopedFlag internal(internal_);
  Error error;
  Statement& statement = prepared_[sql];
  if (!statement.has_value()) {
    std::string_view rest = sql;
    statement = prepare(rest, true, error);
    if (!error.ok()) return error;
  }
  while (statement.step(error) == Statement::Step::kRow) {
  }
  statement.reset();
  return error;
}

std::uint32_t Connection::commits() const { return rqlite_commits(database_); }

Error Connection::commit() {
  const std::uint32_t before = commits();
  Error error = execute_prepared("COMMIT");
  // SQLite may report an interrupt although the commit has taken effect.
  const bool committed = commits() != before && error.fault != Fault::kStorage;
  return committed ? Error() : error;
}

Error Connection::write_out() { return error_of(sqlite3_db_cacheflush(database_)); }

Error Connection::roll_back() {
  Error error;
  while (!is_autocommit()) {
    rqlite_forget_interrupt(database_);
    error = execute("ROLLBACK");
    if (!error.ok() && error.fault != Fault::kInterrupt) break;
  }
  return is_autocommit() ? Error() : error;
}

bool Connection::has_written() const {
  return sqlite3_txn_state(database_, "main") == SQLITE_TXN_WRITE;
}

int Connection::open_savepoints() const { return rqlite_savepoints(database_); }

bool Connection::has_deferred_violations() const {
  return rqlite_has_deferred_violations(database_) != 0;
}

bool Connection::has_orphans() const { return rqlite_has_orphans(database_) != 0; }

void Connection::set_last_insert_rowid(std::int64_t rowid) {
  sqlite3_set_last_insert_rowid(database_, rowid);
}

ChangeCounters Connection::counters() const {
  return {last_insert_rowid(), changes(),
          total_changes_before_ + sqlite3_total_changes64(database_)};
}

void Connection::restore_counters(const ChangeCounters& wanted) {
  rqlite_set_changes(database_, wanted.changes);
  sqlite3_set_last_insert_rowid(database_, wanted.last_insert_rowid);
  total_changes_before_ = wanted.total_changes - sqlite3_total_changes64(database_);
}

bool Connection::session_changed() const {
  // Below level 4, a connection whose temporary database is open but empty stays, as in the
  // releases that share such a cluster.
  return authorizer_.settings_changed() > 0 ||
         (hides_history_ ? rqlite_has_temporary_database(database_) != 0
                         : authorizer_.has_made_temporary_object());
}

bool Connection::undo_usual_settings() {
  const SettingHistory& settings = authorizer_.settings();
  if (rqlite_has_temporary_database(database_) != 0 ||
      !settings.has_only({"foreign_keys", "busy_timeout", "cache_size"})) {
    return false;
  }
  sqlite3_busy_timeout(database_, kBusyTimeoutMs);
  if (settings.has_set("cache_size") &&
      !execute(fmt::format("PRAGMA cache_size=-{}", kWriterCacheKiB)).ok()) {
    return false;
  }
  authorizer_.forget_settings();
  return true;
}

std::uint64_t Connection::compile_stamp() const {
  if (!hides_history_) return 0;
  constexpr int kSettingsShift = 48;  // above the counts of the schema
  // The budget for memory decides what can be prepared. The factor spreads it over all bits.
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return rqlite_schema_stamp(database_) + (authorizer_.settings_changed() << kSettingsShift) +
         (meter_->budget().memory_bytes + 1) * kGoldenRatio;
}

void Connection::hide_history(bool hidden) {
  hides_history_ = hidden;
  rqlite_hide_history(database_, hidden ? 1 : 0);
}

void Connection::hide_known_views(bool hides) { rqlite_hide_known_views(database_, hides ? 1 : 0); }

void Connection::allow_alter_column(bool allowed) {
  rqlite_allow_alter_column(database_, allowed ? 1 : 0);
}

void Connection::let_like_match_blobs(bool matches) {
  rqlite_let_like_match_blobs(database_, matches ? 1 : 0);
}

Error Connection::recompute_like_results(
    const std::function<void(const std::string& table, const Error&)>& skip) {
  const ScopedFlag internal(internal_);
  // No client has changed these rows.
  set_capture(nullptr);
  summarize_in(nullptr);
  set_foreign_keys(false);
  sqlite3_db_config(database_, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
  Error error = execute("PRAGMA ignore_check_constraints=ON");
  std::vector<LikeResults> found;
  if (error.ok()) error = error_of(find_like_results(database_, found));
  for (const LikeResults& each : found) {
    if (!error.ok()) break;
    error = execute("BEGIN;" + each.recomputation + "COMMIT");
    if (error.fault != Fault::kStatement) continue;
    skip(each.table, error);
    error = roll_back();
  }
  return error;
}

Error Connection::offer_added_functions(AddedFunctions::Set set) {
  if (set == added_functions_.added()) return {};
  Error error = error_of(added_functions_.remove(database_));
  if (!error.ok() || set == AddedFunctions::Set::kNone) return error;
  error = error_of(added_functions_.add(database_, set, &authorizer_));
  // Another attempt would take the part that exists for an extension's.
  if (!error.ok()) added_functions_.remove(database_);
  return error;
}

void Connection::treat_late_foreign_keys_off(RqliteLatePragma treatment) {
  rqlite_treat_late_pragma(database_, treatment);
}

void Connection::change_account(bool to_local) {
  rqlite_set_local_read(database_, to_local ? 1 : 0);
  meter_->change_account();
  std::swap(random_, other_random_);
}

Error Connection::forget_schema() { return execute("PRAGMA writable_schema=RESET"); }

bool Connection::foreign_keys() const {
  int on = 0;
  sqlite3_db_config(database_, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &on);
  return on != 0;
}

void Connection::set_foreign_keys(bool on) {
  if (on == foreign_keys()) return;
  if (vfs_ == nullptr) return rqlite_set_foreign_keys_of_reader(database_, on ? 1 : 0);
  // It makes SQLite prepare all statements again.
  sqlite3_db_config(database_, SQLITE_DBCONFIG_ENABLE_FKEY, on ? 1 : 0, nullptr);
}

void Connection::allow_shadow_writes(bool allows) {
  // The authorizer refuses all else that the defensive mode prevents.
  sqlite3_db_config(database_, SQLITE_DBCONFIG_DEFENSIVE, allows ? 0 : 1, nullptr);
}

void Connection::interrupt() { sqlite3_interrupt(database_); }

void Connection::watch(std::function<bool()> expired, Nanos at_most) {
  expired_ = std::move(expired);
  int (*const ask)(void*) = [](void* self) {
    return static_cast<Connection*>(self)->expired_() ? 1 : 0;
  };
  sqlite3_progress_handler(database_, watch_steps_, ask, this);
  if (at_most == Nanos::max()) return;
  bell_.at = later(std::chrono::steady_clock::now(), at_most).time_since_epoch().count();
  alarm_.wake();
}

void Connection::end_watch() {
  sqlite3_progress_handler(database_, 0, nullptr, nullptr);
  alarm_.end_limit(bell_);
}

int Connection::limit_values(int bytes_max) {
  return sqlite3_limit(database_, SQLITE_LIMIT_LENGTH, bytes_max);
}

void Connection::end(const char* why) {
  bell_.ended = why;
  interrupt();
  alarm_.wake();
}

Result<std::uint64_t> Connection::number_of(std::string_view sql) {
  const ScopedFlag internal(internal_);
  const std::string what(sql);
  Error error;
  Statement statement = prepare(sql, false, error);
  if (!error.ok() || statement.step(error) != Statement::Step::kRow) {
    return status_of({Fault::kStorage, error.text}, what);
  }
  return static_cast<std::uint64_t>(statement.column(0).integer);
}

std::vector<std::string> Connection::ordinary_columns(std::string_view table, Error& error) {
  std::vector<std::string> names;
  error = for_each_row(fmt::format("PRAGMA table_info({})", sql::quoted_name(table)),
                       [&names](const Statement& row) { names.emplace_back(row.column(1).bytes); });
  return names;
}

std::int64_t Connection::schema_version() {
  const ScopedFlag internal(internal_);
  Error error;
  if (!schema_version_.has_value()) {
    std::string_view sql = "PRAGMA schema_version";
    schema_version_ = prepare(sql, true, error);
    if (!error.ok()) return -1;
  }
  const bool read = schema_version_.step(error) == Statement::Step::kRow;
  const std::int64_t version = read ? schema_version_.column(0).integer : -1;
  schema_version_.reset();
  return version;
}

Error Connection::error_of(int code) {
  if (code == SQLITE_OK) return {};
  Error error = sqlite::error_of(
      database_, code, vfs_ == nullptr ? std::nullopt : std::optional(vfs_->take_trouble()));
  if (meter_) {
    if (Error excess = meter_->take_compile_excess(); !excess.ok()) return excess;
  }
  if (std::string why = authorizer_.take_denial();
      !why.empty() && error.fault == Fault::kStatement) {
    return denied(std::move(why));
  }
  if (const char* why = std::exchange(commit_refusal_, nullptr)) error.text = why;
  if (capture_ == nullptr || capture_->trouble().ok() || error.ok()) return error;
  const Status& why = capture_->trouble();
  return {why.code() == Code::kDiskFull ? Fault::kDiskFull : Fault::kTemporary, why.text()};
}

}  // namespace rqlite::sqlite

#include "storage/execution/writer.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "storage/execution/level_functions.h"

namespace rqlite::execution {

Result<std::unique_ptr<Writer>> Writer::open(const Options& options, const SessionState& state) {
  std::unique_ptr<Writer> writer(
      new Writer(options, std::make_shared<RunningRequest>(options.clock)));
  if (Status status = writer->connect(state); !status.ok()) return status;
  return writer;
}

Status Writer::connect(const SessionState& state) {
  sqlite::Connection::WalPosition position;
  if (connection_) position = connection_->wal_position();
  if (cache_) cache_->clear();
  preflights_.reset();
  // The WAL's index must outlive the old connection for as long as commits are pending.
  std::unique_ptr<sqlite::Connection> old = std::move(connection_);
  if (!pending_.is_active()) old.reset();
  kept_foreign_keys_ = state.foreign_keys;
  growth_ = state.growth;
  own_.reset();
  schema_generation_++;
  Result<std::unique_ptr<sqlite::Connection>> opened =
      sqlite::Connection::open_writer(options_.path, vfs_, false, options_.connection.extensions);
  Status status = opened.status();
  if (status.ok() && settings_.is_of_entry) status = offer_functions_of(settings_.level, **opened);
  if (status.ok()) status = pending_.move_to(**opened);
  if (!status.ok()) {
    pending_.abandon();
    return status;
  }
  connection_ = std::move(*opened);
  connection_->set_wal_position(position);
  connection_->ask_every(options_.watch_steps);
  connection_->enlarge_cache(cache_bytes_);
  connection_->set_time_zone(time_zone_);
  connection_->meter().interrupt_while(must_stop_);
  apply_settings();
  apply_foreign_keys();
  cache_ = std::make_unique<sqlite::StatementCache>();
  connection_->restore_counters(state.counters);
  keep_auto_vacuum(state.auto_vacuum);
  connection_->set_capture(options_.capture);
  connection_->count_rows(table_writes_);
  summarize(summarizes_);
  return {};
}

void Writer::keep_auto_vacuum(std::optional<std::uint8_t> mode) {
  kept_auto_vacuum_ = mode;
  connection_->set_next_auto_vacuum(mode);
}

void Writer::summarize(bool on) {
  summarizes_ = on;
  connection_->summarize_in(on ? &summary_ : nullptr);
}

void Writer::close() {
  pending_.abandon();
  preflights_.reset();
  cache_->clear();
  connection_.reset();
}

Status Writer::reopen(const SessionState& state) {
  // The new files may have entries that this writer has not seen.
  foreign_keys_pragma_at_ = UINT64_MAX;
  return connect(state);
}

Status Writer::recompute_like_results() {
  const Mark before = now();
  Status status = offer_functions_of(command::kNinthLevel, *connection_);
  const auto skip = [](const std::string& table, const sqlite::Error& why) {
    warn("store",
         "LIKE and GLOB now match BLOBs, but the indexes and generated columns of the table {} "
         "keep their old results: {}. Copy its rows into a new table",
         table, why.text);
  };
  if (status.ok()) {
    status = sqlite::status_of(connection_->recompute_like_results(skip), "compute LIKE again");
  }
  if (const Status connected = connect(before.state); !connected.ok()) {
    return {Code::kFailed, connected.text()};
  }
  restore(before);
  return status;
}

Status Writer::reconnect() {
  const Mark before = now();
  RETURN_IF_ERROR(connect(before.state));
  restore(before);
  return {};
}

Result<Writer*> Writer::for_preflights() {
  if (!preflights_ || !preflights_->is_open() || preflights_->has_failed_read()) {
    preflights_.reset(new Writer(
        {.path = options_.path, .connection = options_.connection, .clock = options_.clock},
        running_));
    preflights_->told_of_foreign_keys_ = true;
    preflights_->cache_bytes_ = cache_bytes_;
    preflights_->set_watcher(watcher_);
    RETURN_IF_ERROR(preflights_->connect(state()));
  }
  preflights_->kept_foreign_keys_ = kept_foreign_keys_;
  preflights_->growth_ = growth_;
  preflights_->set_time_zone(time_zone_);
  preflights_->keep_auto_vacuum(kept_auto_vacuum_);
  preflights_->connection_->restore_counters(connection_->counters());
  preflights_->apply_settings();
  preflights_->apply_foreign_keys();
  return preflights_.get();
}

void Writer::set_cache_bytes(std::uint64_t bytes) {
  // Enough for the few thousand rows that a job deletes at once.
  constexpr std::uint64_t kJournalBytesMax = 8 << 20;
  cache_bytes_ = bytes;
  vfs_.keep_journal_in_memory(std::min(bytes / 2, kJournalBytesMax));
  if (connection_) connection_->enlarge_cache(bytes);
  if (preflights_) preflights_->set_cache_bytes(bytes);
}

void Writer::set_watcher(sqlite::FileWatcher* watcher) {
  watcher_ = watcher;
  vfs_.set_watcher(watcher);
  if (preflights_) preflights_->set_watcher(watcher);
}

Writer::Settings Writer::settings_of(const command::Header& entry) const {
  if (!command::entries_set_foreign_keys(entry.level))
    return {command::kFirstLevel, options_.connection.foreign_keys, true};
  return {entry.level, entry.foreign_keys, true};
}

void Writer::apply_foreign_keys() {
  const bool shared = shared_foreign_keys();
  connection_->set_foreign_keys(own_ ? own_->foreign_keys.value_or(shared) : shared);
}

void Writer::keep_foreign_keys() {
  if (own_) return;
  kept_foreign_keys_ = connection_->foreign_keys();
  if (command::restart_ends_foreign_keys_off(level()) &&
      kept_foreign_keys_ == settings_.foreign_keys) {
    kept_foreign_keys_.reset();
  }
}

void Writer::apply_settings() {
  connection_->limit_temporary_data(own_ && own_->limits_commits);
  sqlite::Authorizer::Rules& rules = connection_->authorizer().rules();
  rules.guards_transaction = own_ && own_->is_guarded;
  rules.hides_layout = command::hides_file_layout(settings_.level);
  rules.judges_by_name = !command::judges_tables_by_kind(settings_.level);
  rules.has_fifth_level_rights = command::allows_harmless_statements(settings_.level);
  rules.trusts_date_functions = command::trusts_date_functions(settings_.level);
  rules.ignores_idle_definitions = command::keeps_unchanged_schema(settings_.level);
  rules.shared_foreign_keys = shared_foreign_keys();
  connection_->hide_history(command::hides_connection_history(settings_.level));
  connection_->hide_known_views(command::hides_known_views(settings_.level));
  connection_->give_extensions_new_bytes(command::extensions_draw_new_bytes(settings_.level));
  connection_->allow_alter_column(command::has_alter_column(settings_.level));
  connection_->treat_late_foreign_keys_off(treatment_of_late_pragma());
}

RqliteLatePragma Writer::treatment_of_late_pragma() const {
  if (!own_ || !own_->is_native || !command::honors_late_foreign_keys_off(level()))
    return kRqliteIgnoreLatePragma;
  return command::native_drops_keep_children(level()) && !shared_foreign_keys()
             ? kRqliteAssumeLatePragma
             : kRqliteHonorLatePragma;
}

Status Writer::set_up_for(const command::Header& entry) {
  const Settings wanted = settings_of(entry);
  if (wanted == settings_) return {};
  RETURN_IF_ERROR(offer_functions_of(wanted.level, *connection_));
  settings_ = wanted;
  apply_settings();
  apply_foreign_keys();
  cache_->forget_prepared();  // what may be prepared has changed
  if (settings_.foreign_keys == options_.connection.foreign_keys || told_of_foreign_keys_)
    return {};
  told_of_foreign_keys_ = true;
  log("store",
      "foreign keys are {}enforced, as the leader's flag -fk says; this node's is different",
      settings_.foreign_keys ? "" : "not ");
  return {};
}

void Writer::set_time_zone(const TimeZone& zone) {
  time_zone_ = zone;
  if (connection_) connection_->set_time_zone(zone);
}

void Writer::begin_entry(const command::Header& entry) {
  entry_ = entry;
  entry_rewritten_bytes_ = 0;
  vfs_.set_time(entry.unix_milliseconds);
  connection_->seed(entry.seed);
}

void Writer::set_moment(std::int64_t unix_milliseconds, std::uint64_t seed) {
  // Below level 5, the entry loses its other fields here, so a transaction counts no growth.
  command::Header entry = command::counts_replayed_growth(level()) ? entry_ : command::Header();
  entry.unix_milliseconds = unix_milliseconds;
  entry.seed = seed;
  begin_entry(entry);
}

void Writer::begin_own_session(const command::Session& session, command::RequestFlags flags) {
  own_ = {connection_->counters(), session.foreign_keys, flags.replayed,
          flags.keeps_session && !flags.is_all_or_nothing, flags.native};
  connection_->restore_counters({session.last_insert_rowid, session.changes, 0});
  apply_settings();
  apply_foreign_keys();
}

void Writer::end_own_session() {
  if (!own_) return;
  connection_->restore_counters(own_->shared);
  own_.reset();
  apply_settings();
}

sqlite::Error Writer::save_own_session(std::string& to) {
  command::Session session{connection_->last_insert_rowid(), connection_->changes()};
  if ((own_ && own_->foreign_keys) ||
      connection_->authorizer().settings().has_set("foreign_keys")) {
    session.foreign_keys = connection_->foreign_keys();
  }
  std::optional<std::string> setup;
  sqlite::Error error = connection_->save_setup(setup);
  to = command::kLostSession;
  if (!setup) return error;
  session.setup = *std::move(setup);
  to = command::to_text(session);
  return {};
}

sqlite::Budget Writer::budget_for(std::size_t request_bytes) const {
  sqlite::Budget budget = entry_.budget;
  if (entry_.growth && growth_ > *entry_.growth) {
    budget.share_disk(static_cast<std::uint64_t>(growth_ - *entry_.growth), request_bytes);
  }
  return budget;
}

void Writer::begin_request(const sqlite::Budget& budget, std::int64_t unix_milliseconds) {
  if (!own_) apply_foreign_keys();
  const bool has_own_time = unix_milliseconds != 0 && command::uses_acceptance_time(level());
  vfs_.set_time(has_own_time ? unix_milliseconds : entry_.unix_milliseconds);
  connection_->meter().start(budget);
  if (has_first_steps()) {
    connection_->meter().begin_first_attempt(entry_.first_steps,
                                             command::has_strict_first_attempts(level()));
  }
  rewritten_bytes_before_ = entry_.is_tentative ? entry_rewritten_bytes_ : 0;
  connection_->meter().set_rewritten_bytes(rewritten_bytes_before_);
  if (connection_->is_autocommit() || entry_.is_open) commits_before_ = commits();
  counters_before_ = connection_->counters();
  random_before_ = connection_->random();
  summary_.rows = 0;
  summary_.dropped_rows = 0;
  summary_.has_written = false;
  has_changed_rows_ = true;
  summary_.last_rowid = 0;
  summary_.tables.clear();
  summary_.ids.clear();
}

bool Writer::has_changed_nothing(bool has_error) {
  if (connection_->is_autocommit()) return commits() == commits_before_;
  // The requests of a group share their pages, but can change only rows.
  return has_error ? !summary_.has_written : !has_changed_rows_ && summary_.rows == 0;
}

void Writer::count_changes() {
  // Unlike the summary, this counts the rows of SQLite's own tables, too.
  has_changed_rows_ = connection_->counters().total_changes != counters_before_.total_changes;
  const sqlite::Meter& meter = connection_->meter();
  const std::int64_t rewritten = meter.rewritten_bytes() - rewritten_bytes_before_;
  // The other half is for a journal, which ends with its request.
  entry_rewritten_bytes_ += rewritten / 2;
  written_bytes_max_ += meter.disk_bytes_peak() + static_cast<std::uint64_t>(rewritten);
  const std::int64_t growth = meter.growth();
  // A row counts for the WAL and for the main file, and its deletion frees only the latter.
  if (entry_.growth) growth_ += growth < 0 ? growth / 2 : growth;
}

void Writer::abort_request() {
  // Only some members have counted the pages of that statement, so all assume the worst.
  entry_rewritten_bytes_ = INT64_MAX / 4;
  connection_->restore_counters(counters_before_);
  // Later requests must not repeat the numbers of statements that are stored.
  connection_->seed(~sqlite::EntryRandom(random_before_).next());
}

SessionState Writer::state() const {
  return {connection_->counters(), kept_foreign_keys_, growth_, kept_auto_vacuum_};
}

sqlite::Error Writer::commit() {
  vfs_.gather_frames(true);
  sqlite::Error error = connection_->commit();
  vfs_.gather_frames(false);
  return error;
}

Status Writer::publish() {
  // A statement that went on after a failed read may have done something else on other members.
  const Status status = vfs_.has_failed_read()
                            ? Status(Code::kFailed, "read the database: disk I/O error")
                            : pending_.publish();
  if (!status.ok()) close();
  return status;
}

Writer::Mark Writer::now() const {
  return {state(),    connection_->random(), entry_, connection_->meter().state(),
          captured(), entry_rewritten_bytes_};
}

Result<Writer::Mark> Writer::mark() {
  const Status status = pending_.set_undo_point(budget().disk_bytes);
  if (status.ok()) return now();
  close();
  return status;
}

void Writer::restore(const Mark& mark) {
  connection_->set_random(mark.random);
  // A group that fell apart may have gone on to other entries.
  entry_ = mark.entry;
  entry_rewritten_bytes_ = mark.entry_rewritten_bytes;
  vfs_.set_time(entry_.unix_milliseconds);
  kept_foreign_keys_ = mark.state.foreign_keys;
  growth_ = mark.state.growth;
  keep_auto_vacuum(mark.state.auto_vacuum);
  own_.reset();
  connection_->restore_counters(mark.state.counters);
  connection_->meter().restore(mark.meter);
}

Status Writer::put_back(const Mark& mark) {
  // A full disk may have ended the transaction already.
  RETURN_IF_ERROR(sqlite::status_of(connection_->roll_back(), "roll back"));
  forget_captured_after(mark.captured);
  restore(mark);
  // Virtual tables keep what they have committed in memory.
  if (pending_.undo() || connection_->session_changed()) RETURN_IF_ERROR(reconnect());
  connection_->cut_wal();
  apply_settings();
  return plan_afresh();
}

Status Writer::end_request() {
  if (command::keeps_auto_vacuum(level())) kept_auto_vacuum_ = connection_->next_auto_vacuum();
  end_own_session();
  if (connection_->session_changed()) {
    // A new connection reads the whole schema, and makes each reader do so.
    if (!command::keeps_unchanged_schema(level()) || !connection_->undo_usual_settings())
      return reconnect();
    cache_->forget_prepared();
    connection_->enlarge_cache(cache_bytes_);
    apply_settings();
    apply_foreign_keys();
  }
  return plan_afresh();
}

Status Writer::plan_afresh() {
  if (!connection_->authorizer().take_schema_changed()) return {};
  schema_generation_++;
  preflights_.reset();
  return sqlite::status_of(connection_->forget_schema(), "read the schema");
}

}  // namespace rqlite::execution

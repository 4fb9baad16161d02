#include "storage/execution/writer.h"

#include <utility>

#include "common/base/log.h"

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
  dry_runs_.reset();
  connection_.reset();
  kept_foreign_keys_ = state.foreign_keys;
  own_.reset();
  schema_generation_++;
  Result<std::unique_ptr<sqlite::Connection>> opened =
      sqlite::Connection::open_writer(options_.path, vfs_, false, options_.connection.extensions);
  if (!opened.ok()) return opened.error();
  connection_ = std::move(*opened);
  connection_->set_wal_position(position);
  connection_->ask_every(options_.watch_steps);
  connection_->meter().interrupt_while(running_->is_interrupted());
  apply_settings();
  cache_ = std::make_unique<sqlite::StatementCache>();
  connection_->restore_counters(state.counters);
  connection_->set_capture(options_.capture);
  connection_->count_rows(table_writes_);
  return {};
}

void Writer::close() {
  dry_runs_.reset();
  cache_->clear();
  connection_.reset();
}

Status Writer::reconnect() {
  const Mark now = mark();
  RETURN_IF_ERROR(connect(now.state));
  restore(now);
  return {};
}

Result<Writer*> Writer::for_dry_runs() {
  if (!dry_runs_ || dry_runs_->connection_ == nullptr) {
    dry_runs_.reset(new Writer(
        {.path = options_.path, .connection = options_.connection, .clock = options_.clock},
        running_));
    dry_runs_->told_of_foreign_keys_ = true;
    dry_runs_->set_watcher(watcher_);
    RETURN_IF_ERROR(dry_runs_->connect(state()));
  }
  dry_runs_->kept_foreign_keys_ = kept_foreign_keys_;
  dry_runs_->connection_->restore_counters(connection_->counters());
  dry_runs_->apply_settings();
  return dry_runs_.get();
}

void Writer::set_watcher(sqlite::FileWatcher* watcher) {
  watcher_ = watcher;
  vfs_.set_watcher(watcher);
  if (dry_runs_) dry_runs_->set_watcher(watcher);
}

Writer::Settings Writer::settings_of(const command::Header& entry) const {
  if (entry.level < command::kSecondLevel)
    return {command::kFirstLevel, options_.connection.foreign_keys};
  return {entry.level, entry.foreign_keys};
}

void Writer::apply_settings() {
  const bool shared = kept_foreign_keys_.value_or(settings_.foreign_keys);
  connection_->set_foreign_keys(own_ ? own_->foreign_keys.value_or(shared) : shared);
  connection_->guard_transaction(own_ && own_->is_guarded);
  connection_->limit_temporary_data(own_ && own_->is_kept);
  connection_->hide_layout(settings_.level >= command::kSecondLevel);
  connection_->judge_by_name(settings_.level < command::kFourthLevel);
  connection_->hide_history(settings_.level >= command::kFourthLevel);
}

void Writer::set_up_for(const command::Header& entry) {
  if (is_set_up_for(entry)) return;
  settings_ = settings_of(entry);
  apply_settings();
  cache_->forget_prepared();  // what may be prepared has changed
  if (settings_.foreign_keys == options_.connection.foreign_keys || told_of_foreign_keys_) return;
  told_of_foreign_keys_ = true;
  log("store",
      "foreign keys are {}enforced, as the leader's flag -fk says; this node's is different",
      settings_.foreign_keys ? "" : "not ");
}

void Writer::begin_entry(const command::Header& entry) {
  entry_ = entry;
  vfs_.set_time(entry.unix_milliseconds);
  connection_->seed(entry.seed);
}

void Writer::begin_own_session(const command::Session& session, command::RequestFlags flags) {
  if (own_) return;
  own_ = {connection_->counters(), session.foreign_keys, flags.replayed, flags.keeps_session};
  connection_->restore_counters({session.last_insert_rowid, session.changes, 0});
  apply_settings();
}

void Writer::end_own_session() {
  if (!own_) return;
  connection_->restore_counters(own_->shared);
  own_.reset();
  apply_settings();
}

sqlite::Error Writer::save_own_session(std::string& to) {
  command::Session session{connection_->last_insert_rowid(), connection_->changes()};
  if ((own_ && own_->foreign_keys) || connection_->has_set("foreign_keys")) {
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

void Writer::begin_request(const sqlite::Budget& budget) {
  connection_->meter().start(budget);
  counters_before_ = connection_->counters();
  random_before_ = connection_->random();
}

void Writer::abort_request() {
  connection_->restore_counters(counters_before_);
  // Later requests must not repeat the numbers of statements that are stored.
  connection_->seed(~sqlite::EntryRandom(random_before_).next());
}

bool Writer::foreign_keys() const { return connection_->foreign_keys(); }

SessionState Writer::state() const { return {connection_->counters(), kept_foreign_keys_}; }

Writer::Mark Writer::mark() const {
  return {state(), connection_->random(),        entry_,
          own_,    connection_->meter().state(), connection_->session_changes()};
}

void Writer::restore(const Mark& mark) {
  connection_->set_random(mark.random);
  // A group that fell apart may have gone on to other entries.
  entry_ = mark.entry;
  vfs_.set_time(entry_.unix_milliseconds);
  kept_foreign_keys_ = mark.state.foreign_keys;
  own_ = mark.own;
  connection_->restore_counters(mark.state.counters);
  connection_->meter().restore(mark.meter);
}

Status Writer::go_back(const Mark& mark) {
  connection_->cut_wal();
  restore(mark);
  const sqlite::Connection::SessionChanges changes = connection_->session_changes();
  if (changes == mark.session_changes) return {};
  if (mark.session_changes == sqlite::Connection::SessionChanges()) {
    RETURN_IF_ERROR(reconnect());
    apply_settings();
    return {};
  }
  // The rollback has emptied a temporary database that is new.
  if (connection_->undo_settings(mark.session_changes)) return {};
  return {Code::kFailed, "a PRAGMA of the request cannot be undone"};
}

Status Writer::put_back(const Mark& mark) {
  RETURN_IF_ERROR(go_back(mark));
  apply_settings();
  return plan_afresh();
}

Status Writer::end_request() {
  end_own_session();
  return connection_->session_changed() ? reconnect() : plan_afresh();
}

Status Writer::plan_afresh() {
  if (!connection_->take_schema_changed()) return {};
  schema_generation_++;
  dry_runs_.reset();
  return sqlite::status_of(connection_->forget_schema(), "read the schema");
}

}  // namespace rqlite::execution

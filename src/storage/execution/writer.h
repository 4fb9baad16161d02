#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/time_zone.h"
#include "storage/command/command.h"
#include "storage/execution/database_counts.h"
#include "storage/execution/running_request.h"
#include "storage/execution/slow_log.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/pending_commits.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

// The state of the writing connection on which a statement's effect depends, besides the database.
// It is replicated: a node that starts from a snapshot gets the same state.
struct SessionState {
  sqlite::ChangeCounters counters;
  // Set by a client's PRAGMA foreign_keys; nullopt: the entry decides.
  std::optional<bool> foreign_keys;
  // The disk space that all requests have added; see sqlite::Meter::growth(). The leader measures
  // the free space before earlier entries are applied, so members take their growth off the budget.
  std::int64_t growth = 0;
  // From level 5 on: set by a client's PRAGMA auto_vacuum, for the VACUUM of a later request.
  std::optional<std::uint8_t> auto_vacuum = std::nullopt;

  friend bool operator==(const SessionState&, const SessionState&) = default;
};

// The only writing connection, with its clock, its statements and its session. Settings and
// temporary tables last only for the request that made them. So a statement's effect depends only
// on the database, the session state, the time zone and the entry, on every replica. Work that only
// one member does must use for_preflights().
//
// Threads: one at a time, except for counts(), table_writes() and running().
class Writer {
 public:
  struct Options {
    std::string path;  // of the main file
    // Its `foreign_keys` decides for entries of the first level.
    sqlite::ConnectionSettings connection = {};
    SlowLog slow_log = {};
    sqlite::ChangeCapture* capture = nullptr;  // collects the changed rows; null: nobody wants them
    int watch_steps = sqlite::Connection::kWatchSteps;  // see Connection::ask_every()
    const Clock& clock = system_clock();                // measures how long statements take
  };

  static Result<std::unique_ptr<Writer>> open(const Options& options, const SessionState& state);

  // close() closes the connection, so that the files can be replaced. reopen() opens it again with
  // `state` as its session. Precondition: no transaction is open. Call nothing else in between.
  void close();
  Status reopen(const SessionState& state);
  // Whether it has a connection. Some errors of this node close it.
  [[nodiscard]] bool is_open() const { return connection_ != nullptr; }

  // Replaces the connection by a new one, which no later entry can tell from the old one.
  // Precondition: no transaction is open.
  Status reconnect();

  // Brings the stored results of LIKE and GLOB up to command::like_matches_blobs(), which takes as
  // long as building their indexes. After an error other than kFailed, call it again.
  // Precondition: no transaction is open, and no commits are held.
  Status recompute_like_results();

  // A writer with a connection of its own to the same database, and with the same session state.
  // Its caller must roll back all changes, and must not keep it while this one writes.
  Result<Writer*> for_preflights();

  // Makes the settings of the connection those of an entry. An error changes nothing.
  // Precondition: no transaction is open.
  Status set_up_for(const command::Header& entry);
  // Whether they are already.
  [[nodiscard]] bool is_set_up_for(const command::Header& entry) const {
    return settings_of(entry) == settings_;
  }
  // The zone of 'localtime' and 'utc' for the entries that follow; at first UTC.
  void set_time_zone(const TimeZone& zone);
  [[nodiscard]] const TimeZone& time_zone() const { return time_zone_; }
  // Starts an entry, which sets SQL's current time and the seed of its random numbers.
  // Precondition: is_set_up_for() it.
  void begin_entry(const command::Header& entry);
  // Replaces both for a statement of a transaction.
  void set_moment(std::int64_t unix_milliseconds, std::uint64_t seed);
  // The budget of the entry.
  [[nodiscard]] const sqlite::Budget& budget() const { return entry_.budget; }
  // Its index; 0 if it is not in the log.
  [[nodiscard]] std::uint64_t index() const { return entry_.index; }
  // The cluster's level at that entry.
  [[nodiscard]] std::uint32_t level() const { return settings_.level; }

  [[nodiscard]] sqlite::Connection& connection() { return *connection_; }
  [[nodiscard]] sqlite::StatementCache& cache() { return *cache_; }
  [[nodiscard]] sqlite::ChangeCapture* capture() { return options_.capture; }
  // The size of what it has collected, and a way to drop what came after that.
  [[nodiscard]] std::size_t captured() const {
    return options_.capture == nullptr ? 0 : options_.capture->size();
  }
  void forget_captured_after(std::size_t size) {
    if (options_.capture != nullptr) options_.capture->forget_after(size);
  }
  [[nodiscard]] const SlowLog& slow_log() const { return options_.slow_log; }
  [[nodiscard]] const Clock& clock() const { return options_.clock; }
  // Whether foreign keys are enforced for requests that do not choose themselves. The connection
  // keeps the setting of the last request, because each change makes it prepare all statements.
  [[nodiscard]] bool shared_foreign_keys() const {
    return kept_foreign_keys_.value_or(settings_.foreign_keys);
  }

  // Gives the request that runs next a session of its own, until end_own_session() or
  // end_request(). The statements of a replayed one cannot begin or end a transaction. The caller
  // runs the session's setup.
  void begin_own_session(const command::Session& session, command::RequestFlags flags);
  void end_own_session();
  // Sets `to` to that session as it is now, as text, or to kLostSession. Precondition: no
  // transaction is open.
  sqlite::Error save_own_session(std::string& to);

  // The budget of the entry's next request, which has this size.
  [[nodiscard]] sqlite::Budget budget_for(std::size_t request_bytes) const;
  // Holds the request that runs next to `budget`. From level 4 on, its current time is
  // `unix_milliseconds`; 0: that of its entry.
  void begin_request(const sqlite::Budget& budget, std::int64_t unix_milliseconds);
  // Call when it has exceeded that. From then on, the session is the same whether or not the last
  // statement has run: its counters are those from before the request.
  void abort_request();
  // Call once it has stored all that it will, and before its own session ends.
  void count_changes();
  // See command::Header::is_tentative. Whether the entry ends before its next request, and whether
  // it ends before the one that has just run, which put_back() must then undo.
  [[nodiscard]] bool defers_entry() const {
    return entry_.spare_bytes &&
           std::cmp_greater(growth_ - entry_.growth.value_or(growth_), *entry_.spare_bytes);
  }
  [[nodiscard]] bool defers_request() const {
    return is_long_request() ||
           (entry_.is_tentative && connection_->meter().exceeded() == sqlite::Meter::Limit::kDisk);
  }
  // Whether that request has exceeded the entry's first steps.
  [[nodiscard]] bool is_long_request() const {
    return connection_->meter().exceeded() == sqlite::Meter::Limit::kSteps && has_first_steps();
  }
  // The worst case for all that this writer has added to the WAL or changed in its cache.
  [[nodiscard]] std::uint64_t written_bytes_max() const { return written_bytes_max_; }
  [[nodiscard]] RunningRequest& running() { return *running_; }

  // Lets the page cache grow to `bytes`, on all later connections too, and frees what is beyond.
  // See sqlite::Connection::enlarge_cache(). The sqlite::StatementJournal gets a buffer to match.
  void set_cache_bytes(std::uint64_t bytes);

  // A number that grows whenever the schema or its statistics may have changed.
  [[nodiscard]] std::uint64_t schema_generation() const { return schema_generation_; }
  // See sqlite::EntryVfs.
  void set_watcher(sqlite::FileWatcher* watcher);
  // Statements fail while `condition` holds, also within a step that takes long. Null ends that.
  void stop_while(const std::function<bool()>& condition) {
    stops_ = condition;
    vfs_.refuse_writes_while(condition);
  }
  // If so, long statements are interrupted, publish() fails, and this writer is of no more use.
  [[nodiscard]] bool has_failed_read() const { return vfs_.has_failed_read(); }

  // The state between two requests.
  struct Mark {
    SessionState state;
    sqlite::EntryRandom random;
    command::Header entry;
    sqlite::Meter::State meter;
    std::size_t captured;
    std::int64_t entry_rewritten_bytes;
  };
  // Commits the open transaction. After an error, only put_back() may follow.
  sqlite::Error commit();
  // Other connections see the commits from here on only after publish().
  Status hold_commits() { return pending_.begin(*connection_); }
  Status publish();
  // put_back() undoes all that followed the last mark(): the open transaction, commits, and changes
  // of the session. Precondition: commits are held.
  Result<Mark> mark();
  Status put_back(const Mark& mark);
  // The pages that this writer has added to the WAL since the last mark().
  [[nodiscard]] std::vector<std::uint32_t> written_pages() const {
    return pending_.written_pages();
  }
  // At least the bytes that the open transaction adds to the WAL. Precondition: commits are held.
  [[nodiscard]] std::uint64_t uncommitted_bytes() const { return pending_.uncommitted_bytes(); }
  // Call between two statements outside of a transaction, so that a request with many commits does
  // not fill the disk. After an error, only put_back() may follow.
  sqlite::Error compact_wal() { return pending_.compact(budget().disk_bytes); }

  [[nodiscard]] SessionState state() const;

  // Keeps the current PRAGMA foreign_keys beyond this request, unless it has a session of its own.
  void keep_foreign_keys();
  // Call whenever a request sets that PRAGMA, also to the value that it has.
  void note_foreign_keys_pragma() {
    if (!own_) foreign_keys_pragma_at_ = entry_.index;
  }
  // Whether a client has switched foreign keys off for all requests, and no entry after `index` has
  // done so again. It is not replicated: a writer knows only the entries that it has applied.
  [[nodiscard]] bool has_foreign_keys_off_since(std::uint64_t index) const {
    return kept_foreign_keys_ == false && foreign_keys_pragma_at_ <= index;
  }

  // Ends a request. If it has changed the session, undoes that, mostly by a new connection.
  // Precondition: no transaction is open.
  Status end_request();

  // The counts of requests that ran, and were committed if they changed anything.
  void count(const DatabaseCounts& counts) noexcept { tally_.add(counts); }
  [[nodiscard]] DatabaseCounts counts() const noexcept { return tally_.read(); }
  [[nodiscard]] sqlite::TableWrites& table_writes() { return table_writes_; }
  // Whether summary() has what the last request has written. Precondition: is_open().
  void summarize(bool on);
  // Takes effect with the next summarize(true).
  void watch_rows(const sqlite::RowWatcher& watcher) { summary_.watcher = watcher; }
  [[nodiscard]] const sqlite::WriteSummary& summary() const { return summary_; }
  // Counts the transactions that have written a page, while it is open.
  [[nodiscard]] std::uint64_t commits() {
    return is_open() ? connection_->wal_position().commits : 0;
  }
  // Whether the request that has just ended has changed nothing.
  [[nodiscard]] bool has_changed_nothing(bool has_error);
  // The request has failed in its group, and is rolled back.
  void note_rollback() { summary_.has_written = false; }

 private:
  // What an entry decides about its statements, beside its requests. The same on every member.
  struct Settings {
    std::uint32_t level = command::kFirstLevel;
    bool foreign_keys = false;
    // Until the first entry, SQL has all functions: each change makes SQLite read the schema again.
    bool is_of_entry = false;

    friend bool operator==(const Settings&, const Settings&) = default;
  };

  struct OwnSession {
    sqlite::ChangeCounters shared;  // to go back to
    std::optional<bool> foreign_keys;
    bool is_guarded = false;
    bool limits_commits = false;
    bool is_native = false;
  };

  Writer(Options options, std::shared_ptr<RunningRequest> running)
      : options_(std::move(options)),
        running_(std::move(running)),
        vfs_(options_.connection.base_vfs) {
    vfs_.leave_read_marks();
  }
  [[nodiscard]] Settings settings_of(const command::Header& entry) const;
  // Whether the entry's first steps are fewer than those of the request's budget.
  [[nodiscard]] bool has_first_steps() const {
    const std::uint64_t steps = connection_->meter().budget().steps;
    return entry_.first_steps != 0 && (steps == 0 || entry_.first_steps < steps);
  }
  // Leaves out the functions, whose change can fail, and foreign keys.
  void apply_settings();
  void apply_foreign_keys();
  [[nodiscard]] RqliteLatePragma treatment_of_late_pragma() const;
  Status connect(const SessionState& state);
  void keep_auto_vacuum(std::optional<std::uint8_t> mode);
  [[nodiscard]] Mark now() const;
  void restore(const Mark& mark);
  // After a schema change: makes the next request plan as on a member that has just started.
  Status plan_afresh();

  const Options options_;
  const std::shared_ptr<RunningRequest> running_;  // shared with `preflights_`
  sqlite::EntryVfs vfs_;
  std::function<bool()> stops_;
  const std::function<bool()> must_stop_ = [this] {
    return running_->is_interrupted() || vfs_.has_failed_read() || (stops_ && stops_());
  };
  sqlite::FileWatcher* watcher_ = nullptr;
  sqlite::PendingCommits pending_;
  std::unique_ptr<sqlite::Connection> connection_;
  std::unique_ptr<sqlite::StatementCache> cache_;
  Settings settings_{command::kFirstLevel, options_.connection.foreign_keys};
  bool told_of_foreign_keys_ = false;
  TimeZone time_zone_;
  command::Header entry_;  // the current one
  std::int64_t entry_rewritten_bytes_ =
      0;  // the meter's count for its requests, if it is tentative
  std::uint64_t written_bytes_max_ = 0;
  // When the current request began.
  std::uint64_t commits_before_ = 0;
  std::int64_t rewritten_bytes_before_ = 0;
  sqlite::ChangeCounters counters_before_;
  sqlite::EntryRandom random_before_;
  std::optional<bool> kept_foreign_keys_;
  // The last entry that has set PRAGMA foreign_keys; 0 if this writer has applied none.
  std::uint64_t foreign_keys_pragma_at_ = 0;
  std::optional<std::uint8_t> kept_auto_vacuum_;
  std::int64_t growth_ = 0;
  std::optional<OwnSession> own_;
  std::uint64_t schema_generation_ = 0;
  std::uint64_t cache_bytes_ = 0;
  DatabaseTally tally_;
  sqlite::TableWrites table_writes_;
  bool has_changed_rows_ = true;  // the last request; true until count_changes() knows better
  sqlite::WriteSummary summary_;
  bool summarizes_ = false;
  std::unique_ptr<Writer> preflights_;  // null until the next one after a change of the schema
};

}  // namespace rqlite::execution

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/time_zone.h"
#include "storage/sqlite/alarm_thread.h"
#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/changes/change_capture.h"
#include "storage/sqlite/changes/change_counts.h"
#include "storage/sqlite/changes/table_writes.h"
#include "storage/sqlite/changes/write_summary.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/extensions.h"
#include "storage/sqlite/files/branch_vfs.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/functions/added_functions.h"
#include "storage/sqlite/meter.h"
#include "storage/sqlite/randomness.h"
#include "storage/sqlite/rights/authorizer.h"
#include "storage/sqlite/rights/user_limits.h"
#include "storage/sqlite/statement.h"

struct sqlite3;

namespace rqlite::sqlite {

// What a connection remembers of the changes made through it. SQL statements and clients' results
// show these values, so a connection that replaces another one takes them over.
struct ChangeCounters {
  std::int64_t last_insert_rowid = 0;
  std::int64_t changes = 0;        // rows changed by the last statement that could change any
  std::int64_t total_changes = 0;  // rows changed by all statements

  friend bool operator==(const ChangeCounters&, const ChangeCounters&) = default;
};

// The node's settings for all its connections to one database.
struct ConnectionSettings {
  // Whether foreign keys are enforced, as the flag -fk says. The leader's value is in each log
  // entry and decides for its statements on all members. A client's PRAGMA foreign_keys replaces
  // it, which is replicated state.
  bool foreign_keys = false;
  // Loaded by every connection that runs clients' SQL. All members need the same.
  Extensions extensions = {};
  const char* base_vfs = nullptr;  // SQLite's; null: the system's
};

// A connection to the database file, configured for the server: WAL mode, no syncs and no automatic
// checkpoints, and forbidden statements are refused. One thread at a time.
class Connection {
 public:
  // Opens a connection that writes or checkpoints. It takes the time from `vfs` and all randomness
  // from seed(). Creates the file if there is none. `vfs` must outlive the connection.
  static Result<std::unique_ptr<Connection>> open_writer(const std::string& path, EntryVfs& vfs,
                                                         bool foreign_keys,
                                                         const Extensions& extensions = {});

  // Opens a read-only connection. `base_vfs` as in EntryVfs.
  static Result<std::unique_ptr<Connection>> open_reader(const std::string& path, bool foreign_keys,
                                                         const char* base_vfs = nullptr,
                                                         const Extensions& extensions = {},
                                                         Alarm& alarm = AlarmThread::instance());

  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Prepares the first statement of `sql` and advances `sql` past it. For an empty statement, the
  // result has no value. `reused` hints that the statement will run many times.
  Statement prepare(std::string_view& sql, bool reused, Error& error);

  // Makes the connection notice schema changes by others. Otherwise it only does so when a
  // statement that reads a table runs. Call before preparing a statement that
  // is_answered_when_prepared().
  Error refresh_schema();

  // Runs all of `sql`, which must come from the server and not from a client.
  Error execute(std::string_view sql);
  // The same for one query, with each of its rows.
  Error for_each_row(std::string_view sql, const std::function<void(const Statement&)>& visit);
  // The same for a single statement that runs often, and therefore stays prepared. `sql` must be a
  // constant.
  Error execute_prepared(std::string_view sql);

  // Commits the open transaction. After an error it is not committed, except perhaps after
  // kStorage.
  Error commit();
  // A number that grows with each commit that writes something.
  [[nodiscard]] std::uint32_t commits() const;
  // Writes the changes of the open transaction to the WAL, as its commit would.
  Error write_out();
  // Rolls back the open transaction, if there is one, even if a late interrupt arrives.
  Error roll_back();

  // Whether no transaction is open.
  [[nodiscard]] bool is_autocommit() const { return *fields_.is_autocommit != 0; }
  [[nodiscard]] std::string path() const;  // of the main file
  // Whether the open transaction has begun to write to the database.
  [[nodiscard]] bool has_written() const;
  [[nodiscard]] int open_savepoints() const;
  // Whether there are foreign key violations that would make the commit fail.
  [[nodiscard]] bool has_deferred_violations() const;
  // Whether it would fail because rows refer to a table that was dropped after a late PRAGMA
  // foreign_keys. False after an error, so only the commit itself may decide what members store.
  [[nodiscard]] bool has_orphans() const;

  // Sets the limit of the page cache to `bytes`, or to its usual size if that is more. No statement
  // can tell.
  void enlarge_cache(std::uint64_t bytes);
  // How many pages it has read from the files since the last call.
  int take_cache_misses();
  // The pages that the open transaction has changed and not written yet.
  struct DirtyPages {
    int count = 0;
    int count_max = 0;  // the size of the cache
  };
  [[nodiscard]] DirtyPages dirty_pages() const;

  [[nodiscard]] ChangeCounters counters() const;
  // The counters after the last change; cheaper than counters().
  [[nodiscard]] std::int64_t last_insert_rowid() const { return *fields_.last_insert_rowid; }
  [[nodiscard]] std::int64_t changes() const { return *fields_.changes; }
  void set_last_insert_rowid(std::int64_t rowid);
  // Sets what counters() returns.
  void restore_counters(const ChangeCounters& counters);

  // Seeds an entry's randomness: random(), randomblob(), and rowids that SQLite chooses at random.
  void seed(std::uint64_t seed) { random_ = EntryRandom(seed); }
  // The current state of the generator.
  [[nodiscard]] EntryRandom random() const { return random_; }
  void set_random(EntryRandom random) { random_ = random; }

  // The zone of 'localtime' and 'utc'; at first UTC. Precondition: no statement is running.
  void set_time_zone(const TimeZone& zone) { time_zone_ = zone; }

  // From now on `capture`, which must outlive the connection, collects the changed rows.
  void set_capture(ChangeCapture* capture);
  // The same for their number; null ends it. Call it before their statements are prepared.
  void count_changes(ChangeCounts* counts);

  // What current_user() returns from now on; empty: NULL. The bytes must stay until the next call.
  void name_user(std::string_view name) {
    authorizer_.user_name() = {name.data(), static_cast<int>(name.size())};
  }
  // Statements that clients prepare from now on need the rights in `limits`, and those that they
  // run count towards its rows, from zero. Those that are prepared already are not checked again.
  void limit_user(std::optional<UserLimits> limits);

  // While this is on, prepare() refuses a name in double quotes that SQLite would take for a
  // string. Stored views and triggers may still have them.
  void refuse_quoted_strings(bool refuses) { refuses_quoted_strings_ = refuses; }

  // While this is on, statements may change the shadow tables of virtual tables. A statement that
  // was prepared meanwhile is checked again before it runs afterwards.
  void allow_shadow_writes(bool allows);

  // Decides what the statements of clients may do, and tells what the prepared ones would.
  [[nodiscard]] Authorizer& authorizer() { return authorizer_; }
  [[nodiscard]] const Authorizer& authorizer() const { return authorizer_; }
  // Holds the statements of clients to a budget.
  [[nodiscard]] Meter& meter() { return *meter_; }

  // Whether clients' statements have left settings or temporary objects on this connection. No
  // rollback undoes that.
  [[nodiscard]] bool session_changed() const;
  // Ends session_changed() of a writer that has only got settings which many clients send at their
  // start. Returns false for anything else. The caller must set foreign keys, enlarge the cache and
  // forget its prepared statements.
  [[nodiscard]] bool undo_usual_settings();

  // A setup is SQL that gives a new connection the settings and the temporary objects of this one,
  // except for PRAGMA foreign_keys. Precondition of these two: is_autocommit().
  //
  // Sets `to` to nullopt if the temporary database is too large for that, or has a virtual table.
  Error save_setup(std::optional<std::string>& to);
  // Runs `sql` as a client's, since clients keep it. It cannot change the main database.
  Error run_setup(std::string_view sql);
  // While this is on, a commit fails with kCommitRefusedError if it would leave no setup to save.
  void limit_temporary_data(bool limited) { limits_temporary_data_ = limited; }
  // Each request of a script takes its setup through the log.
  static constexpr std::int64_t kKeptTemporaryBytesMax = 1 << 20;

  // A number that changes with the schema in memory, and with each setting. A statement that was
  // prepared under another one may not be what its text means now: SQLite notices only changes of
  // the tables that it reads, and the server rewrites and checks a statement only in prepare().
  [[nodiscard]] std::uint64_t compile_stamp() const;
  // From now on, statements act as if none had run before, as cluster level 4 demands: PRAGMA
  // optimize, FTS5's counters, and the two functions above. It also turns on LocalScope.
  void hide_history(bool hidden);
  // See command::hides_known_views().
  void hide_known_views(bool hides);
  // See command::extensions_draw_new_bytes().
  void give_extensions_new_bytes(bool gives) { gives_extensions_new_bytes_ = gives; }
  // See EntryVfs.
  void ignore_failed_reads(bool ignores) {
    if (vfs_ != nullptr) vfs_->ignore_failed_reads(ignores);
  }

  // Makes the next statement read the schema again, so that it is planned as on a new connection.
  Error forget_schema();

  // Whether libSQL's ALTER COLUMN … TO … is a statement, as from cluster level 4 on. Otherwise it
  // is a syntax error, even if it is prepared already.
  void allow_alter_column(bool allowed);
  // See command::like_matches_blobs(). At first they do.
  void let_like_match_blobs(bool matches);
  // Computes all stored results of LIKE and GLOB again (like_results.h), and commits each table by
  // itself. A table whose new results violate a constraint stays as it is, and goes to `skip` with
  // the error. Afterwards, the connection is only fit to be closed. Precondition: is_autocommit().
  Error recompute_like_results(
      const std::function<void(const std::string& table, const Error&)>& skip);
  // Which functions of functions/added_functions.h SQL has; at first all. To add them takes memory,
  // and an error leaves none. Precondition of a change: is_autocommit().
  [[nodiscard]] Error offer_added_functions(AddedFunctions::Set set);
  // What to make of PRAGMA foreign_keys=OFF inside a transaction, which SQLite ignores. If it is
  // honored or assumed, DROP TABLE neither deletes nor changes the rows that refer to the table.
  void treat_late_foreign_keys_off(RqliteLatePragma treatment);

  // Is around one statement of a request. If that is a read whose work may differ between members,
  // it draws on the meter's other account and on other random numbers until the scope ends. So it
  // cannot change how the request's writes end. Nor can it write through a function or a module.
  class LocalScope {
   public:
    explicit LocalScope(Connection& connection) : connection_(connection) {
      connection_.locality_ = Locality::kShared;
    }
    ~LocalScope() {
      if (is_local()) connection_.change_account(/*to_local=*/false);
      connection_.locality_ = Locality::kUnwatched;
    }
    LocalScope(const LocalScope&) = delete;
    LocalScope& operator=(const LocalScope&) = delete;

    // Whether such a read has begun.
    [[nodiscard]] bool is_local() const { return connection_.locality_ == Locality::kLocal; }

   private:
    Connection& connection_;
  };

  [[nodiscard]] bool foreign_keys() const;
  // Sets PRAGMA foreign_keys. Precondition: no open transaction has violated a foreign key.
  void set_foreign_keys(bool on);
  // The mode that PRAGMA auto_vacuum has chosen, which takes effect with the next VACUUM.
  [[nodiscard]] std::optional<std::uint8_t> next_auto_vacuum() const;
  void set_next_auto_vacuum(std::optional<std::uint8_t> mode);

  // Counts the rows that clients' statements write, from now on. `writes` must outlive it.
  void count_rows(TableWrites& writes) { table_writes_ = &writes; }
  // Adds what they write to `summary`, from now on; null ends it.
  void summarize_in(WriteSummary* summary);

  // Makes a running statement fail with Fault::kInterrupt. Thread-safe.
  void interrupt();
  // From now on calls `expired` at least every kWatchSteps SQLite steps, or as ask_every() says,
  // and interrupts the statement if it returns true. As one step may take long, it also interrupts
  // statements that still run `at_most` after now, with a short delay.
  static constexpr int kWatchSteps = 1000;
  void ask_every(int steps) { watch_steps_ = steps; }
  void watch(std::function<bool()> expired, Nanos at_most = Nanos::max());
  void end_watch();
  // From now on, a statement fails with kTooBigError instead of loading or computing a larger
  // value. Unlike a lack of memory, that ends no transaction. Returns the limit so far.
  int limit_values(int bytes_max);
  // Interrupts the running statement and all later ones until allow(). Thread-safe. `why` must be a
  // constant. ended() returns it, or null.
  void end(const char* why);
  void allow() { alarm_.allow(bell_); }
  [[nodiscard]] const char* ended() const { return bell_.ended; }

  // The extent of the WAL after the commits on this connection and on those that it replaced.
  struct WalPosition {
    std::uint32_t frames = 0;   // since the WAL was last restarted
    std::uint64_t commits = 0;  // commits that wrote frames
  };
  WalPosition wal_position();
  void set_wal_position(WalPosition position) { wal_position_ = position; }
  // The size that a checkpoint would give the main file; 0 if the WAL has had no commit.
  [[nodiscard]] std::uint64_t checkpointed_bytes() const;
  // Of the pages that new rows can use without extending it.
  [[nodiscard]] std::uint64_t free_page_bytes() const;

  [[nodiscard]] std::optional<WalIndex> wal_index() const { return copy_wal_index(database_); }

  // If all of the WAL is in the main file, tells other programs so, until the next write. They then
  // read without the WAL, and do not keep it from restarting. Only for the writing connection.
  void let_others_leave_wal();

  // Truncates the WAL after its last commit if a rolled-back transaction left much data there: on a
  // full disk, other files would have no space. What is left from before the WAL restarted stays,
  // because freeing it at once may take seconds. Precondition: is_autocommit().
  void cut_wal();

  // Drops the frames among the WAL's last `frames` whose pages were written again, if there are
  // `obsolete_min` or more. No checkpoint may have seen them. New reads wait meanwhile. False: a
  // transaction is open, here or elsewhere. After an error, no connection can read the database.
  Result<bool> compact_wal(std::uint32_t frames, std::uint32_t obsolete_min);

  // Any thread may call these two, on a connection that has read the database.
  // Whether another process has the database open.
  [[nodiscard]] bool is_open_elsewhere() const;
  // Makes other processes wait before their first read, for up to ten seconds, or ends that. False:
  // one has read the database already, and still has it open.
  [[nodiscard]] bool keep_others_out(bool keeps) const;

  // The page size of the database file.
  Result<std::uint64_t> page_bytes();
  // The size of all its pages, as this connection sees them.
  Result<std::uint64_t> database_bytes();

  // The columns of a table or view that are neither generated nor hidden; none if it does not
  // exist.
  std::vector<std::string> ordinary_columns(std::string_view table, Error& error);

  // A number that changes with the main database's schema; -1 if it cannot be read.
  std::int64_t schema_version();

  // After a write to a virtual table, a conflict clause's ROLLBACK leaves a read transaction open
  // that no statement began, and that would stop a checkpoint. Precondition: is_autocommit().
  Error end_stray_read();

  struct Checkpoint {
    int wal_frames;     // in the WAL
    int copied_frames;  // of these, already in the main file; -1: a lock kept it from beginning
  };
  // Copies as much of the WAL into the main file as readers allow, without syncing or waiting.
  // Precondition: is_autocommit().
  Result<Checkpoint> checkpoint_passive();

  // The error for `code`, which a call on this connection returned.
  Error error_of(int code);

 private:
  friend class PendingCommits;
  friend class Statement;
  friend class WalLock;

  enum class Locality : std::uint8_t { kUnwatched, kShared, kLocal };

  // See Authorizer::check_rights().
  class CheckingRights {
   public:
    explicit CheckingRights(Connection& connection)
        : checked_(connection.is_limited() ? &connection.authorizer_ : nullptr) {
      if (checked_ != nullptr) checked_->check_rights(true);
    }
    ~CheckingRights() {
      if (checked_ != nullptr) checked_->check_rights(false);
    }
    CheckingRights(const CheckingRights&) = delete;
    CheckingRights& operator=(const CheckingRights&) = delete;

   private:
    Authorizer* const checked_;
  };

  explicit Connection(Alarm& alarm);
  // Whether the statement that is prepared or runs is that of a limited user.
  [[nodiscard]] bool is_limited() const { return authorizer_.is_limited() && !internal_; }
  void set_row_hooks();
  void count_row(int operation, const char* table);
  void change_account(bool to_local);
  Error set_up(bool writer, bool foreign_keys, const Extensions& extensions);
  Error add_functions();
  // SQLite's commit hook. Returns false to roll back instead.
  bool may_commit();
  // Prepares a statement that SQLite's parser does not support (limited_change.h).
  Statement prepare_limited_change(std::string_view& sql, bool reused, Error& error);
  Error check_quoted_names(std::string_view statement);
  Error find_virtual_tables();
  // The result of a query of the server's.
  Result<std::uint64_t> number_of(std::string_view sql);

  sqlite3* database_ = nullptr;
  EntryVfs* vfs_ = nullptr;           // only for a writer
  ChangeCapture* capture_ = nullptr;  // null: nobody wants the changed rows
  ChangeCounts* counts_ = nullptr;    // likewise
  std::optional<Meter> meter_;        // from set_up() on
  RqliteFields fields_{};             // likewise
  Authorizer authorizer_;
  AddedFunctions added_functions_;
  bool limits_rows_ = false;
  bool refuses_quoted_strings_ = false;
  TimeZone time_zone_;
  EntryRandom random_;
  EntryRandom other_random_;  // see LocalScope
  Locality locality_ = Locality::kUnwatched;
  bool hides_history_ = false;
  bool gives_extensions_new_bytes_ = false;
  std::int64_t total_changes_before_ = 0;  // of the connections that this one replaced
  WalPosition wal_position_;
  Statement schema_version_;
  std::map<std::string_view, Statement> prepared_;  // for execute_prepared()
  std::function<bool()> expired_;
  int watch_steps_ = kWatchSteps;
  Alarm& alarm_;
  Alarm::Bell bell_;
  TableWrites* table_writes_ = nullptr;
  WriteSummary* summary_ = nullptr;
  // The summary has all tables of this statement, unless its owner has emptied it.
  const sqlite3_stmt* summarized_ = nullptr;
  bool internal_ = false;             // a statement of the server runs: nothing is refused
  sqlite3_stmt* stepping_ = nullptr;  // the statement in sqlite3_step()
  std::int64_t temporary_bytes_ = 0;  // after the last commit
  bool limits_temporary_data_ = false;
  bool is_setting_up_ = false;
  const char* commit_refusal_ = nullptr;  // until error_of() has told it
};

}  // namespace rqlite::sqlite

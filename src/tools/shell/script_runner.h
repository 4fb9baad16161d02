#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/status.h"
#include "common/sql/nesting.h"
#include "tools/output/results.h"
#include "tools/shell/drop_guard.h"
#include "tools/shell/script_client.h"
#include "tools/shell/settings.h"
#include "tools/shell/statement_traits.h"

namespace rqlite::shell {

// Where a statement or a command comes from.
struct Place {
  std::shared_ptr<const std::string> file = nullptr;  // null: a person, or the command line
  std::uint64_t line = 0;
  bool is_typed = false;
  bool is_piped = false;
  // Statements that follow each other on a line have the same one, from 1.
  std::uint64_t group = 0;
  StatementKind kind = StatementKind::kCountsRows;  // of the statement that stands there
};

// Decides when the statements of the shell go to the node.
//
// A unit is a statement outside a transaction, or a whole transaction. Each unit is one request,
// which needs no branch and never has a conflict. There are three exceptions:
//
//   - Someone waits for results in the middle of a transaction: it goes on as one of the server's.
//   - The session is large: several units share a request.
//   - The session would be too large to keep: units are held, and go as one atomic request when the
//     session fits again, or the shell ends.
//
// In a script, an error rolls back its transaction, whose other statements are skipped. For a
// person, the transaction goes on. As in sqlite3, an error also skips the rest of its line.
class ScriptRunner {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_result(const output::SqlResult& result, const Place& place) = 0;
    // See ScriptClient::TakerOfRows. on_result() or on_error() follows the rows that it has taken.
    virtual output::RowStream::OnRows taker_of_rows() { return nullptr; }
    virtual void on_error(const Status& error, const Place& place) = 0;
    virtual void on_rest_of_line_skipped(const Place& place) = 0;
  };

  // All must outlive *this.
  ScriptRunner(NodeClient& node, const Settings& settings, Listener& listener)
      : client_(node, settings, [&listener] { return listener.taker_of_rows(); }),
        settings_(settings),
        listener_(listener) {}

  // Returns the text that follows a statement, as far as it is known. It may wait for that.
  using Peek = std::function<std::string()>;
  // Takes one statement. Its result may come later. Calls `peek` at most once.
  void add(std::string sql, const Place& place, const Peek& peek);
  // Reports that the shell does not send a statement, and stops a script that may rely on it.
  void refuse(std::string_view sql, const Place& place, const Status& why);

  // Whether someone may wait for the result of a statement that has not run.
  [[nodiscard]] bool owes_results() const { return whole_ > 0 || has_awaited_statement_; }
  // Runs such statements, if it can.
  void catch_up();
  // The same, but stops the script if it cannot, because its temporary tables are too large.
  void catch_up_or_stop();
  // A script has ended, and the shell goes on with the person who began it.
  void end_script();
  // No statement follows. Runs all that can run.
  void run_rest();
  // The shell ends.
  void end();

  // Stops a script after a failure that SQLite would not have had. A person who types goes on.
  enum class Stop : std::uint8_t { kAtOnce, kBeforeNextChange };
  void fail_script(const Place& place, Stop when);
  // Call this before each statement or command. Returns false if the script has stopped.
  bool may_go_on(bool changes_data);
  // Cancels Stop::kBeforeNextChange, because the next statement comes from someone who saw the
  // failure.
  void forget_failure() { failure_.reset(); }
  [[nodiscard]] bool has_unseen_failure() const { return failure_.has_value(); }
  // Whether a transaction of a script, such as a whole dump, has failed as it would not in SQLite.
  // There may be no next change to stop at, so the exit status has to tell.
  [[nodiscard]] bool has_lost_transaction() const { return has_lost_transaction_; }

  // From stop() to resume(), nothing runs. resume() rolls back what is unfinished.
  void stop();
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }
  void resume();

  [[nodiscard]] bool is_in_transaction() const { return nesting_.is_open(); }
  // For commands that send requests of their own, with the script's session.
  [[nodiscard]] ScriptClient& client() { return client_; }
  // The SQL that makes the script's temporary tables again, if a failure has kept it from ending as
  // written; otherwise empty. They may have the only copy of rows.
  [[nodiscard]] std::string_view abandoned_tables() const;
  // Whether `name` is that of a temporary table or view.
  Result<bool> is_temporary(const std::string& name);

 private:
  struct Statement {
    std::string sql;
    Place place;
    sql::Control control = sql::Control::kNone;
    bool is_in_transaction = false;  // also if it begins or ends one
    bool ends_unit = false;

    // Whether it is the BEGIN, COMMIT or ROLLBACK of its transaction.
    [[nodiscard]] bool is_frame() const;
    [[nodiscard]] bool is_change() const;
  };

  // The number of statements in `waiting_` up to the end of the unit that has `index`.
  [[nodiscard]] std::size_t end_of_unit(std::size_t index) const;
  [[nodiscard]] bool has_change(std::size_t begin, std::size_t end) const;
  // Reports that the error of statement `failed` has undone its unit.
  void note_rollback(std::size_t begin, std::size_t failed, std::size_t end);
  // `as_in_sqlite3`: that program would have failed here too, with the same effect.
  void fail_line(const Place& place, bool as_in_sqlite3) {
    failed_line_ = {place.group, as_in_sqlite3};
  }
  // Whether the statement follows a failed one on its line. If the script would then differ from
  // sqlite3, it stops.
  bool skips(std::string_view sql, const Place& place);
  [[nodiscard]] bool needs_session() const;
  void send_whole_units();
  // These return how many statements of `waiting_` are done with.
  std::size_t send();
  std::size_t send_plainly();
  std::size_t show(const output::SqlResponse& response, std::size_t count, bool is_atomic);
  // Runs the held units. They stay held if they leave too large a session, unless they are the
  // last.
  void send_held_units(ScriptClient::Mode mode);
  // The same with kAtomic, but so seldom that the work of all attempts stays linear.
  void try_held_units();
  [[nodiscard]] ScriptClient::Texts first_texts(std::size_t count) const;
  void drop_first(std::size_t count);
  // How many statements go into the next request. The node refuses a request as a whole, so a unit
  // that it may refuse goes alone.
  [[nodiscard]] std::size_t next_request_size() const;
  [[nodiscard]] const Place& place_of_refusal(std::size_t count) const;
  void on_refused_request(const Status& why, std::size_t count);
  Status check_drop(const sql::TableName& table, const Peek& peek);
  void note_failed_copy(std::string_view sql, const Place& place);
  // Notes a failure of the statement that SQLite would not have had.
  void note_failure(std::string_view sql, const Place& place);
  void note_failure(const Statement& statement);
  Status check_plain(std::size_t index, std::size_t unit_end);
  void run_in_transaction(const Statement& statement);
  void run_at(const PastTarget& target, std::string_view sql, const Place& place);
  void stop_at(const Place& place, const std::string& why);

  ScriptClient client_;
  const Settings& settings_;
  Listener& listener_;
  sql::Nesting nesting_;           // after the last statement that was added
  std::deque<Statement> waiting_;  // to be sent
  std::size_t whole_ = 0;          // how many of them are in units that have ended
  std::size_t whole_bytes_ = 0;    // since the last request
  bool has_awaited_statement_ = false;
  std::vector<std::string> pragmas_;  // of the server's transaction, whose rollback undoes none
  bool transaction_writes_ = false;   // so SQLite would have kept something of it after an error
  bool skips_transaction_ = false;    // it has failed
  bool holds_units_ = false;          // the session would be too large after the first one
  std::size_t tried_ = 0;             // how many held statements left too large a session
  int tries_ = 0;
  bool drops_table_ = false;  // the last unit, so the session may fit again
  DropGuard guard_;
  std::optional<Place> failure_;
  struct FailedLine {
    std::uint64_t group;
    bool as_in_sqlite3;
    bool is_reported = false;
  };
  std::optional<FailedLine> failed_line_;
  bool is_stopped_ = false;
  bool has_lost_transaction_ = false;
  bool has_abandoned_tables_ = false;  // an earlier script has left them to a person
};

}  // namespace rqlite::shell

#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/hrana/baton.h"
#include "api/hrana/cursor_read.h"
#include "api/hrana/request.h"
#include "api/hrana/result.h"
#include "common/base/bytes.h"
#include "common/sql/control.h"
#include "services/requests/requests.h"
#include "services/requests/statements.h"
#include "services/transactions/call.h"

namespace rqlite::hrana {

// The cluster, as one request of a client sees it.
class Database {
 public:
  virtual ~Database() = default;
  // As in requests::Requests and transactions::Transactions. Both call back on any thread.
  virtual void run(Bytes request, execution::Level level, bool reads_only,
                   requests::Requests::Then then) = 0;
  virtual void call(transactions::Call call, transactions::Then then) = 0;
  // From now on, a read fails if the client disconnects.
  virtual void end_reads_with_client() {}
  // Whether run() accepts a request of this size. Its steps may name stored texts, so it may be far
  // larger than the body.
  [[nodiscard]] virtual Status check_size(std::size_t bytes, bool reads_only) const = 0;
  // The memory that the text of a response may take now, beside results of `results_bytes`.
  [[nodiscard]] virtual std::uint64_t text_bytes_max(std::uint64_t results_bytes) const = 0;
  // Responds to the client with the results of `read`. Returns false if only run() can read them.
  virtual bool stream(CursorRead read) = 0;
  // The PRAGMA foreign_keys that a new stream begins with; nullopt: that of all other requests.
  [[nodiscard]] virtual std::optional<bool> first_foreign_keys() const = 0;
  // Runs `work` later, on a thread that serves the request: after a large result, on another one.
  virtual void post(std::move_only_function<void()> work) = 0;
};

// How long a client's PRAGMA foreign_keys is sure to last.
enum class PragmaScope {
  kRequest,  // it may send its next request on another stream
  kStream,
  kClient,  // the server redirects its later streams
};

struct Client {
  std::string user;
  command::User sender = {};  // as in transactions::Call
  bool may_write = true;
  std::string copies = {};                           // as in requests::refusal()
  execution::Level level = execution::Level::kWeak;  // of its reads
  PragmaScope pragma_scope = PragmaScope::kStream;
};

// Behaves like an SQLite connection of the client's own. A statement outside a transaction is a
// request to the leader. BEGIN only changes the stream's state: as in SQLite, a transaction takes
// its view with its first statement, and so does an immediate one the write lock. So no statement
// runs outside a transaction whose BEGIN has failed.
//
// Threads: one at a time, which Database::post() chooses. One call at a time, whose callback comes
// later, through post(). The stream and the arguments must exist until then.
class Stream {
 public:
  // One SQL statement.
  struct Statement {
    std::string_view sql;
    std::span<const Argument> arguments = {};

    // Whether a `?` has no value. Beside named values, the cluster would bind NULL.
    [[nodiscard]] bool lacks_value() const;
  };
  using Then = std::function<void(StepResult)>;

  // `database` must outlive *this. `is_last`: the client closes the stream in this request.
  Stream(Database& database, Client client, StreamState state, bool is_last)
      : database_(database),
        client_(std::move(client)),
        is_last_(is_last),
        state_(std::move(state)),
        continued_(state_.transaction.name) {}

  void execute(const Statement& statement, Then then);
  // The rows of the result are a description (execution/description.h).
  void describe(std::string_view sql, Then then);
  // Whether a limited user's stream has foreign keys switched off, by a URL or a baton.
  [[nodiscard]] bool has_limited_setting() const {
    return client_.sender.is_limited() && state_.session.foreign_keys == false;
  }
  // Calls `then` with an error if that setting is not the cluster's. Writes would fail by
  // themselves, but reads would not. Precondition: has_limited_setting().
  void check_setting(std::function<void(std::optional<Error>)> then);
  // Rolls back an open transaction.
  void close(Then then);

  // Executes BEGIN, `statements` and COMMIT as one request, which needs no branch and never has a
  // conflict. `then` gets a result for each of them, up to the first error. Returns false, and does
  // nothing, if only execute() gives the right results. Preconditions: is_autocommit(), and
  // no statement begins or ends a transaction.
  bool execute_atomically(bool reads_only, std::span<const Statement> statements,
                          std::function<void(std::vector<StepResult>)> then);

  // Executes `statements` as one request, up to the first error, which `then` gets. So their
  // settings and temporary tables last to their end. Returns false, and does nothing, if only
  // execute() can run them. Precondition: is_autocommit().
  bool execute_script(std::span<const Statement> statements, Then then);

  [[nodiscard]] bool is_autocommit() const {
    return state_.mode == Mode::kAutocommit || state_.mode == Mode::kRefused;
  }
  [[nodiscard]] StreamState& state() { return state_; }
  // If set, the stream has ended, and the last result means nothing.
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }
  // Whether the last transaction that has expired may have been committed by an earlier copy of
  // this request.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }
  [[nodiscard]] const Client& client() const { return client_; }

 private:
  using Mode = StreamState::Mode;
  using OnReply = std::function<void(Result<transactions::Reply>)>;

  // Returns the result of a statement that only concerns the stream's state; nullopt for all
  // others.
  std::optional<StepResult> execute_here(sql::Control control, std::string_view sql);
  void run(const Statement& statement, bool describes, Then then);
  void run_in_transaction(Bytes request, std::string_view sql, bool defers, Then then);
  void note_savepoints(std::string_view sql, const StepResult& result, std::size_t open);
  [[nodiscard]] bool releases_last_savepoint(std::string_view sql) const;
  void commit(Then then);
  void roll_back(Then then);

  void send(Bytes request, bool reads_only, requests::Requests::Then then);
  void call(transactions::Call::End end, Bytes request, OnReply then);
  void reply_later(StepResult result, Then then);

  static StepResult done() { return {.has_run = true}; }
  // Also notes what the statement has changed.
  StepResult result_of(std::string_view sql, command::StatementResult result);
  // For a request that has no results.
  StepResult not_served(const Status& why);
  // Ends the stream.
  StepResult fail(int status, Error error);
  StepResult transaction_is_gone(std::string why, transactions::Stored stored);

  Database& database_;
  const Client client_;
  const bool is_last_;
  StreamState state_;
  const std::string continued_;  // the transaction that was open before this HTTP request
  std::optional<Failure> failure_;
  bool is_in_doubt_ = false;
  bool may_have_written_ = false;  // during this HTTP request, for good
};

// Encodes statements as a request of `client`, on a stream with `session`. All requests come from
// here, because one that does not name its sender has no limits.
requests::Statements encode(const Client& client, std::span<const Stream::Statement> statements,
                            const command::Session& session, command::RequestFlags flags);

}  // namespace rqlite::hrana

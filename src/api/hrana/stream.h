#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/hrana/baton.h"
#include "api/hrana/request.h"
#include "api/hrana/result.h"
#include "common/base/bytes.h"
#include "common/base/unique_function.h"
#include "common/sql/control.h"
#include "services/requests/requests.h"
#include "services/requests/statements.h"
#include "services/transactions/call.h"

namespace rqlite::hrana {

// The cluster, as one HTTP request of a client sees it.
class Database {
 public:
  virtual ~Database() = default;
  // As in requests::Requests and transactions::Transactions. Both call back on any thread.
  virtual void run(Bytes request, bool reads_only, requests::Requests::Then then) = 0;
  virtual void call(transactions::Call call, transactions::Then then) = 0;
  // Whether run() accepts a request of this size. Its steps may name stored texts, so it may be far
  // larger than the body.
  [[nodiscard]] virtual Status check_size(std::size_t bytes, bool reads_only) const = 0;
  // Whether run() accepts scripts (command::RequestFlags::script).
  [[nodiscard]] virtual bool knows_scripts() const = 0;
  // Runs `work` later, on a thread that serves the request: after a large result, on another one.
  virtual void post(UniqueFunction<void()> work) = 0;
};

struct Client {
  std::string user;
  bool may_write = true;
  std::string copies = {};  // as in requests::refusal()
};

// Behaves like an SQLite connection of the client's own. A statement outside a transaction is a
// request to the leader. BEGIN only changes the stream's state: as in SQLite, a transaction takes
// its view with its first statement. So no statement runs outside a transaction whose BEGIN has
// failed.
//
// Threads: one at a time, which Database::post() chooses. One call at a time, whose callback comes
// later, through post(). The stream and the arguments must exist until then.
class Stream {
 public:
  // One SQL statement.
  struct Statement {
    std::string_view sql;
    std::span<const Argument> arguments = {};
  };
  using Then = std::function<void(StepResult)>;

  // `database` must outlive *this.
  Stream(Database& database, Client client, StreamState state)
      : database_(database),
        client_(std::move(client)),
        state_(std::move(state)),
        continued_(state_.transaction.name) {}

  void execute(const Statement& statement, Then then);
  // The rows of the result are a description (execution/description.h).
  void describe(std::string_view sql, Then then);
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
  // The failure to report if the HTTP request commits. It may be a copy of one that has done so.
  // Precondition: failure() is set.
  [[nodiscard]] Failure failure_of_commit() const;

 private:
  using Mode = StreamState::Mode;
  using OnReply = std::function<void(Result<transactions::Reply>)>;

  // Returns the result of a statement that only concerns the stream's state; nullopt for all
  // others.
  std::optional<StepResult> execute_here(sql::Control control, std::string_view sql);
  void run(const Statement& statement, bool describes, Then then);
  void run_in_transaction(Bytes request, std::string_view sql, Then then);
  void commit(Then then);
  void roll_back(Then then);

  [[nodiscard]] requests::Statements encode(std::span<const Statement> statements,
                                            command::RequestFlags flags) const;
  void send(Bytes request, bool reads_only, requests::Requests::Then then);
  void call(transactions::Call::End end, Bytes request, OnReply then);
  void reply_later(StepResult result, Then then);

  [[nodiscard]] StepResult done() const {
    return {.has_run = true, .last_insert_rowid = state_.session.last_insert_rowid};
  }
  // Also notes what the statement has changed.
  StepResult result_of(std::string_view sql, command::StatementResult result);
  // For a request that has no results.
  StepResult not_served(const Status& why);
  // Ends the stream.
  StepResult fail(int status, Error error);
  StepResult transaction_is_gone(std::string why, transactions::Stored stored);

  Database& database_;
  const Client client_;
  StreamState state_;
  const std::string continued_;  // the transaction that was open before this HTTP request
  std::optional<Failure> failure_;
  bool is_in_doubt_ = false;       // that transaction is gone, and its outcome is unknown
  bool may_have_written_ = false;  // during this HTTP request, for good
};

}  // namespace rqlite::hrana

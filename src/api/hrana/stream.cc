#include "api/hrana/stream.h"

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/sql/nesting.h"
#include "common/sql/scanner.h"
#include "storage/sqlite/sql_text.h"

namespace rqlite::hrana {
namespace {

using sql::Control;
using transactions::Call;
using transactions::Reply;
using transactions::State;
using transactions::Stored;

constexpr const char* kUnknownOutcome = "OUTCOME_UNKNOWN";
constexpr const char* kUnavailable = "SERVER_UNAVAILABLE";
constexpr const char* kLost = "the transaction was rolled back after an error";

// In SQLite's words, and with libSQL's prefix, because programs look for both.
StepResult refused_by_sqlite(const std::string& text,
                             sqlite::ErrorCodes codes = sqlite::kGenericError) {
  return StepResult::failed(sqlite_error("SQLite error: " + text, codes));
}

// Whether SQLite counts the rows of the statement, even if there are none.
bool is_change(std::string_view sql, const command::StatementResult& result) {
  const std::string word = to_lower(sql::Scanner(sql).next());
  return word == "insert" || word == "update" || word == "delete" || word == "replace" ||
         (word == "with" && (!result.rows || result.rows_affected > 0));
}

// Makes a callback that continues through Database::post().
template <typename Value>
std::function<void(Value)> posted(Database& database, std::function<void(Value)> then) {
  return [&database, then = std::move(then)](Value value) {
    database.post([then, value = std::move(value)]() mutable { then(std::move(value)); });
  };
}

}  // namespace

void Stream::execute(const Statement& statement, Then then) {
  const Control control = sql::control_of(statement.sql);
  if (std::optional<StepResult> result = execute_here(control, statement.sql)) {
    return reply_later(*std::move(result), std::move(then));
  }
  if (control == Control::kCommit) return commit(std::move(then));
  if (control == Control::kRollback) return roll_back(std::move(then));
  run(statement, /*describes=*/false, std::move(then));
}

std::optional<StepResult> Stream::execute_here(Control control, std::string_view sql) {
  const Mode mode = state_.mode;
  if (mode == Mode::kRefused) state_.mode = Mode::kAutocommit;
  const bool commits = control == Control::kCommit;
  if (commits || control == Control::kRollback) {
    if (mode == Mode::kOpen && !state_.transaction.name.empty()) return std::nullopt;
    state_.mode = Mode::kAutocommit;
    if (mode == Mode::kOpen || (mode != Mode::kAutocommit && !commits)) return done();
    if (mode == Mode::kFailed) return refused_by_sqlite(std::string("cannot commit - ") + kLost);
    return refused_by_sqlite(commits ? "cannot commit - no transaction is active"
                                     : "cannot rollback - no transaction is active");
  }
  if (mode == Mode::kFailed) return refused_by_sqlite(std::string(kLost) + ": send ROLLBACK");
  const bool begins = control == Control::kBegin || control == Control::kBeginReadOnly;
  if (begins && mode == Mode::kOpen) {
    return refused_by_sqlite("cannot start a transaction within a transaction");
  }
  if (begins || (control == Control::kSavepoint && mode != Mode::kOpen)) {
    state_.mode = Mode::kOpen;
    state_.transaction = {
        .name = {}, .reads_only = control == Control::kBeginReadOnly, .is_savepoint = !begins};
    if (begins) return done();
  }
  if (const std::optional<bool> foreign_keys = sqlite::foreign_keys_set_by(sql)) {
    // As in SQLite, it has no effect in a transaction.
    if (mode != Mode::kOpen) state_.session.foreign_keys = foreign_keys;
    return done();
  }
  return std::nullopt;
}

void Stream::describe(std::string_view sql, Then then) {
  // SQLite does not know BEGIN READONLY.
  const Control control = sql::control_of(sql);
  if (control != Control::kNone) return reply_later(done(), std::move(then));
  run({sql}, /*describes=*/true, std::move(then));
}

void Stream::close(Then then) {
  if (state_.mode == Mode::kOpen && !state_.transaction.name.empty()) {
    return roll_back([this, then = std::move(then)](StepResult) { then(done()); });
  }
  reply_later(done(), std::move(then));
}

void Stream::run(const Statement& statement, bool describes, Then then) {
  requests::Statements encoded = encode({&statement, 1}, {.describes = describes});
  if (std::string why = requests::refusal(encoded, client_.copies); !why.empty()) {
    return reply_later(
        StepResult::failed(sqlite_error(std::move(why), sqlite::kNotAuthorizedError)),
        std::move(then));
  }
  const std::string_view sql = describes ? "" : statement.sql;
  if (state_.mode == Mode::kOpen && !(describes && state_.transaction.name.empty())) {
    return run_in_transaction(std::move(encoded.encoded), sql, std::move(then));
  }
  send(std::move(encoded.encoded), /*reads_only=*/false,
       [this, sql, then = std::move(then)](Result<requests::Requests::Response> response) {
         if (!response.ok()) return then(not_served(response.error()));
         command::RequestResult& result = response->result;
         if (result.statements.empty())
           return then(StepResult::failed(sqlite_error(result.error, {})));
         then(result_of(sql, std::move(result.statements.front())));
       });
}

void Stream::run_in_transaction(Bytes request, std::string_view sql, Then then) {
  call(Call::End::kNone, std::move(request),
       [this, sql, then = std::move(then)](Result<Reply> reply) {
         StreamState::Transaction& transaction = state_.transaction;
         if (!reply.ok() && transaction.name.empty()) {
           if (transaction.is_savepoint) state_.mode = Mode::kFailed;
           return then(not_served(reply.error()));
         }
         // It is not known what the transaction has done, so the client must not commit it.
         if (!reply.ok() && reply.error().code() != Code::kInvalid)
           return then(transaction_is_gone(reply.error().text(), Stored::kUnknown));
         if (!reply.ok()) return then(fail(400, {reply.error().text(), "BATON_REUSED"}));
         if (reply->state == State::kUnknown)
           return then(fail(400, {std::move(reply->why), kUnknownOutcome}));
         if (reply->result.statements.empty() || reply->state == State::kGone) {
           return then(transaction_is_gone(std::move(reply->why), reply->stored));
         }
         transaction.name = reply->name;
         transaction.calls++;
         StepResult result = result_of(sql, std::move(reply->result.statements.front()));
         if (reply->state == State::kRolledBack) state_.mode = Mode::kAutocommit;
         if (state_.mode != Mode::kOpen || !transaction.is_savepoint || reply->savepoints > 0) {
           return then(std::move(result));
         }
         if (result.ok()) return commit(then);
         // The first SAVEPOINT itself has failed.
         roll_back([then, why = *result.error](StepResult) { then(StepResult::failed(why)); });
       });
}

void Stream::commit(Then then) {
  call(Call::End::kCommit, {}, [this, then = std::move(then)](Result<Reply> reply) {
    if (!reply.ok() && reply.error().code() == Code::kInvalid) {
      return then(fail(400, {reply.error().text(), "BATON_REUSED"}));
    }
    if (reply.ok() && reply->state == State::kOpen) {
      state_.transaction.calls++;
      state_.transaction.is_savepoint = false;  // its savepoint is released
      return then(refused_by_sqlite(reply->result.error, sqlite::kForeignKeyError));
    }
    state_.mode = Mode::kRefused;
    if (!reply.ok()) return then(not_served(reply.error()));
    switch (reply->state) {
      case State::kCommitted:
        state_.mode = Mode::kAutocommit;
        may_have_written_ = true;
        return then(done());
      case State::kConflict:
        return then(StepResult::failed(sqlite_error(std::move(reply->why), sqlite::kBusyError)));
      case State::kUnknown:
        may_have_written_ = true;
        return then(StepResult::failed({std::move(reply->why), kUnknownOutcome}));
      case State::kOpen:
      case State::kRolledBack:
        return then(transaction_is_gone(std::move(reply->why), Stored::kNo));
      case State::kGone:
        return then(transaction_is_gone(std::move(reply->why), reply->stored));
    }
  });
}

void Stream::roll_back(Then then) {
  // If the call fails, the transaction expires.
  call(Call::End::kRollBack, {}, [this, then = std::move(then)](const Result<Reply>& reply) {
    state_.mode = Mode::kAutocommit;
    // The client has lost the response to its COMMIT.
    if (reply.ok() && reply->state == State::kUnknown) {
      return then(StepResult::failed({reply->why, kUnknownOutcome}));
    }
    if (reply.ok() && reply->stored == Stored::kYes) {
      return then(refused_by_sqlite("cannot rollback - no transaction is active: " + reply->why));
    }
    then(done());
  });
}

bool Stream::execute_atomically(bool reads_only, std::span<const Statement> statements,
                                std::function<void(std::vector<StepResult>)> then) {
  if (statements.empty()) return false;
  // Encoding would already take the memory. A text that follows itself is encoded once.
  std::size_t text_bytes = 0;
  std::string_view last;
  for (const Statement& each : statements) {
    if (each.sql != std::exchange(last, each.sql)) text_bytes += each.sql.size();
  }
  if (const Status fits = database_.check_size(text_bytes, reads_only); !fits.ok()) {
    state_.mode = Mode::kRefused;
    database_.post([this, fits, then = std::move(then)] {
      std::vector<StepResult> results;
      results.push_back(not_served(fits));
      then(std::move(results));
    });
    return true;
  }
  requests::Statements encoded = encode(statements, {.transaction = true});
  if (!requests::refusal(encoded, client_.copies).empty()) return false;
  state_.mode = Mode::kAutocommit;
  send(std::move(encoded.encoded), reads_only,
       [this, statements, then = std::move(then)](Result<requests::Requests::Response> response) {
         std::vector<StepResult> results;
         if (!response.ok() || !response->result.error.empty()) {
           results.push_back(response.ok()
                                 ? StepResult::failed(sqlite_error(response->result.error, {}))
                                 : not_served(response.error()));
           state_.mode = Mode::kRefused;
           return then(std::move(results));
         }
         results.push_back(done());
         for (command::StatementResult& each : response->result.statements) {
           const std::size_t number = results.size() - 1;
           results.push_back(result_of(number < statements.size() ? statements[number].sql : "",
                                       std::move(each)));
           if (results.back().ok()) continue;
           // In SQLite, the transaction would still be open.
           state_.mode = Mode::kFailed;
           return then(std::move(results));
         }
         results.push_back(done());
         then(std::move(results));
       });
  return true;
}

bool Stream::execute_script(std::span<const Statement> statements, Then then) {
  if (statements.size() < 2 || !client_.may_write || !database_.knows_scripts()) return false;
  sql::Nesting nesting;
  std::vector<bool> is_in_transaction;  // before each statement
  for (const Statement& each : statements) {
    is_in_transaction.push_back(nesting.is_open());
    if (nesting.add(each.sql) == Control::kBeginReadOnly) return false;
  }
  if (nesting.is_open()) return false;
  requests::Statements encoded = encode(statements, {.script = true, .bails = true});
  if (!requests::refusal(encoded, client_.copies).empty()) return false;
  state_.mode = Mode::kAutocommit;
  send(std::move(encoded.encoded), /*reads_only=*/false,
       [this, is_in_transaction,
        then = std::move(then)](Result<requests::Requests::Response> response) {
         if (!response.ok()) return then(not_served(response.error()));
         const command::RequestResult& result = response->result;
         if (!result.error.empty()) return then(StepResult::failed(sqlite_error(result.error, {})));
         std::optional<command::Session> session = command::session_in(result.session);
         if (session && !result.session.empty()) {
           session->setup.clear();  // too large for a baton
           state_.session = *std::move(session);
         }
         for (std::size_t i = 0; i < result.statements.size(); i++) {
           const command::StatementResult& each = result.statements[i];
           if (each.error.empty()) continue;
           // In SQLite, the transaction would still be open.
           if (i < is_in_transaction.size() && is_in_transaction[i]) state_.mode = Mode::kFailed;
           return then(refused_by_sqlite(each.error, each.codes));
         }
         then(done());
       });
  return true;
}

requests::Statements Stream::encode(std::span<const Statement> statements,
                                    command::RequestFlags flags) const {
  flags.unified = flags.native = true;
  requests::StatementsWriter writer(flags);
  writer.set_session(state_.session);
  for (const Statement& statement : statements) {
    // An empty text would have no result.
    writer.begin_statement(statement.sql.empty() ? " " : statement.sql);
    for (const Argument& argument : statement.arguments) {
      if (!argument.name.empty()) writer.add_name(argument.name);
      writer.add_value(argument.view());
    }
  }
  return writer.finish();
}

void Stream::send(Bytes request, bool reads_only, requests::Requests::Then then) {
  using Response = Result<requests::Requests::Response>;
  database_.run(std::move(request), reads_only || !client_.may_write,
                posted<Response>(database_, [this, then = std::move(then)](Response response) {
                  may_have_written_ |= response.ok() ? response->index != raft::Index()
                                                     : response.error().code() == Code::kUnknown;
                  then(std::move(response));
                }));
}

void Stream::call(Call::End end, Bytes request, OnReply then) {
  const StreamState::Transaction& transaction = state_.transaction;
  database_.call({.name = transaction.name,
                  .begin = {.reads_only = transaction.reads_only || !client_.may_write,
                            .native = true,
                            .session = state_.session},
                  .user = client_.user,
                  .number = transaction.name.empty() ? 0 : transaction.calls,
                  .request = std::move(request),
                  .end = end},
                 posted(database_, std::move(then)));
}

void Stream::reply_later(StepResult result, Then then) {
  posted(database_, std::move(then))(std::move(result));
}

StepResult Stream::result_of(std::string_view sql, command::StatementResult result) {
  if (!result.error.empty()) return refused_by_sqlite(result.error, result.codes);
  if (is_change(sql, result)) {
    state_.session.last_insert_rowid = result.last_insert_id;
    state_.session.changes = result.rows_affected;
  }
  StepResult step = done();
  step.rows = std::move(result.rows);
  step.rows_affected = result.rows_affected;
  return step;
}

StepResult Stream::not_served(const Status& why) {
  switch (why.code()) {
    case Code::kUnknown:
      may_have_written_ = true;
      return StepResult::failed(
          {"the write may or may not be stored: " + why.text(), kUnknownOutcome});
    case Code::kFull:
      return StepResult::failed(
          sqlite_error("database is locked: " + why.text(), sqlite::kBusyError));
    case Code::kDiskFull:
      return StepResult::failed({why.text(), "SQLITE_FULL"});
    case Code::kTooLarge:
      return StepResult::failed({why.text(), "RESPONSE_TOO_LARGE"});
    case Code::kOk:
    case Code::kInvalid:
    case Code::kDeadline:
      return StepResult::failed(sqlite_error(why.text(), {}));
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kFailed:
    case Code::kSuperseded:
      break;
  }
  // Clients and proxies may send a request again after 503.
  if (may_have_written_) return StepResult::failed({why.text(), kUnavailable});
  return fail(503, {why.text(), kUnavailable});
}

StepResult Stream::fail(int status, Error error) {
  failure_ = {status, error};
  return StepResult::failed(std::move(error));
}

Failure Stream::failure_of_commit() const {
  CHECK(failure_.has_value());
  if (!is_in_doubt_) return *failure_;
  return {failure_->status,
          {failure_->error.message + ". If this request was sent before, it may be committed",
           kUnknownOutcome}};
}

StepResult Stream::transaction_is_gone(std::string why, Stored stored) {
  if (stored == Stored::kYes) return fail(400, {std::move(why), "TRANSACTION_COMMITTED"});
  is_in_doubt_ = stored == Stored::kUnknown && state_.transaction.name == continued_;
  // After STREAM_EXPIRED, the client for Go may send the whole request again.
  return fail(400, {std::move(why), may_have_written_ ? "TRANSACTION_ABORTED" : "STREAM_EXPIRED"});
}

}  // namespace rqlite::hrana

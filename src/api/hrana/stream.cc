#include "api/hrana/stream.h"

#include <algorithm>
#include <array>
#include <memory>

#include "common/sql/nesting.h"
#include "common/sql/outline.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "services/requests/statements.h"

namespace rqlite::hrana {
namespace {

using sql::Control;
using transactions::Call;
using transactions::Reply;
using transactions::State;
using transactions::Stored;

constexpr const char* kLost = "the transaction was rolled back after an error";
constexpr const char* kEnded = "the server has rolled the transaction back";
// SQLite refuses a statement with more.
constexpr std::size_t kParametersMax = 32766;

StepResult refused_by_sqlite(const std::string& text,
                             sqlite::ErrorCodes codes = sqlite::kGenericError) {
  return StepResult::failed(statement_error(text, codes));
}

// Makes a callback that continues through Database::post().
template <typename Value>
std::function<void(Value)> posted(Database& database, std::function<void(Value)> then) {
  // Shared, because each copy would also copy all the callbacks inside it.
  auto shared = std::make_shared<const std::function<void(Value)>>(std::move(then));
  return [&database, shared = std::move(shared)](Value value) {
    database.post([shared, value = std::move(value)]() mutable { (*shared)(std::move(value)); });
  };
}

// What a stream keeps of a limited user's PRAGMA foreign_keys. An OFF succeeds only if it is the
// cluster's setting, which the stream then follows.
std::optional<bool> kept_for_limited_user(std::optional<bool> foreign_keys) {
  return foreign_keys == true ? foreign_keys : std::nullopt;
}

}  // namespace

bool Stream::Statement::lacks_value() const {
  const auto positional = static_cast<std::size_t>(
      std::ranges::count_if(arguments, [](const Argument& each) { return each.name.empty(); }));
  return positional < arguments.size() && sql::parameters_of(sql).last_anonymous > positional;
}

void Stream::execute(const Statement& statement, Then then) {
  const Control control = sql::control_of(statement.sql);
  if (std::optional<StepResult> result = execute_here(control, statement.sql)) {
    return reply_later(*std::move(result), std::move(then));
  }
  // If the commit is refused, the savepoints must still be there.
  if (control == Control::kCommit ||
      (control == Control::kRelease && releases_last_savepoint(statement.sql))) {
    return commit(std::move(then));
  }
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
    if (mode == Mode::kOpen) state_.deferral.clear();
    if (mode == Mode::kOpen || (mode != Mode::kAutocommit && !commits)) return done();
    if (mode == Mode::kExpired) {
      state_.mode = Mode::kRefused;
      return StepResult::failed({std::string("cannot commit - ") + kEnded, kStreamExpired});
    }
    if (mode == Mode::kFailed) return refused_by_sqlite(std::string("cannot commit - ") + kLost);
    return refused_by_sqlite(commits ? "cannot commit - no transaction is active"
                                     : "cannot rollback - no transaction is active");
  }
  if (mode == Mode::kFailed) return refused_by_sqlite(std::string(kLost) + ": send ROLLBACK");
  if (mode == Mode::kExpired)
    return StepResult::failed({std::string(kEnded) + ": send ROLLBACK", kStreamExpired});
  const bool begins = control == Control::kBegin || control == Control::kBeginReadOnly;
  if (begins && mode == Mode::kOpen) {
    return refused_by_sqlite("cannot start a transaction within a transaction");
  }
  if (begins || (control == Control::kSavepoint && mode != Mode::kOpen)) {
    state_.mode = Mode::kOpen;
    state_.transaction = {.name = {},
                          .reads_only = control == Control::kBeginReadOnly,
                          .is_savepoint = !begins,
                          .is_immediate = begins && sql::begins_immediately(sql)};
    if (begins) return done();
  }
  // A limited user's PRAGMA runs, because it may be denied.
  if (const std::optional<bool> foreign_keys = sql::foreign_keys_set_by(sql);
      foreign_keys && !client_.sender.is_limited()) {
    if (mode != Mode::kOpen) state_.session.foreign_keys = foreign_keys;
    // In a transaction, it applies only to DROP TABLE. The branch and all members must run it for
    // that.
    if (mode != Mode::kOpen) return done();
  }
  // A client that parks rows there, and then drops the original, would lose both.
  if (mode != Mode::kOpen && sql::temporary_object_of(sql)) {
    return StepResult::failed(
        {"a temporary object would end with this statement: create and use it within one "
         "transaction or script",
         "SQL_INPUT_ERROR"});
  }
  if (control == Control::kSavepoint &&
      state_.transaction.savepoints.size() >= StreamState::kSavepointsMax) {
    return refused_by_sqlite("too many savepoints");
  }
  return std::nullopt;
}

void Stream::describe(std::string_view sql, Then then) {
  // SQLite does not know BEGIN READONLY.
  const Control control = sql::control_of(sql);
  if (control != Control::kNone) return reply_later(done(), std::move(then));
  run({sql}, /*describes=*/true, std::move(then));
}

void Stream::check_setting(std::function<void(std::optional<Error>)> then) {
  const Statement pragma{"PRAGMA foreign_keys=OFF"};
  send(encode(client_, {&pragma, 1}, {}, {}).encoded, /*reads_only=*/true,
       [then = std::move(then)](const Result<requests::Requests::Response>& response) {
         // Other errors are left to the statements: a BEGIN must not fail while later ones run.
         if (!response.ok() || response->result.statements.empty()) return then(std::nullopt);
         const command::StatementResult& result = response->result.statements.front();
         if (result.codes != sqlite::kNotAuthorizedError) return then(std::nullopt);
         then(statement_error(result.error + ", not even with /no-fk/ in the URL", result.codes));
       });
}

void Stream::close(Then then) {
  if (state_.mode == Mode::kOpen && !state_.transaction.name.empty()) {
    return roll_back([then = std::move(then)](StepResult) { then(done()); });
  }
  reply_later(done(), std::move(then));
}

void Stream::run(const Statement& statement, bool describes, Then then) {
  if (statement.lacks_value()) {
    return reply_later(refused_by_sqlite("no value for a parameter ?", sqlite::kParameterError),
                       std::move(then));
  }
  const bool is_in_transaction =
      state_.mode == Mode::kOpen && !(describes && state_.transaction.name.empty());
  const bool defers = is_in_transaction && !state_.deferral.empty();
  const std::array<Statement, 2> statements{Statement{state_.deferral}, statement};
  requests::Statements encoded = encode(client_, std::span(statements).last(defers ? 2 : 1),
                                        state_.session, {.describes = describes});
  if (std::string why = requests::refusal(encoded, client_.copies); !why.empty()) {
    return reply_later(
        StepResult::failed(sqlite_error(std::move(why), sqlite::kNotAuthorizedError)),
        std::move(then));
  }
  const std::string_view sql = describes ? "" : statement.sql;
  if (is_in_transaction) {
    return run_in_transaction(std::move(encoded.encoded), sql, defers, std::move(then));
  }
  send(std::move(encoded.encoded), /*reads_only=*/false,
       [this, sql, then = std::move(then)](Result<requests::Requests::Response> response) {
         if (!response.ok()) return then(not_served(response.error()));
         command::RequestResult& result = response->result;
         if (!result.error.empty() || result.statements.empty())
           return then(StepResult::failed(sqlite_error(result.error, {})));
         StepResult step = result_of(sql, std::move(result.statements.front()));
         if (step.ok() && client_.sender.is_limited()) {
           if (const std::optional<bool> is_on = sql::foreign_keys_set_by(sql)) {
             state_.session.foreign_keys = kept_for_limited_user(is_on);
           }
         }
         // As in SQLite, it lasts to the end of the next transaction, even one of one statement.
         if (step.ok() && defers_foreign_keys(sql)) {
           state_.deferral = sql;
         } else if (!sql.empty() && sql::first_keyword(sql) != sql::Keyword::kPragma) {
           state_.deferral.clear();
         }
         then(std::move(step));
       });
}

// `defers`: the first statement of `request` is the deferral.
void Stream::run_in_transaction(Bytes request, std::string_view sql, bool defers, Then then) {
  call(Call::End::kNone, std::move(request),
       [this, sql, defers, then = std::move(then)](Result<Reply> reply) {
         StreamState::Transaction& transaction = state_.transaction;
         if (!reply.ok() && transaction.name.empty()) {
           // In SQLite, it would not have begun. Its later statements must not commit alone.
           if (transaction.is_savepoint || transaction.is_immediate) state_.mode = Mode::kFailed;
           return then(not_served(reply.error()));
         }
         state_.deferral.clear();
         // It is not known what the transaction has done, so the client must not commit it.
         if (!reply.ok() && reply.error().code() != Code::kInvalid)
           return then(transaction_is_gone(reply.error().text(), Stored::kUnknown));
         if (!reply.ok()) return then(fail(400, {reply.error().text(), "BATON_REUSED"}));
         if (reply->state == State::kUnknown)
           return then(fail(400, {std::move(reply->why), kUnknownOutcome}));
         if (reply->result.statements.size() < (defers ? 2U : 1U) || reply->state == State::kGone) {
           return then(transaction_is_gone(std::move(reply->why), reply->stored));
         }
         transaction.name = reply->name;
         transaction.calls++;
         transaction.is_immediate = false;
         StepResult result = result_of(sql, std::move(reply->result.statements.back()));
         note_savepoints(sql, result, reply->savepoints);
         if (reply->state == State::kRolledBack) state_.mode = Mode::kAutocommit;
         if (state_.mode != Mode::kOpen || !transaction.is_savepoint || reply->savepoints > 0) {
           return then(std::move(result));
         }
         // Below level 4, the stream does not know its savepoints.
         if (result.ok()) return commit(then);
         // The first SAVEPOINT itself has failed.
         roll_back([then, why = *result.error](StepResult) { then(StepResult::failed(why)); });
       });
}

// `open`: how many there are after the statement.
void Stream::note_savepoints(std::string_view sql, const StepResult& result, std::size_t open) {
  std::vector<std::string>& names = state_.transaction.savepoints;
  if (!state_.transaction.is_savepoint) return;
  if (result.ok() && names.size() + 1 == open && sql::control_of(sql) == Control::kSavepoint) {
    if (auto name = sql::savepoint_in(sql, Control::kSavepoint)) names.push_back(*std::move(name));
  }
  // If some are not known, none helps.
  names.resize(open <= names.size() ? open : 0);
}

bool Stream::releases_last_savepoint(std::string_view sql) const {
  const std::vector<std::string>& names = state_.transaction.savepoints;
  if (state_.mode != Mode::kOpen || names.empty()) return false;
  return sql::savepoint_in(sql, Control::kRelease) == names.front() &&
         std::ranges::count(names, names.front()) == 1;
}

void Stream::commit(Then then) {
  call(Call::End::kCommit, {}, [this, then = std::move(then)](Result<Reply> reply) {
    if (!reply.ok() && reply.error().code() == Code::kInvalid) {
      return then(fail(400, {reply.error().text(), "BATON_REUSED"}));
    }
    if (reply.ok() && reply->state == State::kOpen) {
      state_.transaction.calls++;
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
  if (statements.empty() || !state_.deferral.empty() ||
      std::ranges::any_of(statements, &Statement::lacks_value)) {
    return false;
  }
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
  requests::Statements encoded = encode(client_, statements, state_.session, {.transaction = true});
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
  if (statements.size() < 2 || !client_.may_write) return false;
  sql::Nesting nesting;
  std::vector<bool> is_in_transaction;  // before each statement
  for (const Statement& each : statements) {
    is_in_transaction.push_back(nesting.is_open());
    if (nesting.add(each.sql) == Control::kBeginReadOnly) return false;
  }
  if (nesting.is_open() || !state_.deferral.empty()) return false;
  requests::Statements encoded =
      encode(client_, statements, state_.session, {.script = true, .bails = true});
  if (!requests::refusal(encoded, client_.copies).empty()) return false;
  state_.mode = Mode::kAutocommit;
  send(std::move(encoded.encoded), /*reads_only=*/false,
       [this, is_in_transaction,
        then = std::move(then)](Result<requests::Requests::Response> response) {
         if (!response.ok()) return then(not_served(response.error()));
         const command::RequestResult& result = response->result;
         if (!result.error.empty()) {
           state_.mode = Mode::kRefused;  // its transactions are undone
           return then(StepResult::failed(sqlite_error(result.error, {})));
         }
         std::optional<command::Session> session = command::session_in(result.session);
         if (session && !result.session.empty()) {
           session->setup.clear();  // too large for a baton
           if (client_.sender.is_limited()) {
             session->foreign_keys = kept_for_limited_user(session->foreign_keys);
           }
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

requests::Statements encode(const Client& client, std::span<const Stream::Statement> statements,
                            const command::Session& session, command::RequestFlags flags) {
  flags.unified = flags.native = true;
  flags.timings = !flags.script && !flags.describes;
  requests::StatementsWriter writer(flags);
  writer.set_session(session);
  writer.set_user(client.sender.view());
  for (const auto& [sql, arguments] : statements) {
    // An empty text would have no result.
    writer.begin_statement(sql.empty() ? " " : sql);
    for (const Argument& argument : arguments) {
      if (!argument.name.empty()) writer.add_name(argument.name);
      writer.add_value(argument.view());
    }
    // EXPLAIN needs no values.
    if (arguments.empty() && !flags.describes &&
        sql::first_keyword(sql) == sql::Keyword::kExplain) {
      const std::size_t count = std::min(sql::parameters_of(sql).highest, kParametersMax);
      for (std::size_t i = 0; i < count; i++) writer.add_value(Argument().view());
    }
  }
  return writer.finish();
}

void Stream::send(Bytes request, bool reads_only, requests::Requests::Then then) {
  using Response = Result<requests::Requests::Response>;
  // A follower may not have the table yet that the client has just created.
  const bool describes = command::RequestReader(command::first_request(request)).flags().describes;
  reads_only |= !client_.may_write;
  auto report = [this, then = std::move(then)](Response response) {
    may_have_written_ |= response.ok() && response->index != raft::Index();
    then(std::move(response));
  };
  database_.run(std::move(request), describes ? execution::Level::kWeak : client_.level, reads_only,
                posted<Response>(database_, std::move(report)));
}

void Stream::call(Call::End end, Bytes request, OnReply then) {
  const StreamState::Transaction& transaction = state_.transaction;
  database_.call({.name = transaction.name,
                  .begin = {.level = client_.level,
                            .reads_only = transaction.reads_only || !client_.may_write,
                            .native = true,
                            .session = state_.session,
                            .is_immediate = transaction.is_immediate},
                  .user = client_.user,
                  .sender = client_.sender,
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
  const sql::Verb verb = sql::verb_of(sql);
  // SQLite counts the rows of these statements, even if there are none.
  if (verb != sql::Verb::kSelect && verb != sql::Verb::kOther) {
    state_.session.last_insert_rowid = result.last_insert_id;
    state_.session.changes = result.rows_affected;
  }
  StepResult step = done();
  if (verb == sql::Verb::kInsert) step.last_insert_rowid = result.last_insert_id;
  if (result.rows) step.rows_returned = static_cast<std::int64_t>(result.rows->count);
  step.rows = std::move(result.rows);
  step.rows_affected = result.rows_affected;
  step.seconds = result.seconds;
  return step;
}

StepResult Stream::not_served(const Status& why) {
  may_have_written_ |= why.code() == Code::kUnknown;
  Error error = error_of(why);
  // After 503, clients and proxies may send a request again, and some never use the stream again.
  if (error.code == kUnavailable && is_last_ && !may_have_written_)
    return fail(503, std::move(error));
  return StepResult::failed(std::move(error));
}

StepResult Stream::fail(int status, Error error) {
  failure_ = {status, error};
  return StepResult::failed(std::move(error));
}

StepResult Stream::transaction_is_gone(std::string why, Stored stored) {
  if (stored == Stored::kYes) return fail(400, {std::move(why), "TRANSACTION_COMMITTED"});
  is_in_doubt_ = stored == Stored::kUnknown && state_.transaction.name == continued_;
  if (state_.mode == Mode::kOpen) state_.mode = Mode::kExpired;
  // After STREAM_EXPIRED, a program may send the whole request again.
  return StepResult::failed({std::move(why), may_have_written_ ? kAborted : kStreamExpired});
}

}  // namespace rqlite::hrana

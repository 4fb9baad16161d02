#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
#include "storage/execution/request_rules.h"
#include "storage/execution/statement_runner.h"
#include "storage/execution/stored_statements.h"
#include "storage/execution/writer.h"
#include "storage/sqlite/error.h"

namespace rqlite::execution {

// Runs one client request on the writing connection: alone, as the client expects, or in a
// transaction shared with others, with exactly the same result and effect.
//
// The statement that exceeds the entry's budget fails and changes nothing, and so do all later ones
// of its request. An open transaction of the request is rolled back. A request that changes more
// rows than its user may is undone as a whole.
class RequestRunner {
 public:
  // `branch_rows_bytes_max` is set if the writer is that of a branch. A statement whose rows exceed
  // it is trouble, with kTooLarge.
  RequestRunner(Writer& writer, Purpose purpose,
                std::optional<std::size_t> branch_rows_bytes_max = std::nullopt)
      : writer_(writer), branch_rows_bytes_max_(branch_rows_bytes_max), purpose_(purpose) {}

  // Whether the request can share a transaction with other requests, as far as is known before it
  // runs.
  bool is_groupable(BytesView request);

  enum class Outcome {
    kDone,     // it ran; `result` has what its statements did, or their errors
    kUngroup,  // it cannot share a transaction: roll back the group, run all alone
    kTrouble,  // this node had an error, see trouble(); ignore the result
  };

  // Preconditions: no transaction is open; the connection has only the writer's session state. Each
  // statement commits by itself, or the whole request with the flag `transaction`. If the request
  // leaves a transaction open, it is rolled back and the request fails.
  //
  // An error is one of this node. Writer::put_back() or, without an error, end_request() must
  // follow.
  Status run_alone(BytesView request, command::RequestResult& result);
  // The same, and sets the result's `changes`, which end_request() removes if it undoes them.
  // `counts` must be new.
  Status run_and_count(BytesView request, sqlite::ChangeCounts& counts,
                       command::RequestResult& result);
  // Keeps what the request has done, or goes back to `mark`: if it is all or nothing and has
  // failed, if it has to keep a session that is too large, or if it has changed too many rows.
  Status end_request(BytesView request, const Writer::Mark& mark, command::RequestResult& result);
  // Whether the request has exceeded its budget in a group, at a statement that does so alone too.
  [[nodiscard]] bool would_exceed_alone(BytesView request) const {
    return excess_ && excess_->request == command::RequestReader(request).statements().data();
  }
  // Forgets all about earlier requests.
  void abandon() { excess_.reset(); }

  // Precondition: a transaction is open, without foreign key violations. After kUngroup it may have
  // ended.
  Outcome run_in_group(BytesView request, command::RequestResult& result);

  // Calls `expired` before and while statements run; true stops them with kTrouble. Null ends the
  // watch. Only for a run that is undone then: members would not stop at the same statement.
  void watch(const std::function<bool()>& expired, Nanos at_most = Nanos::max()) {
    expired_ = expired;
    if (expired) {
      writer_.connection().watch(expired, at_most);
    } else {
      writer_.connection().end_watch();
    }
  }

  // The definitions of the last request.
  [[nodiscard]] const SchemaLog& schema_log() const { return schema_log_; }
  // The slow runs since the last call, for a caller that knows whether they are final.
  SlowestStatements::Attempts take_attempts() { return std::exchange(attempts_, {}); }

  // The reason of the last kTrouble.
  [[nodiscard]] const Status& trouble() const { return trouble_; }

 private:
  // Where a request has exceeded its budget. That rolls back its group, and the statement need not
  // run a second time when the request runs alone.
  struct Excess {
    const char* request;  // its encoded statements
    std::size_t result;   // of that statement, from 0
    std::string error;
  };

  // One request while it runs.
  struct Run;

  // Returns false, with an error in `result`, if the request must not run.
  bool begin_request(const command::RequestReader& reader, command::RequestResult& result);

  // A request that runs alone.
  Status run_uncounted(command::RequestReader reader, command::RequestResult& result);
  Outcome run_setup_and_statements(Run& run);
  // Notes what is committed so far. Call after each statement.
  sqlite::Error note_commits(std::size_t texts, StoredStatements::Text last);
  // Fails the whole request, of which nothing is stored.
  void fail_request(command::RequestResult& result, std::string error) const;
  // The same for one that may have committed a part.
  void fail_alone(const command::RequestReader& reader, command::RequestResult& result,
                  std::string error);
  // Rolls back a transaction that the request has left open, and saves its session.
  Outcome close_alone(const command::RequestReader& reader, command::RequestResult& result);

  // A request in a group.
  Outcome run_atomic_in_group(Run& run);
  [[nodiscard]] bool must_ungroup(StatementRunner& runner);

  // The statements, alone or in a group.
  Outcome run_statements(Run& run);
  Outcome replay_statements(Run& run);
  StatementRunner new_runner(const Run& run, StatementRunner::Between between = nullptr);
  // Call before each statement. Whether this node wants the request to stop.
  [[nodiscard]] bool is_interrupted_at(std::size_t statement);
  // Whether the time or the budget was used up before the statement with this result, from 0.
  [[nodiscard]] bool must_skip(const command::RequestReader& reader, std::size_t result) const;
  // Gives the newest result the error of such a statement.
  void skip_statement(Run& run);
  // Decides what the error in the newest result means for the rest of the request. Never kTrouble.
  Outcome handle_error(Run& run, StatementRunner& runner);
  [[nodiscard]] bool has_changed_too_many_rows() const;

  Outcome control(const char* sql);
  Outcome roll_back_if_open();
  Outcome in_trouble(sqlite::Fault fault, const std::string& text);

  Writer& writer_;
  const std::optional<std::size_t> branch_rows_bytes_max_;
  const Purpose purpose_;
  std::function<bool()> expired_;
  Status trouble_;
  StoredStatements stored_;  // of the request that runs alone
  std::optional<Excess> excess_;
  SchemaLog schema_log_;
  SlowestStatements::Attempts attempts_;
  SlowestStatements::Attempts uncounted_;
};

}  // namespace rqlite::execution

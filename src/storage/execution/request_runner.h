#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/command/result.h"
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
  // `is_copy`: the database is a copy, so requests write no other files and no log lines.
  explicit RequestRunner(Writer& writer, bool is_copy = false)
      : writer_(writer), is_copy_(is_copy) {}

  // Whether the request can run inside a transaction of the server's.
  bool runs_in_transaction(BytesView request);
  // Whether it can also share one with other requests, as far as is known before it runs.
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
  // Keeps what the request has done, or goes back to `mark`: if it is all or nothing and has
  // failed, if it has to keep a session that is too large, or if it has changed too many rows.
  Status end_request(BytesView request, const Writer::Mark& mark, command::RequestResult& result);
  // Forgets all about earlier requests.
  void abandon() { excess_.reset(); }

  // Precondition: a transaction is open, without foreign key violations. After kUngroup it may have
  // ended.
  Outcome run_in_group(BytesView request, command::RequestResult& result);

  // Calls `expired` before and while statements run; true stops them with kTrouble. Null ends the
  // watch. A watched request is only a dry run.
  void watch(const std::function<bool()>& expired, Nanos at_most = Nanos::max()) {
    expired_ = expired;
    if (expired) {
      writer_.connection().watch(expired, at_most);
    } else {
      writer_.connection().end_watch();
    }
  }

  // For a dry run that only takes the time: in a group, a request continues as long as the
  // transaction is open, even if it could not share one.
  void stay_in_group(bool stays) { stays_in_group_ = stays; }

  // The writer is that of a branch: no other write waits for it. A statement whose rows exceed
  // `rows_bytes_max` is trouble, with kTooLarge.
  void runs_on_branch(std::size_t rows_bytes_max) { branch_rows_bytes_max_ = rows_bytes_max; }

  // The definitions of the last request.
  [[nodiscard]] const SchemaLog& schema_log() const { return schema_log_; }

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

  Outcome run_statements(command::RequestReader& reader, bool atomic, bool in_group,
                         command::RequestResult& result, bool& failed);
  // The same for a replayed request.
  Outcome replay(command::RequestReader& reader, bool in_group, command::RequestResult& result,
                 bool& failed);
  // A dry run logs nothing.
  [[nodiscard]] SlowLog slow_log() const { return expired_ ? SlowLog() : writer_.slow_log(); }
  // Returns false, with an error in `result`, if the request must not run.
  bool begin_request(const command::RequestReader& reader, command::RequestResult& result);
  [[nodiscard]] bool has_changed_too_many_rows() const;
  // Whether the statement with this result, or an earlier one, has exceeded the budget.
  [[nodiscard]] bool is_beyond_budget(const command::RequestReader& reader,
                                      std::size_t result) const;
  // Call before each statement. Whether this node wants the request to stop.
  [[nodiscard]] bool is_interrupted_at(std::size_t statement);
  void leave_out(const command::RequestReader& reader, command::StatementResult& result);
  Outcome run_atomic_in_group(command::RequestReader& reader, command::RequestResult& result);
  Outcome run_setup_and_statements(command::RequestReader& reader, command::RequestResult& result);
  // Call after a statement of a request that runs alone.
  sqlite::Error pass(std::size_t texts, StoredStatements::Text last);
  // Fails the whole request that runs alone.
  void fail_alone(const command::RequestReader& reader, command::RequestResult& result,
                  std::string error);
  // Rolls back a transaction that the request has left open, and saves its session.
  Outcome close_alone(const command::RequestReader& reader, command::RequestResult& result);
  Outcome in_trouble(sqlite::Fault fault, const std::string& text);
  Outcome control(const char* sql);
  [[nodiscard]] bool must_ungroup(StatementRunner& runner);
  bool can_run_inside(BytesView request, bool beside_others);

  Writer& writer_;
  const bool is_copy_;
  std::function<bool()> expired_;
  bool stays_in_group_ = false;
  std::optional<std::size_t> branch_rows_bytes_max_;  // nullopt: it is no branch
  Status trouble_;
  StoredStatements stored_;  // of the request that runs alone
  std::optional<Excess> excess_;
  SchemaLog schema_log_;
};

}  // namespace rqlite::execution

#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/exchange.h"
#include "common/base/check.h"
#include "services/transactions/outcomes.h"

namespace rqlite::hrana {

// A database that notes what it is asked. Statements succeed, unless they contain "bad".
class ScriptedDatabase final : public Database,
                               public std::enable_shared_from_this<ScriptedDatabase> {
 public:
  // Answers `body`, with all the work that this takes.
  net::Response ask(Exchange exchange, Client client = {}) {
    std::vector<net::Response> responses;
    answer(shared_from_this(), std::move(client), std::move(exchange),
           [&responses](net::Response response) { responses.push_back(std::move(response)); });
    work();
    CHECK(responses.size() == 1);
    return std::move(responses.front());
  }
  // Runs all that is posted.
  void work() {
    for (; !posted_.empty(); posted_.pop_front()) posted_.front()();
  }

  void run(Bytes request, execution::Level /*level*/, bool reads_only,
           requests::Requests::Then then) override {
    const bool is_atomic =
        command::RequestReader(command::first_request(request)).flags().transaction;
    command::RequestResult result = note(reads_only  ? "read"
                                         : is_atomic ? "atomic"
                                                     : "run",
                                         request);
    if (!runs_fail.ok()) return then(runs_fail);
    if (!request_error.empty()) result = {.statements = {}, .error = request_error};
    then(requests::Requests::Response{raft::Index(7), std::move(result)});
  }
  void call(transactions::Call call, transactions::Then then) override {
    using End = transactions::Call::End;
    senders.push_back(call.sender);
    const char* const what = call.name.empty()        ? (call.begin.is_immediate ? "lock" : "begin")
                             : call.end == End::kNone ? "step"
                             : call.end == End::kCommit ? "commit"
                                                        : "rollback";
    transactions::Reply reply{
        .state = transactions::State::kOpen, .name = "name", .result = note(what, call.request)};
    if (call.name.empty() && !begins_fail.ok()) return then(begins_fail);
    if (call.end == End::kCommit) reply.state = commits_end;
    if (call.end == End::kRollBack) reply.state = transactions::State::kRolledBack;
    if (call.end == End::kNone && !call.name.empty()) reply.state = steps_end;
    if (!call.name.empty() && ended) {
      return then(ended->reply_to_later(call.end));
    }
    if (!call.name.empty() && is_forgotten) {
      return then(transactions::no_such_transaction(transactions::Stored::kUnknown));
    }
    if (call.name.empty()) savepoints_ = 0;
    if (asked.back().find("SAVEPOINT") != std::string::npos) savepoints_++;
    if (asked.back().find("RELEASE") != std::string::npos && savepoints_ > 0) savepoints_--;
    reply.savepoints = savepoints_;
    then(std::move(reply));
  }
  std::uint64_t text_bytes_max(std::uint64_t) const override { return UINT64_MAX; }
  Status check_size(std::size_t, bool) const override { return {}; }
  void end_reads_with_client() override { asked_before_reads_end = asked.size(); }
  bool stream(CursorRead /*read*/) override { return false; }
  std::optional<bool> first_foreign_keys() const override { return std::nullopt; }
  void post(std::move_only_function<void()> work) override { posted_.push_back(std::move(work)); }

  std::vector<std::string> asked;      // "run SELECT 1"
  std::vector<command::User> senders;  // of each request and each call
  std::string request_error;           // if set, each request fails as a whole
  std::size_t asked_before_reads_end = 0;
  Status runs_fail;
  Status begins_fail;
  transactions::State steps_end = transactions::State::kOpen;
  transactions::State commits_end = transactions::State::kCommitted;
  // If set, the transaction has ended before each call that names it.
  std::optional<transactions::Ending> ended;
  bool is_forgotten = false;

 private:
  command::RequestResult note(std::string what, BytesView request) {
    CHECK(request.empty() || command::is_one_request(request));
    command::RequestResult result;
    command::RequestReader reader(command::first_request(request));
    if (!request.empty()) senders.push_back(command::User::copy_of(reader.user()));
    while (reader.next()) {
      what.append(" ").append(reader.sql());
      result.statements.emplace_back().error =
          reader.sql().find("bad") == BytesView::npos ? "" : "failed";
    }
    asked.push_back(std::move(what));
    return result;
  }

  std::deque<std::move_only_function<void()>> posted_;
  std::uint32_t savepoints_ = 0;
};

}  // namespace rqlite::hrana

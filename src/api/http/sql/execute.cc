#include "api/http/sql/execute.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "api/http/request_memory.h"
#include "api/http/sql/changes.h"
#include "api/http/sql/sql_request.h"
#include "common/net/watch_client.h"
#include "services/requests/run_here.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// The response to a write.
class ResultsReply final : public net::ResponseMaker {
 public:
  ResultsReply(RequestOptions options, const std::string& served_by, raft::Index index,
               command::RequestResult result, OnRejected on_rejected)
      : options_(options),
        served_by_(served_by),
        index_(index),
        result_(std::move(result)),
        on_rejected_(std::move(on_rejected)) {}

  net::Response make() override {
    // It keeps the whole request, which this thread has allocated and so frees most quickly.
    on_rejected_ = nullptr;
    net::Response response = answer();
    if (response.status == 200) response.content_type = options_.content_type;
    if (options_.names_error_line && !result_.statements.empty()) {
      const std::uint32_t line = result_.statements.front().error_line;
      if (line != 0) response.headers.emplace_back(kErrorLineHeader, std::to_string(line));
    }
    note_key(response, result_);
    return with_outcome(std::move(response), command::effect_of(result_));
  }

 private:
  net::Response answer() {
    if (!result_.error.empty() && !result_.is_undone())
      return failed_request(options_, result_.error);
    results::ResultsJson::Envelope envelope = options_.envelope();
    envelope.error = result_.error;
    envelope.session = result_.session;
    envelope.is_undone = result_.is_undone();
    if (result_.changes) add_changes(*options_.writing_node, *result_.changes, envelope);
    if (options_.raft_index) envelope.raft_index = index_.value();
    return results_response(
        format_within(options_.memory_bytes_max, options_.format, result_, envelope), served_by_);
  }

  const RequestOptions options_;
  const std::string& served_by_;
  const raft::Index index_;
  const command::RequestResult result_;
  OnRejected on_rejected_;
};

class WriteReply final : public replica::WriteCallback {
 public:
  explicit WriteReply(Recipient to) : to_(std::move(to)) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    const std::chrono::duration<double> took =
        std::chrono::steady_clock::now() - to_.options.started;
    to_.options.counters->write_seconds.add(took.count());
    const bool is_large = results.front().is_large();
    send_made(
        to_.reply, is_large,
        std::make_unique<ResultsReply>(to_.options, to_.served_by, index,
                                       std::move(results.front()), std::move(to_.on_rejected)));
  }
  void failed(const Status& why) override {
    if (to_.on_rejected) return to_.on_rejected(why);
    to_.reply->send(refused_write(to_.options, why));
  }

 private:
  Recipient to_;
};

void execute_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                  Attempt attempt) {
  const RequestOptions options(request.parameters, node);
  std::optional<Bytes> encoded = accept_statements(
      node, request, options, {.takes_text = true, .counter = Counter::kExecuteStatements}, *reply);
  if (!encoded) return;
  const Nanos timeout = request.parameters.duration("db_timeout", {});
  net::Reply& client = *reply;
  auto callback = make_write_reply(
      {options, std::move(reply), node.served_by(request), std::move(attempt.on_rejected)});
  if (requests::is_of_reader(*encoded)) {
    execution::Query query{.request = *std::move(encoded), .level = execution::Level::kWeak};
    query.timeout = timeout;
    return requests::run_for_reader(node.database(), std::move(query), std::move(callback),
                                    net::watch_client(client));
  }
  node.database().write_request(*std::move(encoded), {.origin = attempt.origin, .timeout = timeout},
                                std::move(callback));
}

std::optional<Bytes> execute_statements(LocalNode& node, net::Request& request) {
  return peek_at_statements(node, request, {}, {.takes_text = true});
}

bool refuses_execute(LocalNode& node, net::Request&, net::Reply& reply) {
  return refuses_write(node, reply);
}

}  // namespace

std::unique_ptr<replica::WriteCallback> make_write_reply(Recipient to) {
  return std::make_unique<WriteReply>(std::move(to));
}

Operation execute_operation() {
  return {.refuses = refuses_execute,
          .run = execute_here,
          .proxy_options = write_proxy_options,
          .statements = execute_statements};
}

}  // namespace rqlite::http

#include "api/http/sql/execute.h"

#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "api/http/queue/queued_write.h"
#include "api/http/request_memory.h"
#include "api/http/routing/after_queue.h"
#include "api/http/sql/sql_request.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// The response to a write.
class ResultsReply final : public net::ResponseMaker {
 public:
  ResultsReply(RequestOptions options, const std::string& served_by, raft::Index index,
               command::RequestResult result, std::optional<ForwardedWrite> forwarded)
      : options_(options),
        served_by_(served_by),
        index_(index),
        result_(std::move(result)),
        forwarded_(std::move(forwarded)) {}

  net::Response make() override {
    // It keeps the whole request, which this thread has allocated and so frees most quickly.
    forwarded_.reset();
    net::Response response = answer();
    if (response.status == 200) response.content_type = options_.content_type;
    if (options_.names_error_line && !result_.statements.empty()) {
      const std::uint32_t line = result_.statements.front().error_line;
      if (line != 0) response.headers.emplace_back(kErrorLineHeader, std::to_string(line));
    }
    note_key(response, result_);
    return response;
  }

 private:
  net::Response answer() {
    if (!result_.error.empty() && !result_.is_undone())
      return failed_request(options_, result_.error);
    results::ResultsJson::Envelope envelope = options_.envelope();
    envelope.error = result_.error;
    envelope.session = result_.session;
    envelope.is_undone = result_.is_undone();
    if (options_.raft_index) envelope.raft_index = index_.value();
    return results_response(
        format_within(options_.memory_bytes_max, options_.format, result_, envelope), served_by_);
  }

  const RequestOptions options_;
  const std::string& served_by_;
  const raft::Index index_;
  const command::RequestResult result_;
  std::optional<ForwardedWrite> forwarded_;
};

class WriteReply final : public replica::WriteCallback {
 public:
  WriteReply(RequestOptions options, std::shared_ptr<net::Reply> reply,
             const std::string& served_by, std::optional<ForwardedWrite> forwarded)
      : options_(options),
        reply_(std::move(reply)),
        served_by_(served_by),
        forwarded_(std::move(forwarded)) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - options_.started;
    options_.counters->write_seconds.add(took.count());
    const bool is_large = results.front().is_large();
    send_made(reply_, is_large,
              std::make_unique<ResultsReply>(options_, served_by_, index,
                                             std::move(results.front()), std::move(forwarded_)));
  }
  void failed(const Status& why) override {
    if (forwarded_) return forwarded_->on_rejected(why);
    reply_->send(refused(options_, why));
  }

 private:
  const RequestOptions options_;
  const std::shared_ptr<net::Reply> reply_;
  const std::string& served_by_;
  std::optional<ForwardedWrite> forwarded_;
};

void execute_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                  std::optional<ForwardedWrite> forwarded) {
  const RequestOptions options(request.parameters, node);
  std::optional<Bytes> encoded = accept_statements(
      node, request, options, {.takes_text = true, .counter = Counter::kExecuteStatements}, *reply);
  if (!encoded) return;
  const std::optional<command::Origin> origin = origin_of(forwarded);
  node.database().write_request(
      *std::move(encoded),
      {.origin = origin, .timeout = request.parameters.duration("db_timeout", {})},
      make_write_reply(options, std::move(reply), node.served_by(request), std::move(forwarded)));
}

}  // namespace

std::unique_ptr<replica::WriteCallback> make_write_reply(RequestOptions options,
                                                         std::shared_ptr<net::Reply> reply,
                                                         const std::string& served_by,
                                                         std::optional<ForwardedWrite> forwarded) {
  return std::make_unique<WriteReply>(options, std::move(reply), served_by, std::move(forwarded));
}

void execute(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (refuses_write(node, *reply)) return;
  if (request.parameters.has("queue")) return execute_queued(node, request, std::move(reply));
  write_after_queue(node, std::move(request), std::move(reply), execute_here);
}

}  // namespace rqlite::http

#include "http/execute.h"

#include <atomic>
#include <chrono>
#include <utility>
#include <vector>

#include "cluster/cluster.h"
#include "http/request_memory.h"
#include "http/request_options.h"
#include "queue/write_queue.h"
#include "replica/database.h"

namespace rqlite::http {
namespace {

using namespace std::chrono_literals;

// Sends the response. A large one is formatted on another thread, so other clients do not wait.
void send_made(const std::shared_ptr<net::Reply>& reply, bool is_large,
               std::unique_ptr<net::ResponseMaker> maker) {
  if (!is_large) return reply->send(std::move(maker));
  reply->post_long(
      [reply, maker = std::shared_ptr(std::move(maker))] { reply->send(maker->make()); });
}

// The response to a write.
class ResultsReply final : public net::ResponseMaker {
 public:
  ResultsReply(RequestOptions options, const std::string& served_by, raft::Index index,
               command::RequestResult result)
      : options_(options), served_by_(served_by), index_(index), result_(std::move(result)) {}

  net::Response make() override {
    net::Response response = answer();
    if (response.status == 200) response.content_type = options_.content_type;
    note_key(response, result_);
    return response;
  }

 private:
  net::Response answer() {
    if (!result_.error.empty()) return failed_request(options_, result_.error);
    json::ResultsJson::Envelope envelope = options_.envelope();
    envelope.session = result_.session;
    if (options_.raft_index) envelope.raft_index = index_.value();
    return results_response(
        format_within(options_.memory_bytes_max, options_.format, result_, envelope), served_by_);
  }

  const RequestOptions options_;
  const std::string& served_by_;
  const raft::Index index_;
  const command::RequestResult result_;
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
    send_made(
        reply_, is_large,
        std::make_unique<ResultsReply>(options_, served_by_, index, std::move(results.front())));
  }
  void failed(const Status& why) override {
    if (forwarded_) return forwarded_->on_rejected(why);
    reply_->send(refused(options_, why));
  }

 private:
  const RequestOptions options_;
  const std::shared_ptr<net::Reply> reply_;
  const std::string& served_by_;
  const std::optional<ForwardedWrite> forwarded_;
};

// The state of a queued write until it is answered.
struct Pending {
  Pending(const RequestOptions& request_options, const net::Parameters& parameters,
          std::shared_ptr<net::Reply> to)
      : options(request_options),
        reply(std::move(to)),
        wait(parameters.has("wait")),
        all_results(parameters.has("results")),
        timeout(parameters.duration("timeout", kDefaultTimeout)) {}

  const RequestOptions options;
  const std::shared_ptr<net::Reply> reply;
  const bool wait;
  const bool all_results;  // also when nothing failed
  const std::chrono::nanoseconds timeout;
  std::atomic<std::uint64_t> number{0};  // set when the queue accepts it
  std::atomic<bool> late{false};         // the timeout has passed
  std::uint64_t ticket = 0;              // of the wait for room; connection's thread only
};

// Counts an accepted request whose client waits for the result.
void note_waiting(const Pending& pending) {
  pending.options.counters->add(Counter::kQueuedExecutionsWait);
}

net::Response too_late(const Pending& pending, std::uint64_t number) {
  pending.options.counters->add(Counter::kQueuedExecutionsWaitTimeout);
  return queue_wait_timeout(number);
}

net::Response accepted(const Pending& pending, std::uint64_t number) {
  json::ResultsJson::Envelope envelope = pending.options.envelope();
  envelope.sequence_number = number;
  return with_number(
      net::Response::json(json::ResultsJson(pending.options.format).finish(envelope).json), number);
}

// The response to a request that the queue refused. If the node is stopping, the client may retry.
net::Response not_taken(const RequestOptions& options, const Status& why) {
  return why.code() == Code::kUnavailable ? retry_later(why.text()) : refused(options, why);
}

// The response to a queued request whose result is known.
class VerdictReply final : public net::ResponseMaker {
 public:
  VerdictReply(RequestOptions options, bool all_results, std::uint64_t number, raft::Index index,
               command::RequestResult result)
      : options_(options),
        all_results_(all_results),
        number_(number),
        index_(index),
        result_(std::move(result)) {}

  net::Response make() override {
    json::ResultsJson::Envelope envelope = options_.envelope();
    envelope.sequence_number = number_;
    envelope.error = result_.error;
    if (options_.raft_index) envelope.raft_index = index_.value();
    const bool has_results = result_.error.empty() && (all_results_ || !result_.ok());
    json::ResultsJson::Text text =
        has_results ? format_within(options_.memory_bytes_max, options_.format, result_, envelope)
                    : json::ResultsJson(options_.format).finish(envelope);
    net::Response response = text.impossible.empty()
                                 ? net::Response::json(std::move(text.json))
                                 : net::Response::text(500, std::move(text.impossible));
    note_key(response, result_);
    return with_number(std::move(response), number_);
  }

 private:
  const RequestOptions options_;
  const bool all_results_;
  const std::uint64_t number_;
  const raft::Index index_;
  const command::RequestResult result_;
};

class Verdict final : public queue::Waiter {
 public:
  explicit Verdict(std::shared_ptr<Pending> pending) : pending_(std::move(pending)) {}

  void applied(std::uint64_t number, raft::Index index, command::RequestResult result) override {
    const bool is_large = result.is_large();
    send_made(pending_->reply, is_large,
              std::make_unique<VerdictReply>(pending_->options, pending_->all_results, number,
                                             index, std::move(result)));
  }
  void failed(std::uint64_t number, const Status& why) override {
    // Many clients read only the status. The body is the same as for an unknown outcome.
    net::Response response = refused(pending_->options, why);
    if (why.code() != Code::kUnknown) response = as_retry_later(std::move(response));
    pending_->reply->send(with_number(std::move(response), number));
  }

 private:
  const std::shared_ptr<Pending> pending_;
};

// Waits for room in the queue.
class Room final : public queue::AdmissionWaiter {
 public:
  explicit Room(std::shared_ptr<Pending> pending) : pending_(std::move(pending)) {}

  std::unique_ptr<queue::Waiter> accepted(std::uint64_t number) override {
    if (pending_->wait) {
      note_waiting(*pending_);
      pending_->number = number;
      // This runs on the queue's thread, the timeout on the connection's. Each sets its variable
      // (`number` or `late`) before it reads the other's, so at least one reports the timeout. Only
      // the first response counts.
      if (!pending_->late) return std::make_unique<Verdict>(pending_);
      pending_->reply->send(too_late(*pending_, number));
      return nullptr;
    }
    pending_->reply->send(http::accepted(*pending_, number));
    return nullptr;
  }
  void refused(const Status& why) override {
    pending_->reply->send(not_taken(pending_->options, why));
  }

 private:
  const std::shared_ptr<Pending> pending_;
};

// Whether the body has no statements, only a place in the order: `[]`, `null`, or nothing at all.
bool is_checkpoint(const net::Request& request, const Result<requests::Statements>& parsed) {
  if (parsed.ok()) return parsed->count == 0;
  constexpr const char* kBlanks = " \t\r\n";
  const std::string_view body = request.body;
  const std::size_t start = body.find_first_not_of(kBlanks);
  return start == std::string_view::npos ||
         body.substr(start, body.find_last_not_of(kBlanks) - start + 1) == "null";
}

// Puts the request into the queue. Runs on the connection's thread.
void push(const std::shared_ptr<Pending>& pending, Bytes encoded, queue::WriteQueue& queue,
          const Clock& clock) {
  std::unique_ptr<queue::Waiter> waiter;
  if (pending->wait) {
    waiter = std::make_unique<Verdict>(pending);
    // Set the timer before the queue can answer. While a request waits for room and has no number,
    // the queue itself ends the wait.
    pending->reply->send_after(pending->timeout, [weak = std::weak_ptr(pending)] {
      const auto waiting = weak.lock();
      if (!waiting) return std::optional<net::Response>();
      waiting->late = true;
      const std::uint64_t number = waiting->number;
      return number == 0 ? std::nullopt : std::optional(too_late(*waiting, number));
    });
  }
  const Result<std::uint64_t> number = queue.push(encoded, waiter);
  if (number.ok()) {
    pending->number = *number;
    if (pending->wait) {
      note_waiting(*pending);
    } else {
      pending->reply->send(accepted(*pending, *number));
    }
  } else if (number.error().code() == Code::kFull) {
    // A client that disconnects stops waiting for room. An accepted request is executed anyway.
    pending->reply->on_gone([weak = std::weak_ptr(pending), &queue] {
      const auto gone = weak.lock();
      if (gone && gone->ticket != 0) queue.stop_waiting(gone->ticket);
    });
    pending->ticket = queue.push_when_room(std::move(encoded), std::make_unique<Room>(pending),
                                           later(clock.now(), pending->timeout));
  } else {
    pending->reply->send(not_taken(pending->options, number.error()));
  }
}

}  // namespace

std::unique_ptr<replica::WriteCallback> make_write_reply(RequestOptions options,
                                                         std::shared_ptr<net::Reply> reply,
                                                         const std::string& served_by,
                                                         std::optional<ForwardedWrite> forwarded) {
  return std::make_unique<WriteReply>(options, std::move(reply), served_by, std::move(forwarded));
}

namespace {

void execute_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                  std::optional<ForwardedWrite> forwarded) {
  const RequestOptions options(request.parameters, node);
  const Result<std::string> key = idempotency_key(request);
  if (!key.ok()) return reply->send(net::Response::text(400, key.error().text()));
  Result<requests::Statements> parsed = parse_body(request, options.flags, *key);
  if (!parsed.ok()) return reply->send(net::Response::text(400, parsed.error().text()));
  node.counters().add(Counter::kExecuteStatements, parsed->count);
  if (parsed->count == 0) return reply->send(net::Response::text(400, "no statements"));
  if (const std::string why = node.refusal(*parsed); !why.empty()) {
    return reply->send(failed_request(options, why));
  }
  if (!node.is_open()) return reply->send(not_open_yet(options));
  const std::optional<command::Origin> origin = origin_of(forwarded);
  node.database().write_request(
      std::move(parsed->encoded),
      {.origin = origin, .timeout = request.parameters.duration("db_timeout", {})},
      make_write_reply(options, std::move(reply), node.served_by(request), std::move(forwarded)));
}

void execute_queued(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply) {
  const net::Parameters& parameters = request.parameters;
  RequestOptions options(parameters, node);
  options.flags.transaction = options.flags.transaction || node.options().queue_requests_are_atomic;
  node.counters().add(Counter::kQueuedExecutions);
  const Result<std::string> key = idempotency_key(request);
  if (!key.ok()) return reply->send(net::Response::text(400, key.error().text()));
  Result<requests::Statements> parsed = parse_body(request, options.flags, *key);
  Bytes encoded;
  if (is_checkpoint(request, parsed)) {
    if (!parameters.has("wait")) {
      return reply->send(
          net::Response::text(400, parsed.ok() ? "no statements" : parsed.error().text()));
    }
  } else if (!parsed.ok()) {
    return reply->send(net::Response::text(400, parsed.error().text()));
  } else if (const std::string why = node.refusal(*parsed); !why.empty()) {
    return reply->send(failed_request(options, why));
  } else {
    encoded = std::move(parsed->encoded);
  }
  if (!node.is_open()) return reply->send(not_open_yet());

  auto pending = std::make_shared<Pending>(options, parameters, std::move(reply));
  if (parameters.has("noleader") || node.database().may_write().code() != Code::kNoLeader) {
    return push(pending, std::move(encoded), *node.queue(), node.clock());
  }
  // During an election the request waits, like all writes, and is not accepted yet.
  auto then = [pending, encoded, &node](bool is_there) {
    pending->reply->post([=, &node] {
      if (!is_there) {
        return pending->reply->send(
            refused(pending->options, {Code::kNoLeader, "leader not found"}));
      }
      push(pending, encoded, *node.queue(), node.clock());
    });
  };
  node.cluster()->leader_proxy().await_leader(std::move(then));
}

}  // namespace

void execute(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (refuses_write(node, *reply)) return;
  if (request.parameters.has("queue")) return execute_queued(node, request, std::move(reply));
  write_on_leader(node, std::move(request), std::move(reply), execute_here);
}

}  // namespace rqlite::http

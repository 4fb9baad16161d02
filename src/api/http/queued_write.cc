#include "api/http/queued_write.h"

#include <atomic>
#include <chrono>
#include <utility>

#include "api/http/request_memory.h"
#include "api/http/sql_request.h"
#include "cluster/port/cluster.h"
#include "services/queue/write_queue.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// The state of a queued write until it is answered.
struct Pending {
  Pending(const RequestOptions& request_options, const net::Parameters& parameters,
          ClientReads reads, queue::WriteQueue& write_queue, std::shared_ptr<net::Reply> to)
      : queue(write_queue),
        options(request_options),
        client_reads(reads),
        reply(std::move(to)),
        wait(parameters.has("wait")),
        awaits_outcome(wait || queue.is_full_of_refusals()),
        all_results(parameters.has("results")),
        timeout(parameters.duration("timeout", kDefaultTimeout)) {}

  // Other clients take status 200 for success.
  [[nodiscard]] bool reads_results() const { return wait && client_reads == ClientReads::kBody; }

  queue::WriteQueue& queue;
  const RequestOptions options;
  const ClientReads client_reads;
  const std::shared_ptr<net::Reply> reply;
  const bool wait;
  const bool awaits_outcome;  // because of `wait`, or because the queue asks for it
  const bool all_results;     // also when nothing failed
  const std::chrono::nanoseconds timeout;
  std::atomic<std::uint64_t> number{0};  // set when the queue accepts it
  std::atomic<bool> late{false};         // the timeout has passed
  // Set by the timeout or by a failure, whichever comes first and so goes to the client.
  std::atomic<bool> is_decided{false};
  std::uint64_t ticket = 0;  // of the wait for room; connection's thread only
};

// Counts an accepted request whose client waits for the result.
void note_waiting(const Pending& pending) {
  pending.options.counters->add(Counter::kQueuedExecutionsWait);
}

net::Response accepted(const Pending& pending, std::uint64_t number) {
  results::ResultsJson::Envelope envelope = pending.options.envelope();
  envelope.sequence_number = number;
  return with_number(
      net::Response::json(results::ResultsJson(pending.options.format).finish(envelope).json),
      number);
}

// The response for a client that reads only the status, if the outcome is not known yet.
net::Response still_queued(const Pending& pending, std::uint64_t number) {
  net::Response response = accepted(pending, number);
  response.status = 202;
  return response;
}

// Nullopt if the result is on its way to the client.
std::optional<net::Response> too_late(Pending& pending, std::uint64_t number) {
  if (pending.is_decided.exchange(true)) return std::nullopt;
  pending.options.counters->add(Counter::kQueuedExecutionsWaitTimeout);
  const bool is_spooled = pending.queue.may_acknowledge(number);
  if (is_spooled && !pending.wait) return accepted(pending, number);
  return is_spooled && pending.client_reads == ClientReads::kStatusOnly
             ? still_queued(pending, number)
             : queue_wait_timeout(number);
}

// The response to a request that the queue refused. If the node is stopping, the client may retry.
net::Response not_taken(const RequestOptions& options, const Status& why) {
  return why.code() == Code::kUnavailable ? retry_later(why.text()) : refused(options, why);
}

// The response to a queued request whose result is known.
class OutcomeReply final : public net::ResponseMaker {
 public:
  OutcomeReply(RequestOptions options, bool all_results, std::uint64_t number, raft::Index index,
               command::RequestResult result)
      : options_(options),
        all_results_(all_results),
        number_(number),
        index_(index),
        result_(std::move(result)) {}

  net::Response make() override {
    results::ResultsJson::Envelope envelope = options_.envelope();
    envelope.sequence_number = number_;
    envelope.error = result_.error;
    if (options_.raft_index) envelope.raft_index = index_.value();
    const bool has_results = result_.error.empty() && (all_results_ || !result_.ok());
    results::ResultsJson::Text text =
        has_results ? format_within(options_.memory_bytes_max, options_.format, result_, envelope)
                    : results::ResultsJson(options_.format).finish(envelope);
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

class OutcomeWaiter final : public queue::Waiter {
 public:
  explicit OutcomeWaiter(std::shared_ptr<Pending> pending) : pending_(std::move(pending)) {}

  void applied(std::uint64_t number, raft::Index index, command::RequestResult result) override {
    if (result.is_refused && !has_dead_letter_ && !pending_->reads_results()) {
      return pending_->reply->send(
          with_number(as_retry_later(failed_request(pending_->options, result.error)), number));
    }
    const bool is_large = result.is_large();
    auto outcome = std::make_unique<OutcomeReply>(pending_->options, pending_->all_results, number,
                                                  index, std::move(result));
    if (!has_dead_letter_) return send_made(pending_->reply, is_large, std::move(outcome));
    pending_->queue.when_safe(number, [pending = pending_, number, is_large,
                                       outcome = std::move(outcome)](bool is_safe) mutable {
      if (!is_safe) return pending->reply->send(queue_wait_timeout(number));
      send_made(pending->reply, is_large, std::move(outcome));
    });
  }
  void failed(std::uint64_t number, const Status& why) override {
    // Many clients read only the status. The body is the same as for an unknown outcome.
    net::Response response = refused(pending_->options, why);
    if (why.code() != Code::kUnknown) {
      response = as_retry_later(std::move(response));
    } else if (!pending_->reads_results() && !pending_->queue.may_acknowledge(number)) {
      response = queue_wait_timeout(number);  // status 200 would promise that it is kept
    }
    pending_->reply->send(with_number(std::move(response), number));
  }
  bool takes_failure(const command::RequestResult& result) override {
    const bool has_error_status =
        result.is_refused || result.key == command::RequestResult::Key::kReused;
    const bool is_told = pending_->reads_results() || has_error_status;
    has_dead_letter_ = !is_told || pending_->is_decided.exchange(true);
    return !has_dead_letter_;
  }

 private:
  const std::shared_ptr<Pending> pending_;
  bool has_dead_letter_ = false;
};

// Ends the wait for the outcome after the request's timeout. While a request waits for capacity and
// has no number, the queue itself does that. Runs on the connection's thread.
void start_timer(const std::shared_ptr<Pending>& pending) {
  pending->reply->send_after(pending->timeout, [weak = std::weak_ptr(pending)] {
    const auto waiting = weak.lock();
    if (!waiting) return std::optional<net::Response>();
    waiting->late = true;
    const std::uint64_t number = waiting->number;
    return number == 0 ? std::nullopt : too_late(*waiting, number);
  });
}

// Responds to a client that does not wait. This happens at the end of the event loop's turn, so
// that all requests of the turn share one write to the spool.
void acknowledge(const std::shared_ptr<Pending>& pending) {
  pending->reply->post([pending] {
    queue::WriteQueue& queue = pending->queue;
    const std::uint64_t number = pending->number;
    if (queue.may_acknowledge(number)) return pending->reply->send(accepted(*pending, number));
    start_timer(pending);
    if (queue.add_waiter(number, std::make_unique<OutcomeWaiter>(pending))) return;
    queue.when_safe(number, [pending, number](bool is_safe) {
      pending->reply->send(is_safe ? accepted(*pending, number) : queue_wait_timeout(number));
    });
  });
}

// Waits for capacity in the queue.
class Admission final : public queue::AdmissionWaiter {
 public:
  explicit Admission(std::shared_ptr<Pending> pending) : pending_(std::move(pending)) {}

  std::unique_ptr<queue::Waiter> accepted(std::uint64_t number) override {
    pending_->number = number;
    if (pending_->awaits_outcome) {
      note_waiting(*pending_);
      // This runs on the queue's thread, the timeout on the connection's. Each sets its variable
      // (`number` or `late`) before it reads the other's, so at least one reports the timeout. Only
      // the first response counts.
      if (!pending_->late) return std::make_unique<OutcomeWaiter>(pending_);
      if (auto late = too_late(*pending_, number)) pending_->reply->send(*std::move(late));
      return nullptr;
    }
    acknowledge(pending_);
    return nullptr;
  }
  [[nodiscard]] bool awaits_outcome() const override { return pending_->awaits_outcome; }
  void refused(const Status& why) override {
    pending_->reply->send(not_taken(pending_->options, why));
  }

 private:
  const std::shared_ptr<Pending> pending_;
};

// Whether the request only waits for its place in the order: its body is `[]`, `null`, or empty.
bool is_checkpoint(const net::Request& request, const Result<requests::Statements>& parsed) {
  if (!request.parameters.has("wait")) return false;
  if (parsed.ok()) return parsed->count == 0;
  if (!idempotency_key(request).ok()) return false;
  constexpr const char* kBlanks = " \t\r\n";
  const std::string_view body = request.body;
  const std::size_t start = body.find_first_not_of(kBlanks);
  return start == std::string_view::npos ||
         body.substr(start, body.find_last_not_of(kBlanks) - start + 1) == "null";
}

// Puts the request into the queue. Runs on the connection's thread.
void push(const std::shared_ptr<Pending>& pending, Bytes encoded, const Clock& clock) {
  queue::WriteQueue& queue = pending->queue;
  std::unique_ptr<queue::Waiter> waiter;
  if (pending->awaits_outcome) {
    waiter = std::make_unique<OutcomeWaiter>(pending);
    start_timer(pending);  // before the queue can answer
  }
  const Result<std::uint64_t> number = queue.push(encoded, waiter);
  if (number.ok()) {
    pending->number = *number;
    if (pending->awaits_outcome) {
      note_waiting(*pending);
    } else {
      acknowledge(pending);
    }
  } else if (number.error().code() == Code::kFull) {
    // A client that disconnects stops waiting for room. An accepted request is executed anyway.
    pending->reply->on_gone([weak = std::weak_ptr(pending), &queue] {
      const auto gone = weak.lock();
      if (gone && gone->ticket != 0) queue.stop_waiting(gone->ticket);
    });
    pending->ticket = queue.push_when_room(std::move(encoded), std::make_unique<Admission>(pending),
                                           later(clock.now(), pending->timeout));
  } else {
    pending->reply->send(not_taken(pending->options, number.error()));
  }
}

}  // namespace

void execute_queued(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply) {
  const net::Parameters& parameters = request.parameters;
  RequestOptions options(parameters, node);
  options.flags.transaction = options.flags.transaction || node.options().queue_requests_are_atomic;
  node.counters().add(Counter::kQueuedExecutions);
  constexpr SqlRoute kRoute{.takes_text = true};
  Result<requests::Statements> parsed = parse_statements(node, request, options.flags, kRoute);
  Bytes encoded;
  if (!is_checkpoint(request, parsed)) {
    if (auto refusal = check_statements(node, options, parsed, kRoute)) {
      return reply->send(*std::move(refusal));
    }
    encoded = std::move(parsed->encoded);
  }
  queue_request(node, parameters, options, std::move(encoded), ClientReads::kBody,
                std::move(reply));
}

void queue_request(LocalNode& node, const net::Parameters& parameters,
                   const RequestOptions& options, Bytes encoded, ClientReads client_reads,
                   std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  auto pending =
      std::make_shared<Pending>(options, parameters, client_reads, *node.queue(), std::move(reply));
  if (parameters.has("noleader") || node.options().queues_without_leader ||
      node.database().may_write().code() != Code::kNoLeader) {
    return push(pending, std::move(encoded), node.clock());
  }
  // During an election the request waits, like all writes, and is not accepted yet.
  auto then = [pending, encoded, &node](bool is_there) {
    pending->reply->post([=, &node] {
      if (!is_there) {
        return pending->reply->send(
            refused(pending->options, {Code::kNoLeader, "leader not found"}));
      }
      push(pending, encoded, node.clock());
    });
  };
  node.cluster()->leader_proxy().await_leader(std::move(then));
}

}  // namespace rqlite::http

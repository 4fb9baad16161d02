#include "api/http/queue/queued_write.h"

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "api/http/queue/queue_owner.h"
#include "api/http/request_memory.h"
#include "api/http/sql/sql_request.h"
#include "cluster/port/cluster.h"
#include "common/base/text.h"
#include "services/queue/write_queue.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// Some clients look for errors only in the results, and others only beside them.
net::Response still_queued(results::ResultFormat format, results::ResultsJson::Envelope envelope) {
  envelope.error =
      "queue wait timeout: the request stays in the queue and will be executed, so do not send it "
      "again";
  results::ResultsJson json(format);
  json.keep_results();
  json.add({.error = envelope.error});
  return net::Response::json(std::move(json).finish(envelope));
}

// What the queue has reported about a request.
struct QueuedOutcome {
  QueuedState state = QueuedState::kQueued;
  std::uint64_t number = 0;
  bool is_safe = true;  // see queued_status()
  raft::Index index = {};
  command::Effect effect = command::Effect::kAsResultsSay;
  command::RequestResult result = {};
};

// A queued write, from its arrival to its response.
//
// Threads: the connection's, except for the methods that the queue calls.
class QueuedWrite : public std::enable_shared_from_this<QueuedWrite> {
 public:
  QueuedWrite(LocalNode& node, const RequestOptions& options, const net::Parameters& parameters,
              QueuedClient client, bool are_letters_full, std::shared_ptr<net::Reply> reply)
      : node_(node),
        queue_(*node.queue()),
        options_(options),
        client_(client),
        reply_(std::move(reply)),
        are_letters_full_(are_letters_full),
        all_results_(parameters.has("results")),
        timeout_(parameters.duration("timeout", kDefaultTimeout)) {}

  void push(Bytes encoded);
  // During an election the request waits, like all writes, and is not accepted yet.
  void push_with_leader(Bytes encoded);

 private:
  class OutcomeWaiter;

  [[nodiscard]] bool awaits_outcome() const { return client_.waits || are_letters_full_; }
  void start_timer();
  void on_accepted(std::uint64_t number);
  void on_timeout();

  // Any thread may call these.
  void refuse(const Status& why) const;
  // Whether a response may say that the request is queued. A node without a spool says that, too,
  // but not to a client that has asked for more with `wait`.
  [[nodiscard]] bool is_safe_in_queue(std::uint64_t number) const {
    return queue_.may_acknowledge(number) && (!client_.waits || queue_.has_spool());
  }
  void report_timeout(std::uint64_t number, bool is_safe);
  void respond(QueuedOutcome outcome);
  // Waits until the request's dead letter, if it has one, would survive a crash.
  void respond_when_safe(QueuedOutcome outcome);
  [[nodiscard]] net::Response response_to(const QueuedOutcome& outcome) const;
  [[nodiscard]] net::Response results_of(const QueuedOutcome& outcome, std::uint64_t shown_number,
                                         int status) const;

  LocalNode& node_;
  queue::WriteQueue& queue_;
  const RequestOptions options_;
  const QueuedClient client_;
  const std::shared_ptr<net::Reply> reply_;
  const bool are_letters_full_;  // for its user, when the request arrived
  const bool all_results_;       // also when nothing failed
  const Nanos timeout_;

  // Set by the timeout or by a failure, whichever comes first and so goes to the client.
  std::atomic<bool> is_decided_{false};

  std::uint64_t number_ = 0;  // 0: not accepted yet
  bool is_late_ = false;      // the timeout has passed
};

class QueuedWrite::OutcomeWaiter final : public queue::Waiter {
 public:
  explicit OutcomeWaiter(std::shared_ptr<QueuedWrite> write) : write_(std::move(write)) {}

  bool takes_failure(BytesView encoded, const command::RequestResult& result) override {
    // A log agent would start a cancelled write again.
    const bool may_retry =
        command::effect_of(result) == command::Effect::kNotRun && !command::is_cancelled(result);
    const bool client_notices =
        write_->client_.reads_results() || may_retry ||
        (write_->are_letters_full_ && queue::is_repeatable(encoded, result));
    is_returned_ = client_notices && !write_->is_decided_.exchange(true);
    has_dead_letter_ = !is_returned_;
    return is_returned_;
  }
  void applied(std::uint64_t number, raft::Index index, command::RequestResult result) override {
    QueuedOutcome outcome{.state = is_returned_ ? QueuedState::kReturned : QueuedState::kExecuted,
                          .number = number,
                          .index = index,
                          .effect = command::effect_of(result),
                          .result = std::move(result)};
    if (has_dead_letter_) return write_->respond_when_safe(std::move(outcome));
    write_->respond(std::move(outcome));
  }
  void failed(std::uint64_t number, const Status& why) override {
    write_->respond(
        {.state = command::may_be_stored(why) ? QueuedState::kInDoubt : QueuedState::kAbandoned,
         .number = number,
         .is_safe = write_->is_safe_in_queue(number),
         .effect = command::effect_of(why),
         .result = {.statements = {}, .error = why.text()}});
  }

 private:
  const std::shared_ptr<QueuedWrite> write_;
  bool is_returned_ = false;
  bool has_dead_letter_ = false;
};

void QueuedWrite::push(Bytes encoded) {
  std::unique_ptr<queue::Waiter> waiter;
  if (awaits_outcome()) {
    waiter = std::make_unique<OutcomeWaiter>(shared_from_this());
    start_timer();  // before the queue can answer
  }
  auto on_decision = [self = shared_from_this()](const Result<std::uint64_t>& number) {
    if (!number.ok()) return self->refuse(number.error());
    // At the end of the event loop's turn, so that all its requests share one write to the spool.
    self->reply_->post([self, accepted = *number] { self->on_accepted(accepted); });
  };
  const std::uint64_t ticket =
      queue_.push({std::move(encoded), std::move(waiter), later(node_.clock().now(), timeout_),
                   std::move(on_decision)});
  if (ticket == 0) return;
  // A client that disconnects stops waiting for capacity. An accepted request is executed anyway.
  reply_->on_gone([weak = weak_from_this(), ticket] {
    if (const auto self = weak.lock()) self->queue_.stop_waiting(ticket);
  });
}

void QueuedWrite::push_with_leader(Bytes encoded) {
  if (node_.database().may_write().code() != Code::kNoLeader) return push(std::move(encoded));
  node_.cluster()->leader_proxy().await_leader(
      [self = shared_from_this(), encoded = std::move(encoded)](bool has_leader) {
        if (!has_leader) return self->refuse({Code::kNoLeader, "leader not found"});
        self->reply_->post([self, encoded] { self->push(encoded); });
      });
}

void QueuedWrite::start_timer() {
  reply_->send_after(timeout_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->on_timeout();
    return std::optional<net::Response>();
  });
}

void QueuedWrite::on_accepted(std::uint64_t number) {
  number_ = number;
  if (awaits_outcome()) {
    options_.counters->add(Counter::kQueuedExecutionsWait);
    if (is_late_) on_timeout();
  } else if (queue_.may_acknowledge(number)) {
    reply_->send(response_to({.number = number}));
  } else {
    start_timer();
    if (!queue_.add_waiter(number, std::make_unique<OutcomeWaiter>(shared_from_this()))) {
      respond_when_safe({.number = number});
    }
  }
}

void QueuedWrite::on_timeout() {
  is_late_ = true;
  // The queue itself ends a wait for capacity.
  if (number_ == 0) return;
  const bool is_safe = is_safe_in_queue(number_);
  const std::optional<int> status = queued_status(client_, QueuedState::kQueued, is_safe);
  if (!status) return;
  if (!client_.waits || *status == 408) return report_timeout(number_, is_safe);
  // A client that reads only the status takes it for that of a write which survives a power cut.
  queue_.when_synced(
      [self = shared_from_this(), number = number_] { self->report_timeout(number, true); });
}

void QueuedWrite::report_timeout(std::uint64_t number, bool is_safe) {
  if (is_decided_.exchange(true)) return;
  options_.counters->add(Counter::kQueuedExecutionsWaitTimeout);
  respond({.number = number, .is_safe = is_safe});
}

void QueuedWrite::refuse(const Status& why) const {
  // If the node is stopping, the client may retry.
  reply_->send(why.code() == Code::kUnavailable
                   ? with_outcome(retry_later(why.text()), command::effect_of(why))
                   : refused_write(options_, why));
}

void QueuedWrite::respond(QueuedOutcome outcome) {
  struct Maker final : net::ResponseMaker {
    net::Response make() override { return write->response_to(reported); }
    std::shared_ptr<const QueuedWrite> write;
    QueuedOutcome reported;
  };
  const bool is_large = outcome.result.is_large();
  auto maker = std::make_unique<Maker>();
  maker->write = shared_from_this();
  maker->reported = std::move(outcome);
  send_made(reply_, is_large, std::move(maker));
}

void QueuedWrite::respond_when_safe(QueuedOutcome outcome) {
  const std::uint64_t number = outcome.number;
  queue_.when_safe(number,
                   [self = shared_from_this(), outcome = std::move(outcome)](bool is_safe) mutable {
                     outcome.is_safe = is_safe;
                     self->respond(std::move(outcome));
                   });
}

net::Response QueuedWrite::response_to(const QueuedOutcome& outcome) const {
  const int status = queued_status(client_, outcome.state, outcome.is_safe).value_or(408);
  const std::uint64_t number = node_.shown_number(outcome.number);
  if (status == 408) return with_node(queue_wait_timeout(number), node_);
  net::Response response = with_outcome(results_of(outcome, number, status), outcome.effect);
  return with_node(with_number(std::move(response), number), node_);
}

net::Response QueuedWrite::results_of(const QueuedOutcome& outcome, std::uint64_t shown_number,
                                      int status) const {
  const command::RequestResult& result = outcome.result;
  if (outcome.state == QueuedState::kInDoubt) return failed_request(options_, result.error);
  if (status == 503 && result.key != command::RequestResult::Key::kReused) {
    const bool has_run = outcome.effect != command::Effect::kNotRun;
    return as_retry_later(failed_request(
        options_,
        std::string(result.first_error()) +
            (has_run ? ". Nothing is stored, and the dead letters are full: see /db/queue" : "")));
  }
  results::ResultsJson::Envelope envelope = options_.envelope();
  envelope.sequence_number = shown_number;
  envelope.error = result.error;
  if (options_.raft_index && outcome.state != QueuedState::kQueued)
    envelope.raft_index = outcome.index.value();
  if (outcome.state == QueuedState::kQueued && client_.reads_results()) {
    return still_queued(options_.format, envelope);
  }
  const bool has_results = result.error.empty() && (all_results_ || !result.ok());
  Bytes text = has_results
                   ? format_within(options_.memory_bytes_max, options_.format, result, envelope)
                   : results::ResultsJson(options_.format).finish(envelope);
  net::Response response = net::Response::json(std::move(text));
  response.status = status;
  note_key(response, result);
  return response;
}

// Whether the request only waits for its place in the order: its body is `[]`, `null`, or empty.
bool is_checkpoint(const net::Request& request, const Result<requests::Statements>& parsed) {
  if (!request.parameters.has("wait")) return false;
  if (parsed.ok()) return parsed->count == 0;
  if (!idempotency_key(request).ok()) return false;
  const std::string_view body = trimmed(request.body, kJsonBlanks);
  return body.empty() || body == "null";
}

}  // namespace

bool refuses_reader(LocalNode& node, const net::Request& request, net::Reply& reply) {
  if (!node.users().sender_of(request).may_only_read()) return false;
  net::Response response = failed_request({request.parameters, node.counters()},
                                          "not authorized: the user has no right to write");
  response.status = 401;
  response.headers.emplace_back(net::kChallengeHeader, "");
  reply.send(std::move(response));
  return true;
}

void execute_queued(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply) {
  if (refuses_write(node, *reply)) return;
  const net::Parameters& parameters = request.parameters;
  RequestOptions options(parameters, node);
  options.flags.transaction = options.flags.transaction || node.options().queue_requests_are_atomic;
  node.counters().add(Counter::kQueuedExecutions);
  constexpr SqlRoute kRoute{.takes_text = true};
  Result<requests::Statements> parsed = parse_statements(node, request, options.flags, kRoute);
  Bytes encoded;
  if (!is_checkpoint(request, parsed)) {
    if (refuses_reader(node, request, *reply)) return;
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
  const command::RequestReader request(command::first_request(encoded));
  const QueuedClient client{.reads = client_reads,
                            .waits = parameters.has("wait"),
                            .may_repeat = encoded.empty() || !request.key().empty()};
  const auto write = std::make_shared<QueuedWrite>(
      node, options, parameters, client,
      node.queue()->are_dead_letters_full_for(request.user().name), std::move(reply));
  if (parameters.has("noleader") || node.options().queues_without_leader) {
    return write->push(std::move(encoded));
  }
  write->push_with_leader(std::move(encoded));
}

}  // namespace rqlite::http

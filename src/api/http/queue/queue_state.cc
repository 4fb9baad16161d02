#include "api/http/queue/queue_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/http/queue/queue_owner.h"
#include "api/http/request_options.h"
#include "api/monitoring/reading.h"
#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "common/json/json_tree.h"
#include "services/queue/write_queue.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

using namespace std::chrono_literals;
using queue::Progress;
using QueueState = dedup::QueueSessions::Verdict::State;

constexpr std::size_t kLastFailures = 10;
// A member responds from its memory.
constexpr Nanos kQueueStateTimeout = 2s;
constexpr BytesView kAskOfNode =
    ",\"hint\":\"this node's queue knows no such request: if another node took it, add "
    "node=<id of that node>\"";

// A client's question about one queued request.
struct Question {
  RequestOptions options;
  std::shared_ptr<net::Reply> reply;
  const LocalNode* node;
  std::optional<std::string> node_id;  // of the queue's node; nullopt: this node
  std::uint64_t given = 0;             // the number as the client has written it
  std::uint64_t number = 0;            // its contiguous form; 0 if it can name no request
  std::uint64_t ticket = 0;            // of the wait; connection's thread only
};

net::Response state_of(const Question& asked, std::string_view state, Bytes results = {}) {
  Bytes json = "{\"sequence_number\":" + std::to_string(asked.given) + ",\"state\":\"";
  json.append(state).append("\"").append(results).append("}");
  return with_node(json_response(std::move(json), asked.options.format.pretty),
                   asked.node_id ? percent_encode(*asked.node_id) : asked.node->encoded_id());
}

// The response for a failed request, with its results.
net::Response failed(const Question& asked, BytesView kept) {
  const std::optional<command::RequestResult> result = command::decode_result(kept);
  if (!result) return net::Response::text(500, "the results of the request cannot be read");
  results::ResultFormat format = asked.options.format;
  format.pretty = false;
  results::ResultsJson json(format);
  for (const command::StatementResult& each : result->statements) json.add(each);
  results::ResultsJson::Envelope envelope;
  envelope.error = result->error;
  Bytes text = std::move(json).finish(envelope);
  // {"results":[...]} becomes ,"results":[...]
  text.front() = ',';
  text.pop_back();
  return state_of(asked, "failed", std::move(text));
}

// The result that this node's store knows, or else the state `otherwise`.
net::Response verdict(const Question& asked, std::string_view otherwise = "unknown") {
  const dedup::QueueSessions::Verdict verdict =
      asked.node_id ? asked.node->database().verdict(*asked.node_id, asked.number)
                    : asked.node->database().verdict(asked.number);
  switch (verdict.state) {
    case QueueState::kApplied:
      return state_of(asked, "applied");
    case QueueState::kFailed:
      return failed(asked, verdict.result);
    case QueueState::kUnknown:
      break;
  }
  const bool may_be_elsewhere =
      !asked.node_id && asked.node->member().membership().entries().size() > 1;
  const bool is_unknown = otherwise == "unknown";
  return state_of(asked, otherwise, Bytes(is_unknown && may_be_elsewhere ? kAskOfNode : ""));
}

Progress progress(const Question& asked) {
  // The queue knows only requests that this node accepted since its start, or found in its spool.
  return asked.node_id ? Progress::kUnknown : asked.node->queue()->progress(asked.number);
}

net::Response answer_question(const Question& asked) {
  switch (progress(asked)) {
    case Progress::kQueued:
      return state_of(asked, "queued");
    case Progress::kReplaying:
      return verdict(asked, "queued");
    case Progress::kPersisted:
      return state_of(asked, "persisted");
    case Progress::kSettled:
      // The leader has applied it, but this node may not have yet.
      if (asked.node->database().applied_index() < asked.node->queue()->applied_index()) {
        return verdict(asked, "persisted");
      }
      break;
    case Progress::kUnknown:
      break;
  }
  return verdict(asked);
}

// Runs when the queue has settled the request, or shuts down.
void answer_settled(const std::shared_ptr<Question>& asked, std::chrono::nanoseconds patience) {
  if (progress(*asked) != Progress::kSettled) return asked->reply->send(answer_question(*asked));
  asked->node->database().when_applied(
      asked->node->queue()->applied_index(), patience, [asked](const Status& here) {
        asked->reply->send(here.ok() ? verdict(*asked) : state_of(*asked, "persisted"));
      });
}

void answer_when_settled(const std::shared_ptr<Question>& asked, std::chrono::nanoseconds timeout) {
  net::Reply& reply = *asked->reply;
  queue::WriteQueue* queue = asked->node->queue();
  auto stop_waiting = [queue](const Question& question) {
    if (question.ticket != 0) queue->stop_waiting(question.ticket);
  };
  reply.on_gone([weak = std::weak_ptr(asked), stop_waiting] {
    if (const auto gone = weak.lock()) stop_waiting(*gone);
  });
  reply.send_after(timeout,
                   [weak = std::weak_ptr(asked), stop_waiting]() -> std::optional<net::Response> {
                     const auto waiting = weak.lock();
                     if (!waiting) return std::nullopt;
                     stop_waiting(*waiting);
                     return with_node(queue_wait_timeout(waiting->given), *waiting->node);
                   });
  // The queue's callback owns the question until it is answered.
  asked->ticket =
      queue->when_settled(asked->number, [asked, timeout] { answer_settled(asked, timeout); });
}

// The newest failures, for users without sequence numbers.
JsonTree last_failures(const LocalNode& node,
                       const std::vector<dedup::QueueSessions::FailedRequest>& failures) {
  std::vector<JsonTree> list;
  for (const auto& each : failures) {
    const std::optional<command::RequestResult> result = command::decode_result(each.result);
    JsonTree& failure = list.emplace_back(JsonTree::record());
    failure["sequence_number"] = node.shown_number(each.number);
    failure["error"] = result ? result->first_error() : "";
  }
  return JsonTree::array(std::move(list));
}

JsonTree dead_letter_summary(const queue::LetterSummary::Groups& groups) {
  std::vector<JsonTree> list;
  for (const auto& [cause, count] : groups) {
    JsonTree& group = list.emplace_back(JsonTree::record());
    group["error"] = cause.error;
    if (!cause.other_error.empty()) group["other_error"] = cause.other_error;
    group["table"] = cause.table;
    if (!cause.user.empty()) group["user"] = cause.user;
    group["rows"] = count.rows;
    group["dead_letters"] = count.letters;
  }
  return JsonTree::array(std::move(list));
}

void add_count(JsonTree& to, const queue::SenderCounts::Count& count) {
  to["requests"] = count.requests;
  to["rows"] = count.rows;
  to["failed_requests"] = count.failed_requests;
}

JsonTree sender_list(const std::vector<queue::SenderCounts::Sender>& senders) {
  std::vector<JsonTree> list;
  for (const auto& [user, count] : senders) {
    JsonTree& sender = list.emplace_back(JsonTree::record());
    sender["user"] = user;
    add_count(sender, count);
  }
  return JsonTree::array(std::move(list));
}

JsonTree senders_of(const queue::SenderCounts::Report& report) {
  JsonTree tree = JsonTree::record();
  tree["seconds"] = std::chrono::ceil<std::chrono::seconds>(report.period).count();
  tree["users"] = report.users;
  add_count(tree, report.all);
  tree["busiest"] = sender_list(report.busiest);
  tree["failing"] = sender_list(report.failing);
  return tree;
}

// Adds the queue's part of this node's samples, and the time by the clock that they have.
Bytes with_samples(Bytes own, LocalNode& node) {
  JsonMembers samples;
  samples.add("time", json::date_of_time(node.clock().wall_now()));
  samples.add_json("values",
                   monitoring::to_json(node.samples().since(), {&monitoring::kQueueSection, 1}));
  return own.insert(own.size() - 1, ",\"samples\":" + samples.to_json());
}

Bytes own_queue_json(LocalNode& node) {
  queue::WriteQueue& queue = *node.queue();
  const queue::Report report = shown_report(node);
  JsonTree tree = monitoring::queue_statistics(report, queue.limits());
  tree["capacity"] = queue.limits().capacity;
  tree["waiting_for_room"] = report.waiting_for_room;
  tree["accepted_requests"] = report.requests;
  tree["executed_requests"] = report.executed_requests;
  if (const queue::SenderCounts::Report senders = queue.senders(); senders.users > 0)
    tree["senders"] = senders_of(senders);
  tree["accepted"] = report.accepted;
  tree["persisted"] = report.persisted;
  tree["oldest_age"] = format_duration(report.oldest_age);
  const auto failures = node.database().last_failures(node.member().node_id(), kLastFailures);
  if (!failures.empty()) tree["last_failures"] = last_failures(node, failures);
  tree["node"] = node.member().node_id();
  if (const queue::DeadLetters::Summary summary = queue.dead_letters().summary();
      !summary.groups.empty()) {
    tree["dead_letter_summary"] = dead_letter_summary(summary.groups);
    // JavaScript would round a number that is not spaced.
    tree["last_dead_letter"] = std::to_string(node.shown_number(summary.last_number));
  }
  return tree.to_json();
}

Bytes with_other_nodes(Bytes own, const NodeResponses& responses) {
  JsonMembers others;
  for (const auto& [id, response] : responses) {
    JsonMembers failure;
    failure.add("error", response.status().text());
    others.add_json(id, response.ok() ? *response : failure.to_json());
  }
  return own.insert(own.size() - 1, ",\"other_nodes\":" + others.to_json());
}

void whole_queue(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const bool asks_all = request.parameters.has("all");
  if (const auto other = other_node_named(node, request.parameters)) {
    return forward_to_node(node, *other, std::move(request), 2 * kQueueStateTimeout,
                           std::move(reply), node_not_reached);
  }
  const auto send = [&node, reply,
                     is_pretty = request.parameters.has("pretty")](const Bytes& json) {
    reply->send(with_node(json_response(json, is_pretty), node));
  };
  const bool wants_samples = request.parameters.has("samples");
  Bytes own = own_queue_json(node);
  if (wants_samples) own = with_samples(std::move(own), node);
  if (!asks_all) return send(own);
  ask_other_nodes(node, request, wants_samples ? "samples" : "", kQueueStateTimeout,
                  [send, own = std::move(own)](const NodeResponses& others) {
                    send(with_other_nodes(own, others));
                  });
}

}  // namespace

queue::Report shown_report(const LocalNode& node) {
  queue::Report report = node.queue()->report();
  for (std::uint64_t* number : {&report.accepted, &report.persisted, &report.applied}) {
    *number = node.shown_number(*number);
  }
  return report;
}

void queue_state(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  const net::Parameters& parameters = request.parameters;
  if (!parameters.has("sequence_number"))
    return whole_queue(node, std::move(request), std::move(reply));
  const std::optional<std::uint64_t> given = to_number(parameters.text("sequence_number", ""));
  if (!given) return reply->send(net::Response::text(400, "sequence_number is not a number"));
  const queue::Neighbors named = numbers_next_to(node, *given);
  const std::uint64_t number = named.from == named.to ? named.to : 0;
  const bool seeks_owner = !parameters.has("node") && !is_own_number(node, number);
  const std::optional<std::string> other =
      seeks_owner ? other_node_with(node, number) : other_node_named(node, parameters);
  const auto asked = std::make_shared<Question>(
      Question{RequestOptions(parameters, node.counters()), reply, &node, other, *given, number});
  // Only the accepting node knows a request that is not executed yet.
  if (other && node.database().verdict(*other, number).state == QueueState::kUnknown) {
    const Nanos waits =
        parameters.has("wait") ? std::min<Nanos>(timeout_of(parameters), 24h) : Nanos(0);
    return forward_to_node(node, *other, std::move(request), waits + kQueueStateTimeout,
                           std::move(reply), [asked](const Status&) { return verdict(*asked); });
  }
  // After a restart, the store may know the outcome before the queue has looked it up.
  const bool is_known = progress(*asked) == Progress::kReplaying &&
                        node.database().verdict(number).state != QueueState::kUnknown;
  if (!asked->node_id && !is_known && parameters.has("wait")) {
    return answer_when_settled(asked, parameters.duration("timeout", kDefaultTimeout));
  }
  asked->reply->send(answer_question(*asked));
}

}  // namespace rqlite::http

#include "api/http/request_options.h"

#include <algorithm>
#include <utility>

#include "api/http/local_node.h"
#include "api/http/routing/parameter.h"
#include "api/mcp/protocol.h"
#include "cluster/port/cluster.h"
#include "common/base/text.h"

namespace rqlite::http {
namespace {

results::ErrorForm error_form_of(const net::Parameters& parameters) {
  const std::string form = to_lower(parameters.text("errors", ""));
  return form == "v1"   ? results::ErrorForm::kText
         : form == "v2" ? results::ErrorForm::kObject
                        : results::ErrorForm::kBoth;
}

}  // namespace

RequestOptions::RequestOptions(const net::Parameters& parameters, Counters& to_count_in)
    : format{.associative = parameters.has("associative"),
             .blob_array = parameters.has("blob_array"),
             .pretty = parameters.has("pretty"),
             .verbatim = parameters.has("verbatim"),
             .errors = error_form_of(parameters)},
      flags(flags_of(parameters)),
      raft_index(parameters.has("raft_index")),
      is_csv(asks_for_csv(parameters)),
      started(std::chrono::steady_clock::now()),
      counters(&to_count_in) {}

RequestOptions::RequestOptions(const net::Parameters& parameters, LocalNode& node)
    : RequestOptions(parameters, node.counters()) {
  writing_node = &node;
  memory_bytes_max = node.memory().options().bytes_max;
}

results::ResultsJson::Envelope RequestOptions::envelope() const {
  results::ResultsJson::Envelope envelope;
  if (flags.timings) {
    envelope.seconds =
        std::chrono::duration<double>(std::chrono::steady_clock::now() - started).count();
  }
  return envelope;
}

bool asks_for_csv(const net::Parameters& parameters) {
  return equal_ignoring_case(parameters.text("fmt", ""), "csv");
}

Nanos timeout_of(const net::Parameters& parameters) {
  const Nanos timeout = parameters.duration("timeout", kDefaultTimeout);
  return timeout > Nanos(0) ? timeout : kDefaultTimeout;
}

Result<std::string> idempotency_key(const net::Request& request) {
  constexpr std::size_t kBytesMax = 255;
  const std::vector<std::string_view> values = request.headers->values("Idempotency-Key");
  if (values.empty()) {
    // The client would rely on it, and store each retry again.
    for (const std::string_view name : {"X-Idempotency-Key", "Idempotency_Key"}) {
      if (!request.headers->values(name).empty())
        return invalid("the header " + std::string(name) + " has no effect: send Idempotency-Key");
    }
    return std::string();
  }
  const std::string_view key = values.front();
  const bool printable =
      std::all_of(key.begin(), key.end(), [](char c) { return c > ' ' && c < 127; });
  if (values.size() > 1 || key.empty() || key.size() > kBytesMax || !printable) {
    return Status(Code::kInvalid, "the Idempotency-Key must be 1 to 255 visible ASCII characters");
  }
  return std::string(key);
}

bool is_tool_call(const net::Request& request) {
  return !request.headers->values(mcp::kToolHeader).empty();
}

void note_key(net::Response& response, const command::RequestResult& result) {
  using Key = command::RequestResult::Key;
  if (result.key == Key::kReused) response = net::Response::text(422, result.error);
  if (result.key == Key::kReplayed) response.headers.emplace_back("Idempotency-Replayed", "true");
}

net::Response failed_request(const RequestOptions& options, const std::string& error) {
  if (options.is_csv) return net::Response::text(400, error);
  results::ResultsJson::Envelope envelope = options.envelope();
  envelope.error = error;
  return net::Response::json(results::ResultsJson(options.format).finish(envelope));
}

net::Response as_retry_later(net::Response response) {
  response.status = 503;
  response.headers.emplace_back("Retry-After", "1");
  return response;
}

net::Response retry_later(std::string why) {
  return as_retry_later(net::Response::text(503, std::move(why)));
}

net::Response not_open_yet() { return retry_later("store not open"); }

net::Response not_open_yet(const RequestOptions& options) {
  return as_retry_later(failed_request(options, "store not open"));
}

net::Response leader_not_found(Counters& counters) {
  counters.add(Counter::kLeaderNotFound);
  return net::Response::text(503, "leader not found");
}

net::Response refused(const RequestOptions& options, const Status& why) {
  switch (why.code()) {
    case Code::kNoLeader:
      return leader_not_found(*options.counters);
    case Code::kFull:
      return retry_later(why.text());
    case Code::kTooLarge:
      return net::Response::text(413, why.text());
    case Code::kOk:
    case Code::kInvalid:
    case Code::kNotLeader:
    case Code::kUnavailable:
    case Code::kDiskFull:
    case Code::kDeadline:
    // Status 200, because clients resend a request with another status to the next node, which
    // would execute it twice.
    case Code::kUnknown:
    case Code::kFailed:
    case Code::kSuperseded:
    case Code::kDenied:
      break;
  }
  if (options.is_csv && why.code() != Code::kInvalid) return retry_later(why.text());
  return failed_request(options, why.text());
}

net::Response with_outcome(net::Response response, command::Effect effect) {
  if (effect == command::Effect::kAsResultsSay) return response;
  response.headers.emplace_back("X-Rqlite-Outcome",
                                effect == command::Effect::kUnknown ? "unknown" : "not-stored");
  return response;
}

net::Response refused_write(const RequestOptions& options, const Status& why) {
  return with_outcome(refused(options, why), command::effect_of(why));
}

net::Response with_number(net::Response response, std::uint64_t number) {
  response.headers.reserve(2);  // the node's id follows
  response.headers.emplace_back("X-Rqlite-Sequence-Number", std::to_string(number));
  return response;
}

net::Response queue_wait_timeout(std::uint64_t number) {
  net::Response response = net::Response::text(408, "queue wait timeout");
  // In HTTP, 408 means that the request did not arrive, so some clients resend it at once. With
  // this field, OkHttp does not.
  response.headers.emplace_back("Retry-After", "1");
  return with_number(std::move(response), number);
}

void send_made(const std::shared_ptr<net::Reply>& reply, bool is_large,
               std::unique_ptr<net::ResponseMaker> maker) {
  if (!is_large) return reply->send(std::move(maker));
  reply->post_long(
      [reply, maker = std::shared_ptr(std::move(maker))] { reply->send(maker->make()); });
}

net::Response json_response(Bytes json, bool pretty) {
  return net::Response::json(pretty ? indent_json(json) : std::move(json));
}

net::Response results_response(Bytes json, const std::string& served_by) {
  net::Response response = net::Response::json(std::move(json));
  response.headers.emplace_back("X-Rqlite-Served-By", served_by);
  return response;
}

bool refuses_write(const LocalNode& node, net::Reply& reply) {
  if (!node.is_open()) return false;
  const Status takes = node.cluster()->takes_writes();
  if (!takes.ok())
    reply.send(with_outcome(net::Response::text(503, takes.text()), command::Effect::kNotRun));
  return !takes.ok();
}

Status as_outcome(const Status& why) {
  return why.code() == Code::kUnknown ? why.with_context("the outcome is unknown") : why;
}

}  // namespace rqlite::http

#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/http/counters.h"
#include "api/http/sql/statements_body.h"
#include "api/results/results_json.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/net/message.h"
#include "storage/command/effect.h"

namespace rqlite::http {

class LocalNode;

// The timeout of requests that may set one and do not.
inline constexpr std::chrono::seconds kDefaultTimeout{30};

// The line of a loaded text on which the failed statement begins.
inline constexpr const char* kErrorLineHeader = "X-Rqlite-Error-Line";

// The parameters that all data endpoints share.
struct RequestOptions {
  // `to_count_in` must outlive the request.
  RequestOptions(const net::Parameters& parameters, Counters& to_count_in);
  // The same for a request that may write, with the node's limit on memory.
  RequestOptions(const net::Parameters& parameters, LocalNode& node);

  results::ResultFormat format;
  command::RequestFlags flags;
  bool raft_index;
  bool is_csv;                    // so no error may have status 200
  bool names_error_line = false;  // in kErrorLineHeader
  TimePoint started;
  std::string_view content_type = net::kJsonType;  // of the results; a constant
  Counters* counters;
  const LocalNode* writing_node = nullptr;      // only for a request that may write
  std::uint64_t memory_bytes_max = UINT64_MAX;  // for the results of a write and their text

  // The envelope of a response, with the time since `started` if the client asked for timings.
  [[nodiscard]] results::ResultsJson::Envelope envelope() const;
};

// Whether the parameter `fmt` says so.
bool asks_for_csv(const net::Parameters& parameters);

// The parameter `timeout`, or its default.
Nanos timeout_of(const net::Parameters& parameters);

// The request's Idempotency-Key; empty if it has none. The error is the text for the client.
Result<std::string> idempotency_key(const net::Request& request);

// Whether the body is one SQL text, for the routes that take that.
inline bool has_text_body(const net::Request& request) {
  return request.content_type.starts_with("text/plain");
}

// Whether a tool of MCP has made the request, on this node or on the one that has forwarded it.
bool is_tool_call(const net::Request& request);

// Shows the effect of the idempotency key in `response`: marks it as a replay, or replaces it by a
// refusal if the key was used for another request.
void note_key(net::Response& response, const command::RequestResult& result);

// The response to a request that failed as a whole. Its status is 200, or for CSV 400.
net::Response failed_request(const RequestOptions& options, const std::string& error);

// 503 for a request that was not begun and may succeed soon. Retry-After tells clients and proxies
// when to retry.
net::Response retry_later(std::string why);
// The same with the body of `response`.
net::Response as_retry_later(net::Response response);

// The same while the node starts.
net::Response not_open_yet();
// With the error in the JSON envelope, where clients of the data endpoints expect it.
net::Response not_open_yet(const RequestOptions& options);

// Gets a failure in place of the client, before any part of the response was sent, so that another
// node can be tried.
using OnRejected = std::function<void(const Status&)>;

// Who gets the results of statements, and in which form.
struct Recipient {
  RequestOptions options;
  std::shared_ptr<net::Reply> reply;
  const std::string& served_by;  // must outlive the request
  OnRejected on_rejected;        // may be null
};

// The response if no leader is known. Counts it.
net::Response leader_not_found(Counters& counters);

// The response to a request that the store refused or could not finish. Maps our
// error codes to HTTP statuses; loads and backups have a few exceptions.
net::Response refused(const RequestOptions& options, const Status& why);

// Tells the client of a failed write, in the header X-Rqlite-Outcome, whether it may be stored.
net::Response with_outcome(net::Response response, command::Effect effect);
// As refused(), with the outcome that `why` implies.
net::Response refused_write(const RequestOptions& options, const Status& why);

// Adds the sequence number of the queued request to `response`.
net::Response with_number(net::Response response, std::uint64_t number);

// The response if a client's wait for a queued request timed out.
net::Response queue_wait_timeout(std::uint64_t number);

// Sends the response. A large one is formatted on another thread, so other clients do not wait.
void send_made(const std::shared_ptr<net::Reply>& reply, bool is_large,
               std::unique_ptr<net::ResponseMaker> maker);

// A response with compact `json`, which it indents if `pretty`.
net::Response json_response(Bytes json, bool pretty);

// The response with the results.
net::Response results_response(Bytes json, const std::string& served_by);

// Whether this node takes no writes any more. If so, it has answered.
bool refuses_write(const LocalNode& node, net::Reply& reply);

// Adds a note if the outcome of a forwarded request is unknown.
Status as_outcome(const Status& why);

}  // namespace rqlite::http

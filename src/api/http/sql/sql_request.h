#pragma once

#include <optional>

#include "api/http/counters.h"
#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "api/http/routing/operation.h"
#include "common/base/result.h"
#include "common/net/message.h"
#include "services/requests/statements.h"
#include "storage/command/request.h"

namespace rqlite::http {

// The first steps of the routes that run SQL: parse the statements, then check them.

// What a route takes.
struct SqlRoute {
  bool may_write = true;                          // then it takes an Idempotency-Key, too
  bool takes_text = false;                        // a body of text/plain is one SQL text
  std::optional<Counter> counter = std::nullopt;  // of its statements
  requests::Texts texts = requests::Texts::kToRun;
};

// Parses the body, or the parameter `q` of a GET, into a request that carries its sender's name and
// limits. The error is the text for the client.
Result<requests::Statements> parse_statements(const LocalNode& node, net::Request& request,
                                              command::RequestFlags flags, const SqlRoute& route);

// Makes the request a part of a script, and returns what its body begins with.
requests::Texts read_as_script(const net::Parameters& parameters, command::RequestFlags& flags);

// Counts the statements. Returns the response if they must not run.
std::optional<net::Response> check_statements(LocalNode& node, const RequestOptions& options,
                                              const Result<requests::Statements>& parsed,
                                              const SqlRoute& route);

// Both steps, on a node that must be open. Returns the encoded request, or answers.
std::optional<Bytes> accept_statements(LocalNode& node, net::Request& request,
                                       const RequestOptions& options, const SqlRoute& route,
                                       net::Reply& reply);

// Operation::statements.
std::optional<Bytes> peek_at_statements(LocalNode& node, net::Request& request,
                                        command::RequestFlags flags, const SqlRoute& route);

// Operation::proxy_options for SQL that only reads.
ProxyOptions read_proxy_options(LocalNode& node, const net::Request& request);
// Operation::proxy_options for SQL that may write. A failure says if the outcome is unknown.
ProxyOptions write_proxy_options(LocalNode& node, const net::Request& request);

}  // namespace rqlite::http

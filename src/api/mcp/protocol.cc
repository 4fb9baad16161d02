#include "api/mcp/protocol.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "common/json/json_tree.h"

namespace rqlite::mcp {

using json::JsonTree;
using json::JsonView;

namespace {

constexpr std::string_view kModernRevision = "2026-07-28";
constexpr std::string_view kLastLegacyRevision = "2025-11-25";
constexpr std::array<std::string_view, 5> kRevisions{kModernRevision, kLastLegacyRevision,
                                                     "2025-06-18", "2025-03-26", "2024-11-05"};
constexpr std::string_view kRevisionHeader = "MCP-Protocol-Version";
constexpr std::string_view kRevisionKey = "io.modelcontextprotocol/protocolVersion";
constexpr std::string_view kCapabilitiesKey = "io.modelcontextprotocol/clientCapabilities";
// A new credentials file can change the list of tools.
constexpr int kCacheMilliseconds = 60'000;

enum class RpcError : std::int16_t {
  kParse = -32700,
  kInvalidRequest = -32600,
  kUnknownMethod = -32601,
  kInvalidParams = -32602,
  kHeaderMismatch = -32020,
  kUnsupportedRevision = -32022,
};

net::Response rpc_response(int status, const Envelope& envelope, std::string_view kind,
                           const JsonTree& content) {
  JsonMembers message;
  message.add("jsonrpc", "2.0");
  if (!envelope.id.empty()) message.add_json("id", envelope.id);
  message.add_json(kind, content.to_json());
  return {.status = status,
          .content_type = "application/json",
          .headers = {},
          .body = message.to_json()};
}

net::Response rpc_result(const Envelope& envelope, JsonTree result) {
  if (envelope.is_modern) result["resultType"] = "complete";
  return rpc_response(200, envelope, "result", result);
}

net::Response cacheable_result(const Envelope& envelope, JsonTree result) {
  if (envelope.is_modern) {
    result["ttlMs"] = kCacheMilliseconds;
    result["cacheScope"] = "private";
  }
  return rpc_result(envelope, std::move(result));
}

net::Response rpc_error(int status, const Envelope& envelope, RpcError code,
                        std::string_view message, std::optional<JsonTree> data = std::nullopt) {
  JsonTree error;
  error["code"] = static_cast<int>(code);
  error["message"] = message;
  if (data) error["data"] = *std::move(data);
  return rpc_response(status, envelope, "error", error);
}

// The id is null, as in JSON-RPC. MCP's schema would omit it, but Python's client then hides the
// message, and its user never learns of a wrong password.
net::Response refuse_unread(int status, std::string_view message) {
  return rpc_error(status, {.id = "null"}, RpcError::kInvalidRequest, message);
}

bool is_supported(std::string_view revision) {
  return std::ranges::count(kRevisions, revision) > 0;
}

JsonTree supported_revisions() {
  return JsonTree::array(std::vector<JsonTree>(kRevisions.begin(), kRevisions.end()));
}

std::optional<net::Response> check_revision(const Envelope& envelope, std::string_view revision) {
  if (is_supported(revision)) return std::nullopt;
  JsonTree data;
  data["requested"] = revision;
  data["supported"] = supported_revisions();
  return rpc_error(400, envelope, RpcError::kUnsupportedRevision, "unsupported protocol version",
                   std::move(data));
}

// A proxy may have allowed the request by its header fields alone, so they must match the body.
std::optional<net::Response> check_header(const Envelope& envelope, const net::Headers& headers,
                                          std::string_view name, std::string_view expected) {
  const std::string encoded = "=?base64?" + encode_base64(expected) + "?=";
  const std::vector<std::string_view> values = headers.values(name);
  if (values.size() == 1 &&
      (values.front() == expected || (name == kToolHeader && values.front() == encoded))) {
    return std::nullopt;
  }
  return rpc_error(400, envelope, RpcError::kHeaderMismatch,
                   fmt::format("the header {} is missing, or differs from the body", name));
}

std::optional<net::Response> check_modern(const Envelope& envelope, const net::Headers& headers,
                                          std::string_view method, JsonView params) {
  const JsonView meta = params["_meta"];
  const auto lacks = [&envelope](std::string_view key) {
    return rpc_error(400, envelope, RpcError::kInvalidParams, fmt::format("_meta lacks {}", key));
  };
  const std::optional<std::string> revision = meta[kRevisionKey].string();
  if (!revision) return lacks(kRevisionKey);
  if (auto error = check_header(envelope, headers, kRevisionHeader, *revision)) return error;
  if (auto error = check_revision(envelope, *revision)) return error;
  if (auto error = check_header(envelope, headers, "Mcp-Method", method)) return error;
  if (!meta[kCapabilitiesKey].is_object()) return lacks(kCapabilitiesKey);
  if (method != "tools/call") return std::nullopt;
  return check_header(envelope, headers, kToolHeader, params["name"].string().value_or(""));
}

// Answers `initialize` or `server/discover`.
net::Response introduce(const Envelope& envelope, JsonView params, std::string_view version) {
  JsonTree server;
  server["name"] = "rqlite";
  server["version"] = version;
  JsonTree result;
  result["capabilities"]["tools"] = JsonTree();
  result["instructions"] = kInstructions;
  if (envelope.is_modern) {
    result["_meta"]["io.modelcontextprotocol/serverInfo"] = server;
    result["supportedVersions"] = supported_revisions();
  } else {
    std::string asked = params["protocolVersion"].string().value_or("");
    // This revision alone obliges a server to take batches. Its clients know the one before.
    if (asked == "2025-03-26") asked = "2024-11-05";
    const bool agrees = is_supported(asked) && asked != kModernRevision;
    result["protocolVersion"] = agrees ? std::string_view(asked) : kLastLegacyRevision;
    result["serverInfo"] = server;
  }
  return cacheable_result(envelope, std::move(result));
}

Message parse_call(const Envelope& envelope, JsonView params) {
  const Tool* tool = find_tool(params["name"].string().value_or(""));
  if (tool == nullptr) {
    return rpc_error(200, envelope, RpcError::kInvalidParams,
                     "unknown tool: tools/list has the names");
  }
  const JsonView arguments = params["arguments"];
  if (arguments.has_value() && !arguments.is_object()) {
    return rpc_error(200, envelope, RpcError::kInvalidParams, "arguments must be an object");
  }
  return CallTool{envelope, tool, arguments};
}

Message parse_request(Envelope envelope, const net::Headers& headers, const std::string& method,
                      JsonView params, std::string_view server_version) {
  // `initialize` negotiates the revision in its body.
  const std::vector<std::string_view> revisions = headers.values(kRevisionHeader);
  const std::string_view revision =
      revisions.empty() || method == "initialize" ? kLastLegacyRevision : revisions.front();
  envelope.is_modern = revision == kModernRevision || !params["_meta"][kRevisionKey].is_missing();
  if (auto error = envelope.is_modern ? check_modern(envelope, headers, method, params)
                                      : check_revision(envelope, revision)) {
    return *std::move(error);
  }
  if (method == "tools/call") return parse_call(envelope, params);
  if (method == "tools/list") return ListTools{envelope};
  if (method == (envelope.is_modern ? "server/discover" : "initialize")) {
    return introduce(envelope, params, server_version);
  }
  if (method == "ping" && !envelope.is_modern) return rpc_result(envelope, {});
  // To a legacy client, status 404 would mean that its session has ended.
  return rpc_error(envelope.is_modern ? 404 : 200, envelope, RpcError::kUnknownMethod,
                   "method not found: this server offers only tools");
}

}  // namespace

Message parse_message(BytesView body, const net::Headers& headers,
                      std::string_view server_version) {
  if (body.size() > kMessageBytesMax) return too_large();
  const Result<JsonView> parsed = JsonView::parse(body);
  if (!parsed.ok()) {
    return rpc_error(400, {}, RpcError::kParse, "invalid JSON: " + parsed.error().text());
  }
  const JsonView message = *parsed;
  const JsonView id = message["id"];
  const Envelope envelope{.id = Bytes(id.is_integer() || id.string() ? id.json() : "")};
  const auto refuse = [&envelope](std::string_view why) {
    return rpc_error(400, envelope, RpcError::kInvalidRequest, why);
  };
  if (message.is_array()) return refuse("batches are not supported: send one message at a time");
  const std::optional<std::string> method = message["method"].string();
  if (message["jsonrpc"].string() != "2.0" || !method) {
    return refuse(R"(a message needs "jsonrpc": "2.0" and a method)");
  }
  if (id.is_missing() && method->starts_with("notifications/")) return net::Response::bare(202);
  if (envelope.id.empty()) return refuse("a request needs a string or an integer as its id");
  const JsonView params = message["params"];
  if (params.has_value() && !params.is_object()) return refuse("params must be an object");
  return parse_request(envelope, headers, *method, params, server_version);
}

net::Response list_response(const Envelope& envelope, const std::vector<const Tool*>& tools) {
  std::vector<JsonTree> definitions;
  definitions.reserve(tools.size());
  for (const Tool* tool : tools) definitions.push_back(definition_of(*tool));
  JsonTree result;
  result["tools"] = JsonTree::array(std::move(definitions));
  return cacheable_result(envelope, std::move(result));
}

net::Response call_response(const Envelope& envelope, const ToolResult& result) {
  JsonTree block;
  block["type"] = "text";
  block["text"] = result.text;
  JsonTree tree;
  tree["content"] = JsonTree::array({block});
  tree["isError"] = result.is_error;
  return rpc_result(envelope, std::move(tree));
}

net::Response too_large() {
  return refuse_unread(413, "a message may have at most 1 MiB: split the work into several calls");
}

net::Response unauthorized(std::string_view why) {
  constexpr std::string_view kHow =
      "send the header 'Authorization: Bearer user:password' for a user with the permission "
      "query or limited";
  return refuse_unread(401, fmt::format("unauthorized: {}", why.empty() ? kHow : why));
}

}  // namespace rqlite::mcp

#include "api/mcp/route_request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/mcp/schema_text.h"
#include "api/mcp/sql_argument.h"
#include "common/base/text.h"

namespace rqlite::mcp {

using json::JsonView;

namespace {

// For all texts but `sql`, so that they fit into the head of a forwarded request.
constexpr std::size_t kArgumentBytesMax = 1024;

bool is_given(JsonView value) { return value.has_value() && value.json() != R"("")"; }

// Models mix up 4711 and "4711". A fraction is no text: a client turns 4711.10 into 4711.1.
std::string text_of(JsonView value) {
  return value.is_integer() ? std::string(value.json()) : value.string().value_or("");
}

// JSON, which may have come inside a string.
std::string values_in(JsonView value) {
  return is_given(value) ? value.string().value_or(std::string(value.json())) : "null";
}

Status check_argument(const Argument& argument, JsonView value) {
  const auto must = [&argument](bool holds, std::string_view rule) {
    return holds ? Status() : invalid(fmt::format("the argument {} {}", argument.name, rule));
  };
  if (!is_given(value)) return must(!argument.is_required, "is missing");
  if (argument.type == Argument::Type::kValues) {
    const std::string text = values_in(value);
    const Result<JsonView> values = JsonView::parse(text);
    return must(values.ok() && (values->is_array() || values->is_object() || !values->has_value()),
                "must be a list in JSON");
  }
  if (argument.type == Argument::Type::kSwitch) {
    return must(is_one_of(values_in(value), {"true", "false"}), "must be true or false");
  }
  const std::string text = text_of(value);
  RETURN_IF_ERROR(must(argument.name == "sql" || text.size() <= kArgumentBytesMax, "is too long"));
  if (argument.type == Argument::Type::kText) return must(!text.empty(), "must be a string");
  return must(to_number(text).has_value(), "must be a whole number that is not negative");
}

Status check_arguments(const Tool& tool, JsonView arguments) {
  std::vector<std::string_view> known;
  known.reserve(tool.arguments.size());
  for (const Argument& argument : tool.arguments) known.push_back(argument.name);
  // If a write ignored "dry_run": true, it would store what its caller meant to preview.
  for (const auto& [name, value] : arguments.members()) {
    // The client n8n adds the argument toolCallId to each call.
    if (std::ranges::count(known, name) > 0 || name == "toolCallId") continue;
    return invalid(fmt::format("unknown argument {}: {} takes only {}", name, tool.name,
                               fmt::join(known, ", ")));
  }
  for (const Argument& argument : tool.arguments) {
    RETURN_IF_ERROR(check_argument(argument, arguments[argument.name]));
  }
  return {};
}

// The write's name goes into the path, and all other arguments into the query.
Status add_to_url(RouteRequest& request, std::string_view name, const std::string& value) {
  if (name == "write") {
    request.path += value;
    if (value.find_first_not_of("0123456789.-") == std::string::npos) return {};
    return invalid("the argument write must be a name such as 4711: history lists the names");
  }
  if (value.empty()) return {};
  if (!request.query.empty()) request.query += '&';
  request.query += fmt::format("{}={}", name, percent_encode(value));
  return {};
}

// Other clients write between the caller's writes, and a range must not take theirs by accident.
void select_own_writes(RouteRequest& request, const CallContext& context) {
  request.query +=
      fmt::format("{}user={}&mcp", request.query.empty() ? "" : "&", percent_encode(context.user));
}

}  // namespace

Result<RouteRequest> route_request(const Tool& tool, JsonView arguments,
                                   const CallContext& context) {
  RETURN_IF_ERROR(check_arguments(tool, arguments));
  RouteRequest request{std::string(tool.path), std::string(tool.parameters)};
  if (tool.id == Tool::kSchema) {
    request.body = schema_statements(text_of(arguments["table"]), context.rights);
  } else if (const JsonView sql = arguments["sql"]; sql.has_value()) {
    const std::string params = values_in(arguments["params"]);
    Result<Bytes> body = statements_body(text_of(sql), *JsonView::parse(params));
    if (!body.ok()) return body.error();
    request.body = *std::move(body);
    request.key = text_of(arguments["key"]);
  } else {
    for (const Argument& argument : tool.arguments) {
      const JsonView value = arguments[argument.name];
      const bool is_on =
          argument.type == Argument::Type::kSwitch && equal_ignoring_case(values_in(value), "true");
      RETURN_IF_ERROR(add_to_url(request, argument.name,
                                 argument.type != Argument::Type::kSwitch ? text_of(value)
                                 : is_on                                  ? "true"
                                                                          : ""));
    }
    const bool is_range = text_of(arguments["write"]).find('-') != std::string::npos;
    if (is_range && !is_given(arguments["user"])) {
      select_own_writes(request, context);
    }
  }
  return request;
}

}  // namespace rqlite::mcp

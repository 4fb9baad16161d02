#include "tools/bench/request.h"

#include <simdjson.h>

#include "common/base/json_text.h"
#include "common/net/message_text.h"

namespace rqlite::bench {
namespace {

namespace ondemand = simdjson::ondemand;

Status received(std::string_view error) { return invalid("received error: " + std::string(error)); }

// Throws simdjson_error if `body` is not what a node answers.
Status check_results(const Bytes& body, bool is_queued) {
  thread_local ondemand::parser parser;  // keeps its memory from response to response
  ondemand::document document = parser.iterate(body.data(), body.size(), body.capacity());
  std::size_t results = 0;
  for (ondemand::field member : document.get_object()) {
    const std::string_view name = member.unescaped_key();
    if (name == "error") return received(member.value().get_string());
    if (name != "results") continue;
    for (ondemand::object result : member.value().get_array()) {
      results++;
      std::string_view error;
      if (result["error"].get_string().get(error) == simdjson::SUCCESS) return received(error);
    }
  }
  if (results == 0 && !is_queued) return invalid("expected at least 1 result, got 0");
  return {};
}

}  // namespace

std::string with_parameter(std::string_view path, std::string_view parameter) {
  const char before = path.find('?') == std::string_view::npos ? '?' : '&';
  return std::string(path) + before + std::string(parameter);
}

Bytes list_of(std::string_view statement, std::int64_t copies) {
  Bytes text;
  append_json_string(text, statement);
  Bytes list = "[" + text;
  for (std::int64_t i = 1; i < copies; i++) list.append(",").append(text);
  return list + "]";
}

Status check_response(int status, Bytes body, bool is_queued) {
  if (status != 200) {
    return invalid("received " + std::to_string(status) + " " +
                   std::string(net::reason_of(status)));
  }
  body.reserve(body.size() + simdjson::SIMDJSON_PADDING);
  try {
    return check_results(body, is_queued);
  } catch (const simdjson::simdjson_error& error) {
    return invalid("received an invalid response: " + std::string(error.what()));
  }
}

}  // namespace rqlite::bench

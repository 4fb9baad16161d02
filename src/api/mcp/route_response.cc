#include "api/mcp/route_response.h"

#include "common/json/json.h"

namespace rqlite::mcp {
namespace {

// The response, its list of results, and one result.
constexpr std::ptrdiff_t kOutlineDepth = 3;

Bytes closed(const Bytes& json) { return json + missing_end(json, ""); }

}  // namespace

RouteResponse::RouteResponse(const net::Response& head) : status_(head.status) {
  for (const auto& [name, value] : head.headers) {
    if (name == "Idempotency-Replayed") is_replayed_ = true;
    if (name == "X-Rqlite-Outcome") is_not_stored_ = value == "not-stored";
  }
  append(head.body);
}

void RouteResponse::append(BytesView piece) {
  for (const char c : piece) {
    const bool closes = !in_string_ && (c == ']' || c == '}');
    is_cut_ = start_.size() == kResultBytesMax;
    if (!is_cut_) {
      start_ += c;
      if (closes) start_closed_ = start_.size();
    }
    if (step(c)) {
      outline_ += c;
      if (closes) outline_closed_ = outline_.size();
    }
  }
}

bool RouteResponse::step(char c) {
  if (in_string_) {
    in_string_ = is_escaped_ || c != '"';
    is_escaped_ = !is_escaped_ && c == '\\';
  } else if (c == '"') {
    in_string_ = true;
  } else if (c == '[' || c == '{') {
    return depth_++ <= kOutlineDepth;
  } else if (c == ']' || c == '}') {
    depth_--;
  }
  return depth_ <= kOutlineDepth;
}

Bytes RouteResponse::closed_start() const { return closed(start_.substr(0, start_closed_)); }

Bytes RouteResponse::outline() const { return closed(outline_.substr(0, outline_closed_)); }

}  // namespace rqlite::mcp

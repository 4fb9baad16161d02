#include "api/mcp/route_response.h"

#include <utility>

#include "common/json/json.h"

namespace rqlite::mcp {
namespace {

// The response, its list of results, one result, and its list of rows.
constexpr std::ptrdiff_t kDepthOfResults = 2;
constexpr std::ptrdiff_t kDepthOfRows = 4;
constexpr std::size_t kStatementBytesMax = 2 * kResultBytesMax;
constexpr std::size_t kAllBytesMax = 8 * kResultBytesMax;
constexpr std::size_t kEscapeBytesMax = 6;

}  // namespace

RouteResponse::RouteResponse(const net::Response& head) : status_(head.status) {
  for (const auto& [name, value] : head.headers) {
    if (name == "Idempotency-Replayed") is_replayed_ = true;
    if (name == "X-Rqlite-Outcome") is_not_stored_ = value == "not-stored";
  }
  append(head.body);
}

void RouteResponse::append(BytesView piece) {
  for (const char c : piece) in_string_ ? add_to_string(c) : add_outside_strings(c);
}

void RouteResponse::add_to_string(char c) {
  const bool begins_escape = !is_escaped_ && c == '\\';
  in_string_ = is_escaped_ || c != '"';
  is_escaped_ = begins_escape;
  const bool begins_character =
      begins_escape || (string_bytes_ >= escape_end_ && (c & 0xc0) != 0x80);
  if (begins_escape) escape_end_ = string_bytes_ + kEscapeBytesMax;
  drops_text_ =
      in_string_ && (drops_text_ || (begins_character && string_bytes_ > kResultBytesMax));
  string_bytes_++;
  if (drops_rows_ || drops_text_) return;
  kept_ += c;
  if (string_bytes_ <= kShortValueBytes) bytes_of_statement_++;
}

void RouteResponse::add_outside_strings(char c) {
  if (c == '"') {
    in_string_ = true;
    string_bytes_ = escape_end_ = 0;
  } else if (c == '[' || c == '{') {
    depth_++;
  } else if (c == ']' || c == '}') {
    drops_rows_ &= depth_-- > kDepthOfRows;
  } else if (c == ',' && depth_ == kDepthOfResults) {
    bytes_of_all_ += std::exchange(bytes_of_statement_, 0);
    if (bytes_of_all_ > kAllBytesMax && !is_full()) full_at_ = kept_.size();
  } else if (c == ',' && depth_ == kDepthOfRows && kept_.ends_with(']')) {
    drops_rows_ = bytes_of_statement_ > kStatementBytesMax;
    if (drops_rows_ && !is_full()) full_at_ = kept_.size();
  }
  if (drops_rows_) return;
  kept_ += c;
  bytes_of_statement_++;
}

Bytes RouteResponse::body() const {
  if (!is_partial() || !is_full()) return kept_;
  const Bytes start = kept_.substr(0, full_at_);
  return start + missing_end(start, "");
}

}  // namespace rqlite::mcp

#include "tools/output/row_stream.h"

namespace rqlite::output {
namespace {

// The depths in {"results":[{"columns":[…],"types":[…],"values":[[…],[…]]}]}.
constexpr int kInResults = 2;
constexpr int kInValues = 4;

}  // namespace

Status RowStream::add(BytesView piece) {
  body_ += piece;
  if (body_.size() < part_bytes_) return {};
  scan();
  if (last_row_ == first_row_) return {};
  // The last row may be incomplete, and stays.
  const Result<SqlResponse> part =
      SqlResponse::parse(body_.substr(0, body_.rfind(',', last_row_)) + "]}]}");
  if (!part.ok()) return part.error();
  if (part->results.size() != 1) return invalid("the response has rows outside of its results");
  const std::size_t taken = last_row_ - first_row_;
  body_.erase(first_row_, taken);
  scanned_ -= taken;
  last_row_ = first_row_;
  return on_rows_(part->results.front());
}

void RowStream::scan() {
  const BytesView body = body_;
  std::size_t at = scanned_;
  for (; at < body.size() && !has_passed_rows_; at++) {
    const char c = body[at];
    if (is_in_string_) {
      // The escaped character may be the first of the next piece.
      if (c == '\\') at++;
      is_in_string_ = c != '"';
    } else if (c == '"') {
      is_in_string_ = true;
    } else if (c == '[' || c == '{') {
      if (depth_++ != kInValues || c != '[') continue;
      if (first_row_ == 0) first_row_ = at;
      last_row_ = at;
    } else if (c == ']' || c == '}') {
      depth_--;
      has_passed_rows_ = depth_ <= kInResults || (depth_ < kInValues && first_row_ != 0);
    }
  }
  scanned_ = at;
}

}  // namespace rqlite::output

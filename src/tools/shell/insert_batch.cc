#include "tools/shell/insert_batch.h"

#include <algorithm>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/sql/scanner.h"

namespace rqlite::shell {
namespace {

// The server takes a parameter such as x'00ff' for a BLOB.
bool may_be_taken_for_blob(std::string_view text) {
  text = trimmed(text);
  return text.ends_with('\'') && (text.starts_with("x'") || text.starts_with("X'"));
}

}  // namespace

InsertBatch::InsertBatch(const std::string& table, const std::vector<std::string>& columns)
    : insert_("INSERT INTO " + sql::quoted_name(table) + "("), columns_(columns.size()) {
  for (const std::string& each : columns) {
    insert_ += (&each == &columns.front() ? "" : ",") + sql::quoted_name(each);
  }
  insert_ += ") VALUES(";
  start_ = start_with({});
}

Bytes InsertBatch::start_with(const std::vector<std::size_t>& columns_as_bytes) const {
  std::string sql = insert_;
  for (std::size_t i = 0; i < columns_; i++) {
    if (i > 0) sql += ',';
    sql += std::ranges::binary_search(columns_as_bytes, i) ? "CAST(? AS TEXT)" : "?";
  }
  Bytes start = "[";
  append_json_string(start, sql + ")");
  return start;
}

void InsertBatch::add_row(std::uint64_t line) {
  body_ += body_.empty() ? '[' : ',';
  row_begin_ = body_.size();
  body_ += start_;
  lines_.push_back(line);
  values_ = 0;
}

void InsertBatch::add_value(std::optional<std::string_view> value) {
  body_ += ',';
  if (!value) {
    body_ += "null";
  } else if (may_be_taken_for_blob(*value)) {
    columns_as_bytes_.push_back(values_);
    char before = '[';
    for (const char c : *value) {
      body_ += std::exchange(before, ',') + std::to_string(static_cast<unsigned char>(c));
    }
    body_ += ']';
  } else {
    append_json_string(body_, *value);
  }
  if (++values_ < columns_) return;
  body_ += ']';
  if (columns_as_bytes_.empty()) return;
  body_.replace(row_begin_, start_.size(), start_with(std::exchange(columns_as_bytes_, {})));
}

void InsertBatch::mark_value(std::string_view text) {
  constexpr std::size_t kBytesMax = 40;
  marks_.push_back(
      {lines_.size() - 1, values_ - 1, std::string(whole_characters(text, kBytesMax))});
}

void InsertBatch::clear() {
  body_.clear();
  lines_.clear();
  marks_.clear();
}

Bytes InsertBatch::take_body() {
  body_ += body_.empty() ? "[]" : "]";
  return std::move(body_);
}

}  // namespace rqlite::shell

#include "api/results/results_json.h"

#include <algorithm>
#include <array>
#include <new>
#include <numeric>
#include <tuple>
#include <utility>

#include "api/results/column_format.h"
#include "storage/command/error_hint.h"
#include "storage/command/result.h"

namespace rqlite::results {
namespace {

// Most responses fit, and so take a single allocation.
constexpr std::size_t kUsualBytes = 240;

void append_changes(Bytes& to, const sqlite::ChangeCounts::Tables& tables) {
  const auto append_count = [&to](std::string_view action, std::uint64_t count) {
    if (count == 0) return;
    if (to.back() != '{') to += ',';
    append_json_string(to, action);
    to += ':' + std::to_string(count);
  };
  to += ",\"changes\":{";
  for (const auto& [table, rows] : tables) {
    if (to.back() != '{') to += ',';
    append_json_string(to, table);
    to += ":{";
    append_count("insert", rows.inserted);
    append_count("update", rows.updated);
    append_count("delete", rows.deleted);
    to += '}';
  }
  to += '}';
}

}  // namespace

void ResultsJson::begin_result() {
  if (std::exchange(any_, true)) {
    json_ += ',';
  } else {
    json_.reserve(kUsualBytes);
  }
  start_ = json_.size();
  start_taken_ = false;
  rows_ = 0;
}

void ResultsJson::append_error(const std::string& stored_error, sqlite::ErrorCodes codes) {
  const std::string error = command::with_hint(stored_error);
  if (json_.back() != '{') json_ += ',';
  if (format_.errors != ErrorForm::kObject) {
    json_ += "\"error\":";
    append_json_string(json_, error);
    if (format_.errors == ErrorForm::kText) return;
    json_ += ',';
  }
  json_ += "\"error_v2\":{\"message\":";
  append_json_string(json_, error);
  if (codes.extended != 0) {
    json_ += ",\"sqlite\":{\"code\":";
    append_json_integer(json_, codes.extended & 0xff);
    json_ += ",\"extended_code\":";
    append_json_integer(json_, codes.extended);
    if (codes.system_errno != 0) {
      json_ += ",\"system_errno\":";
      append_json_integer(json_, codes.system_errno);
    }
    json_ += '}';
  }
  json_ += '}';
}

void ResultsJson::append_time(double seconds) {
  if (seconds == 0) return;
  if (json_.back() != '{') json_ += ',';
  json_ += "\"time\":";
  append_json_real(json_, seconds);
}

bool ResultsJson::add(const command::StatementResult& result, std::size_t bytes_max) {
  if (!result.rows) {
    add_without_rows(result);
  } else if (!result.error.empty()) {
    fail_rows(result.error, result.codes);
  } else {
    begin_rows(result.rows->columns, result.rows->types);
    command::ValuesReader values(result.rows->values);
    std::vector<sqlite::ValueView> row(names_.size());
    for (std::uint64_t i = 0; i < result.rows->count; i++) {
      for (sqlite::ValueView& value : row) value = values.next();
      add_row(row);
      if (size() > bytes_max) return false;
    }
    end_rows(result.seconds);
  }
  return size() <= bytes_max;
}

void ResultsJson::add_without_rows(const command::StatementResult& result) {
  begin_result();
  json_ += '{';
  if (!result.error.empty()) {
    append_error(result.error, result.codes);
    json_ += '}';
    return;
  }
  // In one piece, because a bulk request has thousands of these.
  constexpr std::string_view kId = "\"last_insert_id\":";
  constexpr std::string_view kAffected = "\"rows_affected\":";
  std::array<char, kId.size() + kAffected.size() + 2 * kPlainNumberBytes + 1> counts;
  char* end = counts.data();
  if (result.last_insert_id != 0) {
    end = write_plain_integer(end + kId.copy(end, kId.size()), result.last_insert_id);
  }
  if (result.rows_affected != 0) {
    if (end != counts.data()) *end++ = ',';
    end = write_plain_integer(end + kAffected.copy(end, kAffected.size()), result.rows_affected);
  }
  json_.append(counts.data(), static_cast<std::size_t>(end - counts.data()));
  append_time(result.seconds);
  if (format_.associative) json_ += json_.back() == '{' ? "\"rows\":null" : ",\"rows\":null";
  json_ += '}';
}

void ResultsJson::begin_rows(std::vector<std::string> names, std::vector<std::string> types) {
  begin_result();
  open_ = true;
  names_ = std::move(names);
  types_ = std::move(types);
  columns_.clear();
  columns_.reserve(types_.size());
  for (const std::string& type : types_) columns_.emplace_back(type, format_.verbatim);
  json_ += '{';
  if (!format_.associative) {
    if (names_.empty()) return;
    json_ += "\"columns\":";
    append_json_strings(json_, names_);
    json_ += ",\"types\":";
    append_json_strings(json_, types_);
    return;
  }
  plan_objects();
  if (!order_.empty()) {
    json_ += "\"types\":{";
    for (std::size_t i : order_) {
      if (json_.back() != '{') json_ += ',';
      append_json_string(json_, names_[i]);
      json_ += ':';
      append_json_string(json_, types_[i]);
    }
    json_ += "},";
  }
  json_ += "\"rows\":[";
}

void ResultsJson::plan_objects() {
  order_.resize(names_.size());
  std::iota(order_.begin(), order_.end(), std::size_t{0});
  // Of columns with equal names, the last comes first, and stays.
  std::ranges::sort(order_, [this](std::size_t a, std::size_t b) {
    return std::tie(names_[a], b) < std::tie(names_[b], a);
  });
  const auto same_name = [this](std::size_t a, std::size_t b) { return names_[a] == names_[b]; };
  order_.erase(std::unique(order_.begin(), order_.end(), same_name), order_.end());
}

void ResultsJson::add_row(std::span<const sqlite::ValueView> values) {
  const std::size_t before = json_.size();
  try {
    if (format_.associative) {
      add_object_row(values);
    } else {
      add_array_row(values);
    }
  } catch (const std::bad_alloc&) {
    json_.resize(before);  // so that an error can follow the earlier rows
    throw;
  }
  rows_++;
}

bool ResultsJson::add_plain_row(std::span<const sqlite::ValueView> values) {
  char row[1024];
  std::size_t room = 2 + values.size();
  for (const sqlite::ValueView& value : values) room += ColumnFormat::room_for_plain(value);
  if (room > sizeof row) return false;
  char* at = row;
  if (rows_ > 0) *at++ = ',';
  *at++ = '[';
  for (std::size_t i = 0; i < values.size(); i++) {
    if (i > 0) *at++ = ',';
    at = columns_[i].write_plain(at, values[i]);
    if (at == nullptr) return false;
  }
  *at++ = ']';
  json_ += std::string_view(row, at);
  return true;
}

void ResultsJson::add_array_row(std::span<const sqlite::ValueView> values) {
  if (rows_ == 0) json_ += ",\"values\":[";
  if (add_plain_row(values)) return;
  json_ += rows_ == 0 ? "[" : ",[";
  for (std::size_t i = 0; i < values.size(); i++) {
    if (i > 0) json_ += ',';
    columns_[i].append(json_, values[i], format_.blob_array);
  }
  json_ += ']';
}

void ResultsJson::add_object_row(std::span<const sqlite::ValueView> values) {
  json_ += rows_ == 0 ? "{" : ",{";
  bool first = true;
  for (std::size_t i : order_) {
    if (!std::exchange(first, false)) json_ += ',';
    append_json_string(json_, names_[i]);
    json_ += ':';
    columns_[i].append(json_, values[i], format_.blob_array);
  }
  json_ += '}';
}

void ResultsJson::end_rows(double seconds) {
  if (format_.associative || rows_ > 0) json_ += ']';
  append_time(seconds);
  json_ += '}';
  open_ = false;
}

void ResultsJson::fail_rows(const std::string& error, sqlite::ErrorCodes codes) {
  const bool open = std::exchange(open_, false);
  if (open && start_taken_) {
    if (format_.associative || rows_ > 0) json_ += ']';
  } else {
    if (open) {
      json_.resize(start_);
    } else {
      begin_result();
    }
    json_ += format_.associative ? "{\"rows\":[]" : "{";
  }
  append_error(error, codes);
  json_ += '}';
}

Bytes ResultsJson::shaped(Bytes compact) {
  if (!format_.pretty) return compact;
  Bytes text;
  indenter_.append(text, compact);
  return text;
}

Bytes ResultsJson::take() {
  keeps_results_ = true;
  start_taken_ = true;
  // Keep the last byte: the next append depends on it.
  const char last = json_.back();
  json_.pop_back();
  Bytes next;
  // The next piece is usually as large, unless this one has a large value.
  constexpr std::size_t kUsualPieceBytesMax = 1 << 20;
  next.reserve(std::min(json_.size() + json_.size() / 8, kUsualPieceBytesMax));
  next += last;
  return shaped(std::exchange(json_, std::move(next)));
}

Bytes ResultsJson::finish(const Envelope& envelope) && {
  if (!envelope.error.empty() && !keeps_results_ && !envelope.is_undone) {
    json_ = "{\"results\":[";
  }
  json_ += ']';
  if (!envelope.error.empty()) {
    json_ += ",\"error\":";
    append_json_string(json_, envelope.error);
  }
  if (envelope.changes) append_changes(json_, *envelope.changes);
  if (envelope.schema_changed) json_ += ",\"schema_changed\":true";
  if (!envelope.warnings.empty()) append_json_strings(json_ += ",\"warnings\":", envelope.warnings);
  if (!envelope.transaction.empty()) {
    json_ += ",\"transaction\":";
    append_json_string(json_, envelope.transaction);
  }
  if (envelope.is_undone) json_ += ",\"undone\":true";
  if (!envelope.session.empty()) {
    json_ += ",\"session\":";
    append_json_string(json_, envelope.session);
  }
  if (envelope.seconds) append_time(*envelope.seconds);
  if (envelope.sequence_number) {
    json_ += ",\"sequence_number\":";
    append_json_integer(json_, static_cast<std::int64_t>(*envelope.sequence_number));
  }
  if (envelope.raft_index != 0) {
    json_ += ",\"raft_index\":";
    json_ += std::to_string(envelope.raft_index);
  }
  json_ += '}';
  return shaped(std::move(json_));
}

}  // namespace rqlite::results

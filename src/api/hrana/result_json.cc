#include "api/hrana/result_json.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "storage/execution/description.h"

namespace rqlite::hrana {
namespace {

void append_string_or_null(Bytes& to, std::string_view text) {
  if (text.empty()) {
    to += "null";
  } else {
    append_json_string(to, text);
  }
}

void append_quoted_integer(Bytes& to, std::int64_t value) {
  to += '"';
  append_json_integer(to, value);
  to += '"';
}

// JSON has no infinity. Clients read this as one, or fail; none gets a wrong number.
void append_float(Bytes& to, double value) {
  if (std::isinf(value)) {
    to += value > 0 ? "1e999" : "-1e999";
  } else {
    append_json_real(to, value);
  }
}

void append_blob_field(Bytes& to, BytesView bytes) {
  to += R"("base64":")";
  append_base64(to, bytes);
  // The client for Go takes a padded blob for NULL.
  while (to.back() == '=') to.pop_back();
  to += '"';
}

void append_value(Bytes& to, const sqlite::ValueView& value) {
  switch (value.type) {
    case sqlite::ValueType::kNull:
      to += R"({"type":"null")";
      break;
    case sqlite::ValueType::kInteger:
      to += R"({"type":"integer","value":)";
      append_quoted_integer(to, value.integer);
      break;
    case sqlite::ValueType::kReal:
      to += R"({"type":"float","value":)";
      append_float(to, value.real);
      break;
    case sqlite::ValueType::kText:
      to += R"({"type":"text","value":)";
      append_json_string(to, value.bytes);
      break;
    case sqlite::ValueType::kBlob:
      append_blob_field(to += R"({"type":"blob",)", value.bytes);
      break;
  }
  to += '}';
}

void append_plain_value(Bytes& to, const sqlite::ValueView& value) {
  const std::size_t begin = to.size();
  switch (value.type) {
    case sqlite::ValueType::kNull:
      to += "null";
      return;
    case sqlite::ValueType::kInteger:
      return append_json_integer(to, value.integer);
    case sqlite::ValueType::kReal:
      append_float(to, value.real);
      if (to.find_first_of(".e", begin) == Bytes::npos) to += ".0";
      return;
    case sqlite::ValueType::kText:
      return append_json_string(to, value.bytes);
    case sqlite::ValueType::kBlob:
      append_blob_field(to += '{', value.bytes);
      to += '}';
      return;
  }
}

void append_column(Bytes& to, std::string_view name, std::string_view declared_type) {
  to += R"({"name":)";
  append_json_string(to, name);
  to += R"(,"decltype":)";
  append_string_or_null(to, declared_type);
  to += '}';
}

void append_columns(Bytes& to, std::span<const std::string> names,
                    std::span<const std::string> types) {
  to += R"("cols":[)";
  for (std::size_t i = 0; i < names.size(); i++) {
    if (i > 0) to += ',';
    append_column(to, names[i], types[i]);
  }
  to += ']';
}

const command::Rows& rows_of(const StepResult& step) {
  static const command::Rows kNone;
  return step.rows ? *step.rows : kNone;
}

// Calls `take` with the values of each row.
template <typename Take>
void for_each_row(const command::Rows& rows, const Take& take) {
  command::ValuesReader reader(rows.values);
  std::vector<sqlite::ValueView> values(rows.count == 0 ? 0 : rows.columns.size());
  for (std::uint64_t row = 0; row < rows.count; row++) {
    for (sqlite::ValueView& each : values) each = reader.next();
    take(values);
  }
}

template <auto kAppendValue>
void append_rows(Bytes& to, const command::Rows& rows) {
  to += R"("rows":[)";
  for_each_row(rows, [&to](std::span<const sqlite::ValueView> values) {
    if (to.back() != '[') to += ',';
    append_json_list(to, values, [&to](const sqlite::ValueView& each) { kAppendValue(to, each); });
  });
  to += ']';
}

void append_counters(Bytes& to, const StepResult& step) {
  to += R"("affected_row_count":)";
  append_json_integer(to, step.rows_affected);
  to += R"(,"last_insert_rowid":)";
  if (step.last_insert_rowid) return append_quoted_integer(to, *step.last_insert_rowid);
  to += "null";
}

void append_statistics(Bytes& to, const StepResult& step) {
  constexpr double kMicrosecondsPerSecond = 1e6;
  constexpr double kMicrosecondsPerMillisecond = 1e3;
  to += R"("rows_read":)";
  append_json_integer(to, step.rows_returned);
  to += R"(,"rows_written":)";
  append_json_integer(to, step.rows_affected);
  to += R"(,"query_duration_ms":)";
  append_json_real(to,
                   std::round(step.seconds * kMicrosecondsPerSecond) / kMicrosecondsPerMillisecond);
}

void append_statement(Bytes& to, const StepResult& step) {
  const command::Rows& rows = rows_of(step);
  append_columns(to += '{', rows.columns, rows.types);
  append_rows<append_value>(to += ',', rows);
  append_counters(to += ',', step);
  append_statistics(to += ',', step);
  to += '}';
}

void append_batch(Bytes& to, const std::vector<StepResult>& steps) {
  to += R"({"step_results":)";
  append_json_list(to, steps, [&to](const StepResult& step) {
    if (step.ok()) return append_statement(to, step);
    to += "null";
  });
  to += R"(,"step_errors":)";
  append_json_list(to, steps, [&to](const StepResult& step) {
    if (step.error) return append_error(to, *step.error);
    to += "null";
  });
  to += '}';
}

void append_description(Bytes& to, const RequestResult& result) {
  const std::unique_ptr<command::Rows>& rows = result.steps.front().rows;
  const execution::Description description =
      rows ? execution::description_in(*rows) : execution::Description();
  to += R"({"params":)";
  append_json_list(to, description.parameters, [&to](const std::string& name) {
    to += R"({"name":)";
    append_string_or_null(to, name);
    to += '}';
  });
  to += R"(,"cols":)";
  append_json_list(to, description.columns, [&to](const auto& column) {
    append_column(to, column.name, column.declared_type);
  });
  to.append(R"(,"is_explain":)").append(result.is_explain ? "true" : "false");
  to.append(R"(,"is_readonly":)").append(description.is_read_only ? "true" : "false") += '}';
}

}  // namespace

std::size_t text_bytes_of(const StepResult& step) {
  constexpr std::size_t kBytesOfStep = 512;
  constexpr std::size_t kBytesAroundItem = 32;  // a column, a row, a text or a blob
  constexpr std::size_t kPieceBytes = 64 << 10;
  Bytes scratch;
  std::size_t bytes = kBytesOfStep;
  const auto count = [&] {
    bytes += scratch.size() + 1;
    scratch.clear();
  };
  const auto count_string = [&](std::string_view text) {
    bytes += kBytesAroundItem;
    for (std::size_t at = 0; at < text.size(); at += kPieceBytes) {
      append_json_string(scratch, text.substr(at, kPieceBytes));
      count();
    }
  };
  if (step.error) count_string(step.error->message);
  const command::Rows& rows = rows_of(step);
  std::ranges::for_each(rows.columns, count_string);
  std::ranges::for_each(rows.types, count_string);
  bytes += rows.count * kBytesAroundItem;
  for (command::ValuesReader reader(rows.values); reader.has_next();) {
    const sqlite::ValueView value = reader.next();
    if (value.type == sqlite::ValueType::kText) {
      count_string(value.bytes);
    } else if (value.type == sqlite::ValueType::kBlob) {
      bytes += kBytesAroundItem + value.bytes.size() / 3 * 4;
    } else {
      append_value(scratch, value);
      count();
    }
  }
  return bytes;
}

void append_error_fields(Bytes& to, const Error& error) {
  to += R"("message":)";
  append_json_string(to, error.message);
  to += R"(,"code":)";
  append_json_string(to, error.code);
}

void append_error(Bytes& to, const Error& error) {
  to += '{';
  append_error_fields(to, error);
  to += '}';
}

void append_stream_fields(Bytes& to, std::string_view baton, std::string_view base_url) {
  append_string_or_null(to += R"("baton":)", baton);
  append_string_or_null(to += R"(,"base_url":)", base_url);
}

void append_response(Bytes& to, const RequestResult& result) {
  to.append(R"({"type":")").append(name_of(result.type)) += '"';
  append_content(to, result, ",");
  to += '}';
}

void append_content(Bytes& to, const RequestResult& result, std::string_view separator) {
  using enum Request::Type;
  if (result.type == kGetAutocommit) {
    to.append(separator).append(R"("is_autocommit":)") += result.is_autocommit ? "true" : "false";
  }
  if (result.type != kExecute && result.type != kBatch && result.type != kDescribe) return;
  to.append(separator) += R"("result":)";
  if (result.type == kExecute) append_statement(to, result.steps.front());
  if (result.type == kBatch) append_batch(to, result.steps);
  if (result.type == kDescribe) append_description(to, result);
}

void append_plain_result(Bytes& to, const StepResult& step) {
  const command::Rows& rows = rows_of(step);
  to += R"({"columns":)";
  append_json_strings(to, rows.columns);
  append_rows<append_plain_value>(to += ',', rows);
  append_statistics(to += ',', step);
  to += '}';
}

void append_step_begin(Bytes& to, std::size_t step, std::span<const std::string> names,
                       std::span<const std::string> types) {
  to.append(R"({"type":"step_begin","step":)").append(std::to_string(step));
  append_columns(to += ',', names, types);
  to += "}\n";
}

void append_row_entry(Bytes& to, std::span<const sqlite::ValueView> values) {
  to += R"({"type":"row","row":)";
  append_json_list(to, values, [&to](const sqlite::ValueView& each) { append_value(to, each); });
  to += "}\n";
}

void append_step_end(Bytes& to, const StepResult& result) {
  append_counters(to += R"({"type":"step_end",)", result);
  to += "}\n";
}

void append_step_error(Bytes& to, std::size_t step, const Error& error) {
  to.append(R"({"type":"step_error","step":)").append(std::to_string(step));
  append_error(to += R"(,"error":)", error);
  to += "}\n";
}

void append_entries(Bytes& to, const std::vector<StepResult>& steps) {
  for (std::size_t i = 0; i < steps.size(); i++) {
    const StepResult& step = steps[i];
    if (step.error) append_step_error(to, i, *step.error);
    if (!step.ok()) continue;
    const command::Rows& rows = rows_of(step);
    append_step_begin(to, i, rows.columns, rows.types);
    for_each_row(
        rows, [&to](std::span<const sqlite::ValueView> values) { append_row_entry(to, values); });
    append_step_end(to, step);
  }
}

}  // namespace rqlite::hrana

#include "api/hrana/result.h"

#include <array>
#include <cmath>
#include <string_view>

#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "storage/execution/description.h"

namespace rqlite::hrana {
namespace {

// With a charset, the client for JavaScript does not read errors.
constexpr std::string_view kHranaType = "application/json";

// By SQLite's primary result codes.
constexpr std::array<std::string_view, 27> kCodeNames{
    "ERROR",    "ERROR",    "INTERNAL",  "PERM",   "ABORT",   "BUSY",       "LOCKED",
    "NOMEM",    "READONLY", "INTERRUPT", "IOERR",  "CORRUPT", "NOTFOUND",   "FULL",
    "CANTOPEN", "PROTOCOL", "EMPTY",     "SCHEMA", "TOOBIG",  "CONSTRAINT", "MISMATCH",
    "MISUSE",   "NOLFS",    "AUTH",      "FORMAT", "RANGE",   "NOTADB"};

// Appends a JSON list with what `append_one` writes for each of `items`.
template <typename Items, typename Append>
void append_list(Bytes& to, const Items& items, const Append& append_one) {
  to += '[';
  for (const auto& each : items) {
    if (to.back() != '[') to += ',';
    append_one(each);
  }
  to += ']';
}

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
      // JSON has no infinity. Clients read this as one, or fail; none gets a wrong number.
      if (std::isinf(value.real)) {
        to += value.real > 0 ? "1e999" : "-1e999";
      } else {
        append_json_real(to, value.real);
      }
      break;
    case sqlite::ValueType::kText:
      to += R"({"type":"text","value":)";
      append_json_string(to, value.bytes);
      break;
    case sqlite::ValueType::kBlob:
      to += R"({"type":"blob","base64":")";
      append_base64(to, value.bytes);
      // The client for Go takes a padded blob for NULL.
      while (to.back() == '=') to.pop_back();
      to += '"';
      break;
  }
  to += '}';
}

void append_column(Bytes& to, std::string_view name, std::string_view declared_type) {
  to += R"({"name":)";
  append_json_string(to, name);
  to += R"(,"decltype":)";
  append_string_or_null(to, declared_type);
  to += '}';
}

void append_columns(Bytes& to, const StepResult& step) {
  to += R"("cols":[)";
  for (std::size_t i = 0; step.rows && i < step.rows->columns.size(); i++) {
    if (i > 0) to += ',';
    append_column(to, step.rows->columns[i], step.rows->types[i]);
  }
  to += ']';
}

// Appends each row as a list, between `before` and `after`, and with `between` between two.
void append_rows(Bytes& to, const StepResult& step, std::string_view before, std::string_view after,
                 std::string_view between) {
  if (!step.rows) return;
  command::ValuesReader values(step.rows->values);
  for (std::uint64_t row = 0; row < step.rows->count; row++) {
    to.append(row == 0 ? "" : between).append(before);
    append_list(to, step.rows->columns, [&](const auto&) { append_value(to, values.next()); });
    to += after;
  }
}

void append_counters(Bytes& to, const StepResult& step) {
  to += R"("affected_row_count":)";
  append_json_integer(to, step.rows_affected);
  to += R"(,"last_insert_rowid":)";
  append_quoted_integer(to, step.last_insert_rowid);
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

void append_statement(Bytes& to, const StepResult& step) {
  to += '{';
  append_columns(to, step);
  to += R"(,"rows":[)";
  append_rows(to, step, "", "", ",");
  to += "],";
  append_counters(to, step);
  to += '}';
}

void append_batch(Bytes& to, const std::vector<StepResult>& steps) {
  to += R"({"step_results":)";
  append_list(to, steps, [&to](const StepResult& step) {
    if (step.ok()) return append_statement(to, step);
    to += "null";
  });
  to += R"(,"step_errors":)";
  append_list(to, steps, [&to](const StepResult& step) {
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
  append_list(to, description.parameters, [&to](const std::string& name) {
    to += R"({"name":)";
    append_string_or_null(to, name);
    to += '}';
  });
  to += R"(,"cols":)";
  append_list(to, description.columns,
              [&to](const auto& column) { append_column(to, column.name, column.declared_type); });
  to.append(R"(,"is_explain":)").append(result.is_explain ? "true" : "false");
  to.append(R"(,"is_readonly":)").append(description.is_read_only ? "true" : "false") += '}';
}

// Appends the field that a response has beside its type, if it has one, after `separator`.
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

void append_result(Bytes& to, const RequestResult& result) {
  if (result.error) {
    to += R"({"type":"error","error":)";
    append_error(to, *result.error);
  } else {
    to.append(R"({"type":"ok","response":{"type":")").append(name_of(result.type)) += '"';
    append_content(to, result, ",");
    to += '}';
  }
  to += '}';
}

void append_cursor(Bytes& to, const std::vector<StepResult>& steps) {
  for (std::size_t i = 0; i < steps.size(); i++) {
    const StepResult& step = steps[i];
    if (!step.has_run) continue;
    to += step.error ? R"({"type":"step_error","step":)" : R"({"type":"step_begin","step":)";
    to += std::to_string(i) + ',';
    if (step.error) {
      to += R"("error":)";
      append_error(to, *step.error);
    } else {
      append_columns(to, step);
      to += "}\n";
      append_rows(to, step, R"({"type":"row","row":)", "}\n", "");
      to += R"({"type":"step_end",)";
      append_counters(to, step);
    }
    to += "}\n";
  }
}

}  // namespace

Error sqlite_error(std::string message, sqlite::ErrorCodes codes) {
  const auto primary = static_cast<std::size_t>(codes.extended & 0xff);
  return {std::move(message),
          "SQLITE_" + std::string(kCodeNames[primary < kCodeNames.size() ? primary : 0])};
}

net::Response response_of(const PipelineResult& result, Form form) {
  Bytes json = "{";
  if (form == Form::kExecute || form == Form::kBatch) {
    const RequestResult& only = result.results.front();
    if (only.error) return response_of(Failure{400, *only.error});
    append_content(json, only, "");
    return {200, kHranaType, {}, std::move(json) + '}'};
  }
  json += R"("baton":)";
  append_string_or_null(json, result.baton.value_or(""));
  json += R"(,"base_url":null)";
  if (form == Form::kCursor) {
    json += "}\n";
    append_cursor(json, result.results.front().steps);
  } else {
    json += R"(,"results":)";
    append_list(json, result.results,
                [&json](const RequestResult& each) { append_result(json, each); });
    json += '}';
  }
  return {200, kHranaType, {}, std::move(json)};
}

net::Response response_of(const Failure& failure) {
  Bytes json = "{";
  append_error_fields(json, failure.error);
  // Without this field, the client for Go shows no message.
  json += R"(,"error":true})";
  return {failure.status, kHranaType, {}, std::move(json)};
}

}  // namespace rqlite::hrana

#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/hrana/result.h"
#include "common/base/bytes.h"
#include "storage/sqlite/statement.h"

namespace rqlite::hrana {

// The pieces of JSON of which all responses consist, over HTTP and over WebSocket.

// With a charset, the client for JavaScript does not read errors.
inline constexpr std::string_view kHranaType = "application/json";

void append_error(Bytes& to, const Error& error);
// The fields `message` and `code`, without braces.
void append_error_fields(Bytes& to, const Error& error);
// The fields `baton` and `base_url`, which are null if empty.
void append_stream_fields(Bytes& to, std::string_view baton, std::string_view base_url);

// The object `response` of a request that has succeeded.
void append_response(Bytes& to, const RequestResult& result);
// The field that it has beside its type, if it has one, after `separator`.
void append_content(Bytes& to, const RequestResult& result, std::string_view separator);
// The result of a statement for `POST /`, with values as plain JSON.
void append_plain_result(Bytes& to, const StepResult& step);

// A close upper bound for the text of a step in any of these forms. Takes about as long as writing
// it, but little memory.
std::size_t text_bytes_of(const StepResult& step);

// The entries of a cursor. Each is one line, with its line end.
void append_step_begin(Bytes& to, std::size_t step, std::span<const std::string> names,
                       std::span<const std::string> types);
void append_row_entry(Bytes& to, std::span<const sqlite::ValueView> values);
void append_step_end(Bytes& to, const StepResult& result);
void append_step_error(Bytes& to, std::size_t step, const Error& error);
// All entries of a batch.
void append_entries(Bytes& to, const std::vector<StepResult>& steps);

}  // namespace rqlite::hrana

#pragma once

#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "services/requests/statements.h"
#include "storage/command/request.h"

namespace rqlite::http {

// Where rows go. The names are not quoted.
struct RowsTarget {
  std::string_view table;
  // The column that takes each whole object; nullopt: the keys are the columns.
  std::optional<std::string_view> column = std::nullopt;
};

// Encodes one INSERT for each row of `body`, which is a sequence of JSON objects and of arrays of
// objects. `key`, if not empty, is the request's idempotency key.
//
// Agents drop a refused batch, so only a broken structure is an error, and no value is. Invalid
// text becomes U+FFFD, and the last of repeated keys wins. execution/json_value.h converts the
// values.
//
// kInvalid, with line and column if the error has a position. kTooLarge: the statements would not
// fit into any write queue. The error is the text for the client.
Result<requests::Statements> parse_rows(Bytes body, const RowsTarget& target,
                                        command::RequestFlags flags = {}, BytesView key = {},
                                        command::UserView user = {});

}  // namespace rqlite::http

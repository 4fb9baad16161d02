#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/status.h"

namespace rqlite {

// Explains to users what is wrong with a JSON text, and where: the fast parsers that read it
// cannot. Time is proportional to the size of the text, memory to its depth.

struct JsonRules {
  // Ignore everything after the first value.
  bool only_first = false;
  // Allow strings with invalid UTF-8, and with escapes for half of a surrogate pair.
  bool any_text = false;
  // Allow NaN, Infinity and -Infinity, as Python writes them.
  bool any_number = false;
  // The offset at which the JSON begins. Lines still count from the start of the text.
  std::size_t from = 0;
};

// Ok if `text` is JSON; else kInvalid with place and reason: "line 2, column 7: a comma or ] is
// missing". The reason never quotes the text, which may be secret.
Status check_json(BytesView text, JsonRules rules = {});

// The error for a `text` that a parser has rejected: "invalid JSON: " and the reason from
// check_json(). If that finds none, the parser has limits that JSON does not, and `why` is its
// reason.
Status json_error(BytesView text, const char* why, JsonRules rules = {});

// The end of the JSON list at the start of `text`, so that the rest can be ignored; the end of
// `text` if there is no list, or if the list does not end.
std::size_t end_of_list(std::string_view text);

// The end of the JSON object at the start of `text`; nullopt if there is none, or if it does not
// end.
std::optional<std::size_t> end_of_object(std::string_view text);

// The text that closes the string, lists and objects left open at the end of `text`; "" if no list
// or object is open. Adds `last` at the end of the innermost list or object.
std::string missing_end(std::string_view text, std::string_view last);

// Spells `nan`, `-nan`, `inf` and `-inf`, as C prints them in either case, as JsonRules::any_number
// expects them. Strings stay as they are. `text` need not be valid.
Bytes respell_non_finite(BytesView text);

// Decodes the escapes of a JSON string into `to`. `from` points behind the opening quote; the
// string must have a closing one. A lone surrogate becomes U+FFFD. False: an escape is invalid.
bool decode_json_string(const char* from, Bytes& to);

// `text` with each byte that is not part of well-formed UTF-8 replaced by U+FFFD.
Bytes replace_invalid_utf8(BytesView text);

}  // namespace rqlite

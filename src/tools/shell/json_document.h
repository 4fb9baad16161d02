#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/curl/client.h"
#include "common/json/json_view.h"

namespace rqlite::shell {

using json::JsonView;
using NamedValues = std::vector<std::pair<std::string, JsonView>>;

// A view that owns its text, such as a node's response. Views into it must not outlive it.
class JsonDocument : public JsonView {
 public:
  // kInvalid, with the reason, if `text` is not JSON.
  static Result<JsonDocument> parse(Bytes text);

 private:
  JsonDocument(JsonView view, std::unique_ptr<const Bytes> text)
      : JsonView(view), text_(std::move(text)) {}

  std::unique_ptr<const Bytes> text_;
};

// The body of a response as JSON, or the error of the request.
Result<JsonDocument> json_in(Result<curl::Response> response);

// A string without its quotes, or a number or boolean as it is written. Empty for other values.
std::string text_of(JsonView value);
// 0 unless the value is a count.
std::uint64_t count_of(JsonView value);
// Ordered by name.
NamedValues sorted_members(JsonView object);

// Members as lines for people: "name: value", nested objects with two more spaces of indentation,
// arrays on one line: "[a b]", and objects in them as "map[name:value]". Nulls are left out.
std::string key_value_text(const NamedValues& members, std::size_t indentation = 0);

}  // namespace rqlite::shell

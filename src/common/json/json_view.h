#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::json {

// A value inside a JSON text, which must outlive the view. Unlike a parsed tree, it keeps numbers
// as they were written. Each lookup scans the value again.
class JsonView {
 public:
  JsonView() = default;  // a missing value

  // kInvalid, with place and reason, unless `text` is JSON.
  static Result<JsonView> parse(BytesView text);

  [[nodiscard]] BytesView json() const { return json_; }
  [[nodiscard]] bool is_missing() const { return json_.empty(); }
  [[nodiscard]] bool has_value() const { return !is_missing() && json_ != "null"; }
  [[nodiscard]] bool is_object() const { return json_.starts_with('{'); }
  [[nodiscard]] bool is_array() const { return json_.starts_with('['); }
  [[nodiscard]] bool is_integer() const {
    return !is_missing() && json_.find_first_not_of("-0123456789") == BytesView::npos;
  }

  // These four return nothing for a value of another type.
  [[nodiscard]] std::optional<std::string> string() const;
  [[nodiscard]] std::vector<JsonView> elements() const;
  [[nodiscard]] std::vector<std::pair<std::string, JsonView>> members() const;
  // The last member of that name.
  JsonView operator[](std::string_view name) const;

 private:
  explicit JsonView(BytesView json) : json_(json) {}

  BytesView json_;
};

}  // namespace rqlite::json

#pragma once

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/json_text.h"

namespace rqlite::json {

// A JSON value, built piece by piece. Objects sort their keys by bytes. Records are objects that
// keep their keys in the order of insertion.
class JsonTree {
 public:
  JsonTree() = default;  // an empty object

  // Implicit, so that `tree["open"] = true` works. The C++ type decides the JSON type. They are
  // templates so that a pointer or an enum does not become a boolean or a number.
  template <std::convertible_to<std::string_view> Text>
  JsonTree(const Text& text) {
    append_json_string(scalar_, text);
  }
  template <std::integral Integer>
  JsonTree(Integer value) {
    if constexpr (std::same_as<Integer, bool>) {
      scalar_ = value ? "true" : "false";
    } else {
      scalar_ = std::to_string(value);
    }
  }
  template <std::floating_point Real>
  JsonTree(Real finite) {
    append_json_real(scalar_, finite);
  }
  JsonTree(std::nullptr_t) = delete;  // would be read as text: use null()

  static JsonTree null();
  static JsonTree array(std::vector<JsonTree> elements);
  static JsonTree record();

  // The member with this name; creates it if it is missing. Precondition: an object.
  JsonTree& operator[](std::string_view name);

  // Follows a path like "a.b.c", up to the first value that is not an object. A missing member is
  // an empty object.
  [[nodiscard]] const JsonTree& at(std::string_view path) const;

  enum class Records { kInOrder, kSorted };
  [[nodiscard]] Bytes to_json(Records records = Records::kInOrder) const;

 private:
  using Member = std::pair<std::string, JsonTree>;

  void append(Bytes& to, Records records) const;
  void append_members(Bytes& to, Records records) const;
  [[nodiscard]] const JsonTree* find(std::string_view name) const;

  std::string scalar_;  // as JSON; empty: an object, or an array
  bool is_array_ = false;
  std::vector<JsonTree> elements_;
  bool is_record_ = false;
  std::vector<Member> members_;
};

}  // namespace rqlite::json

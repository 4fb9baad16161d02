#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/json_text.h"
#include "base/status.h"
#include "sqlite/statement.h"

namespace rqlite::json {

// Writes JSON exactly as clients of the API expect it.

// A JSON value, built piece by piece. Objects sort their keys by bytes. Records are objects that
// keep their keys in the order of insertion.
class JsonTree {
 public:
  JsonTree() = default;  // an empty object
  static JsonTree text(std::string_view value);
  static JsonTree number(std::uint64_t value);
  static JsonTree integer(std::int64_t value);
  static JsonTree real(double value);  // finite
  static JsonTree boolean(bool value);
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

// Formats the values of a column by its type, as clients see the type. Created once per result.
class ColumnFormat {
 public:
  // `verbatim`: each value as it is stored, whatever the type: dates and booleans are not
  // converted, and a real number has a point or an exponent, also if it is infinite.
  explicit ColumnFormat(std::string_view type, bool verbatim = false);

  // Appends `value` as JSON. Failure: kInvalid fails the statement, with that text; kUnavailable,
  // for an infinite number, fails the whole response.
  Status append(Bytes& to, const sqlite::ValueView& value, bool blob_array) const;

  // The same for most values, faster: writes to `to`, which has room_for_plain(value), and returns
  // the end. Null if the value must be appended.
  char* write_plain(char* to, const sqlite::ValueView& value) const;
  static std::size_t room_for_plain(const sqlite::ValueView& value) {
    return std::max(kPlainNumberBytes, value.bytes.size() + 2);
  }

 private:
  bool is_verbatim_;
  bool is_boolean_;
  bool is_date_;
  bool shows_blobs_as_text_;
};

}  // namespace rqlite::json

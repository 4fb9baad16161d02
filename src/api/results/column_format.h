#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/json_text.h"
#include "storage/sqlite/statement.h"

namespace rqlite::results {

// Formats the values of a column by its type, as clients see the type. Created once per result.
class ColumnFormat {
 public:
  // `verbatim`: each value as it is stored, whatever the type: dates and booleans are not
  // converted, and a real number has a point or an exponent, also if it is infinite.
  explicit ColumnFormat(std::string_view type, bool verbatim = false);

  // Appends `value` as JSON. The type converts only what is certainly a time, a boolean or a text.
  void append(Bytes& to, const sqlite::ValueView& value, bool blob_array) const;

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

}  // namespace rqlite::results

#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "storage/command/result.h"
#include "storage/sqlite/statement.h"

namespace rqlite::execution {

// Holds back the first rows of a result, to find the types of its expressions.
//
// Clients convert a whole column by its type, and the first row alone can mislead them: lag()
// begins with NULL, and JSON has 20 beside 20.5. So NULL is skipped, and a real number counts more
// than an integer. A column with both numbers and texts keeps the type of its first row, because no
// other type fits better.
class FirstRows {
 public:
  static constexpr std::size_t kBytesMax = 64 * 1024;  // at 8 bytes for a number

  // `statement` is at its first row, of which describe_columns() has given the `types`.
  FirstRows(const sqlite::Statement& statement, const std::vector<std::string>& types);

  // Whether later rows can change a type.
  [[nodiscard]] bool matter() const { return !columns_.empty(); }
  // Notes the row's types. Returns false, without holding the row, if there is no room for it.
  [[nodiscard]] bool add(std::span<const sqlite::ValueView> row);

  void correct(std::vector<std::string>& types) const;
  // The first `count` rows of its values are complete.
  [[nodiscard]] const command::Rows& held() const { return held_; }

 private:
  struct Column {
    std::size_t index = 0;
    bool has_integer = false;
    bool has_real = false;
    bool has_text = false;  // or a BLOB
  };

  std::vector<Column> columns_;  // whose type can change
  command::Rows held_;
  std::size_t bytes_ = 0;
};

}  // namespace rqlite::execution

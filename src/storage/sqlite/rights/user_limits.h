#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace rqlite::sqlite {

// What a limited user may do with a table or a view. The numbers are stored.
enum class Right : std::uint8_t { kRead = 1, kInsert = 2, kUpdate = 4, kDelete = 8 };

// "read", "insert", "update" or "delete".
std::string_view name_of(Right right);
std::optional<Right> right_named(std::string_view name);

// The rights of a limited user, and how many rows one of its requests may change. Each such request
// carries them, so they are read in place, in protobuf encoding:
//
//   1 varint  the most rows, plus 1; 0: any number. Always present, and first
//   2 bytes   a table, repeated: 1 bytes name, 2 varint the sum of its rights
//
// Malformed bytes allow nothing.
class UserLimits {
 public:
  // By the name of a table or view, in any case. The rights of kAllTables add to those of each.
  using Grants = std::map<std::string, std::set<Right>>;
  static constexpr std::string_view kAllTables = "*";

  // The result is never empty. Precondition: `max_rows` is below UINT64_MAX.
  static Bytes encode(const Grants& grants, std::optional<std::uint64_t> max_rows = std::nullopt);

  // `encoded` must outlive *this.
  explicit UserLimits(BytesView encoded) : encoded_(encoded) {}

  [[nodiscard]] bool is_well_formed() const;
  [[nodiscard]] bool allows(Right right, std::string_view table) const;
  // The same without the rights of kAllTables.
  [[nodiscard]] bool allows_by_name(Right right, std::string_view table) const;
  // The names that have rights, perhaps with kAllTables.
  [[nodiscard]] std::vector<std::string> tables() const;
  // Whether any table has a right other than kRead.
  [[nodiscard]] bool allows_writes() const;
  [[nodiscard]] std::optional<std::uint64_t> max_rows() const;

 private:
  // The sum of the rights under that name, or under all names; nullopt if the bytes are malformed.
  [[nodiscard]] std::optional<std::uint32_t> rights_of(std::optional<std::string_view> table) const;

  BytesView encoded_;
};

}  // namespace rqlite::sqlite

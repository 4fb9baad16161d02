#include "storage/execution/first_rows.h"

#include <cstdint>

namespace rqlite::execution {

FirstRows::FirstRows(const sqlite::Statement& statement, const std::vector<std::string>& types) {
  for (std::size_t i = 0; i < types.size(); i++) {
    const bool can_change = types[i].empty() || types[i] == "integer";
    if (can_change && statement.declared_type(static_cast<int>(i)).empty())
      columns_.push_back({.index = i});
  }
}

bool FirstRows::add(std::span<const sqlite::ValueView> row) {
  using sqlite::ValueType;
  for (Column& column : columns_) {
    const ValueType type = row[column.index].type;
    column.has_integer |= type == ValueType::kInteger;
    column.has_real |= type == ValueType::kReal;
    column.has_text |= type == ValueType::kText || type == ValueType::kBlob;
  }
  for (const sqlite::ValueView& value : row) bytes_ += sizeof(std::int64_t) + value.bytes.size();
  if (bytes_ > kBytesMax) return false;
  for (const sqlite::ValueView& value : row) {
    if (!held_.add(value)) return false;
  }
  held_.count++;
  return true;
}

void FirstRows::correct(std::vector<std::string>& types) const {
  for (const Column& column : columns_) {
    const bool has_number = column.has_integer || column.has_real;
    if (has_number == column.has_text) continue;
    types[column.index] = column.has_text ? "text" : column.has_real ? "real" : "integer";
  }
}

}  // namespace rqlite::execution

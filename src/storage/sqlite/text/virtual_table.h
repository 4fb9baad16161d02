#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rqlite::sqlite {

// What a CREATE VIRTUAL TABLE statement says about the place of its table's data.
struct VirtualTable {
  // Nullopt if `sql` is another statement.
  static std::optional<VirtualTable> parse(std::string_view sql);

  // Whether its index is its only data, so that its rows cannot restore it.
  [[nodiscard]] bool is_contentless() const { return content && content->empty(); }
  // A shadow table that every table of its module has; empty for a module of an extension.
  [[nodiscard]] std::string sure_shadow_table() const;

  std::string name;
  std::string module;  // in lower case
  // The option `content` of a full-text table: the table that has the indexed rows.
  std::optional<std::string> content = std::nullopt;
};

}  // namespace rqlite::sqlite

#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"

struct pcre2_real_code_8;

namespace rqlite::cdc {

// Selects tables by a regular expression, which may match any part of the name.
class TableFilter {
 public:
  // Empty: all tables.
  static Result<TableFilter> compile(const std::string& expression);

  [[nodiscard]] bool matches(std::string_view table) const;

 private:
  std::shared_ptr<pcre2_real_code_8> code_;  // null: all tables
};

}  // namespace rqlite::cdc

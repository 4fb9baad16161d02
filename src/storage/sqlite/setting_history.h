#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace rqlite::sqlite {

// What clients' PRAGMAs have done to a connection's settings.
class SettingHistory {
 public:
  // Notes a PRAGMA with a value. `schema` may be null.
  void note(const char* schema, std::string_view name, std::string_view value);

  // Whether a PRAGMA has set `name`, which is in lower case.
  [[nodiscard]] bool has_set(std::string_view name) const;
  // Whether no PRAGMA has set anything else.
  [[nodiscard]] bool has_only(std::initializer_list<std::string_view> names) const;
  // PRAGMAs that give a new connection the same settings, except for those named in `without`.
  [[nodiscard]] std::string to_sql(std::initializer_list<std::string_view> without) const;

 private:
  struct Change {
    std::string pragma;  // without a value, in lower case
    std::string value;
  };

  std::vector<Change> changes_;
};

}  // namespace rqlite::sqlite

#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct sqlite3;

namespace rqlite::sqlite {

// What clients' PRAGMAs have done to a connection's settings, which no rollback restores. Methods
// that get the database run SQL, which its authorizer must allow.
class SettingHistory {
 public:
  // A PRAGMA with a value. `change` grows with each one. `schema` may be null.
  struct Setting {
    std::uint64_t change;
    const char* schema;
    std::string_view name;
    std::string_view value;
  };
  // Call before it takes effect. Inside a transaction, pass the `database`, for undo_from().
  void note(const Setting& setting, sqlite3* database);

  // Restores what `change` and all later ones have changed. Returns false if SQLite fails.
  [[nodiscard]] bool undo_from(sqlite3* database, std::uint64_t change);

  // Whether a PRAGMA has set `name`, which is in lower case.
  [[nodiscard]] bool has_set(std::string_view name) const;
  // PRAGMAs that give a new connection the same settings, except for those named in `without`.
  [[nodiscard]] std::string to_sql(std::initializer_list<std::string_view> without) const;

 private:
  struct Change {
    std::uint64_t number;
    std::string pragma;  // without a value, in lower case
    std::string value;
    bool is_in_transaction;
    std::optional<std::string> earlier;  // of such a one; nullopt: it could not be read
  };

  std::vector<Change> changes_;
};

}  // namespace rqlite::sqlite

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct sqlite3;

namespace rqlite::sqlite {

// The values that a connection's settings had before PRAGMAs changed them, because no rollback
// restores these. Both methods run SQL, which the connection's authorizer must allow.
class SettingHistory {
 public:
  // Call before the PRAGMA takes effect. `change` grows with each call. `schema` may be null.
  void note(sqlite3* database, std::uint64_t change, const char* schema, std::string_view name);

  // Restores what `change` and all later ones have changed. Returns false if SQLite fails.
  [[nodiscard]] bool undo_from(sqlite3* database, std::uint64_t change);

 private:
  struct Earlier {
    std::uint64_t change;
    std::string pragma;                // without a value
    std::optional<std::string> value;  // nullopt: it could not be read
  };

  std::vector<Earlier> earlier_;
};

}  // namespace rqlite::sqlite

#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "storage/sqlite/connection.h"
#include "storage/sqlite/error.h"

namespace rqlite::transactions {

// The tables that a branch has in common with other transactions: those of its view, unless it has
// dropped or renamed them. A table that it has created is its own, under any name.
//
// Not thread-safe.
class CommittedTables {
 public:
  // Precondition: `connection` has not changed its schema.
  sqlite::Error read(sqlite::Connection& connection);
  // Call this after a statement that may have changed the schema.
  sqlite::Error forget_dropped(sqlite::Connection& connection);

  [[nodiscard]] bool contains(std::string_view table) const { return names_.contains(table); }

 private:
  std::set<std::string, std::less<>> names_;
};

}  // namespace rqlite::transactions

#pragma once

#include "storage/command/user.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::execution {

// While it exists, the statements of a connection have a user's name, and are held to its limits:
// to its rights when they are prepared, and together to its number of rows. SQLite checks nothing
// when it runs a prepared statement again, so the cache shows only those that were prepared under
// these limits. Users with equal limits share them, because each run reads the name anew.
//
// All arguments and the user's bytes must outlive it. Scopes do not nest.
class UserScope {
 public:
  UserScope(sqlite::Connection& connection, sqlite::StatementCache& cache, command::UserView user)
      : connection_(connection), cache_(cache) {
    connection_.name_user(user.name);
    if (!user.is_limited()) return;
    connection_.limit_user(sqlite::UserLimits(user.limits));
    cache_.show_only_for(user.limits);
  }
  ~UserScope() {
    connection_.name_user({});
    connection_.limit_user(std::nullopt);
    cache_.show_only_for({});
  }
  UserScope(const UserScope&) = delete;
  UserScope& operator=(const UserScope&) = delete;

 private:
  sqlite::Connection& connection_;
  sqlite::StatementCache& cache_;
};

}  // namespace rqlite::execution

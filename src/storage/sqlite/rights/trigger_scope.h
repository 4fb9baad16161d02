#pragma once

#include "storage/sqlite/amalgamation/additions.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/statement_cache.h"

namespace rqlite::sqlite {

// SQLite leaves the triggers out of the schema of a read-only connection. While this object exists,
// the connection has them, at the price of reading its schema twice. For one thread.
class TriggerScope {
 public:
  TriggerScope(Connection& connection, StatementCache& cache)
      : connection_(connection), cache_(cache) {
    read_schema_again(true);
  }
  ~TriggerScope() { read_schema_again(false); }
  TriggerScope(const TriggerScope&) = delete;
  TriggerScope& operator=(const TriggerScope&) = delete;

 private:
  void read_schema_again(bool with_triggers) {
    rqlite_read_triggers(with_triggers ? 1 : 0);
    cache_.forget_prepared();
    (void)connection_.forget_schema();  // only an interrupt fails it, and that ends the query, too
  }

  Connection& connection_;
  StatementCache& cache_;
};

}  // namespace rqlite::sqlite

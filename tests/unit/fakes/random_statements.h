#pragma once

#include <string>
#include <vector>

#include "common/base/random.h"
#include "fakes/machine_fixture.h"

namespace rqlite::replica {

// Random SQL, with a preference for whatever may behave differently in grouped execution: conflict
// clauses, RAISE(ROLLBACK), deferred foreign keys, VACUUM, PRAGMAs, SQL with its own transaction,
// temporary and virtual tables, indexes and statistics, counters, idempotency keys, repeated
// forwarded writes while members come and go, and failing statements. Also for statements of
// unified requests that are hard to classify as a read, a write or an error. And for what a
// connection might remember: settings, views, triggers and temporary objects that come and go. Some
// statements never end, so each entry has a budget, which is often too small for the others too.
// Some requests come from limited users.
class RandomStatements {
 public:
  explicit RandomStatements(std::uint64_t seed) : random_(seed) {}

  // The tables, triggers and rows that statement() uses.
  static TestEntry schema();

  std::string statement();  // one that ends
  TestEntry entry();

 private:
  std::string number(std::uint64_t below) { return std::to_string(random_.below(below)); }
  std::string conflict();
  std::string insert();
  std::string foreign_key();
  // Depends on the query planner: joins without an order, and what changes their plans.
  std::string planned();
  std::string control();
  std::string odd();
  // Leaves something on a connection, or shows what is left there.
  std::string remembered();
  std::string endless();
  std::string setup();  // of a script's session
  sqlite::Budget budget();
  command::User limited_user();
  std::string read();
  std::string unified();
  command::Origin origin();
  TestEntry entry_of_requests();

  Random random_;
  struct Sender {
    std::uint64_t epoch = 100;
    std::uint64_t number = 0;  // the last one
  };
  Sender senders_[4];
  std::vector<TestEntry> forwarded_;  // to be repeated later
  std::vector<TestRequest> keyed_;    // to be repeated later
};

}  // namespace rqlite::replica

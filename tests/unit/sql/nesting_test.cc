#include "common/sql/nesting.h"

#include <gtest/gtest.h>

#include "common/sql/statements.h"

namespace rqlite::sql {
namespace {

bool is_open_after(std::string_view script) {
  Nesting nesting;
  StatementReader reader(script);
  while (const auto next = reader.next()) nesting.add(next->text);
  return nesting.is_open();
}

TEST(NestingTest, TheseLeaveATransactionOpen) {
  for (const char* script :
       {"BEGIN", "SAVEPOINT a", "SAVEPOINT a; ROLLBACK TO a", "BEGIN; SAVEPOINT a; RELEASE a",
        "SAVEPOINT a; SAVEPOINT a; RELEASE a", "SAVEPOINT a; RELEASE b", "BEGIN; COMMIT now",
        "SAVEPOINT a; RELEASE b a", "SAVEPOINT a; SAVEPOINT b; ROLLBACK TO a; RELEASE b"}) {
    EXPECT_TRUE(is_open_after(script)) << script;
  }
}

TEST(NestingTest, TheseLeaveNone) {
  for (const char* script :
       {"SELECT 1", "BEGIN; END", "SAVEPOINT a; COMMIT", "SAVEPOINT a; ROLLBACK", "SAVEPOINT",
        "SAVEPOINT a; SAVEPOINT b; RELEASE SAVEPOINT \"A\"", "EXPLAIN BEGIN",
        "SAVEPOINT a; SAVEPOINT b; SAVEPOINT a; ROLLBACK TRANSACTION TO SAVEPOINT b; RELEASE a"}) {
    EXPECT_FALSE(is_open_after(script)) << script;
  }
}

}  // namespace
}  // namespace rqlite::sql

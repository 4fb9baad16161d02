#include "tools/shell/drop_guard.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace rqlite::shell {
namespace {

bool has_failed_copy(std::initializer_list<const char*> statements) {
  DropGuard guard;
  for (const char* each : statements) guard.note(each);
  return guard.has_failed_copy();
}

TEST(DropGuardTest, ACopyThatIsCutIntoPartsHasFailed) {
  EXPECT_TRUE(has_failed_copy({"INSERT INTO n SELECT t.a", "-- later", "FROM t;"}));
  EXPECT_TRUE(has_failed_copy({"INSERT INTO n(returning) SELECT t.a", ", t.b", "FROM t"}));
}

TEST(DropGuardTest, StatementsWithoutSemicolonsAreNotParts) {
  EXPECT_FALSE(has_failed_copy({"INSERT INTO n SELECT 1", "SELECT * FROM t"}));
  EXPECT_FALSE(has_failed_copy({"INSERT INTO n SELECT 1;", "FROM t;"}));
}

}  // namespace
}  // namespace rqlite::shell

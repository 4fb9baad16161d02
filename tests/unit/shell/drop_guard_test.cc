#include "tools/shell/drop_guard.h"

#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

bool counts_as_copy(const char* failed) {
  DropGuard guard;
  guard.note_failure(failed);
  return guard.has_failed_copy();
}

TEST(DropGuardTest, TextWithASyntaxErrorMayBeACopy) {
  EXPECT_TRUE(counts_as_copy("FROM t;"));
  EXPECT_TRUE(counts_as_copy("STRAY\nINSERT INTO n SELECT * FROM t;"));
  EXPECT_FALSE(counts_as_copy("INSERT INTO n SELECT * FORM t;"));
  EXPECT_FALSE(counts_as_copy("SELEC 1"));
}

TEST(DropGuardTest, OtherStatementsAreNoCopies) {
  EXPECT_FALSE(counts_as_copy("SELECT nil FROM t;"));
  EXPECT_FALSE(counts_as_copy("DELETE FROM t"));
}

}  // namespace
}  // namespace rqlite::shell

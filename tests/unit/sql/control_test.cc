#include "common/sql/control.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace rqlite::sql {
namespace {

void expect_control(Control control, std::initializer_list<const char*> statements) {
  for (const char* each : statements) EXPECT_EQ(control_of(each), control) << each;
}

TEST(ControlTest, AllFormsAreRecognized) {
  expect_control(Control::kBegin,
                 {"BEGIN", "begin;", "BEGIN ", "/* c */ BEGIN IMMEDIATE -- c",
                  "BEGIN EXCLUSIVE TRANSACTION", "BEGIN DEFERRED TRANSACTION [a b]"});
  expect_control(Control::kBeginReadOnly, {"BEGIN READONLY", "BEGIN TRANSACTION READONLY;"});
  expect_control(Control::kCommit, {"COMMIT", "end;", "COMMIT TRANSACTION x"});
  expect_control(Control::kRollback, {"ROLLBACK", "ROLLBACK TRANSACTION x;"});
  expect_control(Control::kRollbackTo, {"ROLLBACK TO s", "ROLLBACK TRANSACTION TO SAVEPOINT s"});
  expect_control(Control::kSavepoint, {"SAVEPOINT s"});
  expect_control(Control::kRelease, {"RELEASE SAVEPOINT s"});
}

TEST(ControlTest, SyntaxErrorsAndOtherStatementsAreLeftToSqlite) {
  expect_control(Control::kNone, {"", "BEGIN WORK", "COMMIT TO s", "ROLLBACK ALL", "BEGINNING",
                                  "SELECT 'COMMIT'", "EXPLAIN BEGIN"});
}

TEST(ControlTest, EndOfTransactionIsFoundInLongerTextButNotInTrigger) {
  EXPECT_TRUE(begins_or_ends_transaction("DELETE FROM t;; COMMIT"));
  EXPECT_FALSE(begins_or_ends_transaction("SAVEPOINT s; ROLLBACK TO s"));
  EXPECT_FALSE(
      begins_or_ends_transaction("CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END;"));
}

}  // namespace
}  // namespace rqlite::sql

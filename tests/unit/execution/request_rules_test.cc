#include "storage/execution/request_rules.h"

#include <gtest/gtest.h>

namespace rqlite::execution {
namespace {

RequestRules applied_at(std::uint32_t level, command::RequestFlags flags = {}) {
  return rules_for(flags, level, Purpose::kApply, Placement::kAlone);
}

RequestRules grouped_for(Purpose purpose, command::RequestFlags flags = {}) {
  return rules_for(flags, command::kFourthLevel, purpose, Placement::kInGroup);
}

TEST(RequestRulesTest, StrictErrorsBeginAtLevelFour) {
  for (std::uint32_t level = 1; level <= command::kLevelMax; level++) {
    const RequestRules rules = applied_at(level);
    EXPECT_EQ(rules.compile_error_ends_transaction, level >= 4);
    EXPECT_EQ(rules.ignores_local_errors, level >= 4);
    EXPECT_EQ(rules.skips_after_forced_rollback, level >= 4);
    EXPECT_EQ(rules.reports_partial_statement, level >= 4);
  }
}

TEST(RequestRulesTest, CompileErrorEndsNativeTransactionAtLevelThree) {
  EXPECT_TRUE(applied_at(3, {.native = true}).compile_error_ends_transaction);
}

TEST(RequestRulesTest, TrialLeavesGroupAsMembersDo) {
  EXPECT_TRUE(grouped_for(Purpose::kApply).imitates_autocommit);
  EXPECT_TRUE(grouped_for(Purpose::kTrial).imitates_autocommit);
}

TEST(RequestRulesTest, VacuumIntoRunsOnlyWhenAppliedOrReplayed) {
  EXPECT_FALSE(grouped_for(Purpose::kApply).skips_copies);
  for (const Purpose purpose : {Purpose::kHistory, Purpose::kTrial}) {
    EXPECT_TRUE(grouped_for(purpose).skips_copies);
    EXPECT_FALSE(grouped_for(purpose, {.transaction = true, .replayed = true}).skips_copies);
  }
}

}  // namespace
}  // namespace rqlite::execution

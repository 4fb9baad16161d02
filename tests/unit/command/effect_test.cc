#include "storage/command/effect.h"

#include <gtest/gtest.h>

#include <string>

namespace rqlite::command {
namespace {

// As another member sees it.
Effect effect_after_encoding(const RequestResult& result) {
  return effect_of(decode_result(encode_result(result)).value_or(RequestResult()));
}

TEST(EffectTest, OnlyAProofMakesAFailedRequestNotStored) {
  using enum Effect;
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "x"}), kAsResultsSay);
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "x", .is_refused = true}), kNotRun);
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "x", .is_rolled_back = true}),
            kRolledBack);
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "x", .conflict = 0}), kRolledBack);
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "x", .session = "s"}), kRolledBack);
  EXPECT_EQ(effect_after_encoding({.statements = {}, .error = "", .session = "s"}), kAsResultsSay);
}

TEST(EffectTest, PlaceholderOfARequestThatHasRunIsNoRefusal) {
  EXPECT_EQ(effect_after_encoding(
                {.statements = {}, .error = std::string(kOutcomeNotKept), .is_refused = true}),
            Effect::kUnknown);
}

TEST(EffectTest, OnlyAnUnknownOutcomeLeavesDoubt) {
  EXPECT_EQ(effect_of(Status(Code::kUnknown, "leadership lost")), Effect::kUnknown);
  EXPECT_EQ(effect_of(Status(Code::kDeadline, "context deadline exceeded")), Effect::kNotRun);
}

}  // namespace
}  // namespace rqlite::command

#include "common/base/trampoline.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>

namespace rqlite {
namespace {

TEST(TrampolineTest, RunsAFewStepsOfItsChainWithoutRecursion) {
  std::string steps;
  const std::function<void()> step = [&] {
    steps += '(';
    UniqueFunction<void()> next = step;
    EXPECT_FALSE(Trampoline::defer(nullptr, next));
    steps += Trampoline::defer(&steps, next) ? ")" : "refused)";
  };
  Trampoline::run(&steps, step);
  step();
  EXPECT_EQ(steps, "()()()()(refused)(refused)");
}

}  // namespace
}  // namespace rqlite

#include "storage/sqlite/meter.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <string>

#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

using MeterTest = ConnectionTest;

// History replays a request without a first attempt, and must get the same result.
TEST_F(MeterTest, FirstAttemptRunsOutOfStepsOrChangesNothing) {
  ASSERT_EQ(apply("CREATE TABLE x(k); CREATE TABLE y(k); INSERT INTO x VALUES(1), (2), (3);"
                  "INSERT INTO y SELECT * FROM x"),
            "");
  Meter& meter = writer().meter();
  const auto result_of = [&](const char* sql, std::uint64_t first_steps) {
    meter.start({.memory_bytes = 2000});
    if (first_steps != 0) meter.begin_first_attempt(first_steps, /*is_strict=*/true);
    meter.set_counting(true);
    const std::string rows = apply(sql);
    return meter.exceeded() == Meter::Limit::kNone ? rows : meter.excess().text;
  };
  for (const char* sql : {"SELECT count(*) FROM x JOIN y USING (k)",  // expands a Bloom filter
                          "SELECT length(hex(zeroblob(900))) FROM x",
                          "SELECT median(value) FROM generate_series(1, 300)",
                          "SELECT count(DISTINCT value) FROM generate_series(1, 200)"}) {
    const std::string whole = result_of(sql, 0);
    bool has_ended = false;
    for (std::uint64_t steps = 1; !has_ended; steps += 1 + steps / 8) {
      const std::string result = result_of(sql, steps);
      has_ended = meter.exceeded() != Meter::Limit::kSteps;
      if (has_ended) {
        EXPECT_EQ(result, whole) << sql << ", within " << steps;
      }
    }
  }
}

// The frozen level 6 lets these statements finish.
TEST_F(MeterTest, StrictFirstAttemptEndsAtWorkThatTakesFewInstructions) {
  ASSERT_EQ(apply("CREATE TABLE files AS SELECT zeroblob(100000) AS content, value AS name "
                  "FROM generate_series(1, 20)"),
            "");
  Meter& meter = writer().meter();
  const auto finishes = [&](const char* sql, bool is_strict) {
    meter.start({});
    meter.begin_first_attempt(5000, is_strict);
    meter.set_counting(true);
    (void)apply(sql);
    return meter.exceeded() == Meter::Limit::kNone;
  };
  EXPECT_FALSE(finishes("SELECT sum(name) FROM files", true));
  EXPECT_TRUE(finishes("SELECT sum(name) FROM files", false));
  EXPECT_FALSE(finishes("DELETE FROM files", true));
  meter.start({});
  EXPECT_EQ(apply("SELECT sum(name) FROM files"), apply("SELECT 210"));
  EXPECT_LT(meter.steps_used(), 5000U);
  EXPECT_GT(meter.steps_as_first_attempt(), 50'000U);
}

TEST_F(MeterTest, InterruptEndsTheOneInstructionThatDeletesAllRows) {
  ASSERT_EQ(apply("CREATE TABLE many AS SELECT value FROM generate_series(1, 300000)"), "");
  Meter& meter = writer().meter();
  int polls = 0;
  const std::function<bool()> is_interrupted = [&polls] { return ++polls == 2; };
  meter.start({});
  meter.interrupt_while(is_interrupted);
  meter.set_counting(true);
  (void)apply("DELETE FROM many");
  meter.start({});
  meter.set_counting(false);
  EXPECT_EQ(apply("SELECT count(*) FROM many"), apply("SELECT 300000"));
}

}  // namespace
}  // namespace rqlite::sqlite

#include "storage/execution/slowest_statements.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::execution {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr TimePoint kNow{100h};

class SlowestStatementsTest : public ::testing::Test {
 protected:
  std::vector<std::string> texts(TimePoint now = kNow) {
    std::vector<std::string> result;
    for (const auto& each : statements_.entries(now)) result.push_back(each.sql);
    return result;
  }

  SlowestStatements statements_;
};

TEST_F(SlowestStatementsTest, SlowestComesFirstAndEachTextOnce) {
  statements_.note({"read", "a", 20ms}, kNow);
  statements_.note({"write", "b", 30ms}, kNow);
  statements_.note({"read", "a", 40ms}, kNow);
  statements_.note({"read", "a", 10ms}, kNow);
  statements_.note({"read", "short", 9ms}, kNow);
  EXPECT_THAT(texts(), ElementsAre("a", "b"));
  EXPECT_EQ(statements_.entries(kNow).front().took, 40ms);
  EXPECT_EQ(statements_.entries(kNow).front().runs, 3u);
}

TEST_F(SlowestStatementsTest, AttemptIsListedButCountsOnlyIfFinal) {
  SlowestStatements::Attempts undone;
  SlowestStatements::Attempts kept;
  statements_.note({"write", "a", 20ms}, kNow, &undone);
  EXPECT_THAT(texts(), ElementsAre("a"));
  statements_.note({"write", "a", 30ms}, kNow, &kept);
  statements_.count(kept);
  EXPECT_EQ(statements_.entries(kNow).front().runs, 1U);
}

TEST_F(SlowestStatementsTest, SaysWhetherTheLastRunWasStopped) {
  statements_.note({"write", "a", 20ms, /*was_stopped=*/true}, kNow);
  EXPECT_TRUE(statements_.entries(kNow).front().was_stopped);
  statements_.note({"write", "a", 30ms}, kNow);
  EXPECT_FALSE(statements_.entries(kNow).front().was_stopped);
}

TEST_F(SlowestStatementsTest, FullListDropsTheFastest) {
  for (int i = 1; i <= 30; i++) statements_.note({"read", std::to_string(i), i * 10ms}, kNow);
  statements_.note({"read", "too fast", 15ms}, kNow);
  EXPECT_EQ(texts().size(), SlowestStatements::kEntriesMax);
  EXPECT_EQ(texts().front(), "30");
  EXPECT_EQ(texts().back(), "11");
}

TEST_F(SlowestStatementsTest, FrequentStatementOvertakesSlowerOnesThatRanOnce) {
  TimePoint now = kNow;
  for (int i = 0; i < 1000; i++) {
    statements_.note({"read", std::to_string(i), 500ms}, now += 1s);
    if (i > 300 && i % 10 == 0) statements_.note({"read", "frequent", 20ms}, now);
  }
  EXPECT_EQ(texts(now).front(), "frequent");
}

TEST_F(SlowestStatementsTest, OldRunsAreForgotten) {
  statements_.note({"read", "old", 1s}, kNow);
  statements_.note({"read", "new", 20ms}, kNow + 59min);
  EXPECT_THAT(texts(kNow + 61min), ElementsAre("new"));
}

}  // namespace
}  // namespace rqlite::execution

#include "services/queue/letters/failure_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

using ::testing::ElementsAre;

command::RequestResult with_errors(const std::vector<std::string>& errors) {
  command::RequestResult result;
  for (const std::string& each : errors) result.statements.push_back({.error = each});
  return result;
}

TEST(FailureLog, NamesEachErrorAtOnceAndThenCountsIt) {
  FailureLog failures;
  const TimePoint start;
  EXPECT_TRUE(failures.note(with_errors({"a", "", "a", "b\nc"})));
  EXPECT_THAT(failures.take_lines(start),
              ElementsAre("2 queued statements failed (see /db/queue): a",
                          "1 queued statement failed (see /db/queue): b c"));
  EXPECT_FALSE(failures.note(with_errors({"a", "a", "a"})));
  EXPECT_THAT(failures.take_lines(start), ElementsAre());
  EXPECT_EQ(failures.due(), start + FailureLog::kInterval);
  EXPECT_THAT(failures.take_lines(*failures.due()),
              ElementsAre("3 more queued statements failed (see /db/queue): a"));
  EXPECT_THAT(failures.take_lines(*failures.due()), ElementsAre());
  EXPECT_EQ(failures.due(), std::nullopt);
}

TEST(FailureLog, NamesTheUsersWithTheMostFailures) {
  FailureLog failures;
  failures.note(with_errors({"a"}), encode_request("sql", "ann\n"));
  for (const char* user : {"1", "2", "3", "4", "4"}) failures.count("b", user);
  EXPECT_THAT(failures.take_lines({}),
              ElementsAre(R"(1 queued statement of user "ann\n" failed (see /db/queue): a)",
                          R"(5 queued statements of users "4", "1", "2" and others failed )"
                          "(see /db/queue): b"));
}

TEST(FailureLog, BoundsItsLines) {
  FailureLog failures;
  for (int i = 0; i < 1000; i++) failures.note(with_errors({std::to_string(i)}));
  const std::vector<std::string> lines = failures.take_lines({});
  EXPECT_EQ(lines.size(), FailureLog::kErrorsMax + 1);
  EXPECT_EQ(lines.back(), "900 queued statements failed (see /db/queue): other errors");
}

}  // namespace
}  // namespace rqlite::queue

#include "services/queue/sender_counts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Count = SenderCounts::Count;

class SenderCountsTest : public ::testing::Test {
 protected:
  void send(const std::string& user, std::size_t rows = 1, bool fails = false) {
    std::vector<Request> requests;
    requests.push_back({1, encode_request("a", user), nullptr, rows});
    std::vector<command::RequestResult> results(1);
    if (fails) results[0].error = "failed";
    counts_.note(requests, results, now_);
  }
  static std::vector<std::string> users_of(const std::vector<SenderCounts::Sender>& senders) {
    std::vector<std::string> users;
    users.reserve(senders.size());
    for (const SenderCounts::Sender& each : senders) users.push_back(each.user);
    return users;
  }

  TimePoint now_{1h};
  SenderCounts counts_{now_};
};

TEST_F(SenderCountsTest, NamesOnlyThoseWhoStandOutOfALargeFleet) {
  for (int i = 0; i < 10'000; i++) send("device " + std::to_string(i));
  EXPECT_THAT(counts_.report(now_).busiest, IsEmpty());
  send("device 7", 200);
  send("gateway", 500);
  send("device 13", 1, /*fails=*/true);
  send("", 3, /*fails=*/true);
  const SenderCounts::Report report = counts_.report(now_);
  EXPECT_EQ(report.users, 10'001U);
  EXPECT_EQ(report.all, (Count{10'004, 10'704, 2}));
  ASSERT_THAT(users_of(report.busiest), ElementsAre("gateway", "device 7"));
  EXPECT_EQ(report.busiest[1].count, (Count{2, 201, 0}));
  EXPECT_THAT(users_of(report.failing), ElementsAre("device 13"));
}

TEST_F(SenderCountsTest, ListsThoseWhoFailMost) {
  for (int i = 0; i < 50; i++) send("device " + std::to_string(i), 1, /*fails=*/true);
  send("device 49", 1, /*fails=*/true);
  const std::vector<std::string> failing = users_of(counts_.report(now_).failing);
  ASSERT_EQ(failing.size(), SenderCounts::kFailingMax);
  EXPECT_EQ(failing.front(), "device 49");
}

TEST_F(SenderCountsTest, ForgetsWhatIsOlderThanTheLastFullMinute) {
  send("early");
  now_ += 119s;
  send("late");
  EXPECT_EQ(counts_.report(now_).period, 119s);
  EXPECT_EQ(counts_.report(now_).users, 2U);
  const SenderCounts::Report next = counts_.report(now_ + 1s);
  EXPECT_EQ(next.period, 60s);
  EXPECT_EQ(next.all, (Count{1, 1, 0}));
  EXPECT_THAT(users_of(next.busiest), ElementsAre("late"));
  now_ += 1s;
  send("last");
  EXPECT_EQ(counts_.report(now_ + 1h).users, 0U);
}

}  // namespace
}  // namespace rqlite::queue

#include "services/queue/merge_policy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "storage/command/level.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

class MergePolicyTest : public ::testing::Test {
 protected:
  static constexpr MergePolicy::Conditions kWanted{80, command::kFourthLevel};

  MergePolicyTest() { policy_.update(kWanted, now_); }

  // The size after a batch has completed under these conditions.
  std::size_t bytes_under(const MergePolicy::Conditions& conditions) {
    policy_.update(conditions, now_);
    policy_.note_completed(copies(100, "quick"), 0, now_);
    return policy_.bytes();
  }
  static std::vector<Request> copies(std::size_t count, const char* sql) {
    std::vector<Request> requests(count);
    for (Request& each : requests) command::RequestBuilder(each.encoded, {}).begin_statement(sql);
    return requests;
  }
  bool covers(std::size_t count, const char* sql) {
    policy_.note_added(copies(count, sql));
    return policy_.bytes() > 0;
  }

  MergePolicy policy_{100};
  TimePoint now_;
};

TEST_F(MergePolicyTest, EachTextGetsThreeTimesWhatItHasCompleted) {
  policy_.note_completed(copies(100, "quick"), 0, now_);
  EXPECT_FALSE(covers(10, "slow"));
  policy_.note_completed(copies(10, "slow"), 0, now_);
  EXPECT_TRUE(covers(300, "quick"));
  EXPECT_TRUE(covers(30, "slow"));
  EXPECT_FALSE(covers(1, "slow"));
}

TEST_F(MergePolicyTest, SizeFollowsTheConditions) {
  EXPECT_EQ(bytes_under({5000, command::kFourthLevel}), 100);
  EXPECT_EQ(bytes_under({80, command::kThirdLevel}), 0);
  EXPECT_EQ(bytes_under({80, command::kFourthLevel, /*has_backlog=*/true}), 0);
}

TEST_F(MergePolicyTest, NotesNothingWhileNoMergingIsWanted) {
  EXPECT_EQ(bytes_under({}), 0);
  policy_.note_waiter(now_);
  EXPECT_EQ(bytes_under(kWanted), 80);
  EXPECT_FALSE(covers(400, "quick"));
}

TEST_F(MergePolicyTest, BatchesAreSmallerWhileClientsWait) {
  policy_.note_waiter(now_);
  EXPECT_EQ(bytes_under(kWanted), 80 / MergePolicy::kAwaitedParts);
  now_ += MergePolicy::kAwaitedFor;
  EXPECT_EQ(bytes_under(kWanted), 80);
}

TEST_F(MergePolicyTest, BatchesGrowWithTheCompletedRequests) {
  const std::vector<Request> two = copies(2, "quick");
  for (const std::size_t times : {1U, 2U}) {
    policy_.note_completed(two, 0, now_);
    EXPECT_EQ(policy_.bytes(), times * two.front().encoded.size());
  }
}

TEST_F(MergePolicyTest, CreditFades) {
  policy_.note_completed(copies(100, "quick"), 0, now_);
  policy_.note_completed(copies(1, "quick"), 0, now_ + std::chrono::seconds(10));
  EXPECT_FALSE(covers(10, "quick"));
}

TEST_F(MergePolicyTest, FailuresEndIt) {
  policy_.note_completed(copies(100, "quick"), 1, now_);
  EXPECT_EQ(policy_.bytes(), 80);
  policy_.note_completed(copies(100, "quick"), 2, now_);
  EXPECT_EQ(policy_.bytes(), 0);
}

}  // namespace
}  // namespace rqlite::queue

#include "services/queue/merge_credit.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

class MergeCreditTest : public ::testing::Test {
 protected:
  static std::vector<Request> copies(std::size_t count, const char* sql) {
    std::vector<Request> requests(count);
    for (Request& each : requests) command::RequestBuilder(each.encoded, {}).begin_statement(sql);
    return requests;
  }
  bool covers(std::size_t count, const char* sql) {
    credit_.spend(copies(count, sql));
    return credit_.allows_merging();
  }

  MergeCredit credit_;
  TimePoint now_;
};

TEST_F(MergeCreditTest, EachTextGetsThreeTimesWhatItHasCompleted) {
  credit_.earn(copies(100, "quick"), 0, now_);
  EXPECT_FALSE(covers(10, "slow"));
  credit_.earn(copies(10, "slow"), 0, now_);
  EXPECT_TRUE(covers(300, "quick"));
  EXPECT_TRUE(covers(30, "slow"));
  EXPECT_FALSE(covers(1, "slow"));
}

TEST_F(MergeCreditTest, CreditFades) {
  credit_.earn(copies(100, "quick"), 0, now_);
  credit_.earn(copies(1, "quick"), 0, now_ + std::chrono::seconds(10));
  EXPECT_FALSE(covers(10, "quick"));
}

TEST_F(MergeCreditTest, FailuresEndIt) {
  credit_.earn(copies(100, "quick"), 1, now_);
  EXPECT_TRUE(credit_.allows_merging());
  credit_.earn(copies(100, "quick"), 2, now_);
  EXPECT_FALSE(credit_.allows_merging());
}

}  // namespace
}  // namespace rqlite::queue

#include "common/base/inline_commit.h"

#include <gtest/gtest.h>

#include <thread>

namespace rqlite {
namespace {

TEST(InlineCommitOfferTest, AThreadDoesOnePieceOfWorkLater) {
  int done = 0;
  InlineCommit work(/*accepts=*/true);
  EXPECT_TRUE(InlineCommit::offer([&](InlineCommit::Time) {
    done++;
    EXPECT_FALSE(InlineCommit::offer([](InlineCommit::Time) {}));
  }));
  EXPECT_FALSE(InlineCommit::offer([&](InlineCommit::Time) { done += 10; }));
  EXPECT_EQ(done, 0);
  work.run();
  work.run();
  EXPECT_EQ(done, 1);
}

TEST(InlineCommitOfferTest, AcceptedWorkIsDoneAtTheLatestByTheDestructor) {
  bool is_done = false;
  {
    const InlineCommit work(/*accepts=*/true);
    EXPECT_TRUE(InlineCommit::offer([&](InlineCommit::Time) { is_done = true; }));
  }
  EXPECT_TRUE(is_done);
  EXPECT_FALSE(InlineCommit::offer([](InlineCommit::Time) {}));
}

TEST(InlineCommitOfferTest, AThreadThatDeclinesLearnsOfTheOffer) {
  const InlineCommit work(/*accepts=*/false);
  std::thread([] { EXPECT_FALSE(InlineCommit::offer([](InlineCommit::Time) {})); }).join();
  EXPECT_FALSE(work.was_offered());
  EXPECT_FALSE(InlineCommit::offer([](InlineCommit::Time) { FAIL(); }));
  EXPECT_TRUE(work.was_offered());
}

}  // namespace
}  // namespace rqlite

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "queue/pipeline_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

// Committed.

TEST_F(PipelineTest, AppliedBatchIsCommitted) {
  add_and_send({"ab", "c"});
  EXPECT_TRUE(apply("ab"));
  EXPECT_EQ(pipeline_.committed_to(), 11u);
}

TEST_F(PipelineTest, CommittedPositionNeverDecreases) {
  add_and_send({"ab", "c"});
  apply_here("ab");
  (void)fail("ab", Code::kUnknown);
  EXPECT_EQ(pipeline_.committed_to(), 11u);
  time_ += 1s;
  EXPECT_TRUE(pipeline_.next_to_send(now()).has_value());
  EXPECT_EQ(pipeline_.committed_to(), 11u);
}

// What may be stored.

TEST_F(PipelineTest, UnsentBatchIsNotStored) {
  EXPECT_EQ(pipeline_.possible_to(), 0u);
  add_and_send({"ab"});
  EXPECT_EQ(pipeline_.possible_to(), 11u);
  add("c");
  EXPECT_EQ(pipeline_.possible_to(), 11u);
  EXPECT_THAT(send(), ElementsAre("c"));
  EXPECT_EQ(pipeline_.possible_to(), 12u);
  EXPECT_TRUE(apply("ab"));
  EXPECT_TRUE(apply("c"));
  EXPECT_EQ(pipeline_.possible_to(), 12u);
}

TEST_F(PipelineTest, RefusedBatchIsNotStored) {
  add_and_send({"a"});
  for (const Code code :
       {Code::kNotLeader, Code::kNoLeader, Code::kUnavailable, Code::kFull, Code::kDiskFull}) {
    EXPECT_EQ(pipeline_.possible_to(), 10u);
    (void)fail("a", code);
    EXPECT_EQ(pipeline_.possible_to(), 9u);
    time_ += 1s;
    EXPECT_THAT(send(), ElementsAre("a"));
  }
}

TEST_F(PipelineTest, BatchThatAFailedLeaderRefusesIsNotStored) {
  add_and_send({"a"});
  (void)fail("a", Code::kFailed);
  EXPECT_EQ(pipeline_.possible_to(), 9u);
}

TEST_F(PipelineTest, RefusedRetryMayBeStoredByEarlierAttempt) {
  add_and_send({"a"});
  for (const Code code : {Code::kUnknown, Code::kNoLeader, Code::kNotLeader}) {
    (void)fail("a", code);
    EXPECT_EQ(pipeline_.possible_to(), 10u);
    time_ += 1s;
    EXPECT_THAT(send(), ElementsAre("a"));
  }
}

// They are not applied without it.
TEST_F(PipelineTest, BatchAfterUnstoredOneIsNotStored) {
  add_and_send({"a", "b", "c"});
  (void)fail("c", Code::kUnknown);
  EXPECT_EQ(pipeline_.possible_to(), 12u);
  (void)fail("b", Code::kNotLeader);
  EXPECT_EQ(pipeline_.possible_to(), 10u);
  (void)fail("a", Code::kNotLeader);
  EXPECT_EQ(pipeline_.possible_to(), 9u);
}

TEST_F(PipelineTest, LocallyAppliedBatchStaysCommitted) {
  add_and_send({"a", "b"});
  apply_here("a");
  EXPECT_EQ(pipeline_.committed_to(), 10u);
  EXPECT_EQ(pipeline_.applied_to(), 9u);
  (void)fail("a", Code::kUnknown);
  apply_here("b");
  EXPECT_EQ(pipeline_.committed_to(), 11u);
  EXPECT_EQ(pipeline_.batches(), 2u);
}

TEST_F(PipelineTest, BatchBeforeAppliedOneMayBeStored) {
  add_and_send({"a", "b", "c"});
  EXPECT_TRUE(apply("b"));
  (void)fail("c", Code::kNotLeader);
  (void)fail("a", Code::kNotLeader);
  EXPECT_EQ(pipeline_.possible_to(), 11u);
  EXPECT_EQ(pipeline_.applied_to(), 11u);
}

TEST_F(PipelineTest, FailedQuestionAboutABatchHoldsNoLaterOneUp) {
  add_and_send({"a"});
  apply_here("a");
  (void)fail("a", Code::kUnknown);
  time_ += 1s;
  EXPECT_EQ(pipeline_.next_to_send(now())->stored_at, kHere);
  add("b");
  EXPECT_THAT(send(), ElementsAre("b"));
  (void)fail("a", Code::kNoLeader);
  time_ += 1s;
  EXPECT_EQ(pipeline_.next_to_send(now())->stored_at, kHere);
  EXPECT_FALSE(pipeline_.in_flight().has_lost_batch);
}

TEST_F(PipelineTest, LocallyAppliedBatchCannotBeRefused) {
  add_and_send({"a"});
  (void)fail("a", Code::kUnknown);
  apply_here("a");
  EXPECT_EQ(fail("a", Code::kTooLarge), Pipeline::Failure::kOutage);
  time_ += 1s;
  const std::optional<Pipeline::Send> sent = pipeline_.next_to_send(now());
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(sent->stored_at, kHere);
  EXPECT_EQ(sent->batch, "");
  EXPECT_TRUE(apply("a"));
}

TEST_F(PipelineTest, LocallyAppliedBatchesAreTakenInOrderAtEnd) {
  add_and_send({"a", "b", "c"});
  EXPECT_FALSE(pipeline_.take_applied_here(now()).has_value());
  apply_here("a");
  apply_here("b");
  ASSERT_TRUE(pipeline_.take_applied_here(now()).has_value());
  EXPECT_EQ(pipeline_.applied_to(), 10u);
  ASSERT_TRUE(pipeline_.take_applied_here(now()).has_value());
  EXPECT_FALSE(pipeline_.take_applied_here(now()).has_value());
  EXPECT_EQ(pipeline_.batches(), 1u);
}

TEST_F(PipelineTest, CommittedBatchMayBeStoredDespiteLaterErrors) {
  add_and_send({"a", "b"});
  apply_here("a");
  (void)fail("a", Code::kUnavailable);
  EXPECT_EQ(pipeline_.possible_to(), 11u);  // so its successor may be stored, too
}

}  // namespace
}  // namespace rqlite::queue

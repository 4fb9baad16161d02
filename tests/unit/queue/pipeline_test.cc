#include "services/queue/pacing/pipeline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "queue/pipeline_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using enum Pipeline::Failure;

// Room.

TEST_F(PipelineTest, EachBatchIsSentOnceAndTakenOutWhenItIsApplied) {
  add("ab");
  EXPECT_EQ(pipeline_.due(), TimePoint());
  EXPECT_THAT(send(), ElementsAre("ab"));
  EXPECT_EQ(pipeline_.due(), std::nullopt);
  EXPECT_THAT(send(), IsEmpty());
  EXPECT_EQ(pipeline_.requests(), 2u);
  EXPECT_EQ(pipeline_.in_flight().bytes, 2u);
  EXPECT_TRUE(apply("ab"));
  EXPECT_EQ(pipeline_.batches(), 0u);
  EXPECT_EQ(pipeline_.requests(), 0u);
  EXPECT_EQ(pipeline_.in_flight().bytes, 0u);
}

TEST_F(PipelineTest, TheOldestIsOfTheFirstBatchThatIsNotApplied) {
  add_and_send({"a"});
  time_ += 1s;
  add_and_send({"b"});
  EXPECT_EQ(now() - pipeline_.oldest(), 1s + 5ms);
  (void)fail("a");
  EXPECT_EQ(now() - pipeline_.oldest(), 1s + 5ms);
  EXPECT_TRUE(apply("a"));
  EXPECT_EQ(now() - pipeline_.oldest(), 5ms);
}

TEST_F(PipelineTest, SendNamesPositionOfBatch) {
  add_and_send({"ab", "c"});
  (void)fail("ab");
  const std::optional<Pipeline::Send> again = pipeline_.next_to_send(now() + 1s);
  EXPECT_EQ(again->first, 10u);
  EXPECT_TRUE(again->is_repeated);
  EXPECT_EQ(again->batch, "ab");
}

TEST_F(PipelineTest, AddsUpTheBatchesInFlight) {
  add_and_send({"a", "bb", "ccc"});
  EXPECT_TRUE(apply("a"));
  const Pipeline::InFlight all = pipeline_.in_flight();
  EXPECT_THAT((std::vector{all.batches, all.requests, all.bytes}), ElementsAre(2, 5, 5));
}

TEST_F(PipelineTest, NoBatchIsSentAfterLostOne) {
  add_and_send({"a", "b"});
  (void)fail("a");
  EXPECT_TRUE(pipeline_.in_flight().has_lost_batch);
  time_ += 20ms;
  EXPECT_THAT(send(), ElementsAre("a"));
  // The first attempt to send b is not answered yet.
  EXPECT_TRUE(pipeline_.in_flight().has_lost_batch);
  (void)fail("b");
  EXPECT_TRUE(apply("a"));
  EXPECT_THAT(send(), ElementsAre("b"));
  EXPECT_FALSE(pipeline_.in_flight().has_lost_batch);
}

// Retries.

TEST_F(PipelineTest, FailedBatchIsResentUnchanged) {
  for (const Code code : {Code::kNotLeader, Code::kNoLeader, Code::kUnavailable, Code::kFull,
                          Code::kDiskFull, Code::kDeadline, Code::kUnknown, Code::kFailed}) {
    add_and_send({"abc"});
    EXPECT_EQ(fail("abc", code), kOutage);
    EXPECT_THAT(send(), IsEmpty());
    EXPECT_EQ(pause(), 20ms);
    time_ += 20ms;
    EXPECT_THAT(send(), ElementsAre("abc"));
    EXPECT_TRUE(apply("abc"));
    first_of_.clear();
  }
}

TEST_F(PipelineTest, PauseBetweenRetriesGrowsUntilSuccess) {
  add_and_send({"a"});
  for (const auto expected : {20ms, 40ms, 80ms, 160ms, 320ms, 640ms, 1000ms, 1000ms}) {
    (void)fail("a");
    EXPECT_EQ(pause(), expected);
    time_ += expected;
    EXPECT_THAT(send(), ElementsAre("a"));
  }
  EXPECT_TRUE(apply("a"));
  add_and_send({"b"});
  (void)fail("b");
  EXPECT_EQ(pause(), 20ms);
}

TEST_F(PipelineTest, BatchesAfterLostOneAreResentOneAtATime) {
  add_and_send({"a", "b", "c"});
  for (const char* batch : {"c", "a", "b"}) (void)fail(batch);
  time_ += 1s;
  for (const char* batch : {"a", "b", "c"}) {
    EXPECT_THAT(send(), ElementsAre(batch));
    EXPECT_TRUE(apply(batch));
  }
}

TEST_F(PipelineTest, FailuresOfLaterBatchesDoNotExtendPause) {
  add_and_send({"a", "b", "c"});
  for (const char* batch : {"a", "b", "c"}) (void)fail(batch);
  EXPECT_EQ(pause(), 20ms);
}

// Deferrals.

TEST_F(PipelineTest, BatchBehindADeferredOneWaitsForItAndShowsNoOutage) {
  add_and_send({"a", "b", "c"});
  EXPECT_EQ(fail("b"), kNoOutage);
  EXPECT_EQ(pipeline_.due(), std::nullopt);
  EXPECT_TRUE(apply("a"));
  EXPECT_THAT(send(), ElementsAre("b"));
  EXPECT_TRUE(apply("b"));
  EXPECT_EQ(fail("c"), kNoOutage);
  EXPECT_THAT(send(), ElementsAre("c"));
  EXPECT_EQ(fail("c"), kOutage);
}

TEST_F(PipelineTest, ResultOfAnotherEntryShowsADeferralUnlessItIsReplayed) {
  const auto was_deferred = [this](const std::string& batch, command::RequestResult::Key key) {
    add_and_send({batch});
    replica::Applied outcome{raft::Index(8), std::vector<command::RequestResult>(batch.size())};
    outcome.results.front().index = 7;
    outcome.results.front().key = key;
    return pipeline_.applied(first_of_[batch], std::move(outcome), now())->was_deferred();
  };
  EXPECT_FALSE(was_deferred("aaaaaa", command::RequestResult::Key::kReplayed));
  EXPECT_TRUE(was_deferred("bbbbbb", command::RequestResult::Key::kFirst));
}

// Outcomes.

TEST_F(PipelineTest, ABatchIsAppliedOnce) {
  add_and_send({"a"});
  (void)fail("a", Code::kUnknown);
  EXPECT_TRUE(apply("a"));
  EXPECT_FALSE(apply("a"));
  EXPECT_EQ(fail("a", Code::kTooLarge), kNoOutage);
  EXPECT_EQ(pipeline_.due(), std::nullopt);
  EXPECT_EQ(pipeline_.batches(), 0u);
}

TEST_F(PipelineTest, AppliedBatchReturnsRequestsAndDuration) {
  add_and_send({"ab"});
  time_ += 20ms;
  (void)fail("ab");
  time_ += 20ms;
  send();
  const std::optional<Pipeline::CompletedBatch> completed = pipeline_.applied(10, {}, now());
  EXPECT_EQ(completed->took, 40ms);
  ASSERT_EQ(completed->requests.size(), 2u);
  EXPECT_EQ(completed->requests[0].number, 10u);
  EXPECT_EQ(completed->requests[1].number, 11u);
}

TEST_F(PipelineTest, NothingIsAppliedBeforeTheFirstBatch) {
  EXPECT_EQ(pipeline_.applied_to(), 0u);
  EXPECT_EQ(pipeline_.committed_to(), 0u);
  add("a");
  EXPECT_EQ(pipeline_.applied_to(), 9u);
  EXPECT_EQ(pipeline_.committed_to(), 9u);
}

// Answers may overtake each other.
TEST_F(PipelineTest, AppliedBatchImpliesEarlierOnes) {
  add_and_send({"ab", "c", "de"});
  EXPECT_TRUE(apply("c"));
  EXPECT_EQ(pipeline_.applied_to(), 12u);
  EXPECT_EQ(pipeline_.committed_to(), 12u);
  EXPECT_TRUE(apply("ab"));
  EXPECT_EQ(pipeline_.applied_to(), 12u);
  EXPECT_TRUE(apply("de"));
  EXPECT_EQ(pipeline_.applied_to(), 14u);
}

TEST_F(PipelineTest, TakesRemainingRequests) {
  add_and_send({"ab", "c"});
  add("d");
  const std::vector<Request> left = pipeline_.take_all();
  ASSERT_EQ(left.size(), 4u);
  EXPECT_EQ(left[3].number, 13u);
  EXPECT_EQ(pipeline_.requests() + pipeline_.in_flight().bytes + pipeline_.batches(), 0u);
  EXPECT_EQ(pipeline_.due(), std::nullopt);
}

// What can never be stored.

TEST_F(PipelineTest, UnstorableBatchIsReplacedByFailingRequests) {
  for (const Code code : {Code::kInvalid, Code::kTooLarge}) {
    add_and_send({"abc"});
    EXPECT_EQ(fail("abc", code), kReplaced);
    EXPECT_THAT(send(), ElementsAre("(because)(because)(because)"));
    EXPECT_TRUE(apply("abc"));
    EXPECT_EQ(pipeline_.in_flight().bytes, 0u);
    first_of_.clear();
  }
}

TEST_F(PipelineTest, BatchesAfterUnstorableOneAreResent) {
  add_and_send({"a", "b"});
  EXPECT_EQ(fail("a", Code::kTooLarge), kReplaced);
  EXPECT_EQ(fail("b"), kNoOutage);
  EXPECT_THAT(send(), ElementsAre("(because)"));
  EXPECT_TRUE(apply("a"));
  EXPECT_THAT(send(), ElementsAre("b"));
}

TEST_F(PipelineTest, RefusedReplacementIsResentAfterPause) {
  add_and_send({"a"});
  EXPECT_EQ(fail("a", Code::kTooLarge), kReplaced);
  EXPECT_THAT(send(), ElementsAre("(because)"));
  EXPECT_EQ(fail("a", Code::kTooLarge), kOutage);
  EXPECT_THAT(send(), IsEmpty());
  EXPECT_EQ(pause(), 20ms);
}

}  // namespace
}  // namespace rqlite::queue

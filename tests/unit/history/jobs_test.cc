#include "services/history/jobs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "fakes/fake_clock.h"

namespace rqlite::history {
namespace {

class JobsTest : public testing::Test {
 protected:
  using Lane = Jobs::Lane;

  Status submit(Lane lane, Jobs::Work work, std::uint64_t erased_index = 0) {
    last_ = std::make_shared<Progress>();
    return jobs_.submit({lane, "job", "bob", last_, erased_index}, std::move(work));
  }
  // A job that runs until finish_all().
  Status submit_long(Lane lane, std::uint64_t erased_index = 0) {
    return submit(lane, [gate = gate_](std::uint64_t) { gate.wait(); }, erased_index);
  }
  // The future gets its id when it runs.
  std::future<std::uint64_t> submit_short(Lane lane) {
    std::promise<std::uint64_t> ran;
    std::future<std::uint64_t> future = ran.get_future();
    EXPECT_TRUE(
        submit(lane, [ran = std::move(ran)](std::uint64_t id) mutable { ran.set_value(id); }).ok());
    return future;
  }
  void finish_all() {
    opens_gate_.set_value();
    jobs_.join();
  }

  FakeClock clock_;
  Jobs jobs_{clock_};
  std::shared_ptr<Progress> last_;
  std::promise<void> opens_gate_;  // its destructor opens the gate, too
  std::shared_future<void> gate_ = opens_gate_.get_future();
};

TEST_F(JobsTest, RunsJobsOneAtATimeInOrder) {
  std::vector<std::uint64_t> order;
  ASSERT_TRUE(submit_long(Lane::kStates).ok());
  for (int i = 0; i < 4; i++) {
    EXPECT_TRUE(submit(Lane::kStates, [&order](std::uint64_t id) { order.push_back(id); }).ok());
  }
  submit_short(Lane::kLists).wait();
  EXPECT_TRUE(order.empty());
  finish_all();
  EXPECT_THAT(order, testing::ElementsAre(2, 3, 4, 5));
  EXPECT_TRUE(jobs_.list().empty());
}

TEST_F(JobsTest, ListDoesNotWaitForLongJobs) {
  ASSERT_TRUE(submit_long(Lane::kStates).ok());
  ASSERT_TRUE(submit_long(Lane::kLists).ok());
  EXPECT_EQ(submit_short(Lane::kLists).get(), 3U);
}

TEST_F(JobsTest, NextJobBeginsWhenTurnEnds) {
  ASSERT_TRUE(submit_long(Lane::kStates).ok());
  std::future<std::uint64_t> next = submit_short(Lane::kStates);
  jobs_.end_turn(1);
  EXPECT_EQ(next.get(), 2U);
}

TEST_F(JobsTest, CancelledJobDoesNotWaitForItsTurn) {
  ASSERT_TRUE(submit_long(Lane::kStates).ok());
  std::future<std::uint64_t> next = submit_short(Lane::kStates);
  EXPECT_FALSE(jobs_.cancel(3));
  EXPECT_TRUE(jobs_.cancel(2));
  EXPECT_EQ(next.get(), 2U);
  EXPECT_FALSE(last_->check().ok());
}

TEST_F(JobsTest, FullLaneRefusesOnlyItsOwnJobs) {
  for (std::size_t i = 0; i < Jobs::kPerLaneMax; i++) ASSERT_TRUE(submit_long(Lane::kStates).ok());
  EXPECT_EQ(submit_long(Lane::kStates).code(), Code::kFull);
  EXPECT_TRUE(submit_long(Lane::kLists).ok());
}

TEST_F(JobsTest, ErasureCancelsOnlyEarlierJobs) {
  ASSERT_TRUE(submit_long(Lane::kStates, 0).ok());
  const std::shared_ptr<Progress> earlier = last_;
  ASSERT_TRUE(submit_long(Lane::kStates, 7).ok());
  jobs_.cancel_before_erasure(7);
  EXPECT_FALSE(earlier->check().ok());
  EXPECT_TRUE(last_->check().ok());
}

TEST_F(JobsTest, CloseCancelsJobsAndRefusesNewOnes) {
  ASSERT_TRUE(submit_long(Lane::kLists).ok());
  jobs_.close();
  EXPECT_FALSE(last_->check().ok());
  EXPECT_EQ(submit_long(Lane::kLists).code(), Code::kUnavailable);
}

TEST_F(JobsTest, ReportsProgressAndAge) {
  ASSERT_TRUE(submit_long(Lane::kStates).ok());
  ASSERT_TRUE(last_->update("copying", 1, 9).ok());
  clock_.advance(std::chrono::seconds(2));
  const Jobs::Report report = jobs_.list().at(0);
  EXPECT_EQ(report.user, "bob");
  EXPECT_EQ(report.progress.phase, "copying");
  EXPECT_EQ(report.age, std::chrono::seconds(2));
}

}  // namespace
}  // namespace rqlite::history

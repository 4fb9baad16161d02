#include "services/jobs/schedule.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/fake_clock.h"

namespace rqlite::jobs {
namespace {

using namespace std::chrono_literals;

class ScheduleTest : public ::testing::Test {
 protected:
  ScheduleTest() { clock_.set_wall(WallTime(2400h)); }  // a midnight

  // Waits, and returns the name of the job that runs then.
  std::string run_after(Nanos wait, const Result<std::uint64_t>& rows = 0U, Nanos takes = 0s) {
    clock_.advance(wait);
    const std::optional<Schedule::State> next = schedule_.take_next(leads_, written_at_);
    if (!next) return "";
    clock_.advance(takes);
    const std::uint64_t changed = rows.ok() ? *rows : 0;
    schedule_.note_runs(next->job.name, {rows.status(), changed, changed > 0, takes, batches_take_,
                                         next->runs, takes + batches_take_});
    return next->job.name;
  }

  WallTime written_at_ = WallTime::max();
  Nanos batches_take_{0};
  FakeClock clock_;
  Schedule schedule_{clock_};
  bool leads_ = true;
};

TEST_F(ScheduleTest, JobIsDueByTheTimeOfDayAndNotByTheStart) {
  clock_.advance(1h);
  schedule_.set_jobs({{.name = "a", .every = 24h, .offset = 3h}});
  EXPECT_EQ(run_after(2h - 300ms), "");
  EXPECT_EQ(schedule_.time_to_wait(), 300ms);
  EXPECT_EQ(run_after(300ms), "a");
  EXPECT_EQ(run_after(24h - 1ms), "");
  EXPECT_EQ(run_after(1ms), "a");
}

TEST_F(ScheduleTest, JumpsOfTheClockCauseOneRunAtMost) {
  schedule_.set_jobs({{.name = "a", .every = 1min}});
  EXPECT_EQ(run_after(10h), "a");
  EXPECT_EQ(run_after(0s), "");
  clock_.set_wall(WallTime(1h));
  EXPECT_EQ(run_after(0s), "");
  EXPECT_EQ(run_after(1min), "a");
}

TEST_F(ScheduleTest, RepetitionPausesAndLetsOthersRun) {
  schedule_.set_jobs({{.name = "a", .every = 10s, .repeats = true}, {.name = "b", .every = 11s}});
  EXPECT_EQ(run_after(10s, 5U, 2s), "a");
  EXPECT_EQ(run_after(0s), "b");
  EXPECT_EQ(run_after(1999ms), "");
  EXPECT_EQ(run_after(1ms, 2U), "a");
  EXPECT_EQ(run_after(0s), "a");
  EXPECT_EQ(run_after(0s), "");
  EXPECT_EQ(schedule_.states()[0].last_rows, 7U);
  EXPECT_EQ(run_after(6s, 1U), "a");
  EXPECT_EQ(schedule_.states()[0].last_rows, 1U);
}

TEST_F(ScheduleTest, RepetitionGetsTwiceTheTimeOfTheBatchesThatItWaitsFor) {
  schedule_.set_jobs({{.name = "a", .every = 1min, .repeats = true}});
  const Schedule::State& state = schedule_.states()[0];
  batches_take_ = 100ms;
  EXPECT_EQ(run_after(1min, 1U, 4ms), "a");
  for (int i = 0; i < 4; i++) EXPECT_EQ(run_after(0s, 1U, state.runs * 4ms), "a");
  EXPECT_EQ(state.runs, 50);
  EXPECT_EQ(run_after(0s, 1U, 1ms), "a");
  EXPECT_EQ(state.runs, 256);
  batches_take_ = 0s;
  EXPECT_EQ(run_after(0s, 1U, 200ms), "a");
  EXPECT_EQ(state.runs, 1);
}

TEST_F(ScheduleTest, JobThatIsBehindKeepsItsShareBesideSlowBatches) {
  schedule_.set_jobs({{.name = "a", .every = 1min, .repeats = true}});
  const Schedule::State& state = schedule_.states()[0];
  batches_take_ = 500ms;
  EXPECT_EQ(run_after(1min, 1U, 100ms), "a");
  EXPECT_EQ(state.runs, 4);
  EXPECT_EQ(run_after(2min, 1U, 400ms), "a");
  ASSERT_TRUE(state.is_behind);
  EXPECT_EQ(run_after(0s, 1U, state.runs * 100ms), "a");
  EXPECT_EQ(state.runs, 10);
}

TEST_F(ScheduleTest, JobIsBehindWhileItRepeatsBeyondItsInterval) {
  schedule_.set_jobs({{.name = "a", .every = 10s, .repeats = true}});
  const Schedule::State& state = schedule_.states()[0];
  EXPECT_EQ(run_after(10s, 1U), "a");
  EXPECT_EQ(run_after(9s, 1U), "a");
  EXPECT_FALSE(state.is_behind);
  EXPECT_EQ(run_after(1s, 1U), "a");
  EXPECT_TRUE(state.is_behind);
  EXPECT_EQ(run_after(0s), "a");
  EXPECT_FALSE(state.is_behind);
}

TEST_F(ScheduleTest, NewLeaderMakesUpOnlyRunsThatWereDueAfterTheLastWrite) {
  clock_.advance(4h);
  schedule_.set_jobs({{.name = "ran", .every = 24h, .offset = 2h},
                      {.name = "missed", .every = 24h, .offset = 3h}});
  written_at_ = WallTime(2400h + 2h);
  EXPECT_EQ(run_after(0s), "missed");
  EXPECT_EQ(run_after(1s), "");
  EXPECT_EQ(schedule_.states()[1].last_due, WallTime(2400h + 3h));
}

TEST_F(ScheduleTest, FailedOrSlowJobWaitsUntilItIsNextDue) {
  schedule_.set_jobs({{.name = "a", .every = 10s, .repeats = true}});
  EXPECT_EQ(run_after(10s, invalid("timeout"), 25s), "a");
  EXPECT_EQ(schedule_.states()[0].error, "timeout");
  EXPECT_EQ(run_after(4s), "");
  EXPECT_EQ(run_after(1s), "a");
  EXPECT_EQ(schedule_.states()[0].error, "");
  EXPECT_EQ(schedule_.states()[0].failures, 1U);
}

TEST_F(ScheduleTest, FollowerKnowsWhenAJobWasDueAndRunsNothing) {
  schedule_.set_jobs({{.name = "a", .every = 10s, .repeats = true}});
  EXPECT_EQ(run_after(10s, 1U), "a");
  leads_ = false;
  EXPECT_EQ(run_after(11s), "");
  EXPECT_EQ(schedule_.states()[0].last_due, WallTime(2400h + 20s));
  leads_ = true;
  EXPECT_EQ(run_after(0s), "");
}

TEST_F(ScheduleTest, ReloadKeepsTheStateOfAName) {
  schedule_.set_jobs({{.name = "a", .every = 10s}, {.name = "b", .every = 10s}});
  EXPECT_EQ(run_after(10s, 3U), "a");
  schedule_.set_jobs({{.name = "a", .every = 1s}});
  EXPECT_EQ(run_after(0s), "");
  EXPECT_EQ(run_after(1s, 3U), "a");
  EXPECT_EQ(schedule_.states()[0].rows, 6U);
}

}  // namespace
}  // namespace rqlite::jobs

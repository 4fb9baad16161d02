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
    const std::optional<Job> job = schedule_.take_next(leads_);
    if (!job) return "";
    clock_.advance(takes);
    schedule_.note_run(job->name, takes, rows);
    return job->name;
  }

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

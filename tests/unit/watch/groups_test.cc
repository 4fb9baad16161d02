#include "services/watch/groups.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "fakes/fake_clock.h"
#include "watch/read_all.h"

namespace rqlite::watch {
namespace {

using namespace std::chrono_literals;
using ::testing::EndsWith;
using ::testing::HasSubstr;

class GroupsTest : public ::testing::Test {
 protected:
  std::shared_ptr<net::EventStream> add(const Bytes& request, bool needs_fresh_data = true) {
    auto events = std::make_shared<net::EventStream>();
    groups_.add({.query = {.request = request, .options = {}, .run = {}},
                 .client = {.events = events,
                            .check_access = [this] { return access_; },
                            .needs_fresh_data = needs_fresh_data}});
    return events;
  }
  // Runs the query that is due, and returns its request; empty if none is.
  Bytes run(const Bytes& result = "1", Nanos takes = {}) {
    const Query* query = groups_.begin_run(applied_);
    if (query == nullptr) return "";
    clock_.advance(takes);
    groups_.end_run({.json = result});
    return query->request;
  }
  void write() { applied_ = applied_.next(); }
  void rest() { clock_.advance(Groups::kRestMin); }
  void write_and_rest() {
    write();
    rest();
  }

  FakeClock clock_;
  Groups groups_{{.streams_max = 4, .bytes_max = 100'000}, clock_};
  raft::Index applied_{1};
  Access access_ = Access::kGranted;
};

TEST_F(GroupsTest, EqualQueriesShareOneRun) {
  const auto first = add("q");
  const auto second = add("q");
  EXPECT_EQ(run(), "q");
  EXPECT_EQ(read_all(*first), "data: 1\n\n");
  EXPECT_EQ(read_all(*second), "data: 1\n\n");
  rest();
  EXPECT_EQ(run(), "");
  EXPECT_TRUE(groups_.awaits_write());
  EXPECT_EQ(groups_.due(), TimePoint::max());
}

TEST_F(GroupsTest, UnchangedResultGoesOnlyToNewStreams) {
  const auto old = add("q");
  run();
  read_all(*old);
  rest();
  run();
  const auto fresh = add("q");
  EXPECT_EQ(run(), "q");
  EXPECT_EQ(read_all(*old), "");
  EXPECT_EQ(read_all(*fresh), "data: 1\n\n");
}

TEST_F(GroupsTest, StreamGetsNothingOfARunThatBeganBeforeIt) {
  add("q");
  ASSERT_NE(groups_.begin_run(applied_), nullptr);
  const auto late = add("q");
  groups_.end_run({.json = "old"});
  EXPECT_EQ(read_all(*late), "");
  rest();
  run("new");
  EXPECT_EQ(read_all(*late), "data: new\n\n");
}

TEST_F(GroupsTest, WriteDuringARunCausesAnother) {
  add("q");
  ASSERT_NE(groups_.begin_run(applied_), nullptr);
  write_and_rest();
  EXPECT_EQ(run(), "");
  groups_.end_run({.json = "1"});
  clock_.advance(1s);
  EXPECT_EQ(run(), "q");
}

TEST_F(GroupsTest, InterruptedRunIsRepeatedWithoutAWrite) {
  const auto events = add("q");
  ASSERT_NE(groups_.begin_run(applied_), nullptr);
  groups_.end_run({.json = {}, .is_final = false});
  EXPECT_EQ(read_all(*events), "");
  rest();
  EXPECT_EQ(run(), "q");
}

TEST_F(GroupsTest, RunThatTimesOutHasAFewTriesAfterEachWrite) {
  add("q");
  for (int writes = 0; writes < 2; writes++) {
    for (int tries = 0; tries < Groups::kTriesMax; tries++) {
      ASSERT_NE(groups_.begin_run(applied_), nullptr);
      groups_.end_run({.json = "timeout", .is_final = false});
      rest();
    }
    EXPECT_EQ(run(), "");
    write();
  }
}

TEST_F(GroupsTest, AllPauseAsLongAsARunTookAndItsGroupTenTimesAsLong) {
  add("slow");
  add("quick");
  run("1", 50ms);
  EXPECT_EQ(groups_.due(), clock_.now() + 50ms);
  clock_.advance(50ms);
  write();
  EXPECT_EQ(run(), "quick");
  clock_.advance(449ms);
  EXPECT_EQ(run(), "");
  clock_.advance(1ms);
  EXPECT_EQ(run(), "slow");
}

TEST_F(GroupsTest, NewGroupGoesFirstButStarvesNoOther) {
  add("old");
  run();
  write();
  clock_.advance(1s);
  add("new");
  EXPECT_EQ(run(), "new");
  clock_.advance(5s);
  groups_.sweep(/*is_fresh=*/true);
  EXPECT_EQ(groups_.report().delay, 6s - Groups::kRestMin);
  add("newer");
  EXPECT_EQ(run(), "old");
}

TEST_F(GroupsTest, UndecidedAccessDelaysTheEvent) {
  const auto events = add("q");
  access_ = Access::kUndecided;
  run();
  EXPECT_EQ(read_all(*events), "");
  access_ = Access::kGranted;
  rest();
  run();
  EXPECT_EQ(read_all(*events), "data: 1\n\n");
}

TEST_F(GroupsTest, RevocationDropsTheUnsentEvent) {
  const auto events = add("q");
  run();
  access_ = Access::kRevoked;
  write_and_rest();
  run("2");
  EXPECT_EQ(read_all(*events), "<end>");
}

TEST_F(GroupsTest, SignOfLifeNeverReplacesAResult) {
  const auto events = add("q");
  run();
  clock_.advance(Groups::kIdleInterval);
  for (const char* expected : {"data: 1\n\n", "event: alive\ndata\n\n", ""}) {
    groups_.sweep(/*is_fresh=*/true);
    EXPECT_EQ(read_all(*events), expected);
  }
}

TEST_F(GroupsTest, OverdueQueryGetsOnlyAComment) {
  const auto events = add("q");
  run();
  read_all(*events);
  write();
  clock_.advance(2 * Groups::kIdleInterval);
  groups_.sweep(/*is_fresh=*/true);
  EXPECT_EQ(read_all(*events), ":\n\n");
}

TEST_F(GroupsTest, IdleQueryRunsAgainBecauseItMayReadTheClock) {
  add("q");
  run();
  for (const char* expected : {"", "q", "", "q"}) {
    clock_.advance(Groups::kIdleInterval / 2);
    groups_.sweep(/*is_fresh=*/true);
    EXPECT_EQ(run(), expected);
  }
}

TEST_F(GroupsTest, QuickQueryOvertakesSlowOnesThatWereDueBeforeIt) {
  for (const char* each : {"slow 1", "slow 2", "slow 3", "quick"}) {
    add(each);
    run("1", each[0] == 's' ? 100ms : 0ms);
    clock_.advance(each[0] == 's' ? 100ms : 10s);
  }
  EXPECT_EQ(run(), "");
  write();
  EXPECT_EQ(run(), "quick");
  EXPECT_EQ(run("1", 100ms), "slow 1");
  write_and_rest();
  EXPECT_EQ(run(), "quick");
  // But not for ever.
  write();
  clock_.advance(1s);
  EXPECT_EQ(run(), "quick");
  write_and_rest();
  EXPECT_EQ(run(), "slow 2");
}

TEST_F(GroupsTest, StaleNodeEndsOnlyStreamsThatNeedFreshData) {
  const auto strict = add("q");
  const auto lenient = add("q", /*needs_fresh_data=*/false);
  groups_.sweep(/*is_fresh=*/false);
  EXPECT_THAT(read_all(*strict), HasSubstr("event: unavailable\ndata: {\"error\":\"stale read"));
  EXPECT_FALSE(strict->is_open());
  EXPECT_TRUE(lenient->is_open());
}

TEST_F(GroupsTest, RefusesStreamsBeyondItsLimitsUntilOthersLeave) {
  const auto large = add(Bytes(20'000, 'a'));
  EXPECT_THAT(read_all(*add(Bytes(20'000, 'b'))), HasSubstr("no memory"));
  for (int i = 0; i < 3; i++) add("q");
  EXPECT_THAT(read_all(*add("q")), HasSubstr("at most 4 live queries"));
  large->close();
  groups_.sweep(/*is_fresh=*/true);
  EXPECT_TRUE(add(Bytes(20'000, 'b'))->is_open());
}

TEST_F(GroupsTest, GroupOutlivesItsStreamsWhileItRuns) {
  add("q")->close();
  ASSERT_NE(groups_.begin_run(applied_), nullptr);
  groups_.sweep(/*is_fresh=*/true);
  groups_.end_run({.json = "1"});
  groups_.sweep(/*is_fresh=*/true);
  EXPECT_TRUE(groups_.empty());
  EXPECT_EQ(groups_.report().bytes, 0);
}

TEST_F(GroupsTest, SlowestClientIsDisconnectedWhenMemoryIsShort) {
  const auto with_result = [this](const Bytes& request) {
    rest();
    auto events = add(request);
    run(Bytes(40'000, 'x'));
    return events;
  };
  const auto reading = with_result("a");
  read_all(*reading);
  const auto slowest = with_result("c");
  const auto slow = with_result("b");
  with_result("d");
  EXPECT_LE(groups_.report().bytes, 100'000);
  EXPECT_TRUE(reading->is_open());
  EXPECT_EQ(read_all(*slowest), "<cut>");
  EXPECT_THAT(read_all(*slow), EndsWith("x\n\n"));
}

}  // namespace
}  // namespace rqlite::watch

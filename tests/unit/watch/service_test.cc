#include "services/watch/service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "fakes/fake_clock.h"
#include "storage/replica/reads/applied_index.h"
#include "watch/read_all.h"

namespace rqlite::watch {
namespace {

using ::testing::HasSubstr;

// The result of its query is the applied index.
class WatchServiceTest : public ::testing::Test, public Service::Replica {
 public:
  raft::Index applied_index() override { return applied_.value(); }
  void when_applied(raft::Index index, std::function<void(bool)> then) override {
    applied_.when(index, TimePoint::max(),
                  [then = std::move(then)](const Status& status) { then(status.ok()); });
  }
  bool is_fresh() override { return is_fresh_; }

 protected:
  void TearDown() override { service_.stop(); }

  std::shared_ptr<net::EventStream> add() {
    auto events = std::make_shared<net::EventStream>();
    const auto run = [this](const Bytes& /*request*/, const std::function<void(Outcome)>& then) {
      then({.json = applied_index().to_string()});
    };
    service_.add({.query = {.request = "q", .options = {}, .run = run},
                  .client = {.events = events, .check_access = [] { return Access::kGranted; }}});
    return events;
  }
  // Blocks until the thread has nothing to do for this long after the start.
  void await_sleep_until(Nanos time) { clock_.await_sleeper(start_ + time); }

  FakeClock clock_;
  const TimePoint start_ = clock_.now();
  replica::AppliedIndex applied_;
  std::atomic<bool> is_fresh_{true};
  Service service_{*this, {}, clock_};
};

TEST_F(WatchServiceTest, WriteWakesARestedGroup) {
  const auto events = add();
  await_sleep_until(Groups::kRestMin);
  EXPECT_EQ(read_all(*events), "data: 0\n\n");
  EXPECT_FALSE(applied_.anybody_waits());
  clock_.advance(Groups::kRestMin);
  await_sleep_until(Service::kSweepInterval);
  applied_.advance(raft::Index(7));
  await_sleep_until(2 * Groups::kRestMin);
  EXPECT_EQ(read_all(*events), "data: 7\n\n");
  EXPECT_EQ(service_.report().runs, 2);
}

TEST_F(WatchServiceTest, NoticesThatTheNodeIsCutOff) {
  const auto events = add();
  await_sleep_until(Groups::kRestMin);
  is_fresh_ = false;
  clock_.advance(Service::kSweepInterval);
  await_sleep_until(2 * Service::kSweepInterval);
  EXPECT_THAT(read_all(*events), HasSubstr("stale read"));
}

TEST_F(WatchServiceTest, StopEndsEarlierAndLaterStreams) {
  const auto earlier = add();
  service_.stop();
  const std::string expected = "event: unavailable\ndata: {\"error\":\"shutting down\"}\n\n<end>";
  EXPECT_EQ(read_all(*earlier), expected);
  EXPECT_EQ(read_all(*add()), expected);
}

}  // namespace
}  // namespace rqlite::watch

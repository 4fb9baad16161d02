#include "services/history/state_cache.h"

#include "history/recorded_node.h"

namespace rqlite::history {
namespace {

// Each wait lasts until its deadline, and takes no real time.
class SkippingClock final : public Clock {
 public:
  explicit SkippingClock(FakeClock& clock) : clock_(clock) {}
  [[nodiscard]] TimePoint now() const override { return clock_.now(); }
  [[nodiscard]] WallTime wall_now() const override { return clock_.wall_now(); }
  void wait_until(CondVar&, Mutex&, TimePoint deadline) const override {
    clock_.advance(deadline - now());
  }

 private:
  FakeClock& clock_;
};

class StateCacheTest : public RecordedNodeTest {
 protected:
  using User = StateCache::User;

  void SetUp() override {
    RecordedNodeTest::SetUp();
    first_ = write(kRewrite);
    for (int i = 0; i < 3; i++) write(kRewrite);
    cache_ = std::make_unique<StateCache>(
        StateCache::Options{{.base_vfs = vfs.name()},
                            [this] { return "/data/scratch/past" + std::to_string(++made_); }},
        *recorder, skipping_);
  }
  // Opens the state after that entry, and checks its content.
  User hold(std::uint64_t after, StateCache::Use use = StateCache::Use::kRead) {
    User user = std::make_shared<Progress>();
    const Result<PastState*> state = cache_->open(user, {after + 1, 0}, inexact, use);
    EXPECT_EQ(
        state.ok() ? replica::dump_database((*state)->path(), vfs.name()) : state.error().text(),
        contents.at(after));
    return user;
  }
  void read(std::uint64_t after) { cache_->release(hold(after)); }
  void sweep_after(Nanos time) {
    clock.advance(time);
    recorder->work();
    cache_->sweep(/*has_free_space=*/true);
  }

  SkippingClock skipping_{clock};
  std::uint64_t first_ = 0;
  int made_ = 0;  // copies
  std::unique_ptr<StateCache> cache_;
};

TEST_F(StateCacheTest, ReusesCopyUnlessItMustGoBack) {
  for (const std::uint64_t after : {first_, first_, first_ + 2}) read(after);
  EXPECT_EQ(made_, 1);
  read(first_ + 1);
  EXPECT_EQ(made_, 2);
  EXPECT_FALSE(*files.exists("/data/scratch/past1"));
}

TEST_F(StateCacheTest, ReopensOnlyAnUnusedCopyOfThatState) {
  const User next = std::make_shared<Progress>();
  const Point point{first_ + 1, 0};
  EXPECT_EQ(cache_->reopen(next, point, false), nullptr);
  const User reader = hold(first_);
  EXPECT_EQ(cache_->reopen(next, point, false), nullptr);
  cache_->release(reader);
  EXPECT_EQ(cache_->reopen(next, {first_ + 2, 0}, false), nullptr);
  EXPECT_NE(cache_->reopen(next, point, false), nullptr);
  cache_->release(next);
  EXPECT_EQ(cache_->reopen(next, point, /*inexact=*/true), nullptr);
}

TEST_F(StateCacheTest, InexactCopyDoesNotServeExactRead) {
  inexact = true;
  hold(first_);
  inexact = false;
  read(first_);
  EXPECT_EQ(made_, 2);
}

TEST_F(StateCacheTest, OnlyReadersShareACopy) {
  hold(first_);
  hold(first_);
  EXPECT_EQ(made_, 1);
  hold(first_, StateCache::Use::kAdvance);
  EXPECT_EQ(made_, 2);
}

TEST_F(StateCacheTest, BoundsCopiesOfSlowReaders) {
  const User oldest = hold(first_);
  hold(first_ + 1);
  hold(first_ + 2);
  const auto fourth =
      cache_->open(std::make_shared<Progress>(), {first_ + 4, 0}, false, StateCache::Use::kRead);
  EXPECT_EQ(fourth.status().code(), Code::kFull);
  cache_->release(oldest);
  read(first_ + 3);
}

TEST_F(StateCacheTest, DeletesCopyTenMinutesAfterItsLastUse) {
  const User user = hold(first_);
  sweep_after(std::chrono::minutes(20));
  cache_->release(user);
  sweep_after(std::chrono::minutes(9));
  EXPECT_FALSE(cache_->empty());
  sweep_after(std::chrono::minutes(1));
  EXPECT_TRUE(cache_->empty());
}

TEST_F(StateCacheTest, IdleCopyIsReleasedBeforeHistory) {
  const User user = hold(first_);
  const std::uint64_t history_bytes = recorder->report().bytes;
  EXPECT_EQ(recorder->spare_bytes(), history_bytes);
  cache_->release(user);
  EXPECT_GT(recorder->spare_bytes(), history_bytes);
  EXPECT_TRUE(recorder->release());
  EXPECT_TRUE(cache_->empty());
  EXPECT_EQ(recorder->spare_bytes(), history_bytes);
}

TEST_F(StateCacheTest, ExpiryCancelsReader) {
  const User user = hold(first_);
  next_interval();
  sweep_after(Recorder::kDefaultRetention - std::chrono::hours(1));
  EXPECT_TRUE(user->check().ok());
  sweep_after(std::chrono::hours(2));
  EXPECT_FALSE(user->check().ok());
  cache_->release(user);
  EXPECT_TRUE(cache_->empty());
}

TEST_F(StateCacheTest, ReaderFinishesIfHistoryIsLostEarly) {
  const User user = hold(first_);
  recorder->on_diverged();
  sweep_after({});
  EXPECT_TRUE(user->check().ok());
  cache_->release(user);
  EXPECT_TRUE(cache_->empty());
}

}  // namespace
}  // namespace rqlite::history

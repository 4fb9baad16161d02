#include "cluster/forwarding/follower_reads.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "fakes/fake_clock.h"
#include "storage/replica/reads/applied_index.h"

namespace rqlite::forwarding {
namespace {

class FollowerReadsTest : public ::testing::Test,
                          public FollowerReads::Dependencies,
                          public Scheduler {
 public:
  bool is_healthy_follower() override { return is_healthy_; }
  void ask_read_index(FollowerReads::OnIndex then) override {
    questions_.push_back(std::move(then));
  }
  void when_applied(raft::Index index, std::move_only_function<void(const Status&)> then) override {
    applied_.when(index, TimePoint::max(), std::move(then));
  }
  raft::Index applied_index() override { return applied_.value(); }
  bool later(Nanos delay, std::function<void()> work) override {
    if (!stops_) timers_.emplace(clock_.now() + delay, std::move(work));
    return !stops_;
  }

 protected:
  // Begins one read for each letter.
  void read(const std::string& names) {
    for (const char name : names) {
      reads_.catch_up([this, name](bool is_current) { (is_current ? here_ : forwarded_) += name; });
    }
  }
  void answer(std::uint64_t index) {
    std::exchange(questions_.back(), nullptr)(raft::Index(index));
  }
  void refuse() {
    std::exchange(questions_.back(), nullptr)(Status(Code::kNotLeader, "not leader"));
  }
  void apply(std::uint64_t index) { applied_.advance(raft::Index(index)); }
  void pass(Nanos time) {
    clock_.advance(time);
    while (!timers_.empty() && timers_.begin()->first <= clock_.now()) {
      timers_.extract(timers_.begin()).mapped()();
    }
  }

  FakeClock clock_;
  replica::AppliedIndex applied_;
  std::vector<FollowerReads::OnIndex> questions_;
  std::multimap<TimePoint, std::function<void()>> timers_;
  bool is_healthy_ = true;
  bool stops_ = false;
  std::string here_;
  std::string forwarded_;
  FollowerReads reads_{*this, *this, clock_};
};

TEST_F(FollowerReadsTest, ReadWaitsUntilTheLeadersIndexIsApplied) {
  read("a");
  answer(7);
  apply(6);
  EXPECT_EQ(here_, "");
  apply(7);
  pass(FollowerReads::kWaitMax);
  EXPECT_EQ(here_, "a");
  EXPECT_EQ(forwarded_, "");
  EXPECT_TRUE(reads_.is_available());
}

TEST_F(FollowerReadsTest, ReadsThatArriveDuringAQuestionShareTheNextOne) {
  apply(7);
  read("abc");
  EXPECT_EQ(questions_.size(), 1u);
  answer(7);
  EXPECT_EQ(here_, "a");
  answer(7);
  EXPECT_EQ(here_, "abc");
  EXPECT_EQ(questions_.size(), 2u);
}

TEST_F(FollowerReadsTest, ReadsGatherBrieflyAfterAQuestionThatManyShared) {
  apply(7);
  read("abcde");
  answer(7);
  read("f");
  answer(7);
  read("g");
  EXPECT_EQ(questions_.size(), 2u);
  pass(std::chrono::milliseconds(1));
  answer(7);
  EXPECT_EQ(here_, "abcdefg");
}

TEST_F(FollowerReadsTest, ForwardsForAWhileAfterTheLeaderRefuses) {
  read("a");
  refuse();
  EXPECT_EQ(forwarded_, "a");
  EXPECT_FALSE(reads_.is_available());
  pass(FollowerReads::kPause);
  EXPECT_TRUE(reads_.is_available());
}

TEST_F(FollowerReadsTest, ForwardsAllReadsIfTheLeaderIsSilentAndIgnoresItsLateAnswer) {
  apply(7);
  read("ab");
  pass(FollowerReads::kWaitMax);
  EXPECT_EQ(forwarded_, "ab");
  read("c");
  answer(7);
  EXPECT_EQ(here_, "");
  answer(7);
  EXPECT_EQ(here_, "c");
}

TEST_F(FollowerReadsTest, LaggingNodeForwardsUntilItHasAppliedTheIndex) {
  read("a");
  answer(7);
  pass(FollowerReads::kWaitMax);
  EXPECT_EQ(forwarded_, "a");
  pass(FollowerReads::kPause);
  EXPECT_FALSE(reads_.is_available());
  apply(7);
  EXPECT_TRUE(reads_.is_available());
  EXPECT_EQ(here_, "");
}

TEST_F(FollowerReadsTest, ForwardsIfTheNodeBecomesUnhealthyDuringTheWait) {
  read("a");
  answer(7);
  is_healthy_ = false;
  apply(7);
  EXPECT_EQ(forwarded_, "a");
  EXPECT_FALSE(reads_.is_available());
}

TEST_F(FollowerReadsTest, NoReadWaitsOnANodeThatStops) {
  stops_ = true;
  read("ab");
  EXPECT_EQ(forwarded_, "ab");
  EXPECT_TRUE(questions_.empty());
}

}  // namespace
}  // namespace rqlite::forwarding

#include "storage/raft/driver_thread.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "common/base/inline_commit.h"
#include "fakes/fake_clock.h"
#include "raft/driver_fixture.h"
#include "raft/leader_fixture.h"

namespace rqlite::raft {
namespace {

using namespace std::chrono_literals;
using Codes = std::vector<Code>;

// A single-node cluster with its thread. The state machine applies entries as it receives them.
class DriverThreadTest : public ::testing::Test, protected DriverFixture {
 protected:
  // Reports applied entries to the thread, as an apply thread would.
  class Machine final : public StateMachine {
   public:
    void apply(std::vector<Committed> entries) override {
      const Index last = entries.back().index;
      machine.apply(std::move(entries));
      thread->applied(last);
      if (on_apply) on_apply();
    }
    bool accept_inline() override { return true; }
    void apply_inline() override { on_inline(); }
    Status restore(const Snapshot&) override { return {}; }
    void snapshot_wanted() override {}
    [[nodiscard]] Status stalled() override { return {}; }
    void status_changed(const Core::Status& status) override {
      if (status.role == Role::kLeader) leads.set_value();
    }

    FakeMachine machine;
    DriverThread* thread = nullptr;
    std::promise<void> leads;
    std::function<void()> on_apply;
    std::function<void()> on_inline = [] { ADD_FAILURE() << "an inline commit began"; };
  };

  void SetUp() override {
    ASSERT_TRUE(start().ok());
    driver = std::make_unique<Driver>(driver_options, *core, *log, transport, machine_,
                                      snapshot.conf_state);
    thread_ = std::make_unique<DriverThread>(*driver, executor, options_, [this](const Status&) {
      if (failures_++ == 0) failed_.set_value();
    });
    machine_.thread = thread_.get();
    thread_->call([](Driver& each) { each.campaign(); });
    machine_.leads.get_future().wait();
  }

  // Several threads propose `count` times each. `then` runs before they are done.
  template <typename Then>
  std::vector<std::shared_ptr<Outcome>> propose_from_everywhere(int count, const Then& then) {
    std::vector<std::vector<std::shared_ptr<Outcome>>> outcomes(3);
    std::vector<std::thread> threads;
    for (auto& each : outcomes) {
      threads.emplace_back([this, &each, count] {
        for (int i = 0; i < count; i++) {
          each.push_back(std::make_shared<Outcome>());
          const InlineCommit work(/*accepts=*/i % 2 == 0);
          thread_->propose(make_proposal("x", each.back()));
        }
      });
    }
    then();
    for (std::thread& each : threads) each.join();
    std::vector<std::shared_ptr<Outcome>> all;
    for (auto& each : outcomes) all.insert(all.end(), each.begin(), each.end());
    return all;
  }

  // Blocks the thread, as a slow disk may, until the returned promise is fulfilled.
  std::promise<void> hold_up() {
    std::promise<void> go_on;
    std::promise<void> held;
    thread_->call([&held, wait = go_on.get_future().share()](Driver&) {
      held.set_value();
      wait.wait();
    });
    held.get_future().wait();
    return go_on;
  }

  FakeClock clock_;
  DriverThread::Options options_{10ms, 1ms, 0ns, clock_};
  Machine machine_;
  std::atomic<int> failures_ = 0;
  std::promise<void> failed_;
  std::unique_ptr<DriverThread> thread_;
};

TEST_F(DriverThreadTest, AnswersEveryProposalOnceWhenItIsStopped) {
  const auto all = propose_from_everywhere(300, [this] { thread_->stop(); });
  for (const auto& each : all) ASSERT_EQ(each->codes.size(), 1u);
  EXPECT_EQ(failures_, 0);
}

TEST_F(DriverThreadTest, CallsAfterStopFail) {
  thread_->stop();
  const auto late = std::make_shared<Outcome>();
  thread_->propose(make_proposal("x", late));
  EXPECT_EQ(late->codes, Codes{Code::kUnavailable});
}

TEST_F(DriverThreadTest, ProposalsThatComeDuringASyncShareTheNext) {
  const std::uint64_t before = log->syncs();
  const auto all = propose_from_everywhere(300, [] {});
  std::promise<void> done;
  thread_->call([&](Driver&) { done.set_value(); });
  done.get_future().wait();
  thread_->stop();
  for (const auto& each : all) ASSERT_EQ(each->codes, Codes{Code::kOk});
  EXPECT_LE(log->syncs() - before, all.size());
}

class ImpatientThreadTest : public DriverThreadTest {
 protected:
  ImpatientThreadTest() { options_.patience = 1h; }
};

TEST_F(ImpatientThreadTest, ProposalIsRefusedAtTimeout) {
  std::promise<void> go_on = hold_up();
  const auto early = std::make_shared<Outcome>();
  thread_->propose(make_proposal("x", early));
  thread_->expire(clock_.now());
  EXPECT_TRUE(early->codes.empty());
  thread_->expire(clock_.now() + 2h);
  EXPECT_EQ(early->codes, Codes{Code::kUnavailable});
  go_on.set_value();
  thread_->stop();
  EXPECT_EQ(early->codes.size(), 1u);
  EXPECT_EQ(machine_.machine.data(), "");  // and it never reaches the log
}

TEST_F(ImpatientThreadTest, AcceptedProposalHasNoTimeout) {
  const auto outcome = std::make_shared<Outcome>();
  thread_->propose(make_proposal("x", outcome));
  std::promise<void> done;
  thread_->call([&](Driver&) { done.set_value(); });
  done.get_future().wait();
  thread_->expire(clock_.now() + 2h);
  thread_->stop();
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
}

class HastyThreadTest : public DriverThreadTest {
 protected:
  HastyThreadTest() { options_.patience = 1s; }
};

TEST_F(HastyThreadTest, ExpiredProposalIsNotAccepted) {
  std::promise<void> go_on = hold_up();
  const auto late = std::make_shared<Outcome>();
  thread_->propose(make_proposal("x", late));
  clock_.advance(1s);
  go_on.set_value();
  thread_->stop();
  EXPECT_EQ(late->codes, Codes{Code::kUnavailable});
  EXPECT_EQ(machine_.machine.data(), "");
}

TEST_F(DriverThreadTest, ProposalWithoutTimeoutWaits) {
  std::promise<void> go_on = hold_up();
  const auto outcome = std::make_shared<Outcome>();
  thread_->propose(make_proposal("x", outcome));
  thread_->expire(TimePoint::max() - 1ns);
  EXPECT_TRUE(outcome->codes.empty());
  std::promise<void> done;
  go_on.set_value();
  thread_->call([&](Driver&) { done.set_value(); });
  done.get_future().wait();
  thread_->stop();
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
}

TEST_F(DriverThreadTest, ReportsAFailedDiskOnce) {
  files.fail_sync_after(0);
  const auto all = propose_from_everywhere(50, [] {});
  failed_.get_future().wait();
  thread_->stop();
  EXPECT_EQ(failures_, 1);
  for (const auto& each : all) ASSERT_EQ(each->codes.size(), 1u);
}

class OfferedTurnTest : public DriverThreadTest {
 protected:
  // Proposes while the Raft thread sleeps, which it does with a deadline of the next tick.
  std::shared_ptr<Outcome> propose(Bytes data) {
    const auto outcome = std::make_shared<Outcome>();
    clock_.await_sleeper(clock_.now() + options_.tick);
    thread_->propose(make_proposal(std::move(data), outcome));
    return outcome;
  }
  // Blocks until the Raft thread has done all that it was given so far.
  void settle() {
    for (int i = 0; i < 2; i++) {
      std::promise<void> done;
      thread_->call([&done](Driver&) { done.set_value(); });
      done.get_future().wait();
    }
  }
};

TEST_F(OfferedTurnTest, TheThreadThatProposesAloneStoresItsEntry) {
  InlineCommit work(/*accepts=*/true);
  const auto outcome = propose("x");
  ASSERT_TRUE(work.has_work());
  const std::uint64_t syncs = log->syncs();
  work.run();
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
  EXPECT_EQ(log->syncs(), syncs + 1);
}

TEST_F(OfferedTurnTest, RoundsGoOnWhileAnEntryIsAppliedInline) {
  InlineCommit work(/*accepts=*/true);
  propose("x");
  const auto second = std::make_shared<Outcome>();
  machine_.on_inline = [&] {
    EXPECT_EQ(machine_.machine.data(), "x");
    thread_->propose(make_proposal("y", second));
    settle();
    thread_->stop();
  };
  work.run(InlineCommit::Time::kUnlimited);
  EXPECT_EQ(second->codes, Codes{Code::kOk});
}

TEST_F(OfferedTurnTest, ALargeProposalIsLeftToTheRaftThread) {
  const InlineCommit work(/*accepts=*/true);
  const auto outcome = propose(Bytes(5000, 'x'));
  EXPECT_FALSE(work.was_offered());
  settle();
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
}

TEST_F(OfferedTurnTest, AnEntryIsStoredOnceIfTheRaftThreadTakesTheTurnFirst) {
  InlineCommit work(/*accepts=*/true);
  const auto outcome = propose("x");
  settle();
  const Index last = thread_->status().last;
  work.run();
  settle();
  EXPECT_EQ(outcome->codes, Codes{Code::kOk});
  EXPECT_EQ(thread_->status().last, last);
}

TEST_F(OfferedTurnTest, AStopBeforeTheTurnFailsTheProposalOnce) {
  InlineCommit work(/*accepts=*/true);
  const auto outcome = propose("x");
  thread_->stop();
  work.run(InlineCommit::Time::kUnlimited);
  EXPECT_EQ(outcome->codes, Codes{Code::kUnavailable});
}

TEST_F(OfferedTurnTest, WhatArrivesDuringTheTurnIsHandledWithoutAnotherEvent) {
  const auto second = std::make_shared<Outcome>();
  std::promise<void> both_applied;
  int applied = 0;
  InlineCommit work(/*accepts=*/true);
  propose("x");
  machine_.on_apply = [&] {
    ++applied == 1 ? thread_->propose(make_proposal("y", second)) : both_applied.set_value();
  };
  work.run();
  both_applied.get_future().wait();
  EXPECT_EQ(second->codes, Codes{Code::kOk});
  thread_->stop();
}

class CommitNewsTest : public LeaderFixture {};

TEST_F(CommitNewsTest, FollowersHearWhatIsCommittedWithoutFurtherEntries) {
  begin();
  PeerMessage stored = from(2, PeerMessage::Type::kAppendResponse, term());
  stored.index = Index(3);
  std::promise<void> proposed;
  std::promise<void> told;
  transport.on_send = [&](const FakeTransport::Sent& each) {
    if (each.to != RaftId(2) || each.message.type != PeerMessage::Type::kAppend) return;
    (each.message.commit == Index(3) ? told : proposed).set_value();
  };
  // Without ticks, there are no heartbeats.
  DriverThread thread(*driver, executor, {.tick = 24h, .update_delay = 1ms}, [](const Status&) {});
  thread.propose(make_proposal("x", std::make_shared<Outcome>()));
  proposed.get_future().wait();
  thread.deliver(encode_message(stored));
  told.get_future().wait();
}

}  // namespace
}  // namespace rqlite::raft

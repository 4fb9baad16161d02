// Whatever the consensus does to batches, each accepted request is executed once, in the order of
// the numbers, and its waiter is called once, with the true outcome.

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "fakes/seeds.h"
#include "queue/fake_consensus.h"
#include "queue/ledger.h"
#include "queue/queue_fixture.h"
#include "services/queue/spaced_numbers.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

// Checks the invariants of a queue's counters, at one time and between two times.
class ProgressCheck {
 public:
  explicit ProgressCheck(FakeConsensus& consensus) : consensus_(consensus) {}

  // The numbers up to which the queue reports all requests as committed and applied.
  void check(std::uint64_t committed, std::uint64_t applied) {
    ASSERT_GE(committed, committed_);
    ASSERT_GE(applied, applied_);
    ASSERT_LE(applied, committed);
    // These two only grow, so reading them later is safe.
    ASSERT_LE(committed, consensus_.durable_to());
    ASSERT_LE(applied, consensus_.executed_to());
    committed_ = committed;
    applied_ = applied;
  }

 private:
  FakeConsensus& consensus_;
  std::uint64_t committed_ = 0;
  std::uint64_t applied_ = 0;
};

Batcher::Limits random_waiting(Random& random) {
  return {.capacity = 1 + random.below(12),
          .bytes_max = 40 + random.below(100),
          .batch_size = 1 + random.below(8),
          .batch_bytes_max = 10 + random.below(60),
          .timeout = std::chrono::milliseconds(1 + random.below(50))};
}

pacing::InFlightLimits random_under_way(Random& random) {
  return {.batches = 1 + random.below(4), .bytes = 10 + random.below(100)};
}

// The queue without its thread, so that the seed decides everything.
class Simulation {
 public:
  explicit Simulation(std::uint64_t seed)
      : random_(seed),
        consensus_(seed * 31, {}),
        limits_{random_waiting(random_), random_under_way(random_)} {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    auto numbers = SequenceNumbers::open(files_, "/data/numbers",
                                         first_number_at(clock_.wall_now(), "node"), /*block=*/20);
    EXPECT_TRUE(numbers.ok());
    first_ = numbers->first();
    queue_ = std::make_unique<WriteQueue>(limits_, std::move(*numbers), consensus_, clock_);
  }

  void run() {
    go_on(200);
    consensus_.heal();
    for (int i = 0; i < 400 && is_busy(); i++) {
      clock_.advance(1s);
      work();
      consensus_.settle();
    }
    ASSERT_FALSE(is_busy()) << "the queue does not get on";
    const Report report = queue_->report();
    ASSERT_EQ(report.applied, report.accepted);
    ASSERT_EQ(report.persisted, report.accepted);
    consensus_.settle();  // also second copies
    ledger_.check(consensus_.executed());
  }

  // Stops in the middle: requests reported as not stored must never be executed.
  void stop() {
    go_on(random_.below(200));
    const WriteQueue::Left left = queue_->drain(0s);
    consensus_.heal();
    consensus_.settle();
    ASSERT_LE(consensus_.executed_to(), std::max(left.in_doubt.last, first_ - 1));
  }

 private:
  void go_on(std::uint64_t steps) {
    for (std::uint64_t i = 0; i < steps && !::testing::Test::HasFatalFailure(); i++) {
      switch (random_.below(8)) {
        case 0:
        case 1:
          arrive();
          break;
        case 2:
          clock_.advance(std::chrono::milliseconds(random_.below(40)));
          break;
        default:
          consensus_.step();
      }
      work();
      check();
    }
  }

  void arrive() {
    const std::chrono::milliseconds patience(random_.chance(0.5) ? 0 : random_.below(2000));
    queue_->push(ledger_.open(random_, clock_.now() + patience).arrival);
  }

  // Everything that is due, which must not take for ever: a batch that is refused quickly must not
  // be sent again as quickly.
  void work() {
    int times = 0;
    while (queue_->due().value_or(TimePoint::max()) <= clock_.now()) {
      ASSERT_LE(++times, 20);
      queue_->work();
    }
  }

  [[nodiscard]] bool is_busy() {
    const Report report = queue_->report();
    return report.depth + report.in_flight + report.waiting_for_room > 0;
  }

  void check() {
    const Report report = queue_->report();
    progress_.check(report.persisted, report.applied);
    ASSERT_LE(report.depth, limits_.waiting.capacity);
    ASSERT_LE(report.bytes, limits_.waiting.bytes_max);
    // All batches that are due have been sent, so no request waits too long.
    if (report.in_flight == 0 && report.depth > 0) {
      ASSERT_LT(report.oldest_age, limits_.waiting.timeout);
    }
  }

  Random random_;
  SimFileSystem files_;
  FakeClock clock_;
  Ledger ledger_;
  FakeConsensus consensus_;
  ProgressCheck progress_{consensus_};
  const WriteQueue::Limits limits_;
  std::uint64_t first_ = 0;
  std::unique_ptr<WriteQueue> queue_;
};

TEST(ExactlyOnce, EachRequestIsAppliedOnceInRandomRuns) {
  for (const std::uint64_t seed : seeds(2000)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Simulation(seed).run();
    if (::testing::Test::HasFailure()) return;
  }
}

TEST(ExactlyOnce, UnappliedRequestsAreReportedByStop) {
  for (const std::uint64_t seed : seeds(2000)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Simulation(seed).stop();
    if (::testing::Test::HasFailure()) return;
  }
}

// The real queue, with a consensus that its own thread or the test advances.
class ExactlyOnceTest : public ::testing::Test {
 protected:
  void start(std::uint64_t seed) {
    queue_.reset();
    random_ = Random(seed);
    ledger_ = std::make_unique<Ledger>();
    consensus_ = std::make_unique<FakeConsensus>(seed * 31, FakeConsensus::Faults{});
    progress_.emplace(*consensus_);
    limits_ = {random_waiting(random_), random_under_way(random_)};
    (void)files_.make_directories("/data");
    auto numbers = SequenceNumbers::open(files_, "/data/numbers",
                                         first_number_at(clock_.wall_now(), "node"), /*block=*/20);
    ASSERT_TRUE(numbers.ok());
    queue_ = std::make_unique<WriteQueue>(limits_, std::move(*numbers), *consensus_, clock_);
    queue_->start();
  }

  // Returns the request's id if it waits for space until `deadline`.
  std::optional<std::size_t> arrive(Random& random, TimePoint deadline) {
    Ledger::Opened opened = ledger_->open(random, deadline);
    return queue_->push(std::move(opened.arrival)) != 0 ? std::optional(opened.id) : std::nullopt;
  }

  Report check_report() {
    Report report = queue_->report();
    progress_->check(report.persisted, report.applied);
    EXPECT_LE(report.depth, limits_.waiting.capacity);
    EXPECT_LE(report.bytes, limits_.waiting.bytes_max);
    return report;
  }

  // Precondition: no request waits for space.
  void check_end() {
    EXPECT_TRUE(queue_->drain(24h * 365).nothing());
    const Report report = check_report();
    EXPECT_EQ(report.applied, report.accepted);
    EXPECT_EQ(report.persisted, report.accepted);
    EXPECT_EQ(report.in_flight, 0u);
  }

  SimFileSystem files_;
  FakeClock clock_;
  Random random_{0};
  WriteQueue::Limits limits_;
  std::unique_ptr<Ledger> ledger_;
  std::unique_ptr<FakeConsensus> consensus_;
  std::optional<ProgressCheck> progress_;
  std::unique_ptr<WriteQueue> queue_;
};

TEST_F(ExactlyOnceTest, RequestsOfManyThreadsAreAppliedOnce) {
  for (const std::uint64_t seed : seeds(41)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    start(seed);
    std::atomic<bool> done{false};
    std::thread moving([&, random = Random(seed * 37)]() mutable {
      while (!done) {
        consensus_->step();
        if (random.chance(0.1)) clock_.advance(std::chrono::milliseconds(random.below(60)));
      }
    });
    std::vector<std::thread> pushing;
    for (std::uint64_t i = 0; i < 3; i++) {
      pushing.emplace_back([&, random = Random(seed * 41 + i)]() mutable {
        for (int j = 0; j < 50; j++) {
          (void)arrive(random, clock_.now() + std::chrono::milliseconds(random.below(2000)));
        }
      });
    }
    for (std::thread& each : pushing) each.join();
    while (check_report().waiting_for_room > 0) std::this_thread::yield();
    consensus_->heal();
    check_end();
    done = true;
    moving.join();
    consensus_->settle();
    queue_.reset();
    ledger_->check(consensus_->executed());
    if (HasFailure()) return;
  }
}

TEST_F(ExactlyOnceTest, NoRequestWaitsLongerThanItsDeadline) {
  for (const std::uint64_t seed : seeds(101)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    start(seed);
    std::multimap<TimePoint, std::size_t> for_room;
    auto advance = [&](std::chrono::nanoseconds by) {
      clock_.advance(by);
      // Both must return, or the test hangs.
      while (!for_room.empty() && for_room.begin()->first <= clock_.now()) {
        ledger_->await_room(for_room.begin()->second);
        for_room.erase(for_room.begin());
      }
      for (;;) {
        const Report report = check_report();
        if (report.in_flight > 0 || report.depth == 0) break;
        if (report.oldest_age < limits_.waiting.timeout) break;
        std::this_thread::yield();
      }
    };
    for (int step = 0; step < 200; step++) {
      switch (random_.below(8)) {
        case 0:
        case 1: {
          const TimePoint deadline = clock_.now() + std::chrono::milliseconds(random_.below(200));
          if (auto id = arrive(random_, deadline)) for_room.emplace(deadline, *id);
          break;
        }
        case 2:
          advance(std::chrono::milliseconds(random_.below(40)));
          break;
        default:
          consensus_->step();
      }
      check_report();
      if (HasFailure()) return;
    }
    consensus_->heal();
    while (check_report().accepted != check_report().applied || !for_room.empty()) {
      consensus_->settle();
      advance(1s);
    }
    check_end();
    consensus_->settle();
    queue_.reset();
    ledger_->check(consensus_->executed());
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace rqlite::queue

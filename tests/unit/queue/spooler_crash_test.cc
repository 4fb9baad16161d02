// Whatever happens to process, disk and network, an acknowledged request is executed once and in
// order, and has one dead letter if it fails. Only a power cut may take the last 100 ms.

#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <set>

#include "fakes/captured_log.h"
#include "fakes/seeds.h"
#include "queue/spooler_fixture.h"

namespace rqlite::queue {
namespace {

using namespace std::chrono_literals;

class CrashHistory : public SpooledQueue {
 public:
  explicit CrashHistory(std::uint64_t seed) : SpooledQueue(seed) {
    limits.waiting.capacity = 1 + random.below(8);
    limits.under_way.batches = 1 + random.below(4);
    limits.memory_bytes = 1 + random.below(100);
    options.spool.bytes_max = (3 + random.below(20)) * options.spool.segment_bytes;
    options.replay.batch_requests = 1 + random.below(8);
    options.spool.sync_after = std::array{1000ms, 100ms, 10ms}[seed % 3];
    restart();
  }

  // One event of a node whose process and disk are left alone.
  void step() {
    switch (random.below(10)) {
      case 0:
      case 1:
      case 2:
        return accept();
      case 3:
      case 4:
        return wait(std::chrono::milliseconds(random.below(70)));
      case 5:
        cluster.apply_here();
        cluster.bytes_with_extra = random.chance(0.3) ? 0 : random.below(3000);
        return;
      case 6:
        if (random.chance(0.3)) cluster.has_leader = random.chance(0.7);
        if (random.chance(0.2)) collect_letters();
        if (random.chance(0.2)) resend_first_letter();
        return;
      default:
        return move_packet();
    }
  }

  void cause_fault() {
    switch (random.below(6)) {
      case 0:
        return files.fail_after(random.below(10), EIO);
      case 1:
        return files.freeze_after(random.below(10));
      case 2:
        return files.set_capacity(files.used_bytes() + random.below(100'000));
      case 3:
        files.fail_read_after(random.below(5));
        return;
      case 4:
        if (queue->drain(0s).spooled.count() > 0) recent_.clear();
        [[fallthrough]];
      default:
        return die(SimFileSystem::any_crash(random));
    }
  }

  void die(Crash kind) {
    for (const auto& [id, accepted] : std::exchange(recent_, {})) {
      if (kind == Crash::kPower && clock.now() - accepted <= options.spool.sync_after)
        promised_.erase(id);
    }
    crash(kind);
    if (random.chance(0.2)) cluster.rejoin();
    ASSERT_EQ(start().text(), "");
  }

  void check() {
    files.set_capacity(std::nullopt);
    restart();
    settle();
    collect_letters();
    std::set<std::size_t> executed;
    for (const std::string& name : cluster.executed) {
      if (name.front() == '(') continue;
      if (resent_.contains(id_of(name)) && executed.contains(id_of(name))) continue;
      ASSERT_TRUE(executed.empty() || *executed.rbegin() < id_of(name)) << name;
      executed.insert(id_of(name));
    }
    for (const std::size_t id : promised_) {
      ASSERT_TRUE(executed.contains(id)) << id;
      ASSERT_EQ(seen_letters_.contains(id), is_bad(id)) << id;
    }
  }

 private:
  static bool is_bad(std::size_t id) { return id % 4 == 0; }
  static std::size_t id_of(const std::string& name) { return std::stoull(name.substr(4)); }

  void accept() {
    const std::size_t id = next_name++;
    const std::string padding(random.chance(0.1) ? random.below(1500) : 0, 'x');
    if (!push((is_bad(id) ? "bad " : "good") + std::to_string(id) + padding)) return;
    promised_.insert(id);
    recent_.emplace_back(id, clock.now());
  }

  void move_packet() {
    if (cluster.packets.empty()) return;
    const std::size_t position = random.chance(0.7) ? 0 : random.below(cluster.packets.size());
    if (random.chance(0.85)) return cluster.deliver(position);
    const auto callback = std::move(cluster.packets[position].callback);
    if (random.chance(0.5))
      cluster.packets.erase(cluster.packets.begin() + static_cast<std::ptrdiff_t>(position));
    if (callback) callback->failed({Code::kUnknown, "no answer"});
  }

  // It fails again, and must stay one letter.
  void resend_first_letter() {
    (void)queue->dead_letters().read({}, [this](const std::vector<DeadLetter>& some) {
      const DeadLetter& letter = some.front();
      resent_.insert(id_of(names_in(letter.encoded).front()));
      queue->push({letter.encoded,
                   nullptr,
                   clock.now() + 1s,
                   [](const Result<std::uint64_t>&) {},
                   {letter.number, letter.accepted_ms}});
      return false;
    });
  }

  // As an operator who deals with the letters, and must never get one again that is removed.
  void collect_letters() {
    std::set<std::size_t> ids;
    std::uint64_t last = 0;
    const Status read = queue->dead_letters().read({}, [&](const std::vector<DeadLetter>& some) {
      for (const DeadLetter& each : some) {
        const std::size_t id = id_of(names_in(each.encoded).front());
        EXPECT_TRUE(is_bad(id) && !each.may_have_been_stored) << id << " " << each.error;
        EXPECT_TRUE(ids.insert(id).second && !removed_letters_.contains(id)) << id;
        last = each.number;
      }
      return true;
    });
    seen_letters_.insert(ids.begin(), ids.end());
    if (read.ok() && queue->dead_letters().remove({0, last}).ok()) removed_letters_.merge(ids);
  }

  std::set<std::size_t> promised_;
  std::vector<std::pair<std::size_t, TimePoint>> recent_;  // accepted since the start
  std::set<std::size_t> resent_;
  std::set<std::size_t> seen_letters_;
  std::set<std::size_t> removed_letters_;
};

TEST(SpoolerCrash, PromiseHoldsInRandomHistories) {
  for (const std::uint64_t seed : seeds(200)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const CapturedLog quiet;
    CrashHistory history(seed);
    for (int i = 0; i < 400 && !HasFailure(); i++) {
      history.random.chance(0.04) ? history.cause_fault() : history.step();
      if (!history.failure.ok()) history.die(SimFileSystem::any_crash(history.random));
    }
    history.check();
    if (HasFailure()) return;
  }
}

TEST(SpoolerCrash, PromiseHoldsIfThePowerFailsAtAnyOperation) {
  for (const std::uint64_t seed : seeds(3)) {
    bool is_cut = true;
    for (std::uint64_t operation = 0; is_cut; operation++) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", operation " + std::to_string(operation));
      const CapturedLog quiet;
      CrashHistory history(seed);
      for (int i = 0; i < 40; i++) history.step();
      history.die(SimFileSystem::Crash::kProcess);  // so that the cut also meets a replay
      const std::uint64_t end = history.files.operations() + operation;
      history.files.freeze_after(operation);
      for (int i = 0; i < 100 && history.files.operations() <= end; i++) history.step();
      is_cut = history.files.operations() > end;
      history.die(SimFileSystem::Crash::kPower);
      history.check();
      if (HasFailure()) return;
    }
  }
}

}  // namespace
}  // namespace rqlite::queue

#include "queue/ledger.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

class LedgerWaiter final : public Waiter {
 public:
  LedgerWaiter(Ledger& ledger, std::size_t id) : ledger_(ledger), id_(id) {}
  void applied(std::uint64_t number, raft::Index, command::RequestResult result) override {
    ledger_.verdict(id_, number, result.error);
  }
  void failed(std::uint64_t number, const Status& why) override {
    ledger_.verdict(id_, number, "gave up: " + why.text());
  }

 private:
  Ledger& ledger_;
  const std::size_t id_;
};

}  // namespace

Ledger::Opened Ledger::open(Random& random, TimePoint deadline) {
  MutexLock lock(mutex_);
  const std::size_t id = requests_.size();
  Arrival arrival{{}, nullptr, deadline, [this, id](const Result<std::uint64_t>& number) {
                    decided(id, number);
                  }};
  Request& request = requests_.emplace_back();
  request.waits = random.chance(0.5);
  request.checkpoint = random.chance(0.1);
  if (!request.checkpoint) arrival.encoded = encode_request(std::to_string(id));
  if (request.waits) arrival.waiter = std::make_unique<LedgerWaiter>(*this, id);
  return {id, std::move(arrival)};
}

void Ledger::decided(std::size_t id, const Result<std::uint64_t>& number) {
  {
    MutexLock lock(mutex_);
    if (number.ok()) {
      requests_[id].numbers.push_back(*number);
    } else {
      EXPECT_TRUE(number.error().code() == Code::kFull ||
                  number.error().code() == Code::kUnavailable);
      requests_[id].refusals++;
    }
  }
  changed_.notify_all();
}

void Ledger::verdict(std::size_t id, std::uint64_t number, std::string error) {
  MutexLock lock(mutex_);
  requests_[id].verdicts.push_back({number, std::move(error)});
}

void Ledger::await_room(std::size_t id) {
  MutexLock lock(mutex_);
  while (requests_[id].numbers.empty() && requests_[id].refusals == 0) changed_.wait(mutex_);
}

void Ledger::check(const std::vector<FakeConsensus::Executed>& executed) {
  MutexLock lock(mutex_);
  std::map<std::uint64_t, const FakeConsensus::Executed*> by_number;
  for (const FakeConsensus::Executed& each : executed) {
    ASSERT_TRUE(by_number.emplace(each.number, &each).second) << each.number << " came twice";
  }
  for (std::size_t id = 0; id < requests_.size(); id++) {
    const Request& request = requests_[id];
    SCOPED_TRACE("request " + std::to_string(id));
    ASSERT_EQ(request.numbers.size() + static_cast<std::size_t>(request.refusals), 1u);
    if (request.numbers.empty()) {
      ASSERT_TRUE(request.verdicts.empty());
      continue;
    }
    const auto found = by_number.find(request.numbers[0]);
    ASSERT_NE(found, by_number.end()) << "was not executed";
    const FakeConsensus::Executed& done = *found->second;
    by_number.erase(found);
    if (done.name.front() != '(') {  // a batch that cannot be stored fails in its place
      ASSERT_EQ(done.name, request.checkpoint ? "-" : std::to_string(id));
    }
    ASSERT_EQ(request.verdicts.size(), request.waits ? 1u : 0u);
    if (!request.waits) continue;
    ASSERT_EQ(request.verdicts[0].number, done.number);
    ASSERT_EQ(request.verdicts[0].error, done.error);
  }
  ASSERT_TRUE(by_number.empty()) << "what no client asked for was executed";
}

}  // namespace rqlite::queue

#include "api/auth/gate.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "auth/password_hashes.h"
#include "fakes/fake_clock.h"

namespace rqlite::auth {
namespace {

using enum Permission;
using Verdict = Credentials::Verdict;

std::shared_ptr<const Credentials> users(std::vector<UserEntry> entries) {
  return std::make_shared<const Credentials>(entries);
}

class GateTest : public ::testing::Test {
 protected:
  static Verdict check(Gate& gate, const std::optional<Login>& login, Permissions needed) {
    return gate.check("10.0.0.1", login, needed).verdict;
  }
  // The result of verify().
  static bool verify(Gate& gate, const Login& login, Permissions needed) {
    std::promise<bool> found;
    EXPECT_TRUE(waits(gate.verify("10.0.0.1", login, needed, [&](const Decision& decision) {
      found.set_value(decision.is_allowed());
    })));
    return found.get_future().get();
  }

  FakeClock clock_;
};

TEST_F(GateTest, EveryRequestPassesWithoutFile) {
  Gate gate(nullptr, nullptr, clock_);
  EXPECT_FALSE(gate.asks_for_credentials());
  EXPECT_EQ(check(gate, std::nullopt, Permissions::all()), Verdict::kAllowed);
}

TEST_F(GateTest, AsksTheFile) {
  Gate gate(users({{"bob", "secret", {kQuery}}}), nullptr, clock_);
  EXPECT_TRUE(gate.asks_for_credentials());
  EXPECT_EQ(check(gate, std::nullopt, {kQuery}), Verdict::kDenied);
  EXPECT_EQ(check(gate, Login{"bob", "secret"}, {kQuery}), Verdict::kAllowed);
  EXPECT_EQ(check(gate, Login{"bob", "secret"}, {kExecute}), Verdict::kDenied);
}

TEST_F(GateTest, HashesElsewhereAndRemembers) {
  Gate gate(users({{"bob", kHashOfSecret, {kQuery}}}), nullptr, clock_);
  const Login right{"bob", "secret"};
  const Login wrong{"bob", "wrong"};
  EXPECT_EQ(check(gate, right, {kQuery}), Verdict::kNeedsHashing);
  EXPECT_TRUE(verify(gate, right, {kQuery}));
  EXPECT_EQ(check(gate, right, {kQuery}), Verdict::kAllowed);
  EXPECT_FALSE(verify(gate, wrong, {kQuery}));
  EXPECT_EQ(check(gate, wrong, {kQuery}), Verdict::kDenied);
}

TEST_F(GateTest, NewFileReplacesOldOneAtOnce) {
  Gate gate(users({{"bob", "secret", {kQuery}}, {"mary", kHashOfSecret, {kQuery}}}), nullptr,
            clock_);
  EXPECT_TRUE(verify(gate, {"mary", "secret"}, {kQuery}));
  gate.replace(users({{"bob", "new", {kQuery}}}));
  EXPECT_EQ(check(gate, Login{"bob", "secret"}, {kQuery}), Verdict::kDenied);
  EXPECT_EQ(check(gate, Login{"bob", "new"}, {kQuery}), Verdict::kAllowed);
  EXPECT_EQ(check(gate, Login{"mary", "secret"}, {kQuery}), Verdict::kDenied);
}

TEST_F(GateTest, NumberOfWaitingHashesIsLimited) {
  Gate gate(users({{"bob", kHashOfSecret, {kQuery}}}), nullptr, clock_);
  std::promise<void> may_go;
  const std::shared_future<void> go = may_go.get_future().share();
  std::map<HashQueue::Placement, int> outcomes;
  for (const char* client : {"a", "b", "c", "d", "e", "f"}) {
    for (int i = 0; i < 100; i++) {
      const Login login{"user" + std::to_string(i), "secret"};
      outcomes[gate.verify(client, login, {kQuery}, [go](const Decision&) { go.wait(); })]++;
    }
  }
  may_go.set_value();
  const auth::HashQueue::Limits limits;
  const auto waiting = static_cast<std::size_t>(outcomes[HashQueue::Placement::kNew]);
  EXPECT_GE(waiting, limits.attempts);
  EXPECT_LE(waiting, limits.attempts + 1) << "one has had its turn";
  EXPECT_GT(outcomes[HashQueue::Placement::kClientHasTooMany], 0);
  EXPECT_GT(outcomes[HashQueue::Placement::kFull], 0);
}

TEST_F(GateTest, RefusedLoginsAreForTheLog) {
  Gate gate(users({{"bob", kHashOfSecret, {kQuery}}}), nullptr, clock_);
  EXPECT_EQ(check(gate, std::nullopt, {kQuery}), Verdict::kDenied);
  EXPECT_TRUE(verify(gate, {"bob", "secret"}, {kQuery}));
  EXPECT_TRUE(gate.take_refusals(TimePoint()).empty());
  EXPECT_FALSE(verify(gate, {"bob", "wrong"}, {kQuery}));
  EXPECT_EQ(check(gate, Login{"bob", "wrong"}, {kQuery}), Verdict::kDenied);
  EXPECT_EQ(gate.take_refusals(TimePoint()),
            (std::vector<std::string>{"refused 2 requests of user \"bob\" from 10.0.0.1: wrong "
                                      "password, or no permission"}));
}

TEST_F(GateTest, ClosedGateCallsNobodyAndRefusesAll) {
  Gate gate(users({{"bob", kHashOfSecret, {kQuery}}}), nullptr, clock_);
  const auto held = std::make_shared<int>();
  std::promise<void> may_go;
  std::shared_future<void> go = may_go.get_future().share();
  std::atomic<int> told = 0;
  for (int i = 0; i < 3; i++) {
    EXPECT_TRUE(waits(gate.verify("a", {"bob", "secret"}, {kQuery}, [&, go, held](const Decision&) {
      told++;
      go.wait();
    })));
  }
  while (told == 0) std::this_thread::yield();
  may_go.set_value();
  gate.close();
  EXPECT_GE(told, 1);
  EXPECT_EQ(held.use_count(), 1);
  EXPECT_EQ(gate.verify("a", {"bob", "secret"}, {kQuery}, [&](const Decision&) { told++; }),
            HashQueue::Placement::kFull);
}

}  // namespace
}  // namespace rqlite::auth

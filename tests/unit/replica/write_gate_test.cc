#include "storage/replica/propose/write_gate.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <utility>

#include "common/base/thread.h"

namespace rqlite::replica {
namespace {

WriteGate::Turn turn_into(WriteGate::Hold& hold) {
  return [&hold](WriteGate::Hold given) { hold = std::move(given); };
}

TEST(WriteGateTest, KeepsCommandsAndTurnsInOrder) {
  std::string passed;
  WriteGate gate([&](const Bytes& command, std::unique_ptr<WriteCallback>) {
    passed += command;
    if (command == "b") gate.pass("d", nullptr);  // arrives while the gate opens
  });
  WriteGate::Hold first;
  WriteGate::Hold second;
  gate.pass("a", nullptr);
  gate.take_turn(turn_into(first));
  gate.pass("b", nullptr);
  gate.take_turn(turn_into(second));
  gate.pass("c", nullptr);
  EXPECT_EQ(second, nullptr);
  EXPECT_EQ(passed, "a");
  first.reset();
  EXPECT_EQ(passed, "ab");
  second.reset();
  gate.pass("e", nullptr);
  EXPECT_EQ(passed, "abcde");
}

TEST(WriteGateTest, TurnsThatEndAtOnceDoNotNest) {
  WriteGate gate([](const Bytes&, std::unique_ptr<WriteCallback>) {});
  WriteGate::Hold first;
  gate.take_turn(turn_into(first));
  std::string calls;
  for (int i = 0; i < 3; i++) {
    gate.take_turn([&calls](WriteGate::Hold hold) {
      calls += "(";
      hold.reset();
      calls += ")";
    });
  }
  first.reset();
  EXPECT_EQ(calls, "()()()");
  gate.take_turn(turn_into(first));
  EXPECT_NE(first, nullptr);
}

TEST(WriteGateTest, ATurnWaitsForTheCommandThatPasses) {
  WriteGate::Hold hold;
  WriteGate gate([&](const Bytes&, std::unique_ptr<WriteCallback>) {
    gate.take_turn(turn_into(hold));
    EXPECT_EQ(hold, nullptr);
  });
  gate.pass("a", nullptr);
  EXPECT_NE(hold, nullptr);
  hold.reset();
}

TEST(WriteGateTest, OnlyTheLastCopyOfABatchWaits) {
  std::string passed;
  WriteGate gate([&](const Bytes& command, std::unique_ptr<WriteCallback>) { passed += command; });
  WriteGate::Hold hold;
  gate.take_turn(turn_into(hold));
  Status first;
  gate.pass("a", on_done([&](const Status& told) { first = told; }), {{.first = 1}});
  gate.pass("b", nullptr, {{.first = 2}});
  gate.pass("A", nullptr, {{.first = 1}});
  EXPECT_EQ(first.code(), Code::kUnavailable);
  hold.reset();
  EXPECT_EQ(passed, "Ab");
}

TEST(WriteGateTest, NoCommandOfAnotherThreadPassesDuringAHold) {
  constexpr int kCommands = 20'000;
  std::atomic<bool> is_passing{false};
  std::atomic<bool> has_turn{false};
  std::atomic<int> passed{0};
  WriteGate gate([&](const Bytes& command, std::unique_ptr<WriteCallback>) {
    is_passing = true;
    EXPECT_EQ(command, std::to_string(passed++));
    is_passing = false;
  });
  const Thread client("client", [&gate] {
    for (int i = 0; i < kCommands; i++) gate.pass(std::to_string(i), nullptr);
  });
  while (passed < kCommands) {
    if (has_turn.exchange(true)) continue;
    gate.take_turn([&](WriteGate::Hold) {
      EXPECT_FALSE(is_passing);
      has_turn = false;
    });
  }
}

}  // namespace
}  // namespace rqlite::replica

#include "storage/replica/write_gate.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "common/base/thread.h"

namespace rqlite::replica {
namespace {

TEST(WriteGateTest, KeepsCommandsInOrderWhileItIsClosed) {
  std::string passed;
  WriteGate gate([&](const Bytes& command, std::unique_ptr<WriteCallback>) {
    passed += command;
    if (command == "b") gate.pass("d", nullptr);  // arrives while the gate opens
  });
  gate.pass("a", nullptr);
  WriteGate::Hold hold = gate.close();
  gate.pass("b", nullptr);
  gate.pass("c", nullptr);
  EXPECT_EQ(gate.close(), nullptr);
  EXPECT_EQ(passed, "a");
  hold.reset();
  gate.pass("e", nullptr);
  EXPECT_EQ(passed, "abcde");
}

TEST(WriteGateTest, NoCommandOfAnotherThreadPassesDuringAHold) {
  constexpr int kCommands = 20'000;
  std::atomic<bool> is_held{false};
  std::atomic<int> passed{0};
  WriteGate gate([&](const Bytes& command, std::unique_ptr<WriteCallback>) {
    EXPECT_EQ(command, std::to_string(passed++));
    EXPECT_FALSE(is_held);
  });
  const Thread client("client", [&gate] {
    for (int i = 0; i < kCommands; i++) gate.pass(std::to_string(i), nullptr);
  });
  while (passed < kCommands) {
    const WriteGate::Hold hold = gate.close();
    is_held = true;
    EXPECT_NE(hold, nullptr);
    is_held = false;
  }
}

}  // namespace
}  // namespace rqlite::replica

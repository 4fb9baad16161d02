#include <gtest/gtest.h>

#include <string>

#include "fakes/fake_clock.h"
#include "fakes/machine_fixture.h"
#include "storage/execution/slowest_statements.h"
#include "storage/execution/statement_runner.h"

namespace rqlite::execution {
namespace {

using namespace std::chrono_literals;

// Statements take no time, unless a test says so.
class StatementTimingTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(machine_.open().ok());
    runner_.emplace(machine_.writer().connection(), machine_.writer().cache(), clock_,
                    StatementRunner::Options());
  }

  // Returns the seconds in its result.
  double run(const std::string& sql, Nanos takes = 0s, command::RequestFlags flags = {}) {
    sqlite::Connection& connection = machine_.writer().connection();
    connection.ask_every(1);
    connection.watch([&] {
      clock_.advance(std::exchange(takes, 0s));
      return false;
    });
    command::StatementResult result;
    EXPECT_EQ(runner_->run(sql, {}, flags, result), sqlite::Fault::kNone);
    connection.end_watch();
    return result.seconds;
  }
  // What the list of the slowest statements says.
  Nanos longest(const std::string& sql) {
    for (const auto& each : SlowestStatements::of_process().entries(clock_.now())) {
      if (each.sql == sql) return each.took;
    }
    return 0s;
  }

  SimFileSystem files_;
  replica::MachineOnDisk machine_{files_, {}};
  FakeClock clock_;
  std::optional<StatementRunner> runner_;
};

TEST_F(StatementTimingTest, ASlowRepeatIsNotBlamedOnTheNextStatement) {
  for (int i = 0; i < 20; i++) run("SELECT 'repeated'", i == 18 ? 900ms : 0ms);
  run("SELECT 'next'");
  EXPECT_EQ(longest("SELECT 'repeated'"), 900ms);
  EXPECT_EQ(longest("SELECT 'next'"), 0s);
}

TEST_F(StatementTimingTest, ASlowRepeatAtTheEndIsNoticed) {
  run("SELECT 'last'");
  run("SELECT 'last'", 800ms);
  runner_->time_repeats();
  EXPECT_EQ(longest("SELECT 'last'"), 800ms);
}

TEST_F(StatementTimingTest, AClientGetsTheTimeOfEachRepeat) {
  for (const Nanos takes : {0ns, 0ns, 2'000'000ns, 0ns}) {
    EXPECT_EQ(run("SELECT 'timed'", takes, {.timings = true}),
              std::chrono::duration<double>(takes).count());
  }
}

}  // namespace
}  // namespace rqlite::execution

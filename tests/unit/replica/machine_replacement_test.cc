// Tests what the state machine keeps when another database replaces its own.
#include <gtest/gtest.h>

#include "fakes/machine_fixture.h"

namespace rqlite::replica {
namespace {

constexpr const char* kNewDatabase = "CREATE TABLE t(x)";
const TestEntry kKeyed = {{.sql = {"INSERT INTO t VALUES(1)"}, .key = "message-1"}};

class MachineReplacementTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(machine_.open().ok()); }

  // Applies a request with a key, then replaces the database.
  void replace_after_keyed_request() {
    ASSERT_TRUE(machine_.apply({{{"CREATE TABLE t(x)"}}}).ok());
    ASSERT_TRUE(machine_.apply(kKeyed).ok());
    ASSERT_TRUE(machine_.apply(replacement_by(kNewDatabase)).ok());
  }
  bool is_executed_again() {
    EXPECT_TRUE(machine_.apply(kKeyed).ok());
    return machine_.results.at(0).at(0).key == command::RequestResult::Key::kFirst;
  }

  SimFileSystem files_;
  MachineOnDisk machine_{files_, {}};
};

TEST_F(MachineReplacementTest, IdempotencyKeysEndWithTheDatabase) {
  ASSERT_TRUE(machine_.apply(level_rises(2)).ok());
  replace_after_keyed_request();
  EXPECT_TRUE(is_executed_again());
  EXPECT_FALSE(is_executed_again());
}

TEST_F(MachineReplacementTest, ForgottenIdempotencyKeysDoNotReturnAfterARestart) {
  ASSERT_TRUE(machine_.apply(level_rises(2)).ok());
  ASSERT_TRUE(machine_.apply({{{"CREATE TABLE t(x)"}}}).ok());
  ASSERT_TRUE(machine_.apply(kKeyed).ok());
  ASSERT_TRUE(machine_.snapshot().ok());  // its journal has the key
  ASSERT_TRUE(machine_.apply(replacement_by(kNewDatabase)).ok());
  machine_.close();
  ASSERT_TRUE(machine_.open().ok());
  EXPECT_TRUE(is_executed_again());
}

TEST_F(MachineReplacementTest, IdempotencyKeysSurviveAReplacementAtTheFirstClusterLevel) {
  replace_after_keyed_request();
  EXPECT_FALSE(is_executed_again());
}

}  // namespace
}  // namespace rqlite::replica

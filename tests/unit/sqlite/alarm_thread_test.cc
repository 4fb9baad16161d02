#include "storage/sqlite/alarm_thread.h"

#include <gtest/gtest.h>

#include <thread>

#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kEndless =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";

class AlarmThreadTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto opened = Connection::open_writer(":memory:", vfs_, false);
    ASSERT_TRUE(opened.ok()) << opened.error().text();
    connection_ = std::move(*opened);
  }
  Fault run(std::string_view sql) { return connection_->execute(sql).fault; }

  EntryVfs vfs_;
  std::unique_ptr<Connection> connection_;
};

TEST_F(AlarmThreadTest, EndsAStatementWhoseProgressNobodySees) {
  connection_->watch([] { return false; }, 1ms);
  EXPECT_EQ(run(kEndless), Fault::kInterrupt);
  connection_->end_watch();
  EXPECT_EQ(run("SELECT 1"), Fault::kNone);
}

TEST_F(AlarmThreadTest, WakesAfterALongSleep) {
  std::this_thread::sleep_for(AlarmThread::kTick * 120);
  connection_->watch([] { return false; }, 1ms);
  EXPECT_EQ(run(kEndless), Fault::kInterrupt);
}

TEST_F(AlarmThreadTest, AConnectionThatWasEndedRunsNothingUntilItIsAllowed) {
  std::thread other([this] { connection_->end("closing"); });
  EXPECT_EQ(run(kEndless), Fault::kInterrupt);
  EXPECT_EQ(run(kEndless), Fault::kInterrupt);
  other.join();
  EXPECT_STREQ(connection_->ended(), "closing");
  connection_->allow();
  EXPECT_EQ(run("SELECT 1"), Fault::kNone);
}

TEST_F(AlarmThreadTest, ARollbackHappensWhateverTheAlarmDoes) {
  ASSERT_EQ(run("CREATE TABLE t(x); BEGIN; INSERT INTO t VALUES(1)"), Fault::kNone);
  connection_->end("closing");
  EXPECT_TRUE(connection_->roll_back().ok());
  EXPECT_TRUE(connection_->is_autocommit());
}

}  // namespace
}  // namespace rqlite::sqlite

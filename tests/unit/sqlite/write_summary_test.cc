#include "storage/sqlite/changes/write_summary.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "sqlite/connection_fixture.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

using namespace std::string_literals;

class WriteSummaryTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(run(*connection_, "CREATE TABLE t(a); CREATE TABLE u(a)"), "");
    connection_->summarize_in(&summary_);
  }

  EntryVfs vfs_;
  WriteSummary summary_;
  const std::unique_ptr<Connection> connection_ = *Connection::open_writer(":memory:", vfs_, true);
};

TEST_F(WriteSummaryTest, NamesTheTableOfEachNewStatement) {
  ASSERT_EQ(run(*connection_, "INSERT INTO t VALUES(1); INSERT INTO u VALUES(1)"), "");
  EXPECT_EQ(summary_.tables, "t\0u\0"s);
}

TEST_F(WriteSummaryTest, RepeatedStatementFillsAnEmptiedSummary) {
  Error error;
  std::string_view sql = "INSERT INTO t VALUES(1)";
  Statement insert = connection_->prepare(sql, true, error);
  for (int i = 0; i < 2; i++) {
    summary_.tables.clear();
    ASSERT_EQ(insert.step(error), Statement::Step::kDone);
    insert.reset();
    EXPECT_EQ(summary_.tables, "t\0"s);
  }
  EXPECT_EQ(summary_.rows, 2u);
}

}  // namespace
}  // namespace rqlite::sqlite

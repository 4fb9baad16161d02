#include "sqlite/entry_vfs.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <set>
#include <string>

#include "fakes/temporary_folder.h"
#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

// The parameter is the size of a page. It decides whether SQLite writes a frame with one call.
class CommitGateTest : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    sqlite3* plain = nullptr;
    ASSERT_EQ(sqlite3_open(path_.c_str(), &plain), SQLITE_OK);
    const std::string create = fmt::format("PRAGMA page_size={}; CREATE TABLE t(v)", GetParam());
    EXPECT_EQ(sqlite3_exec(plain, create.c_str(), nullptr, nullptr, nullptr), SQLITE_OK);
    sqlite3_close(plain);
    writer_ = std::move(*Connection::open_writer(path_, vfs_, false));
    reader_ = std::move(*Connection::open_reader(path_, false));
    vfs_.set_commit_gate(&gate_);
  }
  std::string count() { return run(*reader_, "SELECT count(*) FROM t"); }

  const TemporaryFolder folder_{"gate"};
  const std::string path_ = folder_.path() + "/db";
  EntryVfs vfs_;
  bool opens_ = true;
  std::set<std::string> seen_;  // by the reader, at the gate
  const EntryVfs::CommitGate gate_ = [this] {
    seen_.insert(count());
    return opens_;
  };
  std::unique_ptr<Connection> writer_;
  std::unique_ptr<Connection> reader_;
};

INSTANTIATE_TEST_SUITE_P(PageSizes, CommitGateTest, ::testing::Values(512, 4096, 65536));

TEST_P(CommitGateTest, ReadersSeeCommitOnlyAfterGate) {
  EXPECT_EQ(run(*writer_, "INSERT INTO t VALUES(1)"), "");
  EXPECT_EQ(seen_, std::set<std::string>{"0"});
  EXPECT_EQ(count(), "1");
}

TEST_P(CommitGateTest, PagesThatAreWrittenBeforeCommitDoNotReachGate) {
  EXPECT_EQ(run(*writer_, "BEGIN; INSERT INTO t VALUES(zeroblob(300000))"), "");
  ASSERT_TRUE(writer_->write_out().ok());
  EXPECT_EQ(run(*writer_, "UPDATE t SET v = randomblob(300000)"), "");
  EXPECT_TRUE(seen_.empty());
  ASSERT_TRUE(writer_->commit().ok());
  EXPECT_EQ(seen_, std::set<std::string>{"0"});
}

TEST_P(CommitGateTest, ClosedGateFailsCommit) {
  opens_ = false;
  Fault fault = Fault::kNone;
  EXPECT_EQ(run(*writer_, "INSERT INTO t VALUES(1)", &fault), "error: disk I/O error");
  EXPECT_EQ(fault, Fault::kStorage);
  EXPECT_EQ(count(), "0");
}

}  // namespace
}  // namespace rqlite::sqlite

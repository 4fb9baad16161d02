#include "storage/execution/scrub_reader.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::execution {
namespace {

using raft::Index;

class ScrubReaderTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(files_.make_directories("/data").ok());
    auto writer = sqlite::Connection::open_writer("/data/db", entry_vfs_, false);
    ASSERT_TRUE(writer.ok());
    writer_ = std::move(*writer);
    ASSERT_TRUE(writer_->execute("CREATE TABLE t(a); INSERT INTO t VALUES(1)").ok());
  }

  void write() { ASSERT_TRUE(writer_->execute("INSERT INTO t VALUES(2)").ok()); }

  std::future<Result<ContentDigest>> read(std::uint64_t at) {
    auto promise = std::make_shared<std::promise<Result<ContentDigest>>>();
    reader_.when_read(
        Index(at), [promise](const Result<ContentDigest>& digest) { promise->set_value(digest); });
    return promise->get_future();
  }
  // The number of rows; -1: the step was skipped.
  static std::int64_t rows(std::future<Result<ContentDigest>> digest) {
    const Result<ContentDigest> read = digest.get();
    if (!read.ok()) return -1;
    return static_cast<std::int64_t>(read->tables.back().rows);
  }

  static constexpr command::ScrubStep kAll{{}, 1 << 20};

  SimFileSystem files_;
  SimVfs vfs_{files_};
  sqlite::EntryVfs entry_vfs_{vfs_.name()};
  std::unique_ptr<sqlite::Connection> writer_;
  ReaderPool pool_{
      {.path = "/data/db", .connection = {.base_vfs = vfs_.name()}, .connections_max = 1}};
  ScrubReader reader_{pool_};
};

TEST_F(ScrubReaderTest, ReadsStateAtItsEntry) {
  auto first = read(5);  // before the entry is applied here
  reader_.begin(Index(5), kAll);
  write();
  EXPECT_EQ(rows(std::move(first)), 1);
  EXPECT_EQ(rows(read(5)), 1);
  reader_.begin(Index(9), kAll);
  EXPECT_EQ(rows(read(9)), 2);
}

TEST_F(ScrubReaderTest, OutdatedStepIsSkipped) {
  auto never_applied = read(7);
  reader_.begin(Index(9), kAll);
  EXPECT_EQ(rows(std::move(never_applied)), -1);
  EXPECT_EQ(rows(read(8)), -1);
  EXPECT_EQ(rows(read(9)), 1);
}

TEST_F(ScrubReaderTest, StepWithoutFreeConnectionIsSkipped) {
  {
    const auto taken = pool_.try_take();
    ASSERT_TRUE(taken);
    reader_.begin(Index(5), kAll);
    EXPECT_EQ(rows(read(5)), -1);
  }
  reader_.begin(Index(6), kAll);
  EXPECT_EQ(rows(read(6)), 1);
}

TEST_F(ScrubReaderTest, StopAnswersWaitingCallers) {
  auto waits = read(5);
  pool_.close();
  reader_.stop();
  EXPECT_EQ(rows(std::move(waits)), -1);
  EXPECT_EQ(rows(read(6)), -1);
  reader_.begin(Index(7), kAll);
  EXPECT_EQ(rows(read(7)), -1);
}

}  // namespace
}  // namespace rqlite::execution

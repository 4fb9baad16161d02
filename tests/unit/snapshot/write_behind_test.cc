#include "storage/snapshot/write_behind.h"

#include <gtest/gtest.h>

#include <functional>
#include <utility>
#include <vector>

namespace rqlite::snapshot {
namespace {

using sqlite::DatabaseFile;
using Ranges = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

constexpr std::uint64_t kPage = 4096;

// Records its syncs. Like the system, it reports a failure only once.
struct SyncedFile final : File {
  Result<std::size_t> read(std::uint64_t, char*, std::size_t) override { return std::size_t{0}; }
  Status write(std::uint64_t, std::span<const iovec>) override { return {}; }
  Status reserve(std::uint64_t) override { return {}; }
  Status truncate(std::uint64_t) override { return {}; }
  Result<std::uint64_t> size() override { return std::uint64_t{0}; }
  Status sync_data() override { return std::exchange(failure, {}); }
  Status sync_data_in_pieces(std::uint64_t begin, std::uint64_t end) override {
    in_pieces.emplace_back(begin, end);
    return sync_data();
  }

  Ranges in_pieces;
  Status failure;
};

class WriteBehindTest : public ::testing::Test, private Executor, private sqlite::FileWatcher {
 protected:
  WriteBehindTest() { behind_.open(file_); }

  void write_pages(const std::vector<std::uint64_t>& pages, std::uint64_t size = kPage) {
    for (const std::uint64_t page : pages) {
      behind_.before_write(DatabaseFile::kWal, page * kPage, size);
    }
  }
  void run_jobs() {
    for (auto& job : std::exchange(jobs_, {})) job();
  }

  const std::shared_ptr<SyncedFile> file_ = std::make_shared<SyncedFile>();
  std::vector<std::move_only_function<void()>> jobs_;
  int heard_ = 0;
  WriteBehind behind_{DatabaseFile::kWal, 3 * kPage, *this, this};

 private:
  void post(std::move_only_function<void()> work) override { jobs_.push_back(std::move(work)); }
  void before_write(DatabaseFile, std::uint64_t, std::uint64_t) override { heard_++; }
  void before_truncate(DatabaseFile, std::uint64_t) override { heard_++; }
};

TEST_F(WriteBehindTest, EachSyncCoversWhatWasWrittenSinceTheLast) {
  write_pages({7, 5});
  EXPECT_TRUE(jobs_.empty());
  write_pages({9});
  run_jobs();
  write_pages({20});
  ASSERT_TRUE(behind_.sync_data_in_pieces().ok());
  EXPECT_EQ(file_->in_pieces, (Ranges{{5 * kPage, 10 * kPage}, {20 * kPage, 21 * kPage}}));
}

TEST_F(WriteBehindTest, SyncsDoNotQueueUpBehindASlowDisk) {
  write_pages({1, 2, 3, 4, 5, 6, 7});
  EXPECT_EQ(jobs_.size(), 1u);
}

TEST_F(WriteBehindTest, AnotherSyncBeginsTheCountAgain) {
  write_pages({1, 2});
  ASSERT_TRUE(behind_.sync_data().ok());
  write_pages({3, 4});
  EXPECT_TRUE(jobs_.empty());
}

TEST_F(WriteBehindTest, AFewBytesCountAsABlock) {
  write_pages({1, 2, 3}, 24);
  EXPECT_EQ(jobs_.size(), 1u);
}

TEST_F(WriteBehindTest, AFailedSyncInTheBackgroundFailsAllLaterOnes) {
  file_->failure = {Code::kFailed, "input/output error"};
  write_pages({1, 2, 3});
  run_jobs();
  EXPECT_EQ(behind_.sync_data().text(), "input/output error");
  EXPECT_EQ(behind_.sync_data_in_pieces().text(), "input/output error");
}

TEST_F(WriteBehindTest, ASyncOfAReplacedFileDoesNotConcernTheNewOne) {
  file_->failure = {Code::kFailed, "input/output error"};
  write_pages({1, 2, 3});
  behind_.close();
  write_pages({1, 2, 3});
  behind_.open(std::make_shared<SyncedFile>());
  run_jobs();
  EXPECT_EQ(file_->in_pieces.size(), 1u);
  EXPECT_TRUE(behind_.sync_data().ok());
}

TEST_F(WriteBehindTest, TheNextWatcherHearsOfBothFiles) {
  behind_.before_write(DatabaseFile::kMain, 0, 10 * kPage);
  behind_.before_write(DatabaseFile::kWal, 0, kPage);
  behind_.before_truncate(DatabaseFile::kMain, 0);
  EXPECT_EQ(heard_, 3);
  EXPECT_TRUE(jobs_.empty());
}

}  // namespace
}  // namespace rqlite::snapshot

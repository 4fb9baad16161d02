#include "storage/sqlite/files/free_pages.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>

#include "fakes/temporary_folder.h"
#include "storage/sqlite/files/file_check.h"

namespace rqlite::sqlite {
namespace {

class FreePagesTest : public ::testing::TestWithParam<int> {
 protected:
  // With the smallest pages, the list has several trunks.
  FreePagesTest() {
    const std::string sql =
        "PRAGMA page_size=" + std::to_string(GetParam()) +
        "; PRAGMA secure_delete=OFF; CREATE TABLE gone(a); CREATE TABLE kept(a);"
        "INSERT INTO gone WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000) "
        "SELECT 'secret-' || i FROM n; INSERT INTO kept VALUES('stays'); DROP TABLE gone";
    sqlite3* database = nullptr;
    EXPECT_EQ(sqlite3_open(path_.c_str(), &database), SQLITE_OK);
    EXPECT_EQ(sqlite3_exec(database, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK);
    sqlite3_close(database);
    file_ = *files_.open(path_, FileSystem::Open::kExisting);
  }

  // The pieces do not end where pages do.
  Bytes viewed() {
    const Result<FileView> view = view_without_free_content(*file_);
    Bytes all;
    const Status status =
        read_in_pieces(*view, 0, view->size, 1000, path_, [&](std::uint64_t, BytesView piece) {
          all += piece;
          return Status();
        });
    EXPECT_TRUE(status.ok());
    return all;
  }

  FileSystem& files_ = posix_file_system();
  const TemporaryFolder folder_{"free-pages"};
  const std::string path_ = folder_.path() + "/db";
  std::unique_ptr<File> file_;
};

TEST_P(FreePagesTest, ViewAndClearedFileAreSoundAndLackTheDroppedRows) {
  const Bytes before = *files_.read_file(path_);
  ASSERT_TRUE(before.contains("secret-"));
  const Bytes view = viewed();
  EXPECT_EQ(view.size(), before.size());
  EXPECT_FALSE(view.contains("secret-"));
  EXPECT_TRUE(view.contains("stays"));
  ASSERT_TRUE(clear_free_content(*file_).ok());
  EXPECT_TRUE(*files_.read_file(path_) == view);
  EXPECT_EQ(check_file(files_, path_).text(), "");
}

TEST_P(FreePagesTest, CorruptListChangesNothing) {
  const Bytes sound = *files_.read_file(path_);
  // The page size, the first trunk, and the number of free pages.
  for (const std::uint64_t offset : {17U, 32U, 36U}) {
    ASSERT_TRUE(file_->write(0, sound).ok());
    ASSERT_TRUE(file_->write(offset, "\x7f").ok());
    EXPECT_TRUE(viewed() == *files_.read_file(path_)) << offset;
  }
}

INSTANTIATE_TEST_SUITE_P(PageSizes, FreePagesTest, ::testing::Values(512, 4096, 65536));

}  // namespace
}  // namespace rqlite::sqlite

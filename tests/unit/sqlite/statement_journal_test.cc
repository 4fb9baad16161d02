#include "storage/sqlite/files/statement_journal.h"

#include <gtest/gtest.h>

#include <string>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/sqlite/connection.h"

namespace rqlite::sqlite {
namespace {

// Each row fills a page. SQLite opens a file for a journal of more than 16 pages.
class StatementJournalTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kBufferBytes = 400'001;  // it ends within a record

  StatementJournalTest() {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    vfs_.keep_journal_in_memory(kBufferBytes);
    connection_ = std::move(*Connection::open_writer("/data/db", vfs_, false));
    run("CREATE TABLE t(id INTEGER PRIMARY KEY, v NOT NULL, b);"
        "INSERT INTO t SELECT value, value, zeroblob(3000) FROM generate_series(1, 300);"
        "BEGIN; UPDATE t SET v = -v");
    (void)disk_.take_largest_temporary_bytes();
  }

  void run(const std::string& sql) { ASSERT_EQ(connection_->execute(sql).text, ""); }

  // Changes so many pages, and then fails. Returns whether all are as before.
  bool rolls_back(int pages) {
    const Error error = connection_->execute("UPDATE t SET v = nullif(id, " +
                                             std::to_string(pages + 1) + ") + 1000");
    EXPECT_EQ(error.text, "NOT NULL constraint failed: t.v");
    std::int64_t unchanged = 0;
    EXPECT_TRUE(connection_
                    ->for_each_row("SELECT count(*) FROM t WHERE v = -id",
                                   [&](const Statement& row) { unchanged = row.column(0).integer; })
                    .ok());
    return unchanged == 300;
  }

  SimFileSystem files_;
  SimVfs disk_{files_};
  EntryVfs vfs_{disk_.name()};
  std::unique_ptr<Connection> connection_;
};

TEST_F(StatementJournalTest, JournalWithinTheBufferNeedsNoFile) {
  EXPECT_TRUE(rolls_back(90));
  EXPECT_EQ(disk_.take_largest_temporary_bytes(), 0U);
}

TEST_F(StatementJournalTest, RestOfALargerJournalGoesToAFile) {
  for (const int pages : {97, 98, 99, 299, 20}) EXPECT_TRUE(rolls_back(pages)) << pages;
  EXPECT_GT(disk_.take_largest_temporary_bytes(), 2 * kBufferBytes);
}

TEST_F(StatementJournalTest, NextTransactionUsesTheBufferAgain) {
  EXPECT_TRUE(rolls_back(299));
  run("COMMIT; BEGIN");
  (void)disk_.take_largest_temporary_bytes();
  EXPECT_TRUE(rolls_back(90));
  EXPECT_EQ(disk_.take_largest_temporary_bytes(), 0U);
}

TEST_F(StatementJournalTest, OpenJournalKeepsItsBufferWhenThatIsReleased) {
  run("SAVEPOINT s; UPDATE t SET v = 0 WHERE id < 50");
  vfs_.keep_journal_in_memory(0);
  run("ROLLBACK TO s; COMMIT; BEGIN");
  EXPECT_EQ(disk_.take_largest_temporary_bytes(), 0U);
  EXPECT_TRUE(rolls_back(90));
  EXPECT_GT(disk_.take_largest_temporary_bytes(), 0U);
}

}  // namespace
}  // namespace rqlite::sqlite

#include "storage/sqlite/files/pending_commits.h"

#include <gtest/gtest.h>

#include "sqlite/connection_fixture.h"

namespace rqlite::sqlite {
namespace {

TEST(PendingCommitsTest, CompactionWaitsUntilTheConnectionHasReadTheLastCommit) {
  Replica replica;
  ASSERT_EQ(replica.apply("CREATE TABLE t(a); INSERT INTO t VALUES(0)"), "");
  PendingCommits pending;
  ASSERT_TRUE(pending.begin(replica.writer()).ok());
  for (int i = 0; i < 5; i++) ASSERT_EQ(replica.apply("UPDATE t SET a = a + 1"), "");
  ASSERT_TRUE(pending.set_undo_point(/*disk_bytes=*/0).ok());
  // Like a write that finds the disk full, this outdates the connection's copy of the header.
  ASSERT_EQ(replica.apply("DELETE FROM t"), "");
  ASSERT_TRUE(pending.undo());
  const std::uint32_t frames = replica.writer().wal_position().frames;

  ASSERT_EQ(pending.set_undo_point(/*disk_bytes=*/1).text(), "");
  EXPECT_EQ(replica.apply("SELECT a FROM t"), "5");
  ASSERT_EQ(pending.set_undo_point(/*disk_bytes=*/1).text(), "");
  EXPECT_EQ(replica.writer().wal_position().frames, frames - 4);
  ASSERT_TRUE(pending.publish().ok());
  EXPECT_EQ(replica.apply("SELECT a FROM t"), "5");
}

}  // namespace
}  // namespace rqlite::sqlite

#include "storage/sqlite/text/shell_dump.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "fakes/temporary_folder.h"

namespace rqlite::sqlite {
namespace {

using testing::HasSubstr;

const std::string kNumbers = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";
// FTS5 reads this view when it connects, which is while a statement is prepared.
const std::string kEndlessConnect =
    "INSERT INTO sqlite_schema VALUES('table', 'f', 'f', 0, "
    "'CREATE VIRTUAL TABLE f USING fts5(a)');"
    "CREATE VIEW f_config AS " +
    kNumbers + "SELECT 'version' AS k, 4 AS v FROM n;";
const std::string kEndlessContent =
    "CREATE VIEW v AS " + kNumbers +
    "SELECT -i AS id, i AS a FROM n;"
    "CREATE VIRTUAL TABLE f USING fts5(a, content=v, content_rowid=id);"
    "INSERT INTO f(rowid, a) VALUES(1, 'indexed')";
constexpr Budget kBudget{.steps = 5'000'000, .disk_bytes = 8 << 20, .memory_bytes = 4 << 20};

std::string error_of(const std::string& sql, const Budget& budget = kBudget, int checks = -1) {
  const TemporaryFolder folder("shell-dump");
  const DumpLimits limits{budget, [&checks] { return checks == 0 || --checks == 0; }};
  return rewrite_shell_dump("PRAGMA writable_schema=ON;" + sql, folder.path() + "/db", {}, limits)
      .status()
      .text();
}

TEST(ShellDumpTest, EndlessWorkFailsAtTheLimitOnSteps) {
  for (const std::string& sql :
       {kNumbers + "SELECT max(i) FROM n", kEndlessConnect, kEndlessContent,
        kEndlessConnect + "PRAGMA writable_schema=RESET; SELECT * FROM f"}) {
    EXPECT_THAT(error_of(sql), HasSubstr("exceeds its limit of 5000000 steps")) << sql;
  }
}

TEST(ShellDumpTest, EndlessWorkCanBeEnded) {
  for (const std::string& sql :
       {kNumbers + "SELECT max(i) FROM n", kEndlessConnect, kEndlessContent}) {
    EXPECT_EQ(error_of(sql, {}, 3), "interrupted") << sql;
  }
}

TEST(ShellDumpTest, DiskAndMemoryAreLimited) {
  const std::string fill = "CREATE TABLE t AS " + kNumbers + "SELECT zeroblob(9000) FROM n";
  EXPECT_EQ(error_of(fill + " LIMIT 100"), "");
  EXPECT_THAT(error_of(fill + " LIMIT 200"), HasSubstr("the rows of the dump exceed its limit"));
  EXPECT_THAT(error_of(fill), HasSubstr("disk is full: the request exceeds its limit"));
  EXPECT_THAT(error_of("SELECT randomblob(9000000)"), HasSubstr("the memory sets a limit"));
}

}  // namespace
}  // namespace rqlite::sqlite

#include "storage/sqlite/changes/change_counts.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "sqlite/connection_fixture.h"
#include "storage/sqlite/changes/change_report.h"

namespace rqlite::sqlite {
namespace {

class ChangeCountsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(replica_.apply("CREATE TABLE t(a PRIMARY KEY) WITHOUT ROWID;"
                             "INSERT INTO t VALUES(1), (2);"
                             "CREATE TABLE child(a REFERENCES t ON DELETE CASCADE);"
                             "INSERT INTO child VALUES(1), (1), (2);"
                             "CREATE VIRTUAL TABLE f USING fts5(a)"),
              "");
    replica_.writer().count_changes(&counts_);
  }

  // Runs the statements, whether or not they fail. Returns "table +inserted ~updated -deleted".
  std::string counts_after(std::initializer_list<const char*> statements) {
    for (const char* sql : statements) replica_.apply(sql);
    std::string text;
    for (const auto& [table, rows] : counts_.tables()) {
      text += fmt::format("{} +{} ~{} -{}; ", table, rows.inserted, rows.updated, rows.deleted);
    }
    return text;
  }

  // The foreign keys that the statement would have needed, as "orphaned;unchecked".
  std::string unenforced_by(const char* sql) {
    counts_ = {};
    EXPECT_EQ(replica_.apply(sql), "");
    ChangeReport report;
    EXPECT_EQ(report_changes(replica_.writer(), counts_, report).text, "");
    std::string text;
    for (const auto& [parent, child] : report.orphaned) text += child;
    text += ';';
    for (const auto& [parent, child] : report.unchecked) text += child;
    return text;
  }

  ChangeCounts counts_;
  Replica replica_{/*foreign_keys=*/true};
};

TEST_F(ChangeCountsTest, CountsCascadesAndADeleteWithoutWhere) {
  EXPECT_EQ(counts_after({"DELETE FROM t WHERE a = 2", "DELETE FROM child"}),
            "child +0 ~0 -3; t +0 ~0 -1; ");
}

TEST_F(ChangeCountsTest, CountsAVirtualTableAndNotItsShadowTables) {
  EXPECT_EQ(counts_after({"INSERT INTO f VALUES('a'), ('b')",
                          "UPDATE f SET a = 'c' WHERE rowid = 1", "DELETE FROM f"}),
            "f +2 ~1 -2; ");
}

TEST_F(ChangeCountsTest, OmitsWhatIsUndone) {
  EXPECT_EQ(counts_after({"INSERT INTO t VALUES(3)", "INSERT INTO t VALUES(4), (1)", "BEGIN",
                          "DELETE FROM child", "ROLLBACK", "BEGIN", "INSERT INTO t VALUES(5), (1)",
                          "INSERT INTO t VALUES(6)", "SAVEPOINT s", "DELETE FROM t",
                          "ROLLBACK TO s", "COMMIT"}),
            "t +2 ~0 -0; ");
}

TEST_F(ChangeCountsTest, MemoryGrowsNeitherWithRowsNorWithSavepoints) {
  counts_after({"BEGIN", "INSERT INTO t VALUES(3)"});
  const std::size_t before = counts_.undo_bytes();
  for (int i = 0; i < 100; i++) replica_.apply("SAVEPOINT s");
  EXPECT_EQ(counts_.undo_bytes(), before);
  counts_after(
      {"INSERT INTO t WITH n(i) AS (SELECT 4 UNION ALL SELECT i + 1 FROM n LIMIT 100) SELECT i "
       "FROM n"});
  EXPECT_LE(counts_.undo_bytes(), 2 * before);
  EXPECT_EQ(counts_after({"ROLLBACK TO s", "COMMIT"}), "t +1 ~0 -0; ");
}

TEST_F(ChangeCountsTest, KeepsWhatFailHasKept) {
  EXPECT_EQ(counts_after({"INSERT OR FAIL INTO t VALUES(3), (1), (4)"}), "t +1 ~0 -0; ");
}

TEST_F(ChangeCountsTest, ReportNamesOnlyTheForeignKeysThatWouldHaveActed) {
  counts_after({"ALTER TABLE t ADD note", "ALTER TABLE child ADD note"});
  EXPECT_EQ(unenforced_by("INSERT INTO child(a) VALUES(2); DELETE FROM t WHERE a = 2"), ";");
  replica_.writer().set_foreign_keys(false);
  EXPECT_EQ(unenforced_by("UPDATE t SET note = 1; UPDATE child SET note = 1"), ";");
  EXPECT_EQ(unenforced_by("INSERT INTO t(a) VALUES(5); DELETE FROM t WHERE a = 9"), ";");
  EXPECT_EQ(unenforced_by("UPDATE T SET A = 6 WHERE a = 5"), "child;");
  EXPECT_EQ(unenforced_by("REPLACE INTO t(a) VALUES(6)"), "child;");
  EXPECT_EQ(unenforced_by("UPDATE child SET a = 9"), ";child");
  EXPECT_EQ(unenforced_by("INSERT INTO child(a) VALUES(9); DROP TABLE t"), "child;child");
}

}  // namespace
}  // namespace rqlite::sqlite

// Changes of a database whose schema was edited with PRAGMA writable_schema.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>

#include "fakes/temporary_folder.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

class EditedDatabase {
 public:
  explicit EditedDatabase(const std::string& assignments) {
    EXPECT_EQ(sqlite3_open(":memory:", &database_), SQLITE_OK);
    EXPECT_EQ(run(R"(
        CREATE TABLE t(name UNIQUE, x); CREATE INDEX i ON t(x); CREATE VIEW v AS SELECT * FROM t;
        CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END; INSERT INTO t VALUES(1, 2);
        CREATE TABLE gone(id INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE gone;
        CREATE TABLE last(a); ANALYZE; PRAGMA writable_schema=ON; UPDATE sqlite_schema SET )" +
                  assignments + "; PRAGMA writable_schema=RESET"),
              "");
  }
  ~EditedDatabase() { sqlite3_close(database_); }
  EditedDatabase(const EditedDatabase&) = delete;
  EditedDatabase& operator=(const EditedDatabase&) = delete;

  // The first column of all rows, or the error.
  std::string run(const std::string& sql) {
    std::string found;
    const auto collect = [](void* to, int, char** values, char**) {
      static_cast<std::string*>(to)->append(values[0]).append("\n");
      return 0;
    };
    const int code = sqlite3_exec(database_, sql.c_str(), collect, &found, nullptr);
    return code == SQLITE_OK ? found : sqlite3_errmsg(database_);
  }

  // The schema that a restarted node finds after the writer has run `sql`.
  std::string schema_after(const std::string& sql) {
    rqlite_hide_history(database_, 1);
    return run(sql + R"(; PRAGMA writable_schema=RESET; PRAGMA integrity_check;
        SELECT lower(name || tbl_name || ifnull(sql, '')) FROM sqlite_schema ORDER BY 1)");
  }

 private:
  sqlite3* database_ = nullptr;
};

TEST(EditedSchemaTest, CaseAndRowidsOfItsRowsDoNotMatter) {
  for (const char* change :
       {"DROP TABLE t", "DROP INDEX i; DROP TRIGGER g; DROP VIEW v", "ALTER TABLE t RENAME TO u",
        "ALTER TABLE t RENAME x TO y", "ALTER TABLE t ADD y", "VACUUM"}) {
    const std::string expected = EditedDatabase("name = name").schema_after(change);
    ASSERT_TRUE(expected.starts_with("ok\n")) << expected;
    for (const char* edit :
         {"type = upper(type)", "name = upper(name)", "tbl_name = upper(tbl_name)",
          "sql = lower(sql)", "rowid = rowid - 100", "rowid = -1 WHERE rowid = 1",
          "rowid = 9223372036854775807 WHERE name = 'last'"}) {
      EXPECT_EQ(EditedDatabase(edit).schema_after(change), expected) << edit << ": " << change;
    }
  }
}

TEST(EditedSchemaTest, VacuumFailsRatherThanLoseATable) {
  const TemporaryFolder folder("edited-schema");
  const std::string edit = "sql = 'CREATE TEMP TABLE last(a)' WHERE name = 'last'";
  const std::string error = "VACUUM would lose last, whose row in sqlite_schema is malformed";
  EXPECT_EQ(EditedDatabase(edit).run("VACUUM INTO '" + folder.path() + "/copy'"), error);
  EditedDatabase database(edit);
  EXPECT_EQ(database.schema_after("VACUUM"), error);
  EXPECT_EQ(database.run("SELECT count(*) FROM main.last"), "0\n");
}

}  // namespace
}  // namespace rqlite::sqlite

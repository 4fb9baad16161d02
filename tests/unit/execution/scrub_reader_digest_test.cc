#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "storage/execution/scrub_reader.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::execution {
namespace {

constexpr std::size_t kNoBound = 1 << 30;

// A database on its own in-memory disk.
class Database {
 public:
  explicit Database(std::string_view sql = "") {
    EXPECT_TRUE(files_.make_directories("/data").ok());
    run(sql);
  }

  void run(std::string_view sql) {
    auto opened = sqlite::Connection::open_writer(kPath, entry_vfs_, false);
    ASSERT_TRUE(opened.ok()) << opened.error().text();
    const sqlite::Error error = (*opened)->execute(sql);
    ASSERT_TRUE(error.ok()) << error.text;
    ASSERT_TRUE((*opened)->checkpoint_passive().ok());
    opened->reset();
    // All data is now in the main file, which tests change.
    ASSERT_TRUE(files_.remove(std::string(kPath) + "-wal").ok());
  }

  // Digests parts of about `bytes_max` bytes, and adds them up by table.
  std::map<std::string, TableDigest> digest(std::size_t bytes_max = kNoBound) {
    auto reader = sqlite::Connection::open_reader(kPath, false, vfs_.name());
    EXPECT_TRUE(reader.ok());
    std::map<std::string, TableDigest> tables;
    Bytes from;
    parts_ = 0;
    do {
      Result<ContentDigest> part = digest_content(**reader, from, bytes_max);
      EXPECT_TRUE(part.ok());
      for (const TableDigest& each : part->tables) {
        TableDigest& sum = tables[each.table];
        sum.table = each.table;
        sum.rows += each.rows;
        sum.hash += each.hash;
        sum.finding += each.finding;
      }
      from = part->next;
      parts_++;
    } while (!from.empty() && parts_ < 1000);
    return tables;
  }
  [[nodiscard]] int parts() const { return parts_; }

  // Changes one byte of the text's last occurrence in the file, which is in an index if there is
  // one.
  void change_byte_of(std::string_view text) {
    Bytes content = *files_.read_file(kPath);
    const std::size_t at = content.rfind(text);
    ASSERT_NE(at, Bytes::npos);
    content[at] ^= 1;
    ASSERT_TRUE(files_.replace_file(kPath, content).ok());
  }

 private:
  static constexpr const char* kPath = "/data/db.sqlite";
  SimFileSystem files_;
  SimVfs vfs_{files_};
  sqlite::EntryVfs entry_vfs_{vfs_.name()};
  int parts_ = 0;
};

// One table for each kind of key.
constexpr std::string_view kTables =
    "CREATE TABLE plain(a, b);"
    "CREATE TABLE numbered(id INTEGER PRIMARY KEY, rowid TEXT);"
    "CREATE TABLE hidden(rowid, _rowid_, oid);"
    "CREATE TABLE keyed(a TEXT, b, c, PRIMARY KEY(b, a)) WITHOUT ROWID;"
    "CREATE TABLE folded(a TEXT COLLATE NOCASE PRIMARY KEY, b) WITHOUT ROWID;"
    "CREATE TABLE mixed(a, b, PRIMARY KEY(a DESC, b)) WITHOUT ROWID;"
    "CREATE TABLE made(a, b AS (a + 1), c AS (a + 2) STORED);"
    "CREATE INDEX plain_a ON plain(a);"
    "CREATE VIRTUAL TABLE words USING fts5(text);";

std::string rows(int count) {
  const std::string from = " FROM n;";
  std::string sql =
      "CREATE TABLE n AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i "
      "< " +
      std::to_string(count) + ") SELECT i FROM n;";
  for (const std::string_view each :
       {"plain SELECT i, 'text ' || i", "numbered SELECT -i, x'00' || i", "hidden SELECT i, i, i",
        "keyed SELECT 'k' || char(0) || i, i % 3 + 0.5, i", "folded SELECT 'Key' || i, i",
        "mixed SELECT i / 4, i", "made(a) SELECT i", "words SELECT 'word' || i"}) {
    sql += "INSERT INTO " + std::string(each) + from;
  }
  return sql + "DROP TABLE n;";
}

TEST(ContentDigestTest, SmallPartsHaveAllThatOneHas) {
  Database database(std::string(kTables) + rows(100));
  const auto whole = database.digest();
  EXPECT_EQ(database.parts(), 1);
  for (const char* table : {"plain", "numbered", "hidden", "keyed", "folded", "mixed", "made"}) {
    ASSERT_TRUE(whole.contains(table)) << table;
    EXPECT_EQ(whole.at(table).rows, 100u) << table;
    EXPECT_EQ(whole.at(table).finding, "") << table;
  }
  EXPECT_TRUE(whole.contains("sqlite_schema"));
  EXPECT_TRUE(whole.contains("words_data"));
  EXPECT_FALSE(whole.contains("words"));
  for (const std::size_t bytes_max : {1, 100, 1000}) {
    EXPECT_EQ(database.digest(bytes_max), whole) << bytes_max;
    EXPECT_GT(database.parts(), 5) << bytes_max;
  }
}

TEST(ContentDigestTest, DigestDoesNotDependOnStorageLayout) {
  Database database(std::string(kTables) + rows(50));
  Database other(std::string(kTables) + rows(80));
  other.run(
      "DELETE FROM plain WHERE a > 50; DELETE FROM numbered WHERE id < -50; DELETE FROM hidden "
      "WHERE oid > 50; DELETE FROM keyed WHERE c > 50; DELETE FROM folded WHERE b > 50; DELETE "
      "FROM mixed WHERE b > 50; DELETE FROM made "
      "WHERE a > 50; VACUUM");
  auto content = database.digest();
  auto same = other.digest(500);
  // Its shadow tables depend on the history of the full-text index.
  std::erase_if(content, [](const auto& each) { return each.first.starts_with("words"); });
  std::erase_if(same, [](const auto& each) { return each.first.starts_with("words"); });
  EXPECT_EQ(same, content);
}

TEST(ContentDigestTest, AnyChangedValueChangesDigest) {
  Database database("CREATE TABLE t(a); CREATE TABLE u(a); INSERT INTO t VALUES(1), (2)");
  const auto before = database.digest();
  for (const std::string_view other :
       {"'1'", "1.5", "x'31'", "NULL", "2", "'1' || char(0)", "-1", "''", "x''"}) {
    database.run("UPDATE t SET a = " + std::string(other) + " WHERE rowid = 1");
    const auto after = database.digest();
    EXPECT_NE(after.at("t"), before.at("t")) << other;
    EXPECT_EQ(after.at("u"), before.at("u"));
  }
  database.run("UPDATE t SET a = 1 WHERE rowid = 1");
  EXPECT_EQ(database.digest(), before);
  database.run("CREATE VIEW v AS SELECT 1");
  EXPECT_NE(database.digest().at("sqlite_schema"), before.at("sqlite_schema"));
}

TEST(ContentDigestTest, AChangedByteShowsInARowAndInAnIndex) {
  const std::string_view sql =
      "CREATE TABLE t(a); INSERT INTO t VALUES('a text that stands out'), ('b')";
  Database sound(sql);
  Database row(sql);
  row.change_byte_of("a text that stands out");
  EXPECT_NE(row.digest().at("t"), sound.digest().at("t"));

  Database index(sql);
  index.run("CREATE INDEX i ON t(a)");
  EXPECT_EQ(index.digest().at("t"), sound.digest().at("t"));
  index.change_byte_of("a text that stands out");
  const TableDigest damaged = index.digest().at("t");
  EXPECT_EQ(damaged.hash, sound.digest().at("t").hash);
  EXPECT_NE(damaged.finding, "");
  EXPECT_NE(damaged, sound.digest().at("t"));
}

TEST(ContentDigestTest, DroppedTableIsSkipped) {
  Database database("CREATE TABLE b(x); CREATE TABLE d(x); INSERT INTO b VALUES(1), (2), (3)");
  auto reader = [&database] { return database.digest(1); };
  EXPECT_EQ(reader().size(), 3u);
  database.run("DROP TABLE b");
  EXPECT_EQ(reader().size(), 2u);
}

}  // namespace
}  // namespace rqlite::execution

#include "storage/sqlite/files/file_check.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/sql/scanner.h"
#include "fakes/seeds.h"
#include "fakes/sim_file_system.h"
#include "fakes/sim_vfs.h"
#include "fakes/temporary_folder.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::sqlite {
namespace {

using namespace std::string_literals;

const std::string kTables =
    "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT UNIQUE, x);"
    "CREATE INDEX i ON t(x); CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID;"
    "CREATE VIEW v AS SELECT * FROM t;"
    "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c LIMIT 200)"
    "INSERT INTO t SELECT i, 'name ' || i, zeroblob(i) FROM c;"
    "INSERT INTO t VALUES(1000, 'large', zeroblob(5000));"
    "INSERT INTO w SELECT name, id FROM t; DELETE FROM t WHERE id % 7 = 0;";

class FileCheckTest : public ::testing::Test {
 protected:
  // Returns the bytes of a database after running `sql` in it.
  std::string database(const std::string& sql) {
    const std::string path = folder_ + "/made";
    sqlite3* raw = nullptr;
    EXPECT_EQ(sqlite3_open(path.c_str(), &raw), SQLITE_OK);
    char* error = nullptr;
    EXPECT_EQ(sqlite3_exec(raw, sql.c_str(), nullptr, nullptr, &error), SQLITE_OK) << error;
    EXPECT_EQ(sqlite3_close(raw), SQLITE_OK);
    std::stringstream bytes;
    bytes << std::ifstream(path, std::ios::binary).rdbuf();
    std::filesystem::remove(path);
    return bytes.str();
  }

  void write(const std::string& bytes) {
    std::ofstream(path_, std::ios::binary | std::ios::trunc) << bytes;
  }

  // Returns the error for a file with these bytes, or "". Checks that nothing else was changed.
  std::string check(const std::string& bytes, CheckDepth depth = CheckDepth::kIndexes) {
    write(bytes);
    const Status status = check_file(posix_file_system(), path_, depth);
    EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder_), {}), 1);
    std::stringstream after;
    after << std::ifstream(path_, std::ios::binary).rdbuf();
    EXPECT_EQ(after.str() == bytes, true);
    if (status.ok()) return "";
    EXPECT_EQ(status.code(), Code::kInvalid) << status.text();
    EXPECT_EQ(status.text().find('\n'), std::string::npos) << status.text();
    const std::string prefix = "invalid SQLite data: ";
    EXPECT_TRUE(status.text().starts_with(prefix)) << status.text();
    return status.text().substr(prefix.size());
  }

  // Reads every table and every index of the file at path_.
  void read_all() {
    Result<std::unique_ptr<Connection>> reader = Connection::open_reader(path_, false);
    ASSERT_TRUE(reader.ok()) << reader.status().text();
    const auto rows = [&](const std::string& sql, auto visit) {
      std::string_view rest = sql;
      Error error;
      Statement statement = (*reader)->prepare(rest, false, error);
      while (error.ok() && statement.step(error) == Statement::Step::kRow) {
        for (int i = 0; i < statement.column_count(); i++) (void)statement.column(i);
        visit(statement);
      }
      EXPECT_TRUE(error.ok()) << error.text << " in " << sql;
    };
    rows("SELECT name FROM sqlite_schema WHERE type = 'table'", [&](const Statement& table) {
      const std::string name = sql::quoted_name(table.column(0).bytes);
      const auto nothing = [](const Statement&) {};
      rows("SELECT * FROM " + name, nothing);
      rows("PRAGMA index_list(" + name + ")", [&](const Statement& index) {
        rows("SELECT count(*) FROM " + name + " INDEXED BY " +
                 sql::quoted_name(index.column(1).bytes),
             nothing);
      });
    });
  }

  const TemporaryFolder temporary_{"file check?#%"};
  const std::string folder_ = temporary_.path();
  const std::string path_ = folder_ + "/db";
};

// Reading fails from `readable_bytes` on.
Status check_bytes(const std::string& bytes, std::uint64_t readable_bytes = UINT64_MAX) {
  const auto read = [&](std::uint64_t offset, char* to, std::size_t size) -> Result<std::size_t> {
    if (offset >= readable_bytes) return Status(Code::kUnavailable, "stopped");
    return bytes.copy(to, size, std::min<std::size_t>(offset, bytes.size()));
  };
  return check_view({read, bytes.size()}, CheckDepth::kPages);
}

TEST_F(FileCheckTest, ViewIsCheckedLikeAFile) {
  std::string bytes = database("PRAGMA journal_mode=WAL;" + kTables +
                               "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('b');");
  EXPECT_EQ(check_bytes(bytes).text(), "");
  bytes.replace(4096, 512, 512, '\xff');
  EXPECT_EQ(check_bytes(bytes).code(), Code::kInvalid);
}

TEST_F(FileCheckTest, ViewThatCannotBeReadIsNotDamaged) {
  EXPECT_EQ(check_bytes(database(kTables), 8192), Status(Code::kUnavailable, "stopped"));
}

TEST_F(FileCheckTest, ASoundFileIsTaken) {
  for (const char* mode : {"PRAGMA journal_mode=DELETE;", "PRAGMA journal_mode=WAL;"}) {
    for (const char* page :
         {"PRAGMA page_size=512;", "PRAGMA page_size=4096;", "PRAGMA page_size=65536;",
          "PRAGMA auto_vacuum=FULL;", "PRAGMA encoding='UTF-16';"}) {
      const std::string bytes = database(page + std::string(mode) + kTables);
      EXPECT_EQ(bytes[18], std::string(mode).find("WAL") == std::string::npos ? 1 : 2);
      EXPECT_EQ(check(bytes), "");
      EXPECT_EQ(check(bytes, CheckDepth::kPages), "");
    }
  }
  EXPECT_EQ(check(database("PRAGMA user_version=1")), "");  // no table, but one page
}

TEST_F(FileCheckTest, TheNumberOfPagesOfAncientVersionsIsTheSizeOfTheFile) {
  std::string bytes = database(kTables);
  bytes.replace(28, 4, "\0\0\0\0"s);
  EXPECT_EQ(check(bytes), "");
  bytes.replace(28, 4, "\x12\0\0\0"s);
  bytes.replace(92, 4, "\0\0\0\0"s);
  EXPECT_EQ(check(bytes), "");
  EXPECT_EQ(check(bytes.substr(0, 5000)),
            "file is cut short: it has 5000 bytes, and 2 pages of 4096 bytes take 8192");
}

TEST_F(FileCheckTest, NonDatabaseIsNamed) {
  EXPECT_EQ(check(""), "file is empty");
  EXPECT_EQ(check("CREATE TABLE t(x);\n"), "file is not an SQLite database");
  EXPECT_EQ(check("SQLite format 4\0"s + std::string(5000, 'x')), "file is not an SQLite database");
  std::string noise;
  for (Random random(1); noise.size() < 8192;) noise += static_cast<char>(random.next());
  EXPECT_EQ(check(noise), "file is not an SQLite database");  // like an encrypted one
  EXPECT_EQ(check("SQLite format 3\0"s + std::string(4080, 'x')), "30840 bytes are no page size");
}

TEST_F(FileCheckTest, EveryFileThatIsCutShortIsRefused) {
  const std::string bytes = database("PRAGMA page_size=512; PRAGMA journal_mode=WAL;" + kTables);
  EXPECT_EQ(check(bytes.substr(0, 10)), "file is cut short: it has 10 bytes, and a header has 100");
  EXPECT_EQ(check(bytes.substr(0, 99)), "file is cut short: it has 99 bytes, and a header has 100");
  EXPECT_EQ(check(bytes.substr(0, 100)),
            fmt::format("file is cut short: it has 100 bytes, and {} pages of 512 bytes take {}",
                        bytes.size() / 512, bytes.size()));
  for (std::size_t size = 0; size < bytes.size(); size += 512) {
    for (const std::size_t more : {0, 1, 511}) {
      EXPECT_NE(check(bytes.substr(0, size + more)), "") << size + more;
    }
  }
}

TEST_F(FileCheckTest, AFileThatIsLongerThanItSaysIsRefused) {
  const std::string bytes = database("CREATE TABLE t(x)");
  EXPECT_EQ(check(bytes + "x"),
            "file is longer than its pages: it has 8193 bytes, and 2 pages of "
            "4096 bytes take 8192");
  EXPECT_NE(check(bytes + std::string(4096, '\0')), "");
}

TEST_F(FileCheckTest, AHeaderThatCannotBeIsRefused) {
  const std::string bytes = database(kTables);
  const auto with = [&bytes](std::size_t at, const std::string& part) {
    return std::string(bytes).replace(at, part.size(), part);
  };
  EXPECT_EQ(check(with(16, "\0\0"s)), "0 bytes are no page size");
  EXPECT_EQ(check(with(16, "\x01\0"s)), "256 bytes are no page size");
  EXPECT_EQ(check(with(16, "\x10\x01"s)), "4097 bytes are no page size");
  EXPECT_NE(check(with(16, "\x08\0"s)), "");  // a power of two, but not the right one
  EXPECT_NE(check(with(16, "\0\x01"s)), "");
  EXPECT_EQ(check(with(18, "\3")), "unknown format 3");
  EXPECT_EQ(check(with(19, "\0"s)), "unknown format 0");
  EXPECT_NE(check(with(20, "\xff")), "");
  EXPECT_EQ(check(with(21, "\x41")), "file is not a database");
  EXPECT_EQ(check(with(44, "\0\0\0\x09"s)), "unsupported file format");
  EXPECT_NE(check(with(28, "\x7f\xff\xff\xff")), "");
}

TEST_F(FileCheckTest, TheHeaderAloneTellsWhetherAnythingIsCutOff) {
  const std::string bytes = database(kTables);
  EXPECT_EQ(check(bytes, CheckDepth::kHeader), "");
  EXPECT_EQ(check(bytes + std::string(4096, '\0'), CheckDepth::kHeader), "");
  std::string damaged = bytes;
  damaged.replace(4096, 4096, std::string(4096, '\xee'));
  EXPECT_EQ(check(damaged, CheckDepth::kHeader), "");  // not checked at this depth
  EXPECT_NE(check(bytes.substr(0, bytes.size() - 1), CheckDepth::kHeader), "");
  EXPECT_NE(check("x" + bytes.substr(1), CheckDepth::kHeader), "");
  EXPECT_NE(check("", CheckDepth::kHeader), "");
}

TEST_F(FileCheckTest, DamageIsFoundAndToldInOneLine) {
  std::string bytes = database("PRAGMA page_size=512;" + kTables);
  std::string damaged = bytes;
  damaged.replace(512 * 10, 512, std::string(512, '\xee'));
  EXPECT_NE(check(damaged), "");
  EXPECT_NE(check(damaged, CheckDepth::kPages), "");
  // An invalid schema.
  damaged = bytes;
  damaged.replace(damaged.find("CREATE VIEW"), 6, "CRATES");
  EXPECT_TRUE(check(damaged).starts_with("malformed database schema (v)")) << check(damaged);
}

TEST_F(FileCheckTest, AnIndexThatDoesNotFitItsTableIsFound) {
  std::string bytes = database(
      "CREATE TABLE t(a, b); CREATE INDEX i ON t(b);"
      "INSERT INTO t VALUES(1, 'some text'),(2, 'other text')");
  const std::size_t in_index = bytes.rfind("some text");
  ASSERT_GT(in_index, 8192U);
  bytes.replace(in_index, 4, "sane");
  EXPECT_EQ(check(bytes), "row 1 missing from index i");
  EXPECT_EQ(check(bytes, CheckDepth::kPages), "");
}

TEST_F(FileCheckTest, FullTextIndexIsCheckedWithoutItsContentTable) {
  for (const char* module : {"fts4(content=t, notindexed=b)", "fts5(a, content=t)"}) {
    const std::string indexed = "CREATE TABLE t(a, b); CREATE VIRTUAL TABLE f USING "s + module +
                                "; INSERT INTO f(rowid, a) VALUES(1, 'word');";
    for (const char* change : {"", "INSERT INTO t VALUES('other', 2)", "DROP TABLE t",
                               "ALTER TABLE t DROP b", "DROP TABLE t; CREATE VIEW t AS SELECT 1, 2",
                               "DROP TABLE t; CREATE VIEW t AS SELECT * FROM f",
                               "ALTER TABLE t ADD docid", "ALTER TABLE f RENAME TO a"}) {
      EXPECT_EQ(check(database(indexed + change)), "") << module << change;
    }
    // The term gets a length beyond its page.
    std::string bytes = database(indexed);
    const std::size_t term = bytes.rfind("word");
    bytes.replace(term - 2, 2, "\0\x7f"s);
    EXPECT_NE(check(bytes), "") << module;
  }
  EXPECT_EQ(check(database("CREATE VIRTUAL TABLE f USING fts4(compress=zip, uncompress=unzip)")),
            "");
}

TEST_F(FileCheckTest, ShadowTableThatComputesIsRefused) {
  for (const auto& [module, shadow] : {std::pair("fts5(a)", "f_config"),
                                       {"rtree(id, a, b)", "f_node"},
                                       {"rtree(id, a, b)", "f_parent"}}) {
    for (const std::string& replacement : {""s, "CREATE VIEW "s + shadow + " AS SELECT 1",
                                           "CREATE TABLE "s + shadow + "(k, v AS (4))"}) {
      // The check of the other tables must not clear the error.
      const std::string sql =
          "CREATE VIRTUAL TABLE e USING fts5(a); CREATE VIRTUAL TABLE f USING "s + module +
          "; CREATE VIRTUAL TABLE g USING fts5(a); DROP TABLE " + shadow + ";" + replacement;
      EXPECT_EQ(check(database(sql)),
                shadow + " must be an ordinary table without generated columns"s);
    }
  }
  EXPECT_EQ(check(database("CREATE VIEW f_content AS SELECT 1 AS a;"
                           "CREATE VIRTUAL TABLE f USING fts5(a, content=f_content)")),
            "");
}

TEST_F(FileCheckTest, MalformedTriggerIsRefused) {
  std::string bytes =
      database("CREATE TABLE t(a); CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END");
  EXPECT_EQ(check(bytes), "");
  bytes.replace(bytes.find("SELECT"), 3, "REF");
  EXPECT_TRUE(check(bytes).starts_with("malformed database schema (g)"));
}

TEST_F(FileCheckTest, SchemaRowThatDropWouldMissIsRefused) {
  const auto error_after = [this](const std::string& edit) {
    return check(database(kTables + "PRAGMA writable_schema=ON; UPDATE sqlite_schema SET " + edit));
  };
  EXPECT_EQ(error_after("sql = lower(sql), name = upper(name), tbl_name = upper(tbl_name)"), "");
  for (const char* edit :
       {"type = upper(type)", "type = CAST(type AS BLOB)", "name = CAST(name AS BLOB)",
        "tbl_name = CAST(tbl_name AS BLOB)", "name = name || char(0, 65)",
        "rootpage = CAST(rootpage AS BLOB)", "tbl_name = 'w' WHERE sql IS NULL",
        "type = 'trigger' WHERE sql IS NULL"}) {
    EXPECT_TRUE(error_after(edit).starts_with("malformed database schema (")) << edit;
  }
}

TEST_F(FileCheckTest, DuplicateRowOfTheSchemaIsRefused) {
  const std::string trigger = "CREATE TRIGGER v DELETE ON t BEGIN SELECT 1; END;";
  EXPECT_EQ(check(database(kTables + trigger + "CREATE TABLE Ä(a); CREATE TABLE ä(a)")), "");
  EXPECT_EQ(check(database(kTables + R"(PRAGMA writable_schema=ON; INSERT INTO sqlite_schema
                       VALUES('view', 'v', 'v', 0, 'CREATE VIEW IF NOT EXISTS v AS SELECT 1'))")),
            "malformed database schema (v) - defined twice");
}

TEST_F(FileCheckTest, SqlitesOwnTablesMustHaveTheirUsualForm) {
  const auto error_with = [this](const std::string& definition) {
    return check(database("CREATE TABLE t(a); PRAGMA writable_schema=ON; CREATE " + definition));
  };
  EXPECT_EQ(error_with(R"(TABLE "sqlite_sequence" ("name" TEXT, "seq" INT))"), "");
  for (const char* definition :
       {"TABLE sqlite_stat1(tbl PRIMARY KEY, idx, stat) WITHOUT ROWID",
        "TABLE sqlite_stat1(tbl, idx UNIQUE, stat)",
        "TABLE sqlite_stat1(tbl INTEGER PRIMARY KEY, idx, stat)",
        "TABLE sqlite_stat1(tbl, idx, stat AS (1))", "VIEW sqlite_stat4 AS SELECT 1",
        "VIEW sqlite_sequence AS SELECT 1", "INDEX sqlite_sequence ON t(a)",
        "TABLE sqlite_Sequence(name, seq)", "VIEW sqlite_stat2 AS SELECT 1"}) {
    EXPECT_TRUE(error_with(definition).ends_with("not as SQLite creates it")) << definition;
  }
  EXPECT_EQ(error_with("TABLE sqlite_tool_settings(a UNIQUE)"), "");
  for (const char* definition :
       {"INDEX sqlite_autoindex_u_1 ON t(a)", "VIEW SQLite_temp_master AS SELECT 1"}) {
    EXPECT_TRUE(error_with(definition).ends_with("its name is reserved")) << definition;
  }
}

TEST_F(FileCheckTest, OtherFilesBesideItAreLeftAlone) {
  const std::string bytes = database("PRAGMA journal_mode=WAL;" + kTables);
  write(bytes);
  for (const char* suffix : {"-wal", "-shm", "-journal"}) {
    std::ofstream(path_ + suffix) << "not of this file";
  }
  EXPECT_EQ(check_file(posix_file_system(), path_).text(), "");
  for (const char* suffix : {"-wal", "-shm", "-journal"}) {
    std::stringstream after;
    after << std::ifstream(path_ + suffix).rdbuf();
    EXPECT_EQ(after.str(), "not of this file") << suffix;
  }
}

TEST_F(FileCheckTest, ReadOnlyFileIsChecked) {
  write(database("PRAGMA journal_mode=WAL;" + kTables));
  std::filesystem::permissions(path_, std::filesystem::perms::owner_read);
  std::filesystem::permissions(folder_, std::filesystem::perms::owner_write,
                               std::filesystem::perm_options::remove);
  EXPECT_EQ(check_file(posix_file_system(), path_).text(), "");
  std::filesystem::permissions(folder_, std::filesystem::perms::owner_write,
                               std::filesystem::perm_options::add);
}

TEST_F(FileCheckTest, UnreadableFileIsNotReportedAsInvalid) {
  const Status missing = check_file(posix_file_system(), path_);
  EXPECT_EQ(missing.code(), Code::kFailed);
  EXPECT_NE(missing.text().find("no such file or directory"), std::string::npos) << missing.text();
  const Status directory = check_file(posix_file_system(), folder_);
  EXPECT_EQ(directory.code(), Code::kFailed);
  EXPECT_NE(directory.text().find("is a directory"), std::string::npos) << directory.text();
}

TEST_F(FileCheckTest, ARelativePathIsFineToo) {
  write(database(kTables));
  const std::string path = std::filesystem::relative(path_);
  ASSERT_FALSE(path.starts_with('/'));
  EXPECT_EQ(check_file(posix_file_system(), path).text(), "");
}

TEST_F(FileCheckTest, OtherFileSystemIsSupported) {
  SimFileSystem files;
  const SimVfs vfs(files);
  const auto check_there = [&](const std::string& bytes) {
    EXPECT_TRUE(files.make_directories("/a b").ok());
    auto file = files.open("/a b/db", FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, bytes).ok());
    return check_file(files, "/a b/db", CheckDepth::kIndexes, vfs.name());
  };
  const std::string bytes = database("PRAGMA page_size=512; PRAGMA journal_mode=WAL;" + kTables);
  EXPECT_EQ(check_there(bytes).text(), "");
  EXPECT_EQ(check_there(std::string(bytes).replace(5120, 512, 512, '\xee')).code(), Code::kInvalid);
  EXPECT_EQ(files.list("/a b").value(), std::vector<std::string>{"db"});
}

TEST_F(FileCheckTest, TheSchemaOfAStrangerRunsNothing) {
  // A column must not use functions that have side effects or are missing.
  const std::string bytes = database(
      "CREATE TABLE t(a, b AS (abs(a)) NOT NULL);"
      "CREATE INDEX i ON t(upper(a)); INSERT INTO t VALUES(1)");
  EXPECT_EQ(check(bytes), "");
  std::string changed = bytes;
  changed.replace(changed.find("abs(a)"), 3, "odd");
  EXPECT_EQ(check(changed), "unknown function: odd()");
  // CHECK constraints are not evaluated either.
  EXPECT_EQ(check(database("PRAGMA ignore_check_constraints=ON; CREATE TABLE t(a CHECK(a > 5));"
                           "INSERT INTO t VALUES(1)")),
            "");
}

TEST_F(FileCheckTest, IndexWithUnknownFunctionOrCollationLeavesOthersChecked) {
  for (const std::string key : {"(rtrim(a))", "(a COLLATE rtrim)", "(a) WHERE rtrim(a) > ''"}) {
    std::string bytes = database(
        "CREATE TABLE t(a, b); INSERT INTO t VALUES('x', 'first'), ('y', 'second');"
        "CREATE INDEX known ON t(b); CREATE UNIQUE INDEX odd ON t" +
        key);
    for (auto at = bytes.find("rtrim"); at != std::string::npos; at = bytes.find("rtrim"))
      bytes[at] = 'x';
    EXPECT_EQ(check(bytes), "") << key;
    bytes[bytes.find("second")] = 'S';
    EXPECT_EQ(check(bytes), "row 2 missing from index known") << key;
  }
}

TEST_F(FileCheckTest, AcceptedFileCanBeRead) {
  const std::uint64_t seed = seeds(1).front();
  SCOPED_TRACE(fmt::format("seed {}", seed));
  Random random(seed);
  const std::string originals[] = {
      database("PRAGMA page_size=512; PRAGMA journal_mode=WAL;" + kTables),
      database("PRAGMA auto_vacuum=FULL; PRAGMA page_size=1024;" + kTables)};
  int taken = 0;
  constexpr int kTries = 800;
  for (int i = 0; i < kTries && !HasFailure(); i++) {
    std::string bytes = originals[i % 2];
    for (std::uint64_t flips = 1 + random.below(3); flips > 0; flips--) {
      // Most errors are possible in the first page, with the header and the schema.
      const std::size_t at = random.below(random.chance(0.4) ? 512 : bytes.size());
      bytes[at] = static_cast<char>(random.chance(0.5) ? bytes[at] ^ (1 << random.below(8))
                                                       : random.next());
    }
    const CheckDepth depth = random.chance(0.7) ? CheckDepth::kIndexes : CheckDepth::kPages;
    if (check(bytes, depth).empty()) {
      taken++;
      SCOPED_TRACE(fmt::format("try {}", i));
      read_all();
      for (const char* suffix : {"-wal", "-shm"}) std::filesystem::remove(path_ + suffix);
    }
  }
  EXPECT_GT(taken, 0);
  EXPECT_LT(taken, kTries);
}

}  // namespace
}  // namespace rqlite::sqlite

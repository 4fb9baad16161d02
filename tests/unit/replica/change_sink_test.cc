#include "storage/replica/change_sink.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>

#include "fakes/machine_fixture.h"
#include "fakes/random_statements.h"
#include "fakes/seeds.h"

namespace rqlite::replica {
namespace {

class ChangesByEntry final : public ChangeSink {
 public:
  Status add(const std::vector<EntryChanges>& changes, raft::Index through) override {
    for (const EntryChanges& each : changes) {
      EXPECT_TRUE(by_index.emplace(each.index, each.rows).second);
    }
    EXPECT_GE(through, last);
    last = through;
    return {};
  }
  Status sync() override { return {}; }
  Status skip(raft::Index) override { return {}; }

  std::map<raft::Index, Bytes> by_index;
  raft::Index last;
};

constexpr std::array<std::string_view, 6> kKeptTables{"t", "parent", "child", "x", "y", "pairs"};

// Builds tables from changes alone, and compares them with the real ones.
class Shadow {
 public:
  Shadow(const std::string& path, const char* vfs) {
    EXPECT_EQ(sqlite3_open_v2(path.c_str(), &database_, SQLITE_OPEN_READONLY, vfs), SQLITE_OK);
    sqlite3_db_config(database_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    run("CREATE TEMP TABLE shadow(tbl, id, row, PRIMARY KEY(tbl, id))");
  }
  ~Shadow() { sqlite3_close(database_); }
  Shadow(const Shadow&) = delete;

  void apply(const Bytes& rows) {
    const std::string text = "'[" + quoted(rows) + "]'";
    const std::string count = value("SELECT json_array_length(" + text + ")");
    for (int i = 0; i < std::stoi(count); i++) {
      const auto field = [&](const char* name) {
        return "json_extract(" + text + ",'$[" + std::to_string(i) + "]." + name + "')";
      };
      const std::string table = field("table");
      // Others are dropped and made again, or have no rowid.
      if (std::ranges::find(kKeptTables, value("SELECT " + table)) == kKeptTables.end()) continue;
      if (value("SELECT " + field("op")) != "INSERT") {
        run("DELETE FROM shadow WHERE tbl = " + table + " AND id = ifnull(" + field("old_row_id") +
            ", 0)");
        EXPECT_EQ(sqlite3_changes(database_), 1) << rows;
      }
      if (value("SELECT " + field("op")) != "DELETE") {
        run("INSERT INTO shadow VALUES(" + table + ", ifnull(" + field("new_row_id") + ", 0), " +
            field("after") + ")");
      }
    }
  }

  // How many rows of a real table differ.
  int difference(std::string_view name) {
    const std::string table(name);
    const std::string same = value(
        "SELECT group_concat('(typeof(r.\"' || name || '\") = ''blob'' OR r.\"' || name || "
        "'\" IS json_extract(s.row, ''$.' || name || '''))', ' AND ') FROM pragma_table_info('" +
        table + "')");
    const std::string real = value("SELECT count(*) FROM \"" + table + "\"");
    const std::string shadow = value("SELECT count(*) FROM shadow WHERE tbl = '" + table + "'");
    const std::string equal = value("SELECT count(*) FROM \"" + table + "\" r JOIN shadow s ON " +
                                    "s.tbl = '" + table + "' AND s.id = r.rowid WHERE " + same);
    return std::stoi(real) - std::stoi(equal) + std::abs(std::stoi(shadow) - std::stoi(real));
  }

 private:
  static std::string quoted(const Bytes& text) {
    std::string quoted;
    for (const char c : text) quoted.append(c == '\'' ? 2 : 1, c);
    return quoted;
  }
  void run(const std::string& sql) {
    EXPECT_EQ(sqlite3_exec(database_, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK)
        << sqlite3_errmsg(database_) << ": " << sql;
  }
  std::string value(const std::string& sql) {
    std::string found;
    EXPECT_EQ(sqlite3_exec(
                  database_, sql.c_str(),
                  [](void* to, int, char** values, char**) {
                    *static_cast<std::string*>(to) = values[0] == nullptr ? "" : values[0];
                    return 0;
                  },
                  &found, nullptr),
              SQLITE_OK)
        << sqlite3_errmsg(database_) << ": " << sql;
    return found;
  }

  sqlite3* database_ = nullptr;
};

// Whatever fails or is rolled back, and however requests share transactions: each entry has exactly
// the changes that the database keeps.
// Notes for each entry which snapshot was the last when the sink first heard of it.
class SnapshotsBefore final : public ChangeSink {
 public:
  Status add(const std::vector<EntryChanges>&, raft::Index through) override {
    before.emplace(through.value(), machine->snapshotter().last().index.value());
    return {};
  }
  Status sync() override { return {}; }
  Status skip(raft::Index) override { return {}; }

  MachineOnDisk* machine = nullptr;
  std::map<std::uint64_t, std::uint64_t> before;
};

// Otherwise, a member that crashes in between would ask the others for changes of this entry, which
// has none.
TEST(ChangeSinkTest, HearsOfALoadedDatabaseBeforeItsSnapshot) {
  SimFileSystem files;
  SnapshotsBefore sink;
  MachineOnDisk machine(files, {.changes = &sink});
  sink.machine = &machine;
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply(replacement_by("CREATE TABLE t(x)")).ok());
  const std::uint64_t load = machine.snapshotter().last().index.value();
  ASSERT_TRUE(sink.before.contains(load));
  EXPECT_LT(sink.before.at(load), load);
}

// Fails if an entry is reported as complete before its last part.
class PartsInOrder final : public ChangeSink {
 public:
  Status add(const std::vector<EntryChanges>& changes, raft::Index through) override {
    for (const EntryChanges& each : changes) {
      EXPECT_GT(each.index, complete);
      parts++;
    }
    complete = through;
    return {};
  }
  Status sync() override { return {}; }
  Status skip(raft::Index) override { return {}; }

  raft::Index complete;
  int parts = 0;
};

// Otherwise, this member might tell the leader that the entry has no more rows.
TEST(ChangeSinkTest, EntryIsCompleteOnlyWithItsLastPart) {
  SimFileSystem files;
  PartsInOrder sink;
  MachineOnDisk machine(files, {.changes = &sink});
  ASSERT_TRUE(machine.open().ok());
  ASSERT_TRUE(machine.apply({{{"CREATE TABLE t(x)"}}}).ok());
  const std::vector<std::string> large(8, "INSERT INTO t VALUES(hex(zeroblob(300000)))");
  ASSERT_TRUE(machine.apply({{large}}).ok());
  EXPECT_GT(sink.parts, 2);
  EXPECT_EQ(sink.complete.value(), machine.index() + 1);
}

TEST(ChangeSinkTest, ChangesAreWhatTheDatabaseKeeps) {
  for (const std::uint64_t seed : seeds(20)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomStatements statements(seed + 5000);
    std::vector<TestEntry> entries = {RandomStatements::schema()};
    for (int i = 0; i < 40; i++) entries.push_back(statements.entry());

    ChangesByEntry of_lone;
    ChangesByEntry of_group;
    SimFileSystem lone_files;
    SimFileSystem group_files;
    const bool foreign_keys = seed % 2 == 0;
    MachineOnDisk lone(lone_files,
                       {.foreign_keys = foreign_keys, .group_max = 0, .changes = &of_lone});
    MachineOnDisk group(group_files, {.foreign_keys = foreign_keys, .changes = &of_group});
    ASSERT_TRUE(lone.open().ok());
    ASSERT_TRUE(group.open().ok());
    ASSERT_TRUE(group.apply_batch(entries).ok());
    for (const TestEntry& entry : entries) ASSERT_TRUE(lone.apply(entry).ok());
    ASSERT_EQ(of_group.by_index, of_lone.by_index);
    EXPECT_EQ(of_group.last.value(), group.index() + 1);

    Shadow shadow(group.paths().main(), group.vfs_name());
    for (const auto& [index, rows] : of_group.by_index) shadow.apply(rows);
    // VACUUM may change the other tables' rowids.
    for (const std::string_view table : kKeptTables) {
      EXPECT_EQ(shadow.difference(table), 0) << table;
    }
  }
}

}  // namespace
}  // namespace rqlite::replica

#include "services/undo/reused_ids.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

const std::string kFamily =
    "CREATE TABLE p (id INTEGER PRIMARY KEY, name UNIQUE, city);"
    "CREATE TABLE c (id INTEGER PRIMARY KEY, p REFERENCES p);"
    "INSERT INTO p VALUES (1, 'ann', 'rome'), (2, 'bob', 'oslo');"
    "INSERT INTO c VALUES (10, 1), (20, 2);";
const std::string kOtherParent = "c id=20: another row of p has the key of its parent";
const std::string kDoubtfulParent =
    "c id=20: its parent in p has changed, and history cannot tell whether it is the same row";
const std::string kReusesId = "DELETE FROM p WHERE id = 2; INSERT INTO p (name) VALUES ('eve')";

std::string rebuild(std::string_view select) {
  return fmt::format(
      "CREATE TABLE n (id INTEGER PRIMARY KEY, name UNIQUE, city); INSERT INTO n {};"
      "DROP TABLE p; ALTER TABLE n RENAME TO p",
      select);
}

TEST(ReusedIdsTest, ChildDoesNotJoinAnotherRowWithItsParentsId) {
  for (const std::string& later : Script{
           kReusesId,
           "DELETE FROM p WHERE id = 2; INSERT INTO p VALUES (NULL, 'bob', 'oslo')",
           "UPDATE p SET id = 9 WHERE id = 2; INSERT INTO p (id) VALUES (2)",
           "INSERT INTO p (id) VALUES (3); UPDATE OR REPLACE p SET id = 2 WHERE id = 3",
           "INSERT INTO p (id) VALUES (3); UPDATE p SET oid = -oid WHERE id > 1;"
           "UPDATE p SET oid = 5 + oid WHERE id < 0",
           "REPLACE INTO p VALUES (0, 'bob', 'oslo'), (2, 'eve', 'bern')",
           "CREATE TRIGGER x AFTER DELETE ON p BEGIN INSERT INTO p (id) VALUES (old.id); END;"
           "DELETE FROM p WHERE id = 2",
       }) {
    Timeline db(kFamily, {"DELETE FROM c"});
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), kOtherParent) << later;
    EXPECT_EQ(db.rows("SELECT * FROM c"), "10,1") << later;
  }
}

TEST(ReusedIdsTest, ParentThatKeepsItsIdIsTheSameRow) {
  for (const std::string& later : Script{
           "UPDATE p SET id = 2, name = 'rob' WHERE id = 2",
           "REPLACE INTO p VALUES (2, 'rob', 'bern')",
           "INSERT INTO p VALUES (2, 'rob', 'bern') ON CONFLICT DO UPDATE SET name = 'rob'",
           "INSERT INTO p (id) VALUES (3); DELETE FROM p WHERE id = 3; INSERT INTO p (id) VALUES "
           "(3)",
           "ALTER TABLE p DROP city; VACUUM; UPDATE p SET name = upper(name)",
           rebuild("SELECT * FROM p"),
       }) {
    Timeline db(kFamily, {"DELETE FROM c"});
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), "") << later;
  }
}

TEST(ReusedIdsTest, LaterRowIsNeitherRevertedNorRemovedEvenWithEqualValues) {
  Timeline db(kFamily,
              {"UPDATE p SET city = NULL WHERE id = 2; INSERT INTO p (name) VALUES ('cy')"}, false);
  db.later("DELETE FROM p WHERE id > 1; INSERT INTO p (name) VALUES ('bob'), ('cy')");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "p id=2: a later row has this key\np id=3: a later row has this key");
  EXPECT_EQ(content_of(db.now()), content_of(db.after()));
}

TEST(ReusedIdsTest, LaterChildKeepsItsParentIfTheWriteHasSwappedIds) {
  Timeline db(kFamily, {"DELETE FROM c; UPDATE p SET id = -id; UPDATE p SET id = 3 + id"});
  db.later("INSERT INTO c VALUES (30, 1)");
  EXPECT_NE(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT c.id, name FROM c JOIN p ON p.id = p"), "30,bob");
}

TEST(ReusedIdsTest, ChildAloneDoesNotJoinTheRowToWhichTheWriteGaveTheId) {
  for (const auto& [write, conflict] :
       {std::pair(kReusesId, kOtherParent),
        std::pair(rebuild("SELECT id, replace(name, 'bob', 'eve'), city FROM p"),
                  kDoubtfulParent)}) {
    Timeline db(kFamily, {"DELETE FROM c;" + write});
    EXPECT_EQ(db.undo_and_list_conflicts({{"c"}}), conflict);
  }
}

TEST(ReusedIdsTest, ParentThatAnUndoHasRestoredIsTheSameRow) {
  Timeline in_parts(kFamily, {"DELETE FROM c; DELETE FROM p"});
  EXPECT_EQ(in_parts.undo_and_list_conflicts({{"p"}}), "");
  in_parts.later("UPDATE p SET city = 'bern'");
  EXPECT_EQ(in_parts.undo_and_list_conflicts({{"c"}}), "");

  for (const bool was_reused : {false, true}) {
    Timeline db(kFamily, {"DELETE FROM c"});
    if (was_reused) db.later(kReusesId);
    const std::uint64_t deletion = db.later("DELETE FROM p WHERE id = 2");
    db.later("INSERT INTO p (id) VALUES (2); DELETE FROM p WHERE id = 2");
    db.later("INSERT INTO p (id, name) VALUES (2, 'restored')", deletion);
    EXPECT_EQ(db.undo_and_list_conflicts(), was_reused ? kOtherParent : "");
  }
}

TEST(ReusedIdsTest, ChangedParentIsConflictWhereHistoryLacksTheIds) {
  Timeline gap(kFamily, {"DELETE FROM c"});
  gap.later_in_gap(kReusesId);
  EXPECT_EQ(gap.undo_and_list_conflicts(), kDoubtfulParent);
  EXPECT_THAT(gap.report.warnings, testing::Contains(testing::HasSubstr("a load or a gap")));

  for (const std::string& later : Script{
           rebuild("SELECT id, replace(name, 'bob', 'eve'), city FROM p"),
           fmt::format("WITH i(n) AS (VALUES (10) UNION ALL SELECT n + 2 FROM i LIMIT {}) "
                       "INSERT INTO p (id) SELECT n FROM i; UPDATE p SET city = 1 WHERE id = 2",
                       sqlite::TakenIds::kRunsMax + 1),
       }) {
    Timeline db(kFamily, {"DELETE FROM c"});
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), kDoubtfulParent) << later;
  }
}

TEST(ReusedIdsTest, ChangedRowIsConflictWhereHistoryLacksTheIds) {
  Timeline db(kFamily, {"UPDATE p SET city = NULL"}, false);
  db.later_in_gap(kReusesId);
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "p id=2: the row has changed, and history cannot tell whether it is the same one");
}

TEST(ReusedIdsTest, SeesIdThatIsReusedDuringTheUndo) {
  for (const std::int64_t skip : {0, 1}) {
    for (const std::size_t batch_bytes : {1, 1 << 20}) {
      Timeline db(kFamily, {"DELETE FROM c"});
      db.before_hold = [&db] {
        db.later(kReusesId);
        return Status();
      };
      const auto outcome = db.undo({.skip = skip, .batch_bytes = batch_bytes});
      EXPECT_EQ(outcome.status().text(),
                skip == 1 ? "" : "there are new conflicts, or more than skip allows");
      EXPECT_EQ(db.rows("SELECT * FROM c"), skip == 1 ? "10,1" : "");
      EXPECT_FALSE(db.holds_writes);
    }
  }
}

TEST(ReusedIdsTest, ChangesNothingAndReleasesWritesIfTheHoldFails) {
  Timeline db(kFamily, {"DELETE FROM c"});
  db.before_hold = [] { return Status(Code::kUnavailable, "too slow"); };
  EXPECT_EQ(db.undo({.batch_bytes = 1}).status().text(), "too slow");
  EXPECT_FALSE(db.holds_writes);
  EXPECT_EQ(content_of(db.now()), content_of(db.after()));
}

}  // namespace
}  // namespace rqlite::undo

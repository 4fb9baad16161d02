#include "services/undo/identity/reused_ids.h"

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
           ("INSERT INTO p (id) VALUES (3); UPDATE p SET oid = -oid WHERE id > 1;"
            "UPDATE p SET oid = 5 + oid WHERE id < 0"),
           "REPLACE INTO p VALUES (0, 'bob', 'oslo'), (2, 'eve', 'bern')",
           ("CREATE TRIGGER x AFTER DELETE ON p BEGIN INSERT INTO p (id) VALUES (old.id); END;"
            "DELETE FROM p WHERE id = 2"),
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
           ("INSERT INTO p (id) VALUES (3); DELETE FROM p WHERE id = 3;"
            "INSERT INTO p (id) VALUES (3)"),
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

TEST(ReusedIdsTest, LateConflictCountsEvenIfItEndsThatOfThePreview) {
  Timeline db(kFamily, {"DELETE FROM c"});
  db.later("DELETE FROM p WHERE id = 2");
  db.before_hold = [&db] {
    db.later("INSERT INTO p (name) VALUES ('eve')");
    return Status();
  };
  EXPECT_EQ(db.undo({.skip = 1})->skipped, 1);
  EXPECT_EQ(db.rows("SELECT * FROM c"), "10,1");
}

TEST(ReusedIdsTest, ChecksOfOtherKeysAndOfOrphansSeeWritesDuringTheUndo) {
  const std::string setup =
      "CREATE TABLE p (k PRIMARY KEY, mail UNIQUE); CREATE TABLE c (k PRIMARY KEY, p REFERENCES p "
      "(mail), note); INSERT INTO p VALUES ('ann', 'a'), ('bob', 'b');"
      "INSERT INTO c VALUES (1, 'a', 'child'), (2, 'x', 'orphan')";
  for (const auto& each :
       {std::pair("DELETE FROM c", "UPDATE p SET mail = iif(k = 'ann', 'z', 'a')"),
        std::pair("INSERT INTO p VALUES ('eve', 'x')", "REPLACE INTO c VALUES (2, 'x', 'new')")}) {
    Timeline db(setup, {each.first}, false);
    db.before_hold = [&] {
      db.later(each.second);
      return Status();
    };
    EXPECT_EQ(db.undo().status().text(), "there are new conflicts, or more than skip allows")
        << each.first;
  }
}

TEST(ReusedIdsTest, UndoTakesTheIdThatItGivesBack) {
  Timeline db(kFamily, {kReusesId}, false);
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.ids_taken_last("p"), (std::vector<sqlite::IdRun>{{2, 2}}));
}

TEST(ReusedIdsTest, EqualRowToWhichTheWriteGaveTheIdIsAnotherRow) {
  Timeline db(kFamily, {"DELETE FROM c WHERE p = 2; DELETE FROM p WHERE id = 2;"
                        "INSERT INTO p VALUES (NULL, 'bob', 'oslo')"});
  db.later("INSERT INTO c VALUES (30, 2)");
  EXPECT_NE(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT id FROM c WHERE p = 2"), "30");
}

TEST(ReusedIdsTest, RenamedColumnsDoNotHideAnotherParent) {
  Timeline rebuilt(kFamily, {"DELETE FROM c WHERE p = 2"}, false);
  rebuilt.later(
      "CREATE TABLE n (id INTEGER PRIMARY KEY, label); INSERT INTO n SELECT 3 - id, name FROM p;"
      "DROP TABLE p; ALTER TABLE n RENAME TO p");
  EXPECT_EQ(rebuilt.undo_and_list_conflicts(), kDoubtfulParent);
}

TEST(ReusedIdsTest, FollowsIdsInsideLargerKeys) {
  const std::string setup =
      "CREATE TABLE p (id INTEGER PRIMARY KEY, tenant, UNIQUE (tenant, id));"
      "CREATE TABLE c (tenant, p, FOREIGN KEY (tenant, p) REFERENCES p (tenant, id));"
      "CREATE TABLE m (p REFERENCES p ON DELETE CASCADE, team, role, PRIMARY KEY (p, team));"
      "CREATE TABLE g (p, team, FOREIGN KEY (p, team) REFERENCES m ON DELETE CASCADE);"
      "INSERT INTO p VALUES (1, 't'); INSERT INTO m VALUES (1, 'red', 'admin');";
  for (const auto& [rows, write] :
       {std::pair("", "UPDATE m SET role = 'guest'"),
        std::pair("DELETE FROM m", "INSERT INTO m VALUES (1, 'red', 'guest')"),
        std::pair("INSERT INTO c VALUES ('t', 1)", "DELETE FROM c"),
        std::pair("INSERT INTO g VALUES (1, 'red')", "DELETE FROM g")}) {
    Timeline db(setup + rows, {write});
    db.later(
        "DELETE FROM p; INSERT INTO p (tenant) VALUES ('t'); INSERT INTO m VALUES (1, 'red', "
        "'guest')");
    const std::string content = content_of(db.now());
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr(" row of p")) << write;
    EXPECT_EQ(content_of(db.now()), content) << write;
  }
}

const std::string kTeams =
    "CREATE TABLE p (id INTEGER PRIMARY KEY, name);"
    "CREATE TABLE m (p REFERENCES p ON DELETE CASCADE, team, role, PRIMARY KEY (p, team));"
    "CREATE TABLE g (p, team, FOREIGN KEY (p, team) REFERENCES m ON DELETE CASCADE);"
    "INSERT INTO p VALUES (1, 'ann'); INSERT INTO m VALUES (1, 'red', 'admin');"
    "INSERT INTO g VALUES (1, 'red');";

std::string replaces_ann(std::string_view table, std::string_view role) {
  return fmt::format(
      "DELETE FROM {0}; INSERT INTO {0} (name) VALUES ('bob'); INSERT INTO m VALUES (1, 'red', "
      "'{1}')",
      table, role);
}

TEST(ReusedIdsTest, JoinRowIsUndoneOnlyWithTheParentThatTheWriteHasReplaced) {
  for (const char* role : {"guest", "admin"}) {
    for (const Names& tables : {Names{}, Names{"m", "g"}, Names{"p"}}) {
      Timeline db(kTeams, {replaces_ann("p", role)});
      if (tables.empty()) db.later("UPDATE p SET name = 'rob'");
      const std::string content = content_of(db.now());
      EXPECT_NE(db.undo_and_list_conflicts({tables}), "");
      EXPECT_EQ(content_of(db.now()), content) << role << tables.size();
    }
  }
}

TEST(ReusedIdsTest, GrandchildIsRestoredOnlyWithTheHolderOfItsId) {
  Timeline left_out(kTeams, {replaces_ann("p", "guest")});
  EXPECT_NE(left_out.undo_and_list_conflicts({{"p", "g"}}), "");
  EXPECT_EQ(content_of(left_out.now()), content_of(left_out.after()));

  Timeline free_again(kTeams, {"DELETE FROM p"});
  free_again.later("INSERT INTO p (name) VALUES ('bob'); DELETE FROM p");
  EXPECT_EQ(free_again.undo_and_list_conflicts(), "");
}

TEST(ReusedIdsTest, ParentThatIsFoundByAUniqueValueMustBeTheSameRow) {
  const std::string setup =
      kFamily + "CREATE TABLE m (name REFERENCES p (name)); INSERT INTO m VALUES ('bob')";
  for (const char* rename : {"", "; ALTER TABLE p RENAME TO q"}) {
    Timeline db(setup, {"DELETE FROM m"}, false);
    db.later(
        fmt::format("DELETE FROM p WHERE id = 2; INSERT INTO p (name) VALUES ('bob'){}", rename));
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::StartsWith("m rowid=1: "));
  }
  Timeline db(setup, {"DELETE FROM m; DELETE FROM p WHERE id = 2"}, false);
  db.later("INSERT INTO p VALUES (NULL, 'bob', 'oslo')");
  EXPECT_THAT(db.undo_and_list_conflicts({{"m"}}),
              testing::StartsWith("m rowid=1: another row of"));
}

// The children in g find their parents by a unique value, without the id of p.
const std::string kUniqueParents =
    kFamily +
    "CREATE TABLE m (p REFERENCES p, team, code UNIQUE,"
    "PRIMARY KEY (p, team)); INSERT INTO m VALUES (2, 'red', 'bob');"
    "CREATE TABLE g (code REFERENCES {}); INSERT INTO g VALUES ('bob')";

TEST(ReusedIdsTest, IdOfAUniqueParentIsJudgedLikeThatOfADirectOne) {
  for (const char* parent : {"p (name)", "m (code)"}) {
    for (const std::string& event : Script{"SELECT 1", "gap", rebuild("SELECT * FROM p")}) {
      for (const bool reuses : {false, true}) {
        Timeline db(fmt::format(fmt::runtime(kUniqueParents), parent),
                    {"DELETE FROM g; DELETE FROM c"}, false);
        const std::string reuse =
            reuses ? "DELETE FROM p WHERE id = 2; INSERT INTO p (name) VALUES ('bob')" : "SELECT 1";
        event == "gap" ? db.later_in_gap(reuse) : (void)db.later(reuse + ";" + event);
        const std::string conflicts = db.undo_and_list_conflicts();
        EXPECT_EQ(db.rows("SELECT count(*) FROM g UNION ALL SELECT count(*) FROM c WHERE p = 2"),
                  reuses ? "0 0" : "1 1")
            << parent << ", " << event << ": " << conflicts;
      }
    }
  }
}

TEST(ReusedIdsTest, ChildOfAUniqueParentReturnsOnlyWithTheHolderOfItsId) {
  for (const char* parent : {"p (name)", "m (code)"}) {
    const std::string setup = fmt::format(fmt::runtime(kUniqueParents), parent) + ";DROP TABLE c";
    const Script write{
        "DELETE FROM g; DELETE FROM p WHERE id = 2; INSERT INTO p (name) VALUES ('bob')"};
    Timeline whole(setup, write, false);
    EXPECT_EQ(whole.undo_and_list_conflicts(), "") << parent;
    EXPECT_EQ(content_of(whole.now()), content_of(whole.before()));

    Timeline left_out(setup, write, false);
    EXPECT_THAT(left_out.undo_and_list_conflicts({{"g"}}), testing::StartsWith("g rowid=1: "));

    Timeline in_conflict(setup, write, false);
    in_conflict.later("UPDATE p SET city = 'bern'");
    EXPECT_THAT(in_conflict.undo_and_list_conflicts(), testing::HasSubstr("g rowid=1: "));
  }
}

TEST(ReusedIdsTest, KeepsALaterReferenceToAnotherRowWithTheSameId) {
  Timeline db(kFamily, {"UPDATE c SET p = 2"});
  db.later("UPDATE c SET p = NULL;" + kReusesId + "; UPDATE c SET p = 2");
  EXPECT_EQ(db.undo_and_list_conflicts(), "c id=10: it belongs to a later row of p");
}

TEST(ReusedIdsTest, OrphansStayApartFromOtherRowsWithTheirParentsId) {
  for (const bool is_undo : {false, true}) {
    Timeline db(kFamily + "DELETE FROM p WHERE id = 2", {"DELETE FROM c"}, false);
    db.later("INSERT INTO p (id) VALUES (2)",
             is_undo ? std::optional(Timeline::kWrite - 1) : std::nullopt);
    EXPECT_EQ(db.undo_and_list_conflicts(), is_undo ? "" : kOtherParent);
  }
  Timeline db(kFamily, {"DELETE FROM c WHERE p = 2; DELETE FROM p WHERE id = 2"}, false);
  db.later(
      "INSERT INTO p (id) VALUES (2); INSERT INTO c VALUES (30, 2); DELETE FROM p WHERE id = 2");
  EXPECT_THAT(db.undo_and_list_conflicts(),
              testing::StartsWith("p id=2: rows of c refer to a later row with its id"));
}

TEST(ReusedIdsTest, RestoredRowAdoptsOnlyItsOwnOrphansWhereHistoryLacksTheIds) {
  const std::string eve =
      "INSERT INTO p (id) VALUES (2); INSERT INTO c VALUES (30, 2); DELETE FROM p WHERE id = 2";
  for (const bool has_later_holder : {false, true}) {
    const std::string orphan = has_later_holder ? eve : "SELECT 1";
    Timeline rebuilt(kFamily, {"DELETE FROM p WHERE id = 2"}, false);
    rebuilt.later(rebuild("SELECT * FROM p"));
    if (has_later_holder) rebuilt.later_in_gap(eve);
    EXPECT_EQ(rebuilt.undo_and_list_conflicts(),
              has_later_holder ? "p id=2: rows of c may refer to a later row with its id" : "");

    Timeline dropped(kFamily, {"DROP TABLE p"}, false);
    dropped.later("CREATE TABLE p (id INTEGER PRIMARY KEY);" + orphan + "; DROP TABLE p");
    EXPECT_EQ(dropped.undo_and_list_conflicts(),
              has_later_holder ? "p id=2: rows of c refer to a later row with its id" : "");
  }
  Timeline db(kFamily, {"DROP TABLE p"}, false);
  db.later("INSERT INTO c VALUES (30, 2)");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

TEST(ReusedIdsTest, OrphanWithNullInItsKeyDoesNotStandForALaterChild) {
  for (const bool has_later_child : {false, true}) {
    Timeline db(
        "CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (id SERIAL PRIMARY KEY, p "
        "REFERENCES p); INSERT INTO c (p) VALUES (1)",
        {"INSERT INTO p VALUES (1)"}, false);
    if (has_later_child) db.later("DELETE FROM c; INSERT INTO c (p) VALUES (1)");
    EXPECT_EQ(db.undo_and_list_conflicts(), has_later_child ? "p id=1: rows of c refer to it" : "");
  }
}

TEST(ReusedIdsTest, OrphanStandsOnlyForTheSameChildWithTheSameForeignKey) {
  for (const char* later :
       {"DELETE FROM c; INSERT INTO c (p) VALUES (1)",
        ("CREATE TABLE n (id INTEGER PRIMARY KEY, p REFERENCES p (id)); INSERT INTO n VALUES (1, "
         "1);"
         "DROP TABLE c; ALTER TABLE n RENAME TO c"),
        ("DROP TABLE c; CREATE TABLE c (id INTEGER PRIMARY KEY, p REFERENCES p (id)) WITHOUT ROWID;"
         "INSERT INTO c VALUES (1, 1)"),
        ("DROP TABLE c; CREATE TABLE c (id INTEGER PRIMARY KEY, p REFERENCES p (no));"
         "INSERT INTO c VALUES (1, 1)")}) {
    Timeline db(
        "CREATE TABLE p (id INTEGER PRIMARY KEY, no UNIQUE);"
        "CREATE TABLE c (id INTEGER PRIMARY KEY, p REFERENCES p (id)); INSERT INTO c VALUES (1, 1)",
        {"INSERT INTO p VALUES (1, 1)"}, false);
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), "p id=1: rows of c refer to it") << later;
  }
}

TEST(ReusedIdsTest, EqualRowOfAJoinTableMayBeALaterOne) {
  for (const bool reuses : {false, true}) {
    Timeline db(
        "CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE a (id INTEGER PRIMARY KEY);"
        "CREATE TABLE c (a REFERENCES a, p REFERENCES p, PRIMARY KEY (a, p));"
        "INSERT INTO a VALUES (1); INSERT INTO c VALUES (1, 1)",
        {"INSERT INTO p VALUES (1)"}, false);
    if (reuses)
      db.later(
          "DELETE FROM c; DELETE FROM a; INSERT INTO a VALUES (1); INSERT INTO c VALUES (1, 1)");
    EXPECT_EQ(db.undo_and_list_conflicts(), reuses ? "p id=1: rows of c refer to it" : "");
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

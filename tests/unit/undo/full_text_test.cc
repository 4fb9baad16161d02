#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <array>
#include <string>

#include "common/base/random.h"
#include "fakes/seeds.h"
#include "services/undo/plan/trigger_text.h"
#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

TEST(TriggerTextTest, FindsTheTargetOfEachKindOfStatement) {
  for (const std::string each :
       {R"(INSERT OR IGNORE INTO "F" SELECT * FROM r)", "REPLACE INTO f VALUES ('into r')",
        "UPDATE OR FAIL f SET v = 1", "UPDATE f SET v = r", "DELETE FROM [f] WHERE v IN r"}) {
    const Object trigger{"trigger", "g", "t",
                         "CREATE TRIGGER g DELETE ON t BEGIN " + each + "; END"};
    EXPECT_EQ(TriggerText(trigger).only_for({"f"}), trigger.sql);
    EXPECT_EQ(TriggerText(trigger).only_for({"r"}), "");
  }
}

TEST(TriggerTextTest, KeepsOnlyTheStatementsForTheIndex) {
  const std::string head = "CREATE TRIGGER begin AFTER UPDATE OF begin ON t WHEN new.begin BEGIN";
  const Object trigger{"trigger", "begin", "t",
                       head +
                           " UPDATE t SET v = ';'; SELECT RAISE(IGNORE) WHERE new.v;"
                           " SELECT RAISE(ABORT, 'no'); DELETE FROM f; END"};
  EXPECT_EQ(TriggerText(trigger).event(), "update");
  EXPECT_EQ(TriggerText(trigger).only_for({"f"}),
            head + " SELECT RAISE(IGNORE) WHERE new.v; DELETE FROM f; END");
  EXPECT_EQ(TriggerText(trigger).only_for({"g"}), "");
}

// A table of posts, with an index `f` that its triggers maintain.
class RandomIndex {
 public:
  explicit RandomIndex(std::uint64_t seed, bool is_one_way = false) : random_(seed) {
    const std::string module = pick({"fts5", "fts5", "fts4"});
    const std::string content =
        pick({"", ", content=posts", module == "fts5" ? ", content=''" : ""});
    const std::string filter = pick({"1", "NOT {0}.is_draft"});
    // FTS4 reads the old text from the content.
    const std::string value = module == "fts4" && !content.empty()
                                  ? "{0}.body"
                                  : pick({"{0}.body", "substr({0}.body, 1, 3)"});
    const auto of = [](const std::string& text, const char* row) {
      return fmt::format(fmt::runtime(text), row);
    };
    const std::string remove =
        content.empty() || module == "fts4"
            ? "DELETE FROM f WHERE rowid = old.id AND " + of(filter, "old") + ";"
            : of("INSERT INTO f (f, rowid, body) SELECT 'delete', old.id, " + value + " WHERE " +
                     filter + ";",
                 "old");
    const std::string add =
        of("INSERT INTO f (rowid, body) SELECT new.id, " + value + " WHERE " + filter + ";", "new");
    const std::string log = pick({"", "INSERT INTO log (at) VALUES (1);"});
    setup = fmt::format(
        "CREATE TABLE posts (id INTEGER PRIMARY KEY, body, is_draft, views DEFAULT 0, slug {5});"
        "CREATE TABLE log (id INTEGER PRIMARY KEY AUTOINCREMENT, at);"
        "CREATE VIRTUAL TABLE f USING {0}(body{1});"
        "CREATE TRIGGER i AFTER INSERT ON posts BEGIN {2} {4} END;"
        "CREATE TRIGGER d BEFORE DELETE ON posts BEGIN {4} {3} END;"
        "CREATE TRIGGER u1 BEFORE UPDATE {6} ON posts {7} BEGIN {3} END;"
        "CREATE TRIGGER u2 AFTER UPDATE {6} ON posts {7} BEGIN {2} {4} END;",
        module, content, add, remove, log, pick({"", "UNIQUE"}), pick({"", "OF body, is_draft"}),
        is_one_way ? pick({"WHEN new.is_draft <= old.is_draft", "WHEN new.body > old.body"}) : "");
    for (int i = 0; i < 5; i++) setup += insert() + ";";
    terms_ = module == "fts5" ? "fts5vocab(main, f, instance)" : "fts4aux(main, f)";
  }

  Script statements(std::uint64_t count_max) {
    Script all(1 + random_.below(count_max));
    for (std::string& each : all) {
      const std::string where =
          pick({" WHERE id = ", " WHERE id >= "}) + std::to_string(1 + random_.below(6));
      const std::uint64_t kind = random_.below(7);
      each = kind == 0   ? insert()
             : kind == 1 ? "DELETE FROM posts" + where
             : kind == 2 ? "UPDATE posts SET is_draft = " + pick({"0", "1"}) + where
             : kind == 3 ? "UPDATE posts SET views = views + 1" + where
             : kind == 4 ? "UPDATE posts SET slug = -slug" + where
                         : "UPDATE posts SET body = " + text() + where;
    }
    return all;
  }

  std::string terms_in(sqlite::Connection& connection) const {
    EXPECT_EQ(connection.execute("CREATE VIRTUAL TABLE temp.terms USING " + terms_).text, "");
    return rows_of(connection, "SELECT * FROM terms");
  }

  std::string setup;

 private:
  std::string pick(std::initializer_list<const char*> choices) {
    return choices.begin()[random_.below(choices.size())];
  }
  std::string text() { return fmt::format("'w{} secret{}'", 10 + random_.below(90), ++texts_); }
  std::string insert() {
    const int id = ++ids_;
    return fmt::format("INSERT INTO posts (id, body, is_draft, slug) VALUES ({0}, {1}, {2}, {0})",
                       id, text(), random_.below(2));
  }

  Random random_;
  std::string terms_;
  int texts_ = 0;
  int ids_ = 0;
};

// SQL that gives the table the rows that it has in `db`, through its triggers.
std::string refill_of(Timeline& db) {
  return db.rows(
      "SELECT 'DELETE FROM posts;' || coalesce(group_concat(format("
      "'INSERT INTO posts VALUES (%d, %Q, %d, %d, %d);', id, body, is_draft, views, slug), ''), "
      "'') FROM posts");
}

TEST(FullTextTest, IndexHoldsWhatItsTriggersMakeOfTheRows) {
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomIndex random(seed);
    const Script write = random.statements(3);
    const Script later = seed % 4 == 0 ? Script() : random.statements(4);
    SCOPED_TRACE(fmt::format("seed {}\n{}\n{}\n{}", seed, random.setup, fmt::join(write, "; "),
                             fmt::join(later, "; ")));
    Timeline db(random.setup, write);
    for (const std::string& each : later) db.later(each);
    const Result<Undo::Outcome> outcome =
        db.undo({.selection = {.whole_rows = seed % 3 == 0}, .skip = 99});
    ASSERT_EQ(outcome.status().text(), "");
    ASSERT_TRUE(outcome->skipped == 0 || !later.empty());
    // Plain SQLite gets the same rows without any mistake, also if the undo has skipped some.
    const std::string rows = later.empty() ? rows_of(db.before(), "SELECT * FROM posts") : "";
    ASSERT_TRUE(!later.empty() || db.rows("SELECT * FROM posts") == rows);
    Timeline plain(random.setup, {refill_of(db)});
    ASSERT_EQ(random.terms_in(db.now()), random.terms_in(plain.now()));
  }
}

TEST(FullTextTest, IndexWithOneWayTriggersIsAsBeforeOrAConflict) {
  int undone = 0;
  for (const std::uint64_t seed : seeds(200)) {
    const CurrentSeed current(seed);
    RandomIndex random(seed, /*is_one_way=*/true);
    const Script write = random.statements(3);
    SCOPED_TRACE(fmt::format("seed {}\n{}\n{}", seed, random.setup, fmt::join(write, "; ")));
    Timeline db(random.setup, write, true, /*may_fail=*/true);
    const Result<Undo::Outcome> outcome = db.undo();
    if (!outcome.ok()) {
      ASSERT_THAT(random.setup, HasSubstr("content=")) << outcome.status().text();
      continue;
    }
    undone++;
    ASSERT_EQ(random.terms_in(db.now()), random.terms_in(db.before()));
  }
  EXPECT_GT(undone, 0);
}

TEST(FullTextTest, RowThatWasHiddenFromTheIndexStaysHidden) {
  Timeline db(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a); CREATE VIRTUAL TABLE f USING fts5(a);"
      "CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT INTO f (rowid, a) VALUES (new.id, new.a); "
      "END;"
      "CREATE TRIGGER d AFTER DELETE ON t BEGIN DELETE FROM f WHERE rowid = old.id; END;"
      "INSERT INTO t VALUES (1, 'word'), (2, 'secret'); DELETE FROM f WHERE rowid = 2",
      {"DELETE FROM t"});
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT a FROM f('word OR secret')"), "word");
}

TEST(FullTextTest, IndexThatChoosesItsRowidsFollowsItsTriggers) {
  const std::string add = "INSERT INTO f SELECT new.id, new.a WHERE NOT new.is_private;";
  Timeline db(
      "CREATE TABLE t (id TEXT PRIMARY KEY, a, is_private);"
      "CREATE VIRTUAL TABLE f USING fts5(id UNINDEXED, a);"
      "CREATE TRIGGER i AFTER INSERT ON t BEGIN " +
          add +
          " END;"
          "CREATE TRIGGER u AFTER UPDATE ON t BEGIN DELETE FROM f WHERE id = old.id;" +
          add +
          " END;"
          "INSERT INTO t VALUES ('a', 'secret', 0), ('b', 'word', 0)",
      {"UPDATE t SET a = 'wrong' WHERE id = 'a'"});
  db.later("UPDATE t SET is_private = 1 WHERE id = 'a'");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT * FROM f"), "b,word");
}

TEST(FullTextTest, IndexIsSkippedWithItsTable) {
  Timeline db(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a); CREATE VIRTUAL TABLE f USING fts5(a);"
      "CREATE TRIGGER u AFTER UPDATE OF a ON t BEGIN UPDATE f SET a = new.a WHERE rowid = old.id; "
      "END;"
      "INSERT INTO t VALUES (1, 'secret'); INSERT INTO f VALUES ('secret')",
      {"ALTER TABLE t ADD COLUMN z; UPDATE t SET a = 'redacted'"});
  db.later("UPDATE t SET z = 1");
  EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("f index f: its triggers cannot"));
  EXPECT_EQ(db.rows("SELECT t.a, f.a FROM t, f"), "redacted,redacted");
}

TEST(FullTextTest, TriggerSeesThatALaterWriteHasHiddenTheFolder) {
  const auto if_shown = [](const std::string& row) {
    return " ON t WHEN (SELECT NOT hidden FROM folders WHERE id = " + row + ".folder) BEGIN ";
  };
  Timeline db(
      "CREATE TABLE t (a, folder); CREATE TABLE folders (id INTEGER PRIMARY KEY, hidden, size);"
      "CREATE VIRTUAL TABLE f USING fts5(a, content = t); CREATE TRIGGER i AFTER INSERT" +
          if_shown("new") + "INSERT INTO f (rowid, a) VALUES (new.rowid, new.a); END;" +
          "CREATE TRIGGER d AFTER DELETE" + if_shown("old") +
          "INSERT INTO f (f, rowid, a) VALUES ('delete', old.rowid, old.a); END;"
          "INSERT INTO folders VALUES (1, 0, 1); INSERT INTO t VALUES ('secret', 1)",
      {"DELETE FROM t; UPDATE folders SET size = 0"});
  db.later("UPDATE folders SET hidden = 1");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT count(*), (SELECT count(*) FROM f('secret')) FROM t"), "1,0");
}

const std::string& posts() {
  static const std::string kPosts =
      "CREATE TABLE t (a, author); INSERT INTO t VALUES ('word', 1);"
      "CREATE VIRTUAL TABLE f USING fts5(a, content = t); INSERT INTO f (f) VALUES ('rebuild');";
  return kPosts;
}
constexpr const char* kDraft = "INSERT INTO t VALUES ('draft', 0);";

TEST(FullTextTest, IndexThatTheApplicationMaintainsIsRebuiltOnlyIfItHoldsAllOfItsContent) {
  const Script write{
      "INSERT INTO f (f, rowid, a) VALUES ('delete', 1, 'word'); DELETE FROM t WHERE rowid = 1"};
  Timeline whole(posts(), write);
  EXPECT_EQ(whole.undo_and_list_conflicts(), "");
  EXPECT_EQ(whole.rows("SELECT a FROM f('word')"), "word");
  for (const bool is_later : {false, true}) {
    Timeline db(posts() + (is_later ? "" : kDraft), write);
    if (is_later) db.later("INSERT INTO t (rowid, a) VALUES (5, 'draft')");
    EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("f index f: its triggers cannot"));
    EXPECT_EQ(db.rows("SELECT count(*) FROM f('draft')"), "0");
  }
}

TEST(FullTextTest, CreatesNoIndexThatHeldOnlyAPartOfItsContent) {
  for (const char* more : {kDraft, "UPDATE t SET a = 'word secret'"}) {
    Timeline db(posts() + more, {"DROP TABLE f"});
    EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("cannot create the full-text index f"));
  }
  Timeline db(
      "CREATE TABLE t (a); INSERT INTO t VALUES ('word');"
      "CREATE VIRTUAL TABLE f USING fts4(a, content=t); INSERT INTO f (f) VALUES ('rebuild')",
      {"DROP TABLE f"});
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT a FROM f WHERE f MATCH 'word'"), "word");
}

TEST(FullTextTest, ChangeWithoutTriggerNeedsAnUntouchedIndexOrARebuild) {
  const std::string remove = "INSERT INTO f (f, rowid, a) VALUES ('delete', 1, 'word')";
  const Script write{"DELETE FROM t WHERE a = 'word'"};
  Timeline untouched(posts() + kDraft, write);
  EXPECT_EQ(untouched.undo_and_list_conflicts(), "");
  EXPECT_EQ(untouched.rows("SELECT rowid FROM f('word OR draft')"), "1");
  Timeline whole(posts(), write);
  whole.later(remove);
  EXPECT_EQ(whole.undo_and_list_conflicts(), "");
  EXPECT_EQ(whole.rows("SELECT rowid FROM f('word')"), "1");
  Timeline partial(posts() + kDraft, write);
  partial.later(remove);
  EXPECT_THAT(partial.undo_and_list_conflicts(), HasSubstr("f index f: its triggers cannot"));
  Timeline other_column(posts() + kDraft, {"UPDATE t SET author = 7"});
  other_column.later(remove);
  EXPECT_EQ(other_column.undo_and_list_conflicts(), "");
}

TEST(FullTextTest, RestoresNoTextOfARowThatWasDeletedSince) {
  Timeline db(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a); CREATE VIRTUAL TABLE f USING fts5(a);"
      "CREATE TRIGGER d AFTER DELETE ON t BEGIN DELETE FROM f WHERE rowid = old.id; END;"
      "INSERT INTO t VALUES (1, 'secret'); INSERT INTO f VALUES ('secret')",
      {"DELETE FROM f"});
  db.later("DELETE FROM t");
  EXPECT_THAT(db.undo_and_list_conflicts(), HasSubstr("f index f: its triggers cannot"));
  EXPECT_EQ(db.rows("SELECT count(*) FROM f"), "0");
}

TEST(FullTextTest, WriteDuringTheUndoEndsAProofThatReliesOnNone) {
  Timeline db(posts(), {"DELETE FROM t"});
  db.before_hold = [&db] {
    db.later("INSERT INTO f (f) VALUES ('rebuild')");
    return Status();
  };
  EXPECT_THAT(db.undo().status().text(), HasSubstr("concerns a full-text index"));
  EXPECT_EQ(db.rows("SELECT count(*) FROM t"), "0");
}

// The index holds all rows, so only the lost trigger shows that it is to leave out drafts.
TEST(FullTextTest, RowWrittenWithoutTheTriggersRulesOutARebuild) {
  const std::string setup =
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a, is_draft);"
      "CREATE VIRTUAL TABLE f USING fts5(a, content=t);"
      "CREATE TRIGGER u AFTER UPDATE ON t WHEN new.is_draft > old.is_draft BEGIN "
      "INSERT INTO f (f, rowid, a) VALUES ('delete', old.id, old.a); END;"
      "INSERT INTO t VALUES (1, 'secret', 0); INSERT INTO f (f) VALUES ('rebuild')";
  const std::string hide = "UPDATE t SET is_draft = 1";
  Timeline earlier(setup, {"DROP TRIGGER u"});
  earlier.later(hide);
  EXPECT_THAT(earlier.undo_and_list_conflicts(), HasSubstr("f index f: its triggers cannot"));
  for (const char* write : {"DROP TRIGGER u", "DROP TRIGGER u; DROP TABLE f"}) {
    Timeline meanwhile(setup, {write});
    meanwhile.before_hold = [&] {
      meanwhile.later(hide);
      return Status();
    };
    EXPECT_THAT(meanwhile.undo().status().text(), HasSubstr("concerns a full-text index")) << write;
  }
}

TEST(FullTextTest, WriteDuringTheUndoRulesOutARebuildOnlyIfTheIndexLacksItsText) {
  for (const bool has_trigger : {false, true}) {
    const std::string trigger =
        "CREATE TRIGGER i AFTER INSERT ON t WHEN new.author BEGIN "
        "INSERT INTO f (rowid, a) VALUES (new.rowid, new.a); END";
    const std::string post = std::string("INSERT INTO t VALUES ('post', 1);") +
                             (has_trigger ? "" : "INSERT INTO f (rowid, a) VALUES (2, 'post')");
    for (const bool is_draft : {false, true}) {
      SCOPED_TRACE(fmt::format("trigger: {}, draft: {}", has_trigger, is_draft));
      Timeline db(posts() + (has_trigger ? trigger : ""),
                  {"UPDATE t SET a = 'wrong'; INSERT INTO f (f) VALUES ('rebuild')"});
      db.before_hold = [&] {
        db.later(is_draft ? kDraft : post);
        return Status();
      };
      EXPECT_EQ(db.undo().status().text(),
                is_draft ? "a write during the undo concerns a full-text index: try again" : "");
      EXPECT_EQ(db.rows("SELECT a FROM t"), is_draft ? "wrong draft" : "word post");
      EXPECT_EQ(db.rows("SELECT a FROM f('word OR draft OR post')"), is_draft ? "" : "word post");
    }
  }
}

// The lost trigger explains the rows that the index lacks only until a write names the index.
TEST(FullTextTest, RowRemovedFromTheIndexDuringTheUndoRulesOutARebuild) {
  Timeline db(posts() +
                  "CREATE TRIGGER i AFTER INSERT ON t BEGIN "
                  "INSERT INTO f (rowid, a) VALUES (new.rowid, new.a); END",
              {"DROP TRIGGER i"});
  db.later("INSERT INTO t VALUES ('post', 1)");
  db.before_hold = [&db] {
    db.later("INSERT INTO f (f, rowid, a) VALUES ('delete', 1, 'word')");
    return Status();
  };
  EXPECT_THAT(db.undo().status().text(), HasSubstr("concerns a full-text index"));
  EXPECT_EQ(db.rows("SELECT a FROM f('word')"), "");
}

TEST(FullTextTest, OutdatedTermAllowsARebuildUnlessTriggersAddText) {
  for (const std::string module : {"fts5", "fts4"}) {
    for (const std::string value :
         {"new.a", "coalesce(new.a, '')", "new.a || ' tag'", "ifnull(new.a, 'tag')"}) {
      Timeline db(fmt::format("CREATE TABLE t (id INTEGER PRIMARY KEY, a);"
                              "CREATE VIRTUAL TABLE f USING {}(a, content=t);"
                              "CREATE TRIGGER i AFTER INSERT ON t BEGIN "
                              "INSERT INTO f (rowid, a) VALUES (new.id, {}); END;"
                              "INSERT INTO t VALUES (1, 'old text'), (2, 'text');"
                              "REPLACE INTO t VALUES (1, 'new')",
                              module, value),
                  {"DROP TABLE f; DROP TABLE t"});
      const bool adds_text = value.find("tag") != std::string::npos;
      ASSERT_EQ(db.undo_and_list_conflicts().empty(), !adds_text) << module << value;
      if (adds_text) continue;
      EXPECT_EQ(db.rows("SELECT count(*) FROM f WHERE f MATCH 'new'"), "1");
    }
  }
}

TEST(FullTextTest, UndoOfAMigrationLeavesTheIndexRightOrIsAConflict) {
  int undone = 0;
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomIndex random(seed);
    const std::array<std::string, 5> migrations{
        "DROP TRIGGER i", "DROP TRIGGER i; DROP TRIGGER d; DROP TRIGGER u1; DROP TRIGGER u2",
        "DROP TRIGGER i; DROP TRIGGER d; DROP TRIGGER u1; DROP TRIGGER u2; DROP TABLE f",
        "ALTER TABLE posts DROP views",
        "CREATE TABLE n (id INTEGER PRIMARY KEY, body, is_draft, slug);"
        "INSERT INTO n SELECT id, body, is_draft, slug FROM posts; DROP TABLE posts;"
        "ALTER TABLE n RENAME TO posts"};
    const std::string& write = migrations[seed % migrations.size()];
    const Script later = seed % 3 == 0 ? Script() : random.statements(3);
    SCOPED_TRACE(
        fmt::format("seed {}\n{}\n{}\n{}", seed, random.setup, write, fmt::join(later, "; ")));
    Timeline db(random.setup, {write}, true, /*may_fail=*/true);
    for (const std::string& each : later) db.later(each);
    const Result<Undo::Outcome> outcome = db.undo();
    // Only an index without rows of its own may be impossible to restore.
    ASSERT_TRUE(outcome.ok() || !later.empty() || write.ends_with("DROP TABLE f"))
        << outcome.status().text();
    if (!outcome.ok()) continue;
    undone++;
    Timeline plain(random.setup, {refill_of(db)});
    ASSERT_EQ(random.terms_in(db.now()), random.terms_in(plain.now()));
  }
  EXPECT_GT(undone, 0);
}

TEST(FullTextTest, TriggerThatReadsAnotherChangedTableDoesNotFire) {
  for (const char* content : {"", ", content = v, content_rowid = id"}) {
    Timeline db(
        fmt::format(
            "CREATE TABLE t (id INTEGER PRIMARY KEY, author); CREATE TABLE u (id INTEGER PRIMARY "
            "KEY, name);"
            "CREATE VIEW v AS SELECT t.id, name FROM t JOIN u ON u.id = author;"
            "CREATE VIRTUAL TABLE f USING fts5(name{});"
            "CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT INTO f (rowid, name) SELECT * FROM v "
            "WHERE id = new.id; END;"
            "CREATE TRIGGER d BEFORE DELETE ON t BEGIN DELETE FROM f WHERE rowid = old.id; END;"
            "CREATE TRIGGER x AFTER UPDATE ON t BEGIN DELETE FROM f WHERE 0; END;"
            "INSERT INTO u VALUES (1, 'ann'); INSERT INTO t VALUES (1, 1)",
            content),
        {"DELETE FROM t; DELETE FROM u"});
    EXPECT_EQ(db.undo_and_list_conflicts(), "");
    EXPECT_EQ(db.rows("SELECT rowid FROM f('ann')"), "1") << content;
  }
}

TEST(FullTextTest, TriggerMayReplaceARowOfTheIndex) {
  const std::string put = " ON t BEGIN REPLACE INTO f (rowid, a) VALUES (new.id, new.a); END;";
  Timeline db(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, a); CREATE VIRTUAL TABLE f USING fts5(a);"
      "CREATE TRIGGER i AFTER INSERT" +
          put + "CREATE TRIGGER u AFTER UPDATE" + put +
          "CREATE TRIGGER d AFTER DELETE ON t BEGIN DELETE FROM f WHERE rowid = old.id; END;"
          "INSERT INTO t VALUES (1, 'old')",
      {"UPDATE t SET a = 'new'"});
  EXPECT_EQ(db.undo()->restored, 1);
  EXPECT_EQ(content_of(db.now()), content_of(db.before()));
}

}  // namespace
}  // namespace rqlite::undo

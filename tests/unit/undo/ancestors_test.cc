#include "services/undo/identity/ancestors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "fakes/seeds.h"
#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

// People in t0, posts in `leaf`, and tables in between that pass their parent on, each in one of
// several ways. A person and a post have a unique tag.
class RandomChain {
 public:
  explicit RandomChain(std::uint64_t seed) : random_(seed), depth_(1 + random_.below(3)) {
    setup = "CREATE TABLE t0 (id INTEGER PRIMARY KEY, code INT UNIQUE, tag);";
    keys_.emplace_back(random_.chance(0.5) ? "id" : "code");
    for (std::size_t level = 1; level <= depth_; level++) add_table(level);
    setup += fmt::format("CREATE TABLE leaf (tag INT PRIMARY KEY, ref {});", reference(depth_));
    for (int i = 1; i <= 3; i++) setup += add_person(i);
    setup += fill();
    for (int i = 0; i < 2; i++) setup += add_post();
  }

  std::string transaction() {
    std::string text = "BEGIN;";
    for (std::uint64_t left = 1 + random_.below(3); left > 0; left--) text += statement();
    return text + "COMMIT";
  }

  // The tag of the person that the post means; empty if there is no such post.
  std::string author_of(sqlite::Connection& connection, std::uint64_t post) const {
    std::string from = fmt::format("leaf JOIN t{0} ON t{0}.{1} = leaf.ref", depth_, keys_.back());
    for (std::size_t level = depth_; level > 0; level--) {
      from += fmt::format(" JOIN t{0} ON t{0}.{1} = t{2}.ref", level - 1, keys_[level - 1], level);
    }
    return rows_of(connection,
                   fmt::format("SELECT t0.tag FROM {} WHERE leaf.tag = {}", from, post));
  }

  std::string setup;
  std::uint64_t posts = 0;

 private:
  std::string reference(std::size_t level) {
    return fmt::format("REFERENCES t{} ({}) {} DEFERRABLE INITIALLY DEFERRED", level, keys_[level],
                       random_.chance(0.3) ? "ON DELETE CASCADE" : "");
  }

  void add_table(std::size_t level) {
    struct Shape {
      const char* columns;
      const char* key;
    };
    static constexpr std::array kShapes{
        Shape{"ref INT PRIMARY KEY {}", "ref"}, Shape{"ref INTEGER PRIMARY KEY {}", "ref"},
        Shape{"id INTEGER PRIMARY KEY, ref INT UNIQUE {}", "ref"},
        Shape{"ref INT PRIMARY KEY {}, code INT UNIQUE DEFAULT (random() / 4)", "code"},
        Shape{"ref INT {}, code INT AS (ref + 10) UNIQUE", "code"}};
    const Shape& shape = kShapes.at(random_.below(kShapes.size()));
    setup += fmt::format("CREATE TABLE t{} ({});", level,
                         fmt::format(fmt::runtime(shape.columns), reference(level - 1)));
    keys_.emplace_back(shape.key);
  }

  std::string add_person(std::uint64_t code) {
    return fmt::format("INSERT INTO t0 (code, tag) VALUES ({}, {});", code, ++people_);
  }
  std::string add_post() {
    return fmt::format("INSERT INTO leaf SELECT {}, {} FROM t{} ORDER BY ref LIMIT 1 OFFSET {};",
                       ++posts, keys_.back(), depth_, random_.below(3));
  }
  [[nodiscard]] std::string fill() const {
    std::string text;
    for (std::size_t level = 1; level <= depth_; level++) {
      text += fmt::format("INSERT OR IGNORE INTO t{} (ref) SELECT {} FROM t{};", level,
                          keys_[level - 1], level - 1);
    }
    return text;
  }

  std::string statement() {
    const std::uint64_t code = 1 + random_.below(3);
    const std::uint64_t kind = random_.below(8);
    if (kind < 2) return add_post();
    if (kind < 4) return fmt::format("DELETE FROM leaf WHERE tag % 3 <> {} - 1;", code);
    if (kind == 4) return "UPDATE t0 SET code = -code; UPDATE t0 SET code = 4 + code;";
    std::string text = fmt::format("DELETE FROM t0 WHERE code = {};", code);
    if (kind > 5) text += add_person(code);
    return text + fill();
  }

  Random random_;
  const std::size_t depth_;
  std::vector<std::string> keys_;  // by which the next table refers to each
  std::uint64_t people_ = 0;
};

TEST(AncestorsTest, PostKeepsItsAuthorThroughAnyChain) {
  for (const std::uint64_t seed : seeds(300)) {
    const CurrentSeed current(seed);
    RandomChain chain(seed);
    const std::string write = chain.transaction();
    const std::uint64_t earlier_posts = chain.posts;
    Script later(seed % 4);
    for (std::string& each : later) each = chain.transaction();
    SCOPED_TRACE(
        fmt::format("seed {}\n{}\n{}\n{}", seed, chain.setup, write, fmt::join(later, "\n")));
    Timeline db(chain.setup, {write}, true, true);
    for (const std::string& each : later) db.later(each);
    std::vector<std::string> present;
    for (std::uint64_t post = 1; post <= chain.posts; post++) {
      present.push_back(chain.author_of(db.now(), post));
    }
    ASSERT_EQ(db.undo({.skip = 99}).status().text(), "");
    if (later.empty()) {
      ASSERT_EQ(content_of(db.now()), content_of(db.before()));
    }
    for (std::uint64_t post = 1; post <= chain.posts; post++) {
      const std::string author = chain.author_of(db.now(), post);
      const std::string& was = present[post - 1];
      if (post > earlier_posts) {
        ASSERT_EQ(author, was) << "post " << post;
      } else if (was.empty() && !author.empty()) {
        ASSERT_EQ(author, chain.author_of(db.before(), post)) << "post " << post;
      }
    }
  }
}

// Tables t0 to t<depth>, each with one row and a foreign key to the one before.
std::string ladder(int depth) {
  std::string setup =
      "CREATE TABLE t0 (id INTEGER PRIMARY KEY, k UNIQUE); INSERT INTO t0 VALUES (1, 1);";
  for (int level = 1; level <= depth; level++) {
    setup += fmt::format(
        "CREATE TABLE t{0} (k PRIMARY KEY REFERENCES t{1} (k));"
        "INSERT INTO t{0} VALUES (1);",
        level, level - 1);
  }
  return setup;
}

TEST(AncestorsTest, ChainOfTablesIsFollowedUpToALimit) {
  Timeline db(ladder(70), {"DELETE FROM t70"}, false);
  db.later("UPDATE t0 SET id = 2");
  EXPECT_EQ(db.undo_and_list_conflicts(), "t70 k=1: another row of t0 has the key of its parent");

  Timeline too_long(ladder(260), {"DELETE FROM t260"}, false);
  EXPECT_THAT(too_long.undo_and_list_conflicts(), testing::HasSubstr("too many foreign keys"));
}

TEST(AncestorsTest, CycleOfForeignKeysIsFollowedToItsRoot) {
  for (const std::string owner : {"", "ann", "bob"}) {
    Timeline db(
        "CREATE TABLE dirs (owner TEXT, code UNIQUE, up REFERENCES dirs (code), "
        "PRIMARY KEY (owner, up));"
        "INSERT INTO dirs VALUES ('ann', 1, 1), ('', 2, 1), ('', 3, 2), ('', 4, 3);"
        "CREATE TABLE files (dir REFERENCES dirs (code)); INSERT INTO files VALUES (4)",
        {"DELETE FROM files"});
    if (!owner.empty()) db.later(fmt::format("UPDATE dirs SET owner = '{}' WHERE code = 1", owner));
    EXPECT_EQ(db.undo_and_list_conflicts().empty(), owner != "bob") << owner;
  }
}

const std::string kTenants =
    "CREATE TABLE tenants (id INTEGER PRIMARY KEY, slug UNIQUE);"
    "CREATE TABLE users (t REFERENCES tenants (slug), id, PRIMARY KEY (t, id));"
    "CREATE TABLE orders (t, id, u, PRIMARY KEY (t, id), FOREIGN KEY (t, u) REFERENCES users);"
    "CREATE TABLE items (id INTEGER PRIMARY KEY, t, o, FOREIGN KEY (t, o) REFERENCES orders);"
    "INSERT INTO tenants VALUES (1, 'a'); INSERT INTO users VALUES ('a', 1), ('a', 2);"
    "INSERT INTO orders VALUES ('a', 1, 1); INSERT INTO items VALUES (1, 'a', 1)";

TEST(AncestorsTest, TenantPassesThroughKeysThatFixOnlyIt) {
  Timeline other_tenant(kTenants, {"DELETE FROM items"});
  other_tenant.later("REPLACE INTO tenants VALUES (9, 'a')");
  EXPECT_EQ(other_tenant.undo_and_list_conflicts(),
            "items id=1: another row of tenants has the key of its parent");

  Timeline other_user(kTenants, {"DELETE FROM items"});
  other_user.later("UPDATE orders SET u = 2; DELETE FROM users WHERE id = 1");
  EXPECT_EQ(other_user.undo_and_list_conflicts(), "");
}

TEST(AncestorsTest, MigrationOfKeysThatShareOnlyTheTenantChangesNoMeaning) {
  for (const char* later :
       {"ALTER TABLE orders RENAME u TO buyer", "ALTER TABLE users RENAME TO people",
        "CREATE UNIQUE INDEX i ON orders (t)"}) {
    Timeline db(kTenants, {"DELETE FROM items"});
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), "") << later;
  }
  Timeline db(kTenants, {"DELETE FROM items"});
  db.later("ALTER TABLE tenants RENAME TO accounts");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "items id=1: a migration has changed how it refers to orders");
}

TEST(AncestorsTest, TenantThatGetsAnotherKeyIsMigrated) {
  Timeline db(kTenants, {"DELETE FROM items"}, false);
  db.later(
      "DROP TABLE users; DROP TABLE tenants; CREATE TABLE tenants (region, slug, PRIMARY KEY "
      "(region, slug));"
      "CREATE TABLE users (t, id, region, PRIMARY KEY (t, id), FOREIGN KEY (region, t) REFERENCES "
      "tenants)");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "items id=1: a migration has changed how it refers to orders");
}

TEST(AncestorsTest, TenantIsAlsoMigratedBehindAForeignKeyThatWasGained) {
  Timeline db(kTenants +
                  "; DROP TABLE orders; CREATE TABLE orders (t, id, u, PRIMARY KEY (t, id));"
                  "INSERT INTO orders VALUES ('a', 1, 1)",
              {"DELETE FROM items"}, false);
  db.later(
      "DROP TABLE orders; CREATE TABLE orders (t, id, u, PRIMARY KEY (t, id), FOREIGN KEY (t, u) "
      "REFERENCES users);"
      "INSERT INTO orders VALUES ('a', 1, 1);"
      "DROP TABLE tenants; CREATE TABLE tenants (id INTEGER PRIMARY KEY, slug TEXT UNIQUE)");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "items id=1: a migration has changed how it refers to orders");
}

TEST(AncestorsTest, UniqueIndexOnTheTenantNeitherHidesItNorAddsAnAncestor) {
  const std::string setup =
      kTenants + "; DELETE FROM users WHERE id = 2; CREATE UNIQUE INDEX i ON users (t)";
  Timeline other_user(setup, {"DELETE FROM items"}, false);
  other_user.later("UPDATE users SET id = 5; UPDATE orders SET u = 5");
  EXPECT_EQ(other_user.undo_and_list_conflicts(), "");

  Timeline other_tenant(setup, {"DELETE FROM items"}, false);
  other_tenant.later("UPDATE orders SET u = NULL; DELETE FROM users; UPDATE tenants SET id = 9");
  EXPECT_EQ(other_tenant.undo_and_list_conflicts(),
            "items id=1: another row of tenants has the key of its parent");
}

TEST(AncestorsTest, RowIsRevertedOnlyWithItsTenant) {
  Timeline db(kTenants, {"REPLACE INTO tenants VALUES (9, 'a'); UPDATE orders SET u = 2"}, false);
  db.later("INSERT INTO users VALUES ('a', 3)");
  EXPECT_THAT(db.undo_and_list_conflicts(), testing::HasSubstr("orders"));
  EXPECT_EQ(db.rows("SELECT tenants.id, u FROM tenants, orders"), "9,2");
}

TEST(AncestorsTest, PartOfAForeignKeyCanNameItsParent) {
  Timeline db(
      "CREATE TABLE users (id INTEGER PRIMARY KEY, t, mail UNIQUE, UNIQUE (t, mail));"
      "CREATE TABLE accounts (mail PRIMARY KEY, t, FOREIGN KEY (t, mail) REFERENCES users (t, "
      "mail));"
      "CREATE TABLE posts (id INTEGER PRIMARY KEY, author REFERENCES accounts);"
      "INSERT INTO users VALUES (1, 7, 'a'); INSERT INTO accounts VALUES ('a', 7);"
      "INSERT INTO posts VALUES (1, 'a')",
      {"DELETE FROM posts"});
  db.later("REPLACE INTO users VALUES (2, 7, 'a')");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "posts id=1: another row of users has the key of its parent");
}

// No foreign key consists of the tenant alone.
const std::string kRegions =
    "CREATE TABLE tenants (id INTEGER PRIMARY KEY, slug UNIQUE, region, owner, UNIQUE (slug, "
    "region),"
    "FOREIGN KEY (slug, owner) REFERENCES members);"
    "CREATE TABLE members (t, name, PRIMARY KEY (t, name));"
    "CREATE TABLE orders (t, id, r, PRIMARY KEY (t, id), FOREIGN KEY (t, r) REFERENCES tenants "
    "(slug, region));"
    "CREATE TABLE items (id INTEGER PRIMARY KEY, t, o, FOREIGN KEY (t, o) REFERENCES orders);"
    "INSERT INTO tenants VALUES (1, 'a', 'eu', NULL); INSERT INTO orders VALUES ('a', 1, 'eu');"
    "INSERT INTO items VALUES (1, 'a', 1)";

TEST(AncestorsTest, TenantIsFollowedToWhereItIsUnique) {
  for (const char* migration :
       {"", "ALTER TABLE tenants RENAME TO orgs", "ALTER TABLE tenants RENAME slug TO handle"}) {
    Timeline db(kRegions, {"DELETE FROM items"});
    db.later(fmt::format("UPDATE tenants SET id = 2; {}", migration));
    EXPECT_THAT(db.undo_and_list_conflicts(), testing::StartsWith("items id=1: ")) << migration;
  }
}

TEST(AncestorsTest, UniquePartOfAKeyStaysWithTheRowThatLaterRowsMean) {
  Timeline db(kRegions,
              {"UPDATE tenants SET slug = 'old'; INSERT INTO tenants VALUES (2, 'a', 'us', NULL);"
               "UPDATE orders SET r = 'us'"},
              false);
  db.later("INSERT INTO items VALUES (2, 'a', 1)");
  EXPECT_NE(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT id FROM tenants WHERE slug = 'a'"), "2");
}

TEST(AncestorsTest, UniquePartThatNoChildPassesOnMayMoveBack) {
  Timeline db(
      "CREATE TABLE projects (t, id UNIQUE, PRIMARY KEY (t, id));"
      "CREATE TABLE tasks (t, id, p, PRIMARY KEY (t, id), FOREIGN KEY (t, p) REFERENCES projects "
      "ON UPDATE CASCADE);"
      "CREATE TABLE items (t, task, FOREIGN KEY (t, task) REFERENCES tasks);"
      "INSERT INTO projects VALUES ('a', 1), ('c', 2); INSERT INTO tasks VALUES ('a', 1, 1), ('c', "
      "1, 2)",
      {"UPDATE projects SET t = 'b' WHERE id = 1"});
  db.later("INSERT INTO items VALUES ('c', 1)");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

TEST(AncestorsTest, KeyOfWhichAChildPassesOnOnlyTheTenantMayMoveBack) {
  Timeline db(
      "CREATE TABLE projects (id INTEGER PRIMARY KEY, t, code, UNIQUE (t, code));"
      "CREATE TABLE tasks (t, id, p, PRIMARY KEY (t, id), FOREIGN KEY (t, p) REFERENCES projects "
      "(t, code) ON UPDATE CASCADE);"
      "CREATE TABLE items (t, task, FOREIGN KEY (t, task) REFERENCES tasks);"
      "INSERT INTO projects VALUES (1, 'a', 1), (2, 'a', 2); INSERT INTO tasks VALUES ('a', 1, 1)",
      {"UPDATE projects SET code = -code; UPDATE projects SET code = 3 + code"});
  db.later("INSERT INTO items VALUES ('a', 1)");
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

// With a scan for each row, this would exceed the time limit of a test.
TEST(AncestorsTest, KeyThatHadNoIndexIsSearchedInACopy) {
  Timeline db(
      "CREATE TABLE users (id INTEGER PRIMARY KEY, login INT);"
      "CREATE TABLE posts (id INTEGER PRIMARY KEY, author INT REFERENCES users (login));"
      "WITH RECURSIVE i (n) AS (VALUES (1) UNION SELECT n + 1 FROM i LIMIT 20000)"
      "INSERT INTO users SELECT n, n FROM i; INSERT INTO posts SELECT * FROM users",
      {"UPDATE posts SET author = NULL"}, false);
  db.later(
      "CREATE UNIQUE INDEX i ON users (login); UPDATE users SET id = -id WHERE id IN (2, 999)");
  EXPECT_EQ(db.undo_and_list_conflicts(),
            "posts id=2: another row of users has the key of its parent\n"
            "posts id=999: another row of users has the key of its parent");
}

TEST(AncestorsTest, KeyThatNamesSeveralRowsIsNoConflictWhileTheseStay) {
  const std::string index = "CREATE INDEX i ON products (sku, lang)";
  for (const auto& [earlier, later] : {std::pair{"", ""},
                                       {index.c_str(), ""},
                                       {"", index.c_str()},
                                       {"", "INSERT INTO products VALUES (-1, -1, 0)"}}) {
    Timeline db(
        fmt::format("CREATE TABLE products (id INTEGER PRIMARY KEY, sku, lang);"
                    "CREATE TABLE orders (sku REFERENCES products (sku));"
                    "WITH RECURSIVE i (n) AS (VALUES (1) UNION SELECT n + 1 FROM i LIMIT 40)"
                    "INSERT INTO products SELECT n, n / 2, -n FROM i;"
                    "INSERT INTO orders SELECT sku FROM products; {}",
                    earlier),
        {"DELETE FROM orders"}, false);
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), "") << earlier << "; " << later;
  }
}

TEST(AncestorsTest, AmbiguousKeyDoesNotLeadToAnotherTenant) {
  for (const char* later :
       {"INSERT INTO projects VALUES (3, 'web', 'c')", "DELETE FROM projects WHERE id = 1",
        "DELETE FROM projects WHERE id = 2", "UPDATE projects SET tenant = 'c'"}) {
    Timeline db(
        "CREATE TABLE projects (id INTEGER PRIMARY KEY, code, tenant);"
        "CREATE TABLE tasks (project REFERENCES projects (code));"
        "INSERT INTO projects VALUES (1, 'web', 'a'), (2, 'web', 'b');"
        "INSERT INTO tasks VALUES ('web')",
        {"DELETE FROM tasks"}, false);
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(),
              "tasks rowid=1: another row of projects has the key of its parent")
        << later;
  }
}

TEST(AncestorsTest, UniquePartStaysWithItsRowEvenIfItIsAForeignKey) {
  Timeline db(
      "CREATE TABLE users (u PRIMARY KEY);"
      "CREATE TABLE staff (id INTEGER PRIMARY KEY, t, u UNIQUE REFERENCES users, UNIQUE (t, u));"
      "CREATE TABLE profiles (t, u PRIMARY KEY, FOREIGN KEY (t, u) REFERENCES staff (t, u));"
      "CREATE TABLE posts (u REFERENCES profiles); INSERT INTO users VALUES ('x');"
      "INSERT INTO staff VALUES (1, 1, 'x'); INSERT INTO profiles VALUES (1, 'x')",
      {"UPDATE staff SET id = 2, t = 2; UPDATE profiles SET t = 2"}, false);
  db.later("INSERT INTO posts VALUES ('x')");
  EXPECT_THAT(db.undo_and_list_conflicts(),
              testing::HasSubstr("later rows of posts may refer to it"));
}

TEST(AncestorsTest, EqualKeysOfTwoTypesBothPassAConflictOn) {
  Timeline db(
      "CREATE TABLE p (id INTEGER PRIMARY KEY, k INT UNIQUE);"
      "CREATE TABLE c (k REFERENCES p (k), n, code UNIQUE, PRIMARY KEY (k, n));"
      "CREATE TABLE g (c REFERENCES c (code)); INSERT INTO p VALUES (1, 7);"
      "INSERT INTO c VALUES (7, 1, 1), (7.0, 2, 2); INSERT INTO g VALUES (1), (2)",
      {"DELETE FROM g"});
  db.later("UPDATE p SET id = 2");
  EXPECT_NE(db.undo_and_list_conflicts(), "");
  EXPECT_EQ(db.rows("SELECT count(*) FROM g"), "0");
}

TEST(AncestorsTest, ParentWithAGeneratedKeyMayMoveOrGainAParent) {
  for (const char* later :
       {"INSERT INTO teams VALUES (2); UPDATE users SET team = 2",
        "CREATE TABLE orgs (id INTEGER PRIMARY KEY); INSERT INTO orgs VALUES (1);"
        "ALTER TABLE users ADD org AS (team) REFERENCES orgs"}) {
    Timeline db(
        "CREATE TABLE teams (id INTEGER PRIMARY KEY);"
        "CREATE TABLE users (mail, team REFERENCES teams, k AS (lower(mail)) UNIQUE);"
        "CREATE TABLE posts (author REFERENCES users (k)); INSERT INTO teams VALUES (1);"
        "INSERT INTO users VALUES ('A', 1); INSERT INTO posts VALUES ('a')",
        {"DELETE FROM posts"});
    db.later(later);
    EXPECT_EQ(db.undo_and_list_conflicts(), "") << later;
  }
}

// With a walk for each row, this would exceed the time limit of a test.
TEST(AncestorsTest, LongChainIsWalkedOnce) {
  Timeline db(
      "CREATE TABLE events (v INT PRIMARY KEY, last AS (nullif(v - 1, 0)) REFERENCES events);"
      "CREATE TABLE notes (event REFERENCES events);"
      "WITH RECURSIVE i (n) AS (VALUES (1) UNION SELECT n + 1 FROM i LIMIT 10000)"
      "INSERT INTO events SELECT n FROM i; INSERT INTO notes SELECT v FROM events",
      {"DELETE FROM notes; DELETE FROM events WHERE v = 10000"});
  EXPECT_EQ(db.undo_and_list_conflicts(), "");
}

}  // namespace
}  // namespace rqlite::undo

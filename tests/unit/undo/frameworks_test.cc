#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>

#include "common/base/random.h"
#include "fakes/seeds.h"
#include "undo/timeline.h"

namespace rqlite::undo {
namespace {

// How a framework declares columns, and how it drops one.
struct Framework {
  const char* id;
  const char* text;
  const char* time;
  const char* reference;
  const char* drop_column;
};

constexpr std::array kFrameworks{
    // Django
    Framework{"integer NOT NULL PRIMARY KEY AUTOINCREMENT", "varchar(200)", "datetime NOT NULL",
              "bigint NOT NULL REFERENCES posts (id) DEFERRABLE INITIALLY DEFERRED",
              "ALTER TABLE posts DROP COLUMN note;"},
    // Rails
    Framework{"integer PRIMARY KEY AUTOINCREMENT NOT NULL", "varchar", "datetime(6) NOT NULL",
              "integer NOT NULL, CONSTRAINT fk_rails_1 FOREIGN KEY (post_id) REFERENCES posts (id)",
              "CREATE TEMP TABLE aposts {0}; INSERT INTO aposts SELECT {1} FROM posts;"
              "DROP TABLE posts; CREATE TABLE posts {0}; INSERT INTO posts SELECT * FROM aposts;"
              "DROP TABLE aposts; {2}"},
    // Prisma
    Framework{"TEXT NOT NULL PRIMARY KEY", "TEXT", "DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP",
              "TEXT NOT NULL, CONSTRAINT post_fkey FOREIGN KEY (post_id) REFERENCES posts (id) "
              "ON DELETE CASCADE ON UPDATE CASCADE",
              "CREATE TABLE new_posts {0}; INSERT INTO new_posts SELECT {1} FROM posts;"
              "DROP TABLE posts; ALTER TABLE new_posts RENAME TO posts; {2}"}};

// Posts 1 to 8, of which the first six have comments. No write reuses an id.
class RandomBlog {
 public:
  enum Mistake : std::uint8_t { kDelete, kUpdate, kImport, kDropTable, kDropColumn, kMistakes };

  explicit RandomBlog(std::uint64_t seed)
      : kind(static_cast<Mistake>(seed % kMistakes)),
        random_(seed),
        framework_(kFrameworks.at(seed % kFrameworks.size())) {}

  std::string setup() {
    std::string text = fmt::format(
        "CREATE TABLE posts {}; CREATE TABLE comments (id {}, created_at {}, post_id {});"
        "CREATE INDEX by_post ON comments (post_id);"
        "CREATE TABLE migrations (id INTEGER PRIMARY KEY AUTOINCREMENT, name);"
        "CREATE TABLE audit (id INTEGER PRIMARY KEY AUTOINCREMENT, post, at); {}",
        posts(fmt::format("note {} DEFAULT 'none',", framework_.text)), framework_.id,
        framework_.time, framework_.reference, kOfPosts);
    for (int i = 0; i < 8; i++) text += add_post();
    for (int i = 0; i < 10; i++) text += add_comment();
    return text + "UPDATE posts SET note = nullif(id % 5, 0)";
  }

  std::string mistake() {
    const std::string some = fmt::format("WHERE id % 3 <> {};", random_.below(4));
    const std::string migration = "INSERT INTO migrations (name) VALUES ('mistake');";
    if (kind == kDelete) {
      return "DELETE FROM comments " + some +
             "UPDATE posts SET updated_at = 0, comments_count = (SELECT count(*) FROM comments "
             "WHERE post_id = posts.id)";
    }
    if (kind == kUpdate) return "UPDATE posts SET title = '', slug = -id, updated_at = 0 " + some;
    if (kind == kDropTable) return migration + "DROP TABLE comments";
    if (kind == kDropColumn) {
      return migration +
             fmt::format(fmt::runtime(framework_.drop_column), posts(""), kColumns, kOfPosts);
    }
    std::string text = add_post();
    for (int i = 0; i < 4; i++) text += add_comment();
    return text;
  }

  std::string ordinary_write() {
    const std::uint64_t choice = random_.below(8);
    if (choice < 2 && kind != kDropTable) return add_comment();
    if (choice == 2) return add_post();
    if (choice == 3) return fmt::format("DELETE FROM posts WHERE id = {}", 7 + random_.below(2));
    return fmt::format("UPDATE posts SET {0} = {1}, updated_at = {1} WHERE id = {2}",
                       choice == 4   ? "title"
                       : choice == 5 ? "slug"
                                     : "views",
                       ++clock_, 1 + random_.below(8));
  }

  const Mistake kind;

 private:
  static constexpr const char* kColumns = "id, title, slug, views, comments_count, updated_at";
  static constexpr const char* kOfPosts =
      "CREATE UNIQUE INDEX by_slug ON posts (slug); CREATE TRIGGER audited AFTER UPDATE ON posts "
      "BEGIN INSERT INTO audit (post, at) VALUES (new.id, new.updated_at); END;";

  [[nodiscard]] std::string posts(const std::string& note) const {
    return fmt::format(
        "(id {0}, title {1} NOT NULL, {2} slug {1} NOT NULL, views integer, "
        "comments_count integer NOT NULL, updated_at {3})",
        framework_.id, framework_.text, note, framework_.time);
  }
  std::string add_post() {
    return fmt::format("INSERT INTO posts ({0}) VALUES ({1}, {1}, {1}, 0, 0, {1});", kColumns,
                       ++clock_);
  }
  std::string add_comment() {
    return fmt::format(
        "INSERT INTO comments VALUES ({0}, {0}, {1});"
        "UPDATE posts SET comments_count = comments_count + 1, updated_at = {0} WHERE id = {1};",
        ++clock_, 1 + random_.below(6));
  }

  Random random_;
  const Framework& framework_;
  std::uint64_t clock_ = 0;
};

TEST(FrameworksTest, UndoEqualsAReplayWithoutTheMistake) {
  for (const std::uint64_t seed : seeds(60)) {
    const CurrentSeed current(seed);
    RandomBlog blog(seed);
    const std::string setup = blog.setup();
    const std::string mistake = blog.mistake();
    Script later(8);
    for (std::string& each : later) each = blog.ordinary_write();
    SCOPED_TRACE(fmt::format("seed {}\n{}\n{}", seed, mistake, fmt::join(later, "\n")));
    // Migrations run without foreign keys, and their undo needs no skip.
    const bool is_migration = blog.kind >= RandomBlog::kDropTable;
    Timeline db(setup, {mistake}, !is_migration);
    Timeline replay(setup, later);
    for (const std::string& each : later) db.later(each);
    std::array<std::string, 6> counters;
    const auto counter = [](sqlite::Connection& in, std::size_t i) {
      return rows_of(in, fmt::format("SELECT comments_count FROM posts WHERE id = {}", i + 1));
    };
    for (std::size_t i = 0; i < counters.size(); i++) {
      const bool has_changed_again = counter(db.now(), i) != counter(db.after(), i);
      counters.at(i) = counter(has_changed_again ? db.now() : replay.now(), i);
    }

    ASSERT_EQ(db.undo({.skip = is_migration ? 0 : 8}).status().text(), "");
    for (std::size_t i = 0; i < counters.size(); i++)
      ASSERT_EQ(counter(db.now(), i), counters.at(i));
    for (const char* query :
         {"SELECT id, title, note, slug, views, updated_at FROM posts ORDER BY id",
          "SELECT * FROM comments ORDER BY id", "SELECT post, at FROM audit ORDER BY id",
          "SELECT * FROM migrations", "SELECT sql FROM sqlite_schema ORDER BY name",
          "PRAGMA integrity_check"}) {
      ASSERT_EQ(rows_of(db.now(), query, true), rows_of(replay.now(), query, true)) << query;
    }
  }
}

}  // namespace
}  // namespace rqlite::undo

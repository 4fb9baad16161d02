#include "services/history/listing.h"

#include <gmock/gmock.h>

#include "history/recorded_node.h"

namespace rqlite::history {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class ListingTest : public RecordedNodeTest {
 protected:
  std::string ids(const Filter& filter) {
    const Page page = list(filter);
    std::string text;
    for (const Write& each : page.writes) text += each.id.to_string() + " ";
    return page.next ? text + "next " + page.next->to_string() : text;
  }
  std::vector<std::string> tables_named_by(const std::string& sql) {
    write(sql);
    return list().writes.at(0).tables;
  }
};

TEST_F(ListingTest, CountsCascadesAndTriggers) {
  write("PRAGMA foreign_keys=ON");
  write("DELETE FROM t WHERE id = (SELECT min(id) FROM t)");  // stays prepared
  write(
      "CREATE TABLE child(id PRIMARY KEY REFERENCES t ON DELETE CASCADE) WITHOUT ROWID;"
      "INSERT INTO child VALUES(2); CREATE TABLE audit(x);"
      "CREATE TRIGGER a AFTER DELETE ON child BEGIN INSERT INTO audit VALUES(1); END");
  EXPECT_THAT(tables_named_by("DELETE FROM t WHERE id = (SELECT min(id) FROM t)"),
              ElementsAre("audit", "child", "t"));
  EXPECT_EQ(list().writes.at(0).rows, 3U);
  EXPECT_THAT(tables_named_by("DROP TABLE t"), testing::IsSupersetOf({"child", "t"}));
}

TEST_F(ListingTest, NamesDefinedTablesButNoShadowOrTemporaryOnes) {
  EXPECT_THAT(tables_named_by("CREATE VIRTUAL TABLE f USING fts5(x); CREATE TABLE f_log(x)"),
              ElementsAre("f", "f_log"));
  EXPECT_THAT(tables_named_by("INSERT INTO f VALUES('a')"), ElementsAre("f"));
  EXPECT_THAT(tables_named_by("CREATE INDEX i ON t(v); ALTER TABLE f_log ADD y"),
              ElementsAre("f_log", "t"));
  EXPECT_THAT(tables_named_by("CREATE TEMP TABLE x AS SELECT 1; VACUUM"), ElementsAre());
}

TEST_F(ListingTest, FiltersAndPages) {
  ASSERT_TRUE(
      apply({{.sql = {"DELETE FROM t WHERE id < 4"}, .key = "k", .budget = {.steps = 1'000'000}},
             {.sql = {"DELETE FROM t WHERE id < 4"}, .key = "k"},
             {.sql = {"CREATE TABLE u(x)"}, .user = {"agent"}},
             {.sql = {"INSERT INTO t VALUES(5, 0)"}}})
          .ok());
  EXPECT_EQ(ids({}), "4.3 4.1 3 ");
  EXPECT_EQ(ids({.shows_all = true}), "4.4 4.3 4.1 3 ");
  EXPECT_NE(list({.shows_all = true}).writes.at(0).error, 0U);
  EXPECT_EQ(ids({.table = "U"}), "4.3 ");
  EXPECT_EQ(ids({.author = Author{"agent"}}), "4.3 ");
  EXPECT_EQ(ids({.min_rows = 4}), "3 ");
  EXPECT_EQ(ids({.limit = 1, .shows_all = true}), "4.4 next 4.3");
  EXPECT_EQ(ids({.from = WriteId{4, 3}, .limit = 2}), "4.3 4.1 next 3");
  EXPECT_EQ(ids({.since = *parse_time("2023-11-14T22:13:23Z")}), "4.3 4.1 ");
  EXPECT_EQ(ids({.until = *parse_time("2023-11-14T22:13:22Z")}), "3 ");
}

TEST_F(ListingTest, OmitsOnlyGuardsThatCannotWrite) {
  ASSERT_TRUE(
      apply({{.sql = {"/* check */ SELECT 1", "/* check */ SELECT 1; DELETE FROM t"}}}).ok());
  const Write shown = list().writes.at(0);
  ASSERT_EQ(shown.statements.size(), 1U);
  EXPECT_THAT(shown.statements[0].sql, testing::EndsWith("DELETE FROM t"));
  EXPECT_FALSE(shown.is_truncated);
  EXPECT_EQ(list({.shows_all = true}).writes.at(0).statements.size(), 2U);
}

TEST_F(ListingTest, StoresDetailsOnlyFromTheFifthLevelOn) {
  const std::vector<execution::RequestEffect> effects{
      {.has_run = true, .error = 1, .message = "why", .dropped_rows = 7, .is_void = true}};
  const auto encode = [](std::uint32_t level, const std::vector<execution::RequestEffect>& all) {
    command::Header header;
    header.level = level;
    WritesBlock block;
    block.add(header, std::vector<BytesView>{"request"}, all);
    return *block.encode();
  };
  EXPECT_EQ(encode(4, effects), encode(4, {{.has_run = true, .error = 1}}));
  const Bytes stored = encode(5, effects);
  BytesView rest = stored;
  Bytes plain;
  EXPECT_EQ(decode_writes(*take_block(rest), plain)->at(0).effects, effects);
}

TEST_F(ListingTest, EachEntryKeepsTheTimeZoneInWhichItRan) {
  const TimeZone berlin = *TimeZone::named("Europe/Berlin");
  const std::vector<TimeZone> zones{{}, berlin, berlin, TimeZone::without_offsets("EST5"), {}};
  const std::vector<execution::RequestEffect> effects{{.has_run = true}};
  WritesBlock block;
  for (const TimeZone& zone : zones)
    block.add({}, std::vector<BytesView>{"request"}, effects, zone);
  const Bytes stored = *block.encode();
  BytesView rest = stored;
  Bytes plain;
  const std::vector<Entry> entries = *decode_writes(*take_block(rest), plain);
  EXPECT_TRUE(std::ranges::equal(entries, zones, {}, &Entry::time_zone));
}

TEST_F(ListingTest, CutsALongStatement) {
  write("INSERT INTO t(v) VALUES('" + std::string(100'000, 'x') + "')");
  const Write last = list().writes.at(0);
  EXPECT_TRUE(last.is_truncated);
  EXPECT_EQ(last.statements.at(0).sql.size(), Write::kTextBytesMax);
}

TEST_F(ListingTest, ResolvesWritesAndTimes) {
  write(kRewrite);
  const auto resolve = [this](const char* text, bool is_before) {
    return recorder->catalog()->resolve(*parse_target(text, is_before));
  };
  EXPECT_EQ(*resolve("4", true), (Point{4, 0}));
  EXPECT_EQ(*resolve("4.1", false), (Point{4, 1}));
  EXPECT_EQ(*resolve("2023-11-14T22:13:23Z", true), (Point{4, 0}));
  EXPECT_EQ(*resolve("2023-11-14T22:13:23Z", false), (Point{5, 0}));
  EXPECT_THAT(resolve("5", true).status().text(), HasSubstr("there is no write 5"));
  EXPECT_THAT(resolve("4.2", true).status().text(), HasSubstr("there is no write 4.2"));
  EXPECT_THAT(resolve("1999-01-01", false).status().text(), HasSubstr("does not reach back"));
}

}  // namespace
}  // namespace rqlite::history

#include "services/queue/letters/letter_summary.h"

#include <gtest/gtest.h>

#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

TEST(LetterSummary, GroupsByErrorAndTable) {
  LetterSummary summary;
  std::uint64_t number = 0;
  for (const char* sql :
       {"insert into t values(1)", R"(INSERT OR IGNORE INTO main."t"(a) VALUES(1))",
        "/* why */ UPDATE [t] SET a = 1", "DELETE FROM t", "CREATE TABLE t(a)", "INSERT"}) {
    summary.add({.number = ++number, .error = "e", .encoded = encode_request(sql)});
  }
  EXPECT_EQ(summary.groups().size(), 2u);
  EXPECT_EQ(summary.groups().at({"e", "t"}).rows, 4u);
  EXPECT_EQ(summary.groups().at({"e", ""}).letters, 2u);
}

TEST(LetterSummary, CountsAllRowsInABoundedNumberOfGroups) {
  LetterSummary summary;
  for (int i = 0; i < 300; i++)
    summary.add({.error = std::to_string(i), .encoded = encode_request("a")});
  EXPECT_EQ(summary.groups().size(), LetterSummary::kGroupsMax + 1);
  EXPECT_EQ(summary.groups().at({"other errors", ""}).rows, 200u);
}

TEST(LetterSummary, NamesTheUsersWithTheMostRowsAndKeepsTheErrorOfTheOthers) {
  LetterSummary summary;
  for (int i = 0; i < 1000; i++)
    summary.add({.error = "e", .encoded = encode_request("DELETE FROM t", std::to_string(i))});
  for (int i = 0; i < 5; i++)
    summary.add({.error = "e", .encoded = encode_request("DELETE FROM t", "worst")});
  const LetterSummary::Groups groups = summary.groups();
  EXPECT_EQ(groups.size(), LetterSummary::kGroupsMax + 1);
  EXPECT_EQ(groups.at({"e", "t", "worst"}).rows, 5u);
  EXPECT_EQ(groups.at({"e", "t"}).rows, 901u);
}

TEST(LetterSummary, RemovedPartLeavesNoTrace) {
  LetterSummary part;
  part.add({.error = "e", .encoded = encode_request("a", "ann")});
  LetterSummary sum;
  sum.add(part);
  sum.add(part);
  sum.remove(part);
  EXPECT_EQ(sum.groups().at({"e", "", "ann"}).letters, 1u);
  sum.remove(part);
  EXPECT_TRUE(sum.groups().empty());
  EXPECT_FALSE(sum.holds_share("ann", 0));
}

}  // namespace
}  // namespace rqlite::queue

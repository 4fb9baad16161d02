#include "services/scrub/scrub_verdict.h"

#include <gtest/gtest.h>

namespace rqlite::scrub {
namespace {

using execution::ContentDigest;
using raft::RaftId;
using Tables = std::set<std::string>;

const RaftId kOwn(1);

Bytes behind(std::string_view table) { return execution::position_behind(table); }

ContentDigest with(std::vector<execution::TableDigest> tables, Bytes next = behind("b")) {
  return {std::move(tables), std::move(next)};
}
const ContentDigest kSound = with({{"a", 3, 30}, {"b", 2, 20}});

ScrubVerdict compare_members(const std::vector<ContentDigest>& digests) {
  std::map<RaftId, ContentDigest> by_member;
  for (const ContentDigest& each : digests) by_member[RaftId(by_member.size() + 1)] = each;
  return compare(by_member, kOwn);
}

TEST(ScrubVerdictTest, EqualMembersContinueTogether) {
  const ScrubVerdict verdict = compare_members({kSound, kSound, kSound});
  EXPECT_TRUE(verdict.damaged.empty());
  EXPECT_TRUE(verdict.disputed.empty());
  EXPECT_TRUE(verdict.findings.empty());
  EXPECT_EQ(verdict.next, behind("b"));
}

TEST(ScrubVerdictTest, MajorityIsRightAlsoAgainstTheLeader) {
  const ContentDigest other = with({{"a", 3, 31}, {"b", 2, 20}});
  for (const std::size_t at : {0U, 2U}) {
    std::vector<ContentDigest> digests(3, kSound);
    digests[at] = other;
    const ScrubVerdict verdict = compare_members(digests);
    EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{RaftId(at + 1), {"a"}}}));
    EXPECT_EQ(verdict.next, behind("b"));
  }
}

TEST(ScrubVerdictTest, EachTableHasAMajorityOfItsOwn) {
  const ContentDigest first = with({{"a", 4, 40}, {"b", 2, 20}});
  const ContentDigest second = with({{"a", 3, 30}, {"b", 3, 50}});
  const ScrubVerdict verdict = compare_members({first, kSound, kSound, second});
  EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{kOwn, {"a"}}, {RaftId(4), {"b"}}}));
  EXPECT_TRUE(verdict.disputed.empty());
}

TEST(ScrubVerdictTest, WithoutAMajorityTheTableIsDisputed) {
  const ContentDigest other = with({{"a", 3, 31}, {"b", 2, 20}});
  const ScrubVerdict verdict = compare_members({kSound, other});
  EXPECT_TRUE(verdict.damaged.empty());
  EXPECT_EQ(verdict.disputed, Tables{"a"});
  EXPECT_EQ(verdict.next, behind("b"));
}

// After a difference, members stop at different rows of a later table.
TEST(ScrubVerdictTest, TableReadToDifferentRowsIsReadAgain) {
  const ContentDigest longer = with({{"a", 4, 40}, {"b", 1, 10}}, "row 1 of b");
  const ContentDigest third = with({{"a", 3, 30}, {"b", 2, 21}}, "row 2 of b");
  const ContentDigest sound = with({{"a", 3, 30}, {"b", 2, 20}}, "row 2 of b");
  ScrubVerdict verdict = compare_members({longer, sound, sound, third});
  EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{kOwn, {"a"}}}));
  EXPECT_EQ(verdict.next, behind("a"));
  // One has not reached the table at all.
  verdict = compare_members({with({{"a", 4, 40}}, behind("a")), kSound, kSound, third});
  EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{kOwn, {"a"}}}));
  EXPECT_EQ(verdict.next, behind("a"));
}

TEST(ScrubVerdictTest, DifferenceInAPartOfATableContinuesWhereTheMajorityStopped) {
  const ContentDigest sound = with({{"a", 3, 30}}, "row 3 of a");
  const ContentDigest longer = with({{"a", 2, 35}}, "row 2 of a");
  const ContentDigest without = with({{"b", 2, 20}});
  EXPECT_EQ(compare_members({longer, sound, sound}).next, "row 3 of a");
  const ScrubVerdict verdict = compare_members({without, sound, sound});
  EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{kOwn, {"a"}}}));
  EXPECT_EQ(verdict.next, "row 3 of a");
}

TEST(ScrubVerdictTest, MissingAndAdditionalTablesAreDifferences) {
  const ContentDigest fewer = with({{"b", 2, 20}});
  EXPECT_EQ(compare_members({kSound, fewer, kSound}).damaged.at(RaftId(2)), Tables{"a"});
  const ContentDigest more = with({{"a", 3, 30}, {"aa", 1, 10}, {"b", 2, 20}});
  EXPECT_EQ(compare_members({kSound, more, kSound}).damaged.at(RaftId(2)), Tables{"aa"});
  const ContentDigest last = with({{"a", 3, 30}}, "");
  const ContentDigest all = with({{"a", 3, 30}, {"b", 2, 20}}, "");
  EXPECT_EQ(compare_members({all, last, all}).damaged.at(RaftId(2)), Tables{"b"});
}

TEST(ScrubVerdictTest, MemberThatCannotReadOnSaysNothingAboutLaterTables) {
  const ContentDigest unreadable = with({{"a", 1, 10, "malformed"}}, "");
  ScrubVerdict verdict = compare_members({unreadable, kSound, kSound});
  EXPECT_EQ(verdict.damaged, (std::map<RaftId, Tables>{{kOwn, {"a"}}}));
  EXPECT_EQ(verdict.next, behind("b"));
  // It blames the schema if it cannot even begin, in whatever part.
  const ContentDigest nothing =
      with({{std::string(execution::kSchemaTable), 0, 0, "malformed"}}, "");
  const ContentDigest part = with({{"c", 3, 30}}, "row 3 of c");
  verdict = compare_members({nothing, part, part});
  EXPECT_EQ(verdict.damaged.at(kOwn), Tables{std::string(execution::kSchemaTable)});
  EXPECT_EQ(verdict.next, "row 3 of c");
  verdict = compare_members({nothing, part});
  EXPECT_EQ(verdict.next, "row 3 of c");
}

TEST(ScrubVerdictTest, DamageFoundBySqliteOnOneMemberIsADifferenceAndOnAllAFinding) {
  const ContentDigest damaged = with({{"a", 3, 30, "row 1 missing"}, {"b", 2, 20}});
  const ContentDigest likewise = with({{"a", 3, 30, "row 2 missing"}, {"b", 2, 20}});
  ScrubVerdict verdict = compare_members({kSound, damaged, kSound});
  EXPECT_EQ(verdict.damaged.at(RaftId(2)), Tables{"a"});
  EXPECT_TRUE(verdict.findings.empty());
  verdict = compare_members({damaged, likewise});
  EXPECT_TRUE(verdict.damaged.empty());
  EXPECT_TRUE(verdict.disputed.empty());
  EXPECT_TRUE(verdict.findings.contains("a"));
  EXPECT_TRUE(compare_members({damaged}).findings.contains("a"));
}

TEST(ScrubVerdictTest, DamageFoundBySqliteOnAMajorityIsNotRight) {
  const ContentDigest damaged = with({{"a", 3, 30, "row 1 missing"}, {"b", 2, 20}});
  const ScrubVerdict verdict = compare_members({damaged, damaged, kSound});
  EXPECT_TRUE(verdict.damaged.empty());
  EXPECT_EQ(verdict.disputed, Tables{"a"});
}

TEST(ScrubMessagesTest, TravelWhole) {
  const ContentDigest digest = with({{"a", 3, UINT64_MAX, "x"}, {"", 0, 0}}, Bytes("\0\1", 2));
  const std::optional<ContentDigest> arrived = decode_content_digest(encode(digest));
  ASSERT_TRUE(arrived);
  EXPECT_EQ(*arrived, digest);
  EXPECT_EQ(arrived->tables[0].finding, "x");
  EXPECT_EQ(decode_content_digest(encode(ContentDigest())), ContentDigest());
  EXPECT_FALSE(decode_content_digest("rubbish"));
  const std::vector<std::string> tables = {"a", "", "b, c"};
  EXPECT_EQ(decode_tables(encode_tables(tables)), tables);
  EXPECT_FALSE(decode_tables("rubbish"));
}

}  // namespace
}  // namespace rqlite::scrub

#include "services/queue/letters/letter_filter.h"

#include <gtest/gtest.h>

#include <string>

#include "queue/queue_fixture.h"

namespace rqlite::queue {
namespace {

DeadLetter letter_of_ann(const char* sql) {
  return {.error = "e", .encoded = encode_request(sql, "ann")};
}

TEST(LetterFilter, NeedsBothTheUserAndTheTable) {
  const DeadLetter letter = letter_of_ann(R"(INSERT INTO "Logs" VALUES(1))");
  for (const LetterFilter& filter : {LetterFilter(), {"ann", ""}, {"", "logs"}, {"ann", "LOGS"}})
    EXPECT_TRUE(filter.selects_whole(letter)) << filter.user << filter.table;
  for (const LetterFilter& filter : {LetterFilter{"Ann", ""}, {"bob", "logs"}, {"ann", "log"}})
    EXPECT_FALSE(filter.selects_part_of(letter)) << filter.user << filter.table;
}

TEST(LetterFilter, ErrorMustBeEqualAsFarAsTheSummaryShowsIt) {
  DeadLetter letter = letter_of_ann("DELETE FROM ab");
  letter.error = "no such table: ab";
  EXPECT_TRUE(LetterFilter{.error = "no such table: ab"}.selects_whole(letter));
  EXPECT_FALSE(LetterFilter{.error = "no such table: a"}.selects_part_of(letter));
  letter.error = std::string(1000, 'e');
  EXPECT_TRUE(LetterFilter{.error = std::string(kGroupTextBytesMax, 'e')}.selects_whole(letter));
}

TEST(LetterFilter, GroupTextEndsWithAWholeCharacter) {
  const std::string start(kGroupTextBytesMax - 1, 'e');
  EXPECT_EQ(group_text(start + "ä"), start);
  EXPECT_EQ(group_text(start + "ab"), start + "a");
}

TEST(LetterFilter, TableSelectsOnlyAPartOfALetterThatDoesMore) {
  const LetterFilter filter{.table = "t"};
  for (const char* sql : {"DELETE FROM t; DELETE FROM u", "CREATE TABLE u(a); DELETE FROM t"}) {
    EXPECT_TRUE(filter.selects_part_of(letter_of_ann(sql))) << sql;
    EXPECT_FALSE(filter.selects_whole(letter_of_ann(sql))) << sql;
  }
}

}  // namespace
}  // namespace rqlite::queue

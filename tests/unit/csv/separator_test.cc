#include "tools/csv/separator.h"

#include <gtest/gtest.h>

#include "tools/csv/row_reader.h"

namespace rqlite::csv {
namespace {

TEST(SeparatorTest, SeparatorThatSplitsAllRowsAlikeWins) {
  EXPECT_EQ(detect_separator("id,name\n1,a\n"), ',');
  EXPECT_EQ(detect_separator("id;name\n1;a\n"), ';');
  EXPECT_EQ(detect_separator("id\tname\n1\ta\n"), '\t');
  EXPECT_EQ(detect_separator("id|name\n1|a\n"), '|');
  EXPECT_EQ(detect_separator("name\na\nb\n"), ',');
  EXPECT_EQ(detect_separator(""), ',');
}

TEST(SeparatorTest, DecimalCommasAndSentencesDoNotSeparate) {
  EXPECT_EQ(detect_separator("id;price\n1;2,50\n2;3,10\n"), ';');
  EXPECT_EQ(detect_separator("1;2,50\n2;3,10\n"), ';');
  EXPECT_EQ(detect_separator("Miller, Jane;5\nSmith, Ann;6\n"), ';');
  EXPECT_EQ(detect_separator("Miller, Jane\t5\nSmith, Ann\t6\n"), '\t');
  EXPECT_EQ(detect_separator("1,a;b\n2,c;d\n"), ',');
  EXPECT_EQ(detect_separator("1,2\n3,4\n"), ',');
}

TEST(SeparatorTest, AColumnOfDecimalCommasOrSentencesIsNotSplit) {
  EXPECT_EQ(detect_separator("preis\n1,5\n2,5\n"), RowReader::kNoSeparator);
  EXPECT_EQ(detect_separator("preis\r\n1,5\r\n3\r\n1.234,50\r\n"), RowReader::kNoSeparator);
  EXPECT_EQ(detect_separator("name\nMiller, Jane\nSmith, Ann\n"), RowReader::kNoSeparator);
  EXPECT_EQ(detect_separator("My cities\n\nid,name\n1,a\n"), ',');
  EXPECT_EQ(detect_separator("My numbers\n\n1,5\n2,6\n"), ',');
  EXPECT_EQ(detect_separator("My cities\nid, name, size\n1, a, 5\n"), ',');
}

TEST(SeparatorTest, QuotedTextAndTitlesDoNotCount) {
  EXPECT_EQ(detect_separator("\"a;b;c\",1\n\"d;e;f\",2\n"), ',');
  EXPECT_EQ(detect_separator("Sales, by region\n\nid;sum\n1;2\n3;4\n"), ';');
}

TEST(SeparatorTest, PaddingWithCommasHidesTheSeparator) {
  EXPECT_EQ(separator_behind_padding("day;a;b;,,\nMon;1,5;2,5;\nTue;2;1,5;,\n"), ';');
  EXPECT_EQ(separator_behind_padding("name;n,,\r\nMiller, Jane;1,5\r\nAnn;2,,\r\n"), ';');
  EXPECT_EQ(separator_behind_padding("Levels,\n,\nday\ta,\nMon\t1,5\nTue\t2,\n"), '\t');
}

TEST(SeparatorTest, EmptyLastFieldsAreNoPadding) {
  for (const char* text : {"id,tags,note\n1,a;b,\n2,c;d,\n3,e;f,x\n", "1,a;b,\n2,c;d,\n3,e;f,x\n",
                           "id, tags, note\n1, a|b,\n2, c|d,\n3, e|f, x\n", "tags,\na;b,\nc;d,\n",
                           "1,2,\n3,,\n", "n,\n1,5\n2,\n", "a;b\n1,5;2\n", ",,\n", ""}) {
    EXPECT_EQ(separator_behind_padding(text), std::nullopt) << text;
  }
}

TEST(SeparatorTest, ExcelsFirstLineDeclaresIt) {
  EXPECT_EQ(declared_separator("sep=;\r\na;b"), ';');
  EXPECT_EQ(declared_separator("\"SEP=|\"\na|b"), '|');
  EXPECT_EQ(declared_separator("sep=\t"), '\t');
  EXPECT_EQ(declared_separator("sep,b\n"), std::nullopt);
  EXPECT_EQ(declared_separator("sepia\n"), std::nullopt);
}

}  // namespace
}  // namespace rqlite::csv

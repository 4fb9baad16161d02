#include "tools/csv/table_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "fakes/sim_file_system.h"

namespace rqlite::csv {
namespace {

using ::testing::ElementsAre;

class TableFileTest : public ::testing::Test {
 protected:
  Result<TableFile> open(const Bytes& content, TableFile::Known known = {}) {
    EXPECT_TRUE(files_.replace_file("/table", content).ok());
    return TableFile::open(*files_.open("/table", FileSystem::Open::kReadOnly), known,
                           [](std::uint64_t) { return Status(); });
  }

  SimFileSystem files_;
};

TEST_F(TableFileTest, SurveysTheWholeFile) {
  const Result<TableFile> table = open("\xef\xbb\xbfsep=;\r\nid;name\r\n1;\"a\r\nb\"\r\n");
  ASSERT_TRUE(table.ok()) << table.status().text();
  const Survey& survey = table->survey();
  EXPECT_EQ(survey.separator, ';');
  EXPECT_TRUE(survey.declares_separator);
  EXPECT_EQ(survey.usual_fields, 2u);
  EXPECT_THAT(survey.first_rows, ElementsAre(ElementsAre("sep=", ""), ElementsAre("id", "name"),
                                             ElementsAre("1", "a\r\nb")));
}

TEST_F(TableFileTest, RowsCanBeReadAgain) {
  const Result<TableFile> table = open("Z\xfcrich,1\n", {.encoding = Encoding::kWindows1252});
  ASSERT_TRUE(table.ok());
  for (int i = 0; i < 2; i++) {
    std::uint64_t bytes = 0;
    RowReader rows = table->rows([&](std::uint64_t read) {
      bytes = read;
      return Status();
    });
    Row row;
    EXPECT_TRUE(*rows.next(row));
    EXPECT_THAT(row.fields, ElementsAre("Zürich", "1"));
    EXPECT_FALSE(*rows.next(row));
    EXPECT_EQ(bytes, table->bytes());
  }
}

TEST_F(TableFileTest, GivenOptionsAreNotGuessed) {
  const Result<TableFile> table =
      open("a;b,c\n\xc3\xa9;,\n", {.encoding = Encoding::kWindows1252, .separator = ','});
  ASSERT_TRUE(table.ok());
  EXPECT_THAT(table->survey().first_rows,
              ElementsAre(ElementsAre("a;b", "c"), ElementsAre("Ã©;", "")));
}

TEST_F(TableFileTest, ANullWithoutQuotesMakesQuotedOnesTexts) {
  EXPECT_TRUE(open("a,\"NA\"\nNA,b\n", {.nulls = {"NA"}})->survey().has_plain_null);
  EXPECT_FALSE(open("\"a\",\"NA\"\n", {.nulls = {"NA"}})->survey().has_plain_null);
}

TEST_F(TableFileTest, BlanksAfterAllSeparatorsAreFound) {
  EXPECT_TRUE(open("id, name\n1, Ann\n2, \"B, C\"\n")->survey().has_blanks_after_separators);
  EXPECT_FALSE(open("id,name\n1, Ann\n")->survey().has_blanks_after_separators);
}

TEST_F(TableFileTest, AnErrorOfTheEncodingNamesTheLine) {
  EXPECT_EQ(open("a\nb\x81\n", {.encoding = Encoding::kWindows1252}).status().text(),
            "line 2: Windows-1252 does not define the byte 0x81");
}

TEST_F(TableFileTest, NoOldEncodingIsGuessed) {
  EXPECT_THAT(open("town\nZ\xfcrich\n").status().text(),
              ::testing::StartsWith("line 2 is not UTF-8. Name the file's encoding"));
  EXPECT_FALSE(open("\xef\xbb\xbf\xc3").ok());
}

TEST_F(TableFileTest, CharactersMayCrossThePiecesOfTheFile) {
  for (std::size_t shift = 0; shift < 6; shift++) {
    const Bytes lines = Bytes((1 << 20) - shift, '\n') + "😀\n";
    EXPECT_TRUE(open(lines).ok()) << shift;
    EXPECT_THAT(open(lines + "\xff").status().text(),
                ::testing::StartsWith("line " + std::to_string((1 << 20) - shift + 2) + " "));
  }
}

TEST_F(TableFileTest, AFileThatCannotBeUnderstoodIsRefused) {
  EXPECT_EQ(open("a\n\"b\n").status().text(),
            "line 2: the quote that opens a field here is never closed");
}

}  // namespace
}  // namespace rqlite::csv

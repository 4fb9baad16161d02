#include "tools/csv/file_kind.h"

#include <gtest/gtest.h>

namespace rqlite::csv {
namespace {

TEST(FileKindTest, FilesWithoutSeparatedValuesAreNamed) {
  const auto begins = [](const Bytes& start) { return other_kind(start).substr(0, 28); };
  EXPECT_EQ(begins("PK\x03\x04.....[Content_Types].xml"), "this is an Excel workbook (.");
  EXPECT_EQ(begins("PK\x03\x04mimetypeapplication/vnd.oasis.opendocument.spreadsheet"),
            "this is an OpenDocument spre");
  EXPECT_EQ(begins("PK\x03\x04 people.csv"), "this is a ZIP archive; unpac");
  EXPECT_EQ(begins(Bytes("SQLite format 3\0", 16)), "this is a SQLite database; .");
  EXPECT_EQ(begins("\xef\xbb\xbf\r\n<!DOCTYPE html><html>"), "this is a web page (HTML). I");
  EXPECT_EQ(begins("[{\"id\": 1}]"), "this is JSON; import needs t");
  EXPECT_EQ(begins("{\n \"id\": 1}"), "this is JSON; import needs t");
  EXPECT_EQ(begins("BZh9"), "the file is compressed with ");
}

TEST(FileKindTest, TablesMayBeginWithTheSameSigns) {
  EXPECT_EQ(other_kind(""), "");
  EXPECT_EQ(other_kind("PK,name\n1,a\n"), "");
  EXPECT_EQ(other_kind("[id],[name]\n"), "");
  EXPECT_EQ(other_kind("<b>,x\n"), "");
}

}  // namespace
}  // namespace rqlite::csv

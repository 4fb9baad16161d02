#include "tools/csv/row_reader.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace rqlite::csv {
namespace {

// The rows of a text that arrives in pieces of this size: "line:field|field" for each.
std::string rows_of(const Bytes& text, char separator = ',', std::size_t piece = 1000) {
  std::size_t at = 0;
  RowReader reader(
      [&](Bytes& to) {
        const std::size_t size = std::min(piece, text.size() - at);
        to += text.substr(at, size);
        at += size;
        return Status();
      },
      separator);
  std::string rows;
  Row row;
  while (true) {
    const Result<bool> has_row = reader.next(row);
    if (!has_row.ok()) return rows + has_row.error().text();
    if (!*has_row) break;
    rows += std::to_string(row.line) + ":";
    for (std::size_t i = 0; i < row.fields.size(); i++) {
      rows += (i == 0 ? "" : "|") + std::string(row.fields[i]);
    }
    rows += " ";
  }
  EXPECT_FALSE(*reader.next(row)) << "the end is final";
  if (reader.undoubled_quote_line() != 0) {
    rows += "undoubled in " + std::to_string(reader.undoubled_quote_line());
  }
  return rows;
}

TEST(RowReaderTest, SplitsRowsAtAllLineEnds) {
  EXPECT_EQ(rows_of("a,b\nc,d\r\ne,f\rg,h"), "1:a|b 2:c|d 3:e|f 4:g|h ");
  EXPECT_EQ(rows_of(""), "");
  EXPECT_EQ(rows_of("a\n"), "1:a ");
  EXPECT_EQ(rows_of("a\n\nb"), "1:a 2: 3:b ");
  EXPECT_EQ(rows_of(",\n,"), "1:| 2:| ");
}

TEST(RowReaderTest, QuotedFieldsHoldSeparatorsLinesAndQuotes) {
  EXPECT_EQ(rows_of("\"a,b\",\"say \"\"hi\"\"\"\n\"x\ny\",z\nlast"),
            "1:a,b|say \"hi\" 2:x\ny|z 4:last ");
  EXPECT_EQ(rows_of("\"\",\"\"\"\""), "1:|\" ");
}

TEST(RowReaderTest, BlanksAroundQuotesAreIgnored) {
  EXPECT_EQ(rows_of("\"a\" , \"b,c\" \n d ,e"), "1:a|b,c 2: d |e ");
  EXPECT_EQ(rows_of("\"a\"\t\"b\"", '\t'), "1:a|b ");
}

TEST(RowReaderTest, WithoutSeparatorALineIsAField) {
  EXPECT_EQ(rows_of(Bytes("1,5\na\0b\n\"c\nd\" \n", 15), RowReader::kNoSeparator),
            std::string("1:1,5 2:a\0b 3:c\nd ", 18));
}

TEST(RowReaderTest, RowsKnowWhichFieldsWereQuoted) {
  RowReader reader(
      [text = Bytes("NULL,\"NULL\"\n")](Bytes& to) mutable {
        to += std::exchange(text, {});
        return Status();
      },
      ',');
  Row row;
  EXPECT_TRUE(*reader.next(row));
  EXPECT_EQ(row.are_quoted, (std::vector<bool>{false, true}));
}

TEST(RowReaderTest, ASingleQuoteWithinAFieldIsText) {
  EXPECT_EQ(rows_of("5\" pipe,a"), "1:5\" pipe|a ");
  EXPECT_EQ(rows_of("a\n\"5\" pipe\",b"), "1:a 2:5\" pipe|b undoubled in 2");
}

TEST(RowReaderTest, PiecesMayEndAnywhere) {
  const Bytes text = "a,\"b\"\"\r\nc\" \r\n\"d\",e\r\n";
  for (std::size_t piece = 1; piece < text.size(); piece++) {
    EXPECT_EQ(rows_of(text, ',', piece), "1:a|b\"\r\nc 3:d|e ") << piece;
  }
}

TEST(RowReaderTest, AQuoteWithoutEndIsNamed) {
  EXPECT_EQ(rows_of("a,b\nc,\"x\ny\",\"d\n"),
            "1:a|b line 3: the quote that opens a field here is never closed");
}

TEST(RowReaderTest, ErrorsOfTheSourceArePassedOn) {
  RowReader reader([](Bytes&) { return Status(Code::kFailed, "the disk is gone"); }, ',');
  Row row;
  EXPECT_EQ(reader.next(row).status().text(), "the disk is gone");
}

}  // namespace
}  // namespace rqlite::csv
